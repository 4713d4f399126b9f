package daemon

import (
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
)

// bids gives the daemon's placement.Bidder a clock, and shares it between the games, the spreader and the orders of
// other daemons.
type bids struct {
	began time.Time // Set before the games run, then read-only.

	mu   sync.Mutex
	core placement.Bidder // Guarded by mu.
}

func (b *bids) observe(self do.ID, v placement.RoleView) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.Observe(self, v)
}

func (b *bids) rank(a *runningAI, release string, near placement.Nearness) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.Rank(time.Since(b.began), a.name(), release, near)
}

func (b *bids) takes(role string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.Takes(time.Since(b.began), role)
}

func (b *bids) wary() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.Wary(time.Since(b.began))
}

func (b *bids) choose(role string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.Choose(time.Since(b.began), role)
}

func (b *bids) chosen(role string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.Chosen(role)
}

func (b *bids) abandon(role string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.Abandon(role)
}

func (b *bids) setHangs(hangs bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.Hangs = hangs
}

func (b *bids) started(a *runningAI) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.core.Started(a.name())
}

func (b *bids) failed(a *runningAI) (pause time.Duration, again bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.Failed(time.Since(b.began), a.name(), a.Restartable)
}
