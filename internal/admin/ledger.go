package admin

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/internal/sys/sleep"
)

func ledgerSubject() Subject {
	return Subject{Title: "The ledger", Routes: []Route{{
		"POST", "/ledger/search", api.RoleSupport,
		"Search the stored changes of marked fields, by player, object, zone and time.", (*Server).searchLedger,
	}}}
}

func (s *Server) searchLedger(r *Request) (any, error) {
	pause, err := r.pauseTime()
	if err != nil {
		return nil, err
	}

	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}

	f, err := r.ledgerFilter(schema)
	if err != nil {
		return nil, err
	}

	page := api.Ledger{Entries: []api.LedgerEntry{}, Keep: when.Format(s.Watching.Ledger), Fields: markedFields(schema)}
	page.Oldest, err = s.Database.LedgerBegins(r.Context())
	if err != nil || page.Oldest.IsZero() {
		return page, err
	}

	search := func(*Change) error {
		found, err := s.ledgerPage(r.Context(), f, pause)
		page.Entries = r.showEntries(schema, found.entries)
		if !found.next.IsZero() {
			page.Next = hex.EncodeToString(found.next[:])
		}
		if found.paused {
			page.Reached = ledger.TimeOf(found.next)
		}
		return err
	}

	// Later pages are audited too, since any search can pass for one.
	target := cmp.Or(unlessZero(f.Owner), r.Param("object"), r.Param("zone"), r.Param("with"))
	err = r.Audit(Change{Action: "ledger search", Target: target}, search)
	return page, err
}

// markedFields returns the names of the fields in the ledger, each with the class that declares it.
func markedFields(schema *do.Schema) []string {
	names := []string{}
	for _, c := range schema.Classes() {
		for _, f := range c.Ledger() {
			if f.Class == c {
				names = append(names, c.Name()+"."+f.Name)
			}
		}
	}
	return names
}

// ledgerFilter reads the parameters of a search.
func (r *Request) ledgerFilter(schema *do.Schema) (f ledger.Filter, err error) {
	if r.Param("player") != "" && r.Param("object") != "" {
		return f, Errorf(http.StatusBadRequest, "search by a player or by an object, not by both")
	}

	if f.Field, f.Key, err = splitLedgerField(r.Param("field")); err != nil {
		return f, err
	}
	about, err := r.filterWithField("", f.Field)
	if err != nil {
		return f, err
	}
	f.Parent, f.Zone = about.Parent, about.Zone
	if !about.Object.IsZero() {
		f.Objects = []do.ID{about.Object}
	}
	if base := schema.Class(about.Class); base != nil {
		for _, c := range schema.Classes() {
			if c.IsA(base) {
				f.Classes = append(f.Classes, c.Name())
			}
		}
	}
	if f.Key != nil {
		if f.Classes, err = classesWithKeys(schema, &f); err != nil {
			return f, err
		}
	}

	p, err := r.player(r.Param("player"))
	if err != nil {
		return f, err
	}
	f.Owner, f.Caller = p.id, p.id

	f.Kind = ledger.Kind(r.Param("kind"))
	if !slices.Contains([]ledger.Kind{"", ledger.Set, ledger.Create, ledger.Delete}, f.Kind) {
		return f, Errorf(http.StatusBadRequest, "kind: %.60q is not set, create or delete", f.Kind)
	}

	if err := r.ledgerPeriod(&f); err != nil {
		return f, err
	}
	err = r.ledgerTransaction(&f)
	return f, err
}

// ledgerPeriod reads the parameters that say where a page begins and ends.
func (r *Request) ledgerPeriod(f *ledger.Filter) (err error) {
	if f.Since, err = r.moment("since"); err != nil {
		return err
	}
	if f.Until, err = r.moment("until"); err != nil {
		return err
	}
	if !f.Until.IsZero() && !f.Since.Before(f.Until) {
		return Errorf(http.StatusBadRequest, "until must be later than since; a date alone is the start of its day")
	}

	if f.Before, err = r.entryID("after"); err != nil {
		return err
	}
	f.Limit, err = r.Int("limit", 100, 1, 1000)
	return err
}

// transactionSpan is how far apart the entries of one transaction can be: each State notes its part when it votes.
// Searching that period saves an index.
const transactionSpan = 15 * time.Second

// ledgerTransaction narrows a filter to the transaction that the parameter with names.
func (r *Request) ledgerTransaction(f *ledger.Filter) error {
	id, err := r.entryID("with")
	if err != nil || id.IsZero() {
		return err
	}

	at := ledger.TimeOf(id)
	found, err := r.server.Database.Ledger(r.Context(), ledger.Filter{Since: at, Until: at})
	if err != nil {
		return err
	}

	i := slices.IndexFunc(found, func(e ledger.Entry) bool { return e.ID == id })
	if i < 0 {
		return Errorf(http.StatusNotFound, "entry %s is not in the ledger, or no longer", r.Param("with"))
	}
	f.Tx, f.Since, f.Until = found[i].Tx, at.Add(-transactionSpan), at.Add(transactionSpan)
	return nil
}

// entryID returns a Param that is the id of an entry, or zero if it is missing.
func (r *Request) entryID(name string) (id do.ID, _ error) {
	decoded, err := hex.DecodeString(r.Param(name))
	if err != nil || (len(decoded) != 0 && len(decoded) != len(id)) {
		return id, Errorf(http.StatusBadRequest, "%s: %.60q is not the id of an entry", name, r.Param(name))
	}

	copy(id[:], decoded)
	return id, nil
}

// expireLedger removes old entries and jumps until ctx ends. The daemon that counts the sums does that.
func (s *Server) expireLedger(ctx context.Context) {
	keep, failing := s.Watching.Ledger, false
	for keep > 0 && sleep.For(ctx, min(keep, time.Minute)) {
		if !s.Watching.CountsSums() {
			continue
		}

		_, err := s.Database.ExpireLedger(ctx, s.Director.Now().Add(-keep))
		if err != nil && !failing && ctx.Err() == nil && s.hasLedger() {
			s.Log.Warn("old entries of the ledger cannot be removed now", "err", err)
		}
		failing = err != nil
	}
}

// hasLedger reports whether the last schema that this daemon has seen marks a field.
func (s *Server) hasLedger() bool {
	for _, a := range s.Agents {
		if a.Schema().HasLedger() {
			return true
		}
	}

	s.schema.mu.Lock()
	defer s.schema.mu.Unlock()
	return s.schema.schema.HasLedger()
}
