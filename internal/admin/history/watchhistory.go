package history

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/operator/api"
)

func (s *Service) historySubject() admin.Subject {
	return admin.Subject{Title: "The last ten minutes", Routes: []admin.Route{
		{
			Method: "GET", Path: "/history", Role: api.RoleViewer, Handle: s.needsHistory(s.history),
			Summary: "Who changed what, newest first.",
		},
		{
			Method: "GET", Path: "/history/objects/{id}", Role: api.RoleViewer, Handle: s.needsHistory(s.pastObject),
			Summary: "An object as it was at a time, and who had last set each field.",
		},
		{
			Method: "GET", Path: "/history/changes/{id}", Role: api.RoleViewer, Handle: s.needsHistory(s.previewUndo),
			Summary: "What undoing a change would overwrite, and what else its handler changed.",
		},
		{
			Method: "POST", Path: "/history/changes/{id}/undo", Role: api.RoleDeveloper, Handle: s.needsHistory(s.undo),
			Summary: "Put back the old value of a field, unless it has changed since the preview.",
		},
	}, Questions: []admin.Answerer{
		changesQuestion.AnsweredBy(s.answerChanges),
		authorsQuestion.AnsweredBy(s.answerAuthors),
		loginsQuestion.AnsweredBy(s.ownLogins),
		pastQuestion.AnsweredBy(s.answerPast),
		presentQuestion.AnsweredBy(s.answerPresent),
	}}
}

var errNoHistory = admin.Errorf(http.StatusConflict, "the history is off: set history to 10m, on all daemons")

func errTooOld(oldest time.Time) error {
	return admin.Errorf(http.StatusGone, "the history begins at %s", oldest.Add(time.Second-1).Format(time.RFC3339))
}

func (s *Service) needsHistory(handle func(*admin.Request) (any, error)) func(*admin.Request) (any, error) {
	return func(r *admin.Request) (any, error) {
		if !s.watching.HasHistory() {
			return nil, errNoHistory
		}
		return handle(r)
	}
}

// recorded is a change on its way from the daemon that has it. Its author is still to be completed.
type recorded struct {
	api.Change
	Stamp  watch.Stamp  `json:"stamp"`
	Origin watch.Cause  `json:"origin"`
	Author watch.Author `json:"author"`
	Object do.ID        `json:"target"`
	Before []byte       `json:"before,omitempty"` // the encoded old value, if the query is for this change alone
}

func compareRecorded(a, b recorded) int { return a.Stamp.Compare(b.Stamp) }

func (l *lens) change(c *watch.Change) recorded {
	shown := api.Change{
		ID: c.Stamp.String(), Time: time.Unix(0, c.Stamp.Unix), Kind: c.Kind.String(), Object: c.ID.String(), Class: c.Class.Name(), Name: l.name(&c.Dot),
		Location: admin.UnlessZero(c.Location), Cause: c.Cause.String(),
	}
	quote := func(text string) json.RawMessage {
		if text == "" {
			return nil
		}
		return strconv.AppendQuote(nil, text) // locations and channels are ASCII
	}
	switch c.Kind {
	case watch.Set:
		old := l.show(c.Class, c.Field, c.Old)
		shown.Field, shown.Old, shown.New, shown.Hidden = c.Field.Name, old.Value, l.show(c.Class, c.Field, c.New).Value, old.Hidden
	case watch.Moved:
		shown.Old, shown.New = quote(shown.Location), quote(admin.UnlessZero(c.To.Location()))
	case watch.Given:
		shown.Old, shown.New = quote(admin.UnlessZero(c.Owner)), quote(admin.UnlessZero(c.To))
	}
	return recorded{Change: shown, Stamp: c.Stamp, Origin: c.Cause, Author: *c.By, Object: c.ID}
}

// changesQuery selects changes. Zero members match all.
type changesQuery struct {
	Filter watch.Filter `json:"filter"`
	Cause  watch.Cause  `json:"cause"`
	After  watch.Stamp  `json:"after"`
	Before watch.Stamp  `json:"before"`
	Only   watch.Stamp  `json:"only"`
	Limit  int          `json:"limit"`
	// By has an AI, a session, or an account and its sessions.
	By []do.ID `json:"by,omitempty"`
}

func (q *changesQuery) matches(c *watch.Change) bool {
	var none watch.Stamp
	return c.Stamp.Compare(q.After) > 0 && (q.Before == none || c.Stamp.Compare(q.Before) < 0) && (q.Only == none || c.Stamp == q.Only) &&
		(q.Cause == 0 || q.Cause == c.Cause) && q.Filter.Matches(c) &&
		(len(q.By) == 0 || slices.ContainsFunc(q.By, func(id do.ID) bool { return id == c.By.Sender.ID || id == c.By.Caller.ID || id == c.By.Account }))
}

type changes struct {
	Oldest  time.Time  `json:"oldest"`
	Changes []recorded `json:"changes"` // newest first
	More    bool       `json:"more"`
	silent  []api.Silent
}

var changesQuestion = admin.Question[changesQuery, changes]{Name: "changes"}

func (s *Service) answerChanges(ctx context.Context, role api.Role, q changesQuery) (a changes, _ error) {
	if !s.watching.HasHistory() {
		return a, errNoHistory
	}
	all, oldest := s.watching.Changes()
	var found []*watch.Change
	for c := range all {
		if q.matches(c) {
			found = append(found, c)
		}
	}
	l, size := s.lens(ctx, role), 0
	a.Oldest = oldest
	for _, c := range slices.Backward(found) {
		if a.More = len(a.Changes) == q.Limit || size > admin.MaxPageBytes; a.More {
			break
		}
		shown := l.change(c)
		if size += len(shown.Old) + len(shown.New); c.Stamp == q.Only && c.Kind == watch.Set && shown.Hidden == "" {
			shown.Before = c.Old
		}
		a.Changes = append(a.Changes, shown)
	}
	return a, nil
}

// findChanges returns the newest changes of all daemons that match.
func findChanges(r *admin.Request, q changesQuery) (all changes) {
	answers, silent := changesQuestion.AskAll(r, q)
	var cut watch.Stamp // before this, some daemon has left changes out
	for _, a := range answers {
		all.Oldest, all.Changes = later(all.Oldest, a.Value.Oldest), append(all.Changes, a.Value.Changes...)
		if n := len(a.Value.Changes); a.Value.More && a.Value.Changes[n-1].Stamp.Compare(cut) > 0 {
			cut, all.More = a.Value.Changes[n-1].Stamp, true
		}
	}
	all.Changes = slices.DeleteFunc(all.Changes, func(c recorded) bool { return c.Stamp.Compare(cut) < 0 })
	all.More, all.silent = all.More || len(all.Changes) > q.Limit, silent
	all.Changes = greatest(all.Changes, q.Limit, compareRecorded)
	return all
}

var authorsQuestion = admin.Question[[]watch.Cause, map[watch.Cause]watch.Author]{Name: "authors"}

func (s *Service) answerAuthors(
	_ context.Context, _ api.Role, causes []watch.Cause,
) (map[watch.Cause]watch.Author, error) {
	return s.watching.Authors(causes), nil
}

// credit returns changes with their authors.
func credit(r *admin.Request, list []recorded) []api.Change {
	var open []watch.Cause // answers to calls that another State knows
	for _, c := range list {
		if !c.Author.Caller.IsZero() && c.Author.Handler == "" {
			open = append(open, c.Origin)
		}
	}
	var answers []admin.Answer[map[watch.Cause]watch.Author]
	if len(open) > 0 {
		answers, _ = authorsQuestion.AskAll(r, open)
	}
	names := map[do.Channel]string{}
	who := func(c do.Channel) (kind, id string) {
		switch {
		case admin.IsOperator(c):
			if names[c] == "" {
				names[c] = cmp.Or(r.OperatorOf(c), "(unknown)")
			}
			return "operator", names[c]
		case c.Kind == do.KindAI || c.Kind == do.KindSession:
			return c.Kind.String(), c.ID.String()
		}
		return "server", ""
	}
	var senders []do.ID
	for i, c := range list {
		for _, a := range answers {
			list[i].Author = cmp.Or(a.Value[c.Origin], list[i].Author)
		}
		if c.Author.Sender.Kind == do.KindSession {
			senders = append(senders, c.Author.Sender.ID)
		}
	}
	accounts, done := logins(r, senders...), make([]api.Change, len(list))
	for i, c := range list {
		done[i] = c.Change
		done[i].By = api.Author{
			Handler: c.Author.Handler, Caller: admin.UnlessZero(c.Author.Caller),
			Account: admin.UnlessZero(cmp.Or(c.Author.Account, accounts[c.Author.Sender.ID])),
		}
	}
	admin.NameAll(r.Context(), r.Server, done, func(c *api.Change) (string, *string) {
		return c.By.Account, &c.By.Name
	})
	for i, c := range list {
		by := &done[i].By
		by.Kind, by.ID = who(c.Author.Sender)
		words := func(c do.Channel) string {
			if c.Kind == do.KindSession && by.Name != "" {
				return "player " + by.Name
			}
			kind, id := who(c)
			return strings.TrimSpace(kind + " " + id)
		}
		switch by.Text = words(c.Author.Sender); {
		case by.Caller != "":
			by.Text = cmp.Or(by.Handler, by.Text) + ", called by " + words(c.Author.Caller)
		case by.Handler != "":
			by.Text = by.Handler + " in " + by.Text
		}
	}
	return done
}

func (s *Service) history(r *admin.Request) (any, error) {
	var q changesQuery
	var err error
	if q.Filter, err = parseFilter(r, playerParam(r, "by")); err != nil {
		return nil, err
	}
	if by := q.Filter.Party; !by.IsZero() {
		q.By, q.Filter.Party = append(sessionsOf(r, by), by), do.ID{}
	}
	if q.Limit, err = r.Int("limit", 100, 1, 1000); err != nil {
		return nil, err
	}
	since, err := parseMoment(r, "since")
	if err != nil {
		return nil, err
	}
	if !since.IsZero() {
		q.After.Unix = since.UnixNano()
	}
	if text := r.Param("cause"); text != "" {
		if q.Cause, err = watch.ParseCause(text); err != nil || q.Cause == 0 {
			return nil, admin.Errorf(http.StatusBadRequest,
				"cause: %.60q is not the cause of a change or message", text)
		}
	}
	if r.Param("before") != "" {
		if q.Before, err = stamp(r, "before"); err != nil {
			return nil, err
		}
	}
	until, err := parseMoment(r, "until")
	if err != nil {
		return nil, err
	}
	if end := (watch.Stamp{Unix: until.UnixNano() + 1}); !until.IsZero() && (q.Before.Unix == 0 || end.Compare(q.Before) < 0) {
		q.Before = end
	}
	found := findChanges(r, q)
	return api.History{
		Oldest: found.Oldest, Now: s.Director.Now(), Changes: credit(r, found.Changes), More: found.More,
		Silent: found.silent,
	}, nil
}

// stamp returns a Param that is the id of a change.
func stamp(r *admin.Request, name string) (watch.Stamp, error) {
	stamp, err := watch.ParseStamp(r.Param(name))
	if err != nil || stamp.Unix <= 0 {
		return stamp, admin.Errorf(http.StatusBadRequest, "%.60q is not the id of a change", r.Param(name))
	}
	return stamp, nil
}
