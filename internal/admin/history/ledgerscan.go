package history

import (
	"context"
	"net/http"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// The ledger is read in steps, so that no query takes longer in a longer ledger.

const (
	// The entries that a step reads. Most searches have their page after a few.
	firstStep = 1000
	maxStep   = 16_000

	// maxWait leaves a request the time for its last step, and for looking up names.
	maxWait = 10 * time.Second
)

// pauseTime reads the parameter wait, and returns the time after which a request begins no further step.
func pauseTime(r *admin.Request) (time.Time, error) {
	text := r.Param("wait")
	if text == "" {
		return time.Now().Add(maxWait), nil
	}

	wait, err := when.Duration(text)
	if err != nil || wait < 0 || wait > maxWait {
		return time.Time{}, admin.Errorf(http.StatusBadRequest,
			"wait: %.60q is not a duration from 0s to %v", text, maxWait)
	}
	return time.Now().Add(wait), nil
}

// stepEnd returns the oldest entry of a step that reads n entries for a filter. It is zero if fewer are left.
func (s *Service) stepEnd(ctx context.Context, f *ledger.Filter, n int) (do.ID, error) {
	indexed := ledger.Filter{
		Owner: f.Owner, Caller: f.Caller, Objects: f.Objects,
		Since: f.Since, Until: f.Until, Before: f.Before, Skip: n - 1, Limit: 1,
	}
	if f.Zone != nil && !f.NamesSubject() {
		indexed.Parent, indexed.Zone = f.Parent, f.Zone
	}

	last, err := s.Database.Ledger(ctx, indexed)
	if err != nil || len(last) == 0 {
		return do.ID{}, err
	}
	return last[0].ID, nil
}

// foundEntries is a page of a search.
type foundEntries struct {
	entries []ledger.Entry
	next    do.ID // the search goes on before this entry; zero at its end
	paused  bool  // the time was up before the page was full
}

// ledgerPage searches until it has a page, or until it is time to pause. Large values end the page early, so it is read
// in parts.
func (s *Service) ledgerPage(ctx context.Context, f ledger.Filter, pause time.Time) (page foundEntries, err error) {
	const atOnce = 101

	limit, size, step := f.Limit, 0, firstStep
	for {
		if f.From, err = s.stepEnd(ctx, &f, step); err != nil {
			return foundEntries{}, err
		}
		f.Limit = min(atOnce, limit+1-len(page.entries))
		part, err := s.Database.Ledger(ctx, f)
		if err != nil {
			return foundEntries{}, err
		}

		for _, e := range part {
			if len(page.entries) == limit || size > admin.MaxPageBytes {
				page.next = page.entries[len(page.entries)-1].ID
				return page, nil
			}
			page.entries = append(page.entries, e)
			size += len(e.Old) + len(e.New)
		}

		switch {
		case len(part) == f.Limit:
			f.Before = part[len(part)-1].ID
		case f.From.IsZero():
			return page, nil
		default:
			f.Before = f.From
			step = min(2*step, maxStep)
		}

		if !time.Now().Before(pause) {
			page.next = f.Before
			page.paused = len(page.entries) < limit
			return page, nil
		}
	}
}
