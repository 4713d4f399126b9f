package history

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/internal/sys/sleep"
)

func (s *Service) ledgerSubject() admin.Subject {
	return admin.Subject{Title: "The ledger", Routes: []admin.Route{{
		Method: "POST", Path: "/ledger/search", Role: api.RoleSupport, Handle: s.searchLedger,
		Summary: "Search the stored changes of marked fields, by player, object, zone and time.",
	}}}
}

func (s *Service) searchLedger(r *admin.Request) (any, error) {
	pause, err := pauseTime(r)
	if err != nil {
		return nil, err
	}

	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}

	f, err := ledgerFilter(r, schema)
	if err != nil {
		return nil, err
	}

	page := api.Ledger{Entries: []api.LedgerEntry{}, Fields: markedFields(schema)}
	page.Keep = when.Format(s.ledgerKeep(r.Context()))
	page.Oldest, err = s.Database.LedgerBegins(r.Context())
	if err != nil || page.Oldest.IsZero() {
		return page, err
	}

	search := func(*admin.Change) error {
		found, err := s.ledgerPage(r.Context(), f, pause)
		page.Entries = showEntries(r, schema, found.entries)
		if !found.next.IsZero() {
			page.Next = hex.EncodeToString(found.next[:])
		}
		if found.paused {
			page.Reached = ledger.TimeOf(found.next)
		}
		return err
	}

	// Later pages are audited too, since any search can pass for one.
	target := cmp.Or(admin.UnlessZero(f.Owner), r.Param("object"), r.Param("zone"), r.Param("with"))
	err = r.Audit(admin.Change{Action: "ledger search", Target: target}, search)
	return page, err
}

// markedFields returns the names of the fields in the ledger, each with the class that declares it.
func markedFields(schema *do.Schema) []string {
	names := []string{}
	for _, c := range schema.Classes() {
		for _, f := range persist.Ledger(c) {
			if f.Class == c {
				names = append(names, c.Name()+"."+f.Name)
			}
		}
	}
	return names
}

// ledgerFilter reads the parameters of a search.
func ledgerFilter(r *admin.Request, schema *do.Schema) (f ledger.Filter, err error) {
	if r.Param("player") != "" && r.Param("object") != "" {
		return f, admin.Errorf(http.StatusBadRequest, "search by a player or by an object, not by both")
	}

	if f.Field, f.Key, err = splitLedgerField(r.Param("field")); err != nil {
		return f, err
	}
	about, err := parseFilterWithField(r, "", f.Field)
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

	p, err := r.Player(r.Param("player"))
	if err != nil {
		return f, err
	}
	f.Owner, f.Caller = p.ID, p.ID

	f.Kind = ledger.Kind(r.Param("kind"))
	if !slices.Contains([]ledger.Kind{"", ledger.Set, ledger.Create, ledger.Delete}, f.Kind) {
		return f, admin.Errorf(http.StatusBadRequest, "kind: %.60q is not set, create or delete", f.Kind)
	}

	if err := ledgerPeriod(r, &f); err != nil {
		return f, err
	}
	err = ledgerTransaction(r, &f)
	return f, err
}

// ledgerPeriod reads the parameters that say where a page begins and ends.
func ledgerPeriod(r *admin.Request, f *ledger.Filter) (err error) {
	if f.Since, err = parseMoment(r, "since"); err != nil {
		return err
	}
	if f.Until, err = parseMoment(r, "until"); err != nil {
		return err
	}
	if !f.Until.IsZero() && !f.Since.Before(f.Until) {
		return admin.Errorf(http.StatusBadRequest,
			"until must be later than since; a date alone is the start of its day")
	}

	if f.Before, err = entryID(r, "after"); err != nil {
		return err
	}
	f.Limit, err = r.Int("limit", 100, 1, 1000)
	return err
}

// transactionSpan is how far apart the entries of one transaction can be: each State notes its part when it votes.
// Searching that period saves an index.
const transactionSpan = 15 * time.Second

// ledgerTransaction narrows a filter to the transaction that the parameter with names.
func ledgerTransaction(r *admin.Request, f *ledger.Filter) error {
	id, err := entryID(r, "with")
	if err != nil || id.IsZero() {
		return err
	}

	at := ledger.TimeOf(id)
	found, err := r.Server.Database.Ledger(r.Context(), ledger.Filter{Since: at, Until: at})
	if err != nil {
		return err
	}

	i := slices.IndexFunc(found, func(e ledger.Entry) bool { return e.ID == id })
	if i < 0 {
		return admin.Errorf(http.StatusNotFound, "entry %s is not in the ledger, or no longer", r.Param("with"))
	}
	f.Tx, f.Since, f.Until = found[i].Tx, at.Add(-transactionSpan), at.Add(transactionSpan)
	return nil
}

// entryID returns a Param that is the id of an entry, or zero if it is missing.
func entryID(r *admin.Request, name string) (id do.ID, _ error) {
	decoded, err := hex.DecodeString(r.Param(name))
	if err != nil || (len(decoded) != 0 && len(decoded) != len(id)) {
		return id, admin.Errorf(http.StatusBadRequest, "%s: %.60q is not the id of an entry", name, r.Param(name))
	}

	copy(id[:], decoded)
	return id, nil
}

// ledgerKeep returns how long entries are kept. With 0, none is removed.
func (s *Service) ledgerKeep(ctx context.Context) time.Duration {
	if s.Watching.Ledger == nil {
		return 0
	}
	return s.Watching.Ledger(ctx)
}

// expireLedger removes old entries and jumps until ctx ends. The daemon that counts the sums does that.
func (s *Service) expireLedger(ctx context.Context) {
	pause := min(cmp.Or(s.ledgerKeep(ctx), time.Minute), time.Minute)
	for failing := false; sleep.For(ctx, pause); {
		if !s.Watching.CountsSums() {
			continue
		}
		keep := s.ledgerKeep(ctx) // another daemon may have changed it
		if keep == 0 {
			continue
		}

		_, err := s.Database.ExpireLedger(ctx, s.Director.Now().Add(-keep))
		if err != nil && !failing && ctx.Err() == nil && s.HasLedger() {
			s.Log.Warn("old entries of the ledger cannot be removed now", "err", err)
		}
		failing = err != nil
	}
}
