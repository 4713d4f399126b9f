package history

import (
	"cmp"
	"context"
	"crypto/rand"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// ledgerTally adds up a period of the ledger in steps. It goes through a long period in the order of objects, so that
// it has to remember only the leaders, and the object that it is at.
type ledgerTally struct {
	sum     string
	addends []sqldb.Addend
	period  ledger.Filter // with the number of leaders as its limit
	cursor  string        // while it is paused

	object  do.ID            // all lower ones are done
	before  do.ID            // if the object takes several steps: its entries from this one on are done
	partial sqldb.LedgerGain // of those entries
	steps   int
	done    bool

	leaders []sqldb.LedgerGain
	net     float64
}

// shortPeriod is the most entries of a period that is added up in one step.
const shortPeriod = 2 * maxStep

// advance takes at least one step, and goes on until it is done or it is time to pause.
func (t *ledgerTally) advance(ctx context.Context, s *Service, pause time.Time) error {
	if t.steps == 0 {
		end, err := s.stepEnd(ctx, &t.period, shortPeriod)
		if err != nil {
			return err
		}
		if end.IsZero() {
			t.done = true
			return t.addObjects(ctx, s, t.period)
		}
	}

	for {
		t.steps++
		if err := t.step(ctx, s); err != nil || t.done || !time.Now().Before(pause) {
			return err
		}
	}
}

func (t *ledgerTally) step(ctx context.Context, s *Service) error {
	if !t.before.IsZero() {
		return t.addPart(ctx, s)
	}

	span := &ledger.Span{From: t.object}
	beyond, err := s.Database.Ledger(ctx, ledger.Filter{Span: span, Skip: maxStep, Limit: 1})
	switch {
	case err != nil:
		return err
	case len(beyond) == 0:
		t.done = true
	case beyond[0].Object == t.object:
		return t.addPart(ctx, s)
	default:
		span.Before = beyond[0].Object
		t.object = span.Before
	}

	f := t.period
	f.Span = span
	return t.addObjects(ctx, s, f)
}

// addObjects adds the objects of a filter, which has all of their entries in the period.
func (t *ledgerTally) addObjects(ctx context.Context, s *Service, f ledger.Filter) error {
	found, net, err := s.Database.LedgerGains(ctx, t.addends, f)
	t.net += net
	t.rank(found...)
	return err
}

// addPart adds the next entries of an object that has too many for one step.
func (t *ledgerTally) addPart(ctx context.Context, s *Service) (err error) {
	f := t.period
	f.Objects, f.Before = []do.ID{t.object}, t.before
	if f.From, err = s.stepEnd(ctx, &f, maxStep); err != nil {
		return err
	}
	found, net, err := s.Database.LedgerGains(ctx, t.addends, f)
	if err != nil {
		return err
	}

	t.net += net
	for _, g := range found {
		t.partial.Net += g.Net
		t.partial.Changes += g.Changes
		if math.Abs(g.Largest.Amount) >= math.Abs(t.partial.Largest.Amount) {
			t.partial.Largest = g.Largest
		}
	}

	t.before = f.From
	if t.before.IsZero() {
		t.finishObject()
	}
	return nil
}

// finishObject ranks the object that was added in parts, and turns to the next possible id.
func (t *ledgerTally) finishObject() {
	if t.partial.Changes > 0 {
		t.rank(t.partial)
	}
	t.partial = sqldb.LedgerGain{}

	for i := len(t.object) - 1; i >= 0; i-- {
		t.object[i]++
		if t.object[i] != 0 {
			return
		}
	}
	t.done = true
}

func (t *ledgerTally) rank(found ...sqldb.LedgerGain) {
	t.leaders = append(t.leaders, found...)
	slices.SortStableFunc(t.leaders, func(a, b sqldb.LedgerGain) int {
		return cmp.Compare(math.Abs(b.Net), math.Abs(a.Net))
	})
	t.leaders = t.leaders[:min(len(t.leaders), t.period.Limit)]
}

// pausedTallies wait for their next requests. Beyond maxPausedTallies, the oldest is dropped.
type pausedTallies struct {
	mu sync.Mutex
	// Guarded by mu.
	list []*ledgerTally
}

const maxPausedTallies = 16

// put takes a tally over, and returns the cursor that continues it once.
func (p *pausedTallies) put(t *ledgerTally) string {
	p.mu.Lock()
	defer p.mu.Unlock()

	if len(p.list) == maxPausedTallies {
		p.list = slices.Delete(p.list, 0, 1)
	}
	t.cursor = rand.Text()
	p.list = append(p.list, t)
	return t.cursor
}

func (p *pausedTallies) take(sum, cursor string) (*ledgerTally, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	i := slices.IndexFunc(p.list, func(t *ledgerTally) bool { return t.sum == sum && t.cursor == cursor })
	if i < 0 {
		return nil, admin.Errorf(http.StatusNotFound,
			"after: this daemon does not have the cursor %.60q: start over", cursor)
	}

	t := p.list[i]
	p.list = slices.Delete(p.list, i, i+1)
	return t, nil
}

// tallyLedger advances the tally that the parameter after names, or else a new one.
func (s *Service) tallyLedger(
	r *admin.Request, sum string, addends []sqldb.Addend, period ledger.Filter,
) (*ledgerTally, error) {
	pause, err := pauseTime(r)
	if err != nil {
		return nil, err
	}

	t := &ledgerTally{sum: sum, addends: addends, period: period}
	if cursor := r.Param("after"); cursor != "" {
		if t, err = s.tallies.take(sum, cursor); err != nil {
			return nil, err
		}
	}
	return t, t.advance(r.Context(), s, pause)
}
