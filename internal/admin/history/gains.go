package history

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// The ledger explains the terms of a sum that are marked, and the history the others. Since the history soon forgets,
// an alarm stores what it knows: see jumps.go.

// sources says where the changes of a sum are.
type sources struct {
	schema   *do.Schema
	inLedger []sqldb.Addend
	others   []watch.Term
	tally    *ledgerTally // of inLedger, if that was added up in steps
}

func sourcesOf(r *admin.Request, sum *watch.Sum) (src sources, err error) {
	src.schema, err = r.Server.Schema(r.Context())
	if err != nil {
		return src, err
	}

	for _, term := range sum.Terms {
		addends, err := term.Addends(src.schema)
		if err != nil || slices.ContainsFunc(addends, lacksLedger) {
			src.others = append(src.others, term)
		} else {
			src.inLedger = append(src.inLedger, addends...)
		}
	}
	return src, nil
}

func lacksLedger(a sqldb.Addend) bool {
	return len(persist.Ledger(a.Class)) == 0 || (a.Field != nil && !slices.Contains(persist.Ledger(a.Class), a.Field))
}

// needsHistory reports whether the history could explain a term that the ledger does not.
func (src *sources) needsHistory() bool {
	return slices.ContainsFunc(src.others, func(t watch.Term) bool { return t.Field != "" })
}

func (s *Service) gains(r *admin.Request) (any, error) {
	limit, err := r.Int("limit", 10, 1, maxGains)
	if err != nil {
		return nil, err
	}

	name := r.Param("name")
	i := slices.IndexFunc(s.Watching.Sums, func(s watch.Sum) bool { return s.Name == name })
	if i < 0 {
		return nil, admin.Errorf(http.StatusNotFound, "there is no sum %.60q", name)
	}

	src, err := sourcesOf(r, &s.Watching.Sums[i])
	if err != nil {
		return nil, err
	}
	if len(src.inLedger) == 0 && !src.needsHistory() {
		return nil, admin.Errorf(http.StatusUnprocessableEntity,
			"%s counts rows, which the history does not have", name)
	}

	since, until, err := gainsPeriod(r, name, &src)
	if err != nil {
		return nil, err
	}

	if len(src.inLedger) > 0 && r.Param("wait")+r.Param("after") != "" {
		t, err := s.tallyLedger(r, name, src.inLedger, ledger.Filter{Since: since, Until: until, Limit: limit})
		if err != nil {
			return nil, err
		}

		since, until = t.period.Since, t.period.Until
		if !t.done {
			progress := api.Gains{Since: since, Until: until, Source: "ledger", Read: t.steps * maxStep}
			progress.Next = s.tallies.put(t)
			return progress, nil
		}
		src.tally = t
	}

	all, historySince, err := s.presentGains(r, &src, since, until, limit)
	for _, last := range storedJumps(r, name, until, 1) {
		forgotten := historySince.IsZero() || historySince.After(later(since, last.Gains.Since))
		if last.HasGainers && forgotten && !last.After.Time.Before(since) {
			return storedGains(r, src.schema, name, &last, limit)
		}
	}
	return all, err
}

// gainsPeriod returns the period that a request names, or else that of the last jump.
func gainsPeriod(r *admin.Request, name string, src *sources) (since, until time.Time, err error) {
	if since, err = parseMoment(r, "since"); err != nil {
		return since, until, err
	}
	if until, err = parseMoment(r, "until"); err != nil {
		return since, until, err
	}
	if since.IsZero() && until.IsZero() {
		since, until = lastJump(r, name)
	}

	until = cmp.Or(until, r.Server.Director.Now())
	if len(src.inLedger) > 0 { // all of it would take long to add up
		since = cmp.Or(since, until.Add(-24*time.Hour))
	}
	return cmp.Or(since, time.Unix(0, 0)), until, nil
}

// presentGains returns the gains of a period that ledger and history have now, and from when on the history has
// contributed. That is zero if it has not.
func (s *Service) presentGains(
	r *admin.Request, src *sources, since, until time.Time, limit int,
) (api.Gains, time.Time, error) {
	all, err := api.Gains{}, errUnexplained
	if src.needsHistory() && s.watching.HasHistory() {
		all, err = historyGains(r, gainsQuery{src.others, since, until}, limit)
	}
	historySince := all.Since
	if len(src.inLedger) == 0 {
		return all, historySince, err
	}

	for _, term := range src.others {
		if err != nil || term.Field == "" || historySince.After(since) {
			all.Missing = append(all.Missing, term.String())
		}
	}

	all.Since, all.Until, all.Source = since, until, "ledger"
	err = s.addLedgerGains(r, &all, src, limit)
	return all, historySince, err
}

var errUnexplained = admin.Errorf(http.StatusConflict,
	"%v, or give the fields of the sum the keyword ledger", errNoHistory)

// ledgerGains returns the result of the tally, or without one adds up a period in a single query.
func (s *Service) ledgerGains(
	r *admin.Request, src *sources, period ledger.Filter,
) ([]sqldb.LedgerGain, float64, error) {
	if src.tally != nil {
		return src.tally.leaders, src.tally.net, nil
	}

	found, net, err := s.Database.LedgerGains(r.Context(), src.inLedger, period)
	if err == nil {
		return found, net, nil
	}

	// A query that has run out of time looks like a database that is away.
	ctx, cancel := context.WithTimeout(s.Lifetime(), s.Patience)
	defer cancel()
	if end, _ := s.stepEnd(ctx, &period, shortPeriod); !end.IsZero() {
		err = admin.Errorf(http.StatusServiceUnavailable,
			"the period has too many entries for one request: shorten it, or add wait=2s and follow the cursor")
	}
	return nil, 0, err
}

// addLedgerGains adds what the ledger has for the period of some gains.
func (s *Service) addLedgerGains(r *admin.Request, all *api.Gains, src *sources, limit int) error {
	period := ledger.Filter{Since: all.Since, Until: all.Until, Limit: limit}
	found, net, err := s.ledgerGains(r, src, period)
	if err != nil {
		return err
	}

	largest := make([]ledger.Entry, len(found))
	for i := range found {
		largest[i] = found[i].Largest
	}

	for i, shown := range showEntries(r, src.schema, largest) {
		at := slices.IndexFunc(all.Objects, func(g api.Gain) bool { return g.Largest.Object == shown.Object })
		if at < 0 {
			at = len(all.Objects)
			all.Objects = append(all.Objects, api.Gain{})
		}

		g := &all.Objects[at]
		if math.Abs(found[i].Net) >= math.Abs(g.Net) {
			g.Largest = shown.Change
		}
		g.Net += found[i].Net
		g.Changes += found[i].Changes
	}

	all.Net += net
	all.Objects = greatest(all.Objects, limit, func(a, b api.Gain) int {
		return cmp.Or(cmp.Compare(math.Abs(a.Net), math.Abs(b.Net)), strings.Compare(a.Largest.ID, b.Largest.ID))
	})
	return nil
}
