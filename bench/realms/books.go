package realms

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Books record what the server has answered, so that its rows can be checked. They are safe for concurrent use.
type Books struct {
	mu      sync.Mutex
	heroes  map[do.ID]*account
	unknown int
	wrong   []error // answers that contradicted earlier ones
}

type account struct{ spent, received, gems bounds }

// bounds are the values that a counter can have. A call with an unknown outcome raises only the maximum.
type bounds struct{ min, max int64 }

func (b *bounds) confirm() {
	b.min++
	b.max++
}

func (b bounds) check(hero do.ID, what string, n int64) error {
	if n < b.min || n > b.max {
		return fmt.Errorf("hero %s: %d %s, but the answers allow %d to %d", hero, n, what, b.min, b.max)
	}
	return nil
}

// Row is what the database has of a hero.
type Row struct {
	ID                do.ID
	Gold, Spent, Gems int64
}

func (b *Books) open(hero do.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.heroes == nil {
		b.heroes = map[do.ID]*account{}
	}
	if b.heroes[hero] == nil {
		b.heroes[hero] = &account{}
	}
}

// AnyHero returns a random hero. At least one player must have logged in.
func (b *Books) AnyHero() do.ID {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Keys(b.heroes))[rand.IntN(len(b.heroes))]
}

// record notes the answer to Give or Post. Any error but an unknown outcome promises that nothing has happened.
func (b *Books) record(from, to do.ID, spent int64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	giver, taker := b.heroes[from], b.heroes[to]
	switch {
	case err == nil:
		taker.received.confirm()
		giver.spent.confirm()
		if err := giver.spent.check(from, "coins spent", spent); err != nil {
			b.wrong = append(b.wrong, err)
		}
		giver.spent = bounds{spent, spent}
	case errors.Is(err, client.CodeUnknown):
		b.unknown++
		giver.spent.max++
		taker.received.max++
	}
}

// Paid notes that the webhook has confirmed a payment.
func (b *Books) Paid(hero do.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.heroes[hero].gems.confirm()
}

// Unknown returns the number of trades and parcels whose outcome the player was not told.
func (b *Books) Unknown() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unknown
}

// Audit returns an error if anything was lost or doubled. No call, parcel or payment may be under way.
func (b *Books) Audit(rows []Row) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	var gold int64
	errs := slices.Clone(b.wrong)
	for _, row := range rows {
		a := b.heroes[row.ID]
		if a == nil {
			return fmt.Errorf("hero %s belongs to no player", row.ID)
		}

		gold += row.Gold
		errs = append(errs,
			a.spent.check(row.ID, "coins spent", row.Spent),
			a.received.check(row.ID, "coins received", row.Gold+row.Spent-startGold),
			a.gems.check(row.ID, "gems", row.Gems))
	}

	if want := int64(len(b.heroes)) * startGold; gold != want {
		errs = append(errs, fmt.Errorf("the world has %d coins instead of %d", gold, want))
	}
	return errors.Join(errs...)
}
