package admin

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/record"
)

const maxNote = 2000 // bytes

func (s *Server) recordSubject() Subject {
	return Subject{Title: "Records", Routes: []Route{
		{
			Method: "GET", Path: "/accounts/{account}/record", Role: api.RoleModerator, Handle: s.playerRecord,
			Summary: "The last login, operators' changes and their notes, newest first. Takes `after` and `limit`.",
		},
		{
			Method: "POST", Path: "/accounts/{account}/notes", Role: api.RoleModerator, Handle: s.addNote,
			Summary: "Adds the note in `text`.",
		},
		{
			Method: "DELETE", Path: "/accounts/{account}/notes/{note}", Role: api.RoleModerator, Handle: s.removeNote,
			Summary: "Removes a note, by its `id` in the record.",
		},
	}}
}

// Of returns the change, to be filed under an account.
func (c Change) Of(account do.ID) Change {
	c.Filing.Account = account
	return c
}

// ofPlayer is Of for a player who may have been named by a session.
func (c Change) ofPlayer(p Player, online api.SessionList) Change {
	if p.ID.IsZero() || len(online.Sessions) == 0 {
		return c.Of(p.ID)
	}
	return c.Of(PlayerOf(online.Sessions[0]))
}

// FilingOf returns where a change of an object is filed.
func (r *Request) FilingOf(o *Snapshot) record.Filing {
	c, _ := r.characterIn(o) // after an error it has no player
	return record.Filing{Account: c.Player, Class: o.Class.Name()}
}

// filingByID is FilingOf for an object that has not been read. The change must not wait long for that.
func (r *Request) filingByID(id do.ID) record.Filing {
	ctx, cancel := context.WithTimeout(r.Context(), r.Server.Patience)
	defer cancel()
	brief := *r
	brief.Request = r.WithContext(ctx)

	o, err := brief.Read(id)
	if err != nil {
		return record.Filing{}
	}
	return brief.FilingOf(o)
}

// AuditEntries selects the account's entries in the audit log.
func (a Account) AuditEntries() record.Search {
	return record.Search{Account: a.DoID, Name: a.Name, Created: a.Created}
}

// EntriesOfTarget selects the entries of the account with a name or id, if there is one. The id of a deleted account
// works, too. The audit log must be readable while accounts are not, so errors only narrow the search.
func (r *Request) EntriesOfTarget(target string) record.Search {
	if target == "" {
		return record.Search{}
	}

	ctx, cancel := context.WithTimeout(r.Context(), RequestTime/3)
	defer cancel()
	if a, err := r.Server.FindAccount(ctx, target); err == nil {
		return a.AuditEntries()
	}

	id, _ := do.ParseID(target) // zero for a name
	return record.Search{Account: id}
}

func (s *Server) playerRecord(r *Request) (any, error) {
	limit, err := r.Int("limit", UsualPage, 1, maxPage)
	if err != nil {
		return nil, err
	}
	after := r.Param("after")
	if _, err := do.ParseID(after); after != "" && err != nil {
		return nil, Errorf(http.StatusBadRequest, "after: %.60q is not the next of an earlier page", after)
	}
	a, err := r.Account(r.Param("account"))
	if err != nil {
		return nil, err
	}

	page := api.PlayerRecord{Account: api.AccountRef{ID: a.ID, Name: a.Name}}
	page.LastLogin, err = s.Database.Records().LastLogin(r.Context(), a.DoID)
	if err != nil {
		return nil, err
	}
	page.Entries, page.Next, err = r.recordPage(a, after, limit)
	return page, err
}

// recordPage merges an account's changes with its notes.
func (r *Request) recordPage(a Account, after string, limit int) (all []api.RecordEntry, next string, err error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return nil, "", err
	}

	filter := sqldb.AuditFilter{Player: a.AuditEntries(), Before: after, Limit: limit, Size: MaxPageBytes}
	filter.Player.OnlyChanges = true
	changes, more, err := r.Server.Database.Audit(r.Context(), filter)
	if err != nil {
		return nil, "", err
	}
	for _, e := range changes {
		all = append(all, recordEntryOf(r.Operator.Role, schema, e))
	}
	if more {
		next = changes[len(changes)-1].ID
	}

	notes, err := r.Server.Database.Records().Notes(r.Context(), a.DoID, after, limit+1)
	if err != nil {
		return nil, "", err
	}
	for _, n := range notes {
		if n.ID > next { // an older one may come after changes that were not read
			all = append(all, api.RecordEntry{
				ID: n.ID, Time: n.Time, Operator: n.Operator, Action: "note", Text: n.Text, Outcome: api.OutcomeDone,
			})
		}
	}

	slices.SortFunc(all, func(a, b api.RecordEntry) int { return strings.Compare(b.ID, a.ID) })
	if len(all) > limit {
		return all[:limit], all[limit-1].ID, nil
	}
	return all, next, nil
}

// addNote keeps the text out of the audit log, which outlasts the account.
func (s *Server) addNote(r *Request) (any, error) {
	var asked api.NewNote
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	text := strings.TrimSpace(asked.Text)
	if IsBlank(text) || len(text) > maxNote {
		return nil, Errorf(http.StatusBadRequest, "a note has 1 to %d bytes", maxNote)
	}
	a, err := r.Account(r.Param("account"))
	if err != nil {
		return nil, err
	}

	err = r.Audit(Change{Action: "account note", Target: a.Name}.Of(a.DoID), func(*Change) error {
		now := s.Director.Now()
		note := record.Note{ID: auditID(now).String(), Time: now, Operator: r.Operator.Name, Text: text}
		return s.Database.Records().AddNote(r.Context(), a.DoID, note)
	})
	return api.AccountRef{ID: a.ID, Name: a.Name}, err
}

// removedNote is what the audit log keeps of a note.
type removedNote struct {
	Note    do.ID     `json:"note"`
	By      string    `json:"by,omitempty"`
	Written time.Time `json:"written,omitzero"`
}

func (s *Server) removeNote(r *Request) (any, error) {
	id, err := do.ParseID(r.Param("note"))
	if err != nil {
		return nil, Errorf(http.StatusBadRequest, "%.60q is not the id of a note", r.Param("note"))
	}
	a, err := r.Account(r.Param("account"))
	if err != nil {
		return nil, err
	}

	change := Change{Action: "account unnote", Target: a.Name, Old: removedNote{Note: id}}
	err = r.Audit(change.Of(a.DoID), func(c *Change) error {
		note, err := s.Database.Records().RemoveNote(r.Context(), a.DoID, id.String())
		if errors.Is(err, database.ErrNotFound) {
			return Errorf(http.StatusNotFound, "%s has no such note", a.Name)
		}
		c.Old = removedNote{id, note.Operator, note.Time}
		return err
	})
	return api.AccountRef{ID: a.ID, Name: a.Name}, err
}
