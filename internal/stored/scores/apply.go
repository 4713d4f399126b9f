package scores

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/table"
	"github.com/otpd/otpd/wire"
)

const (
	// Pause is the time between two rounds on a board that keeps changing. It lets more changes share a transaction.
	Pause = 50 * time.Millisecond

	// A keeper claims a board for minLease, plus three times what its reads have taken.
	minLease = 5 * Pause
	maxLease = 5 * time.Second
)

// Round is the result of one look at the waiting changes of a board.
type Round struct {
	// Board is the board after the round.
	Board *Board
	// Newest is the last key of the changes that were waiting when the round began. It is empty if there were none.
	Newest string
	// Applied says that the round has committed a transaction, and Behind that it has left changes for the next.
	Applied, Behind bool

	Dropped  bool // it has dropped the board
	Reversed int  // scores that were made for another order than the board has

	// Of the changes that were committed before the round began, Board has those with a key below this one.
	reached string
}

// Has reports whether the round's board has all changes that were committed before this round, or an earlier one,
// began. newest is the Newest of that round. It does not matter who has applied them.
func (r Round) Has(newest string) bool { return newest == "" || r.reached > newest }

// Apply applies the oldest waiting changes of a board, unless another process is doing that.
func (s *Store) Apply(ctx context.Context, name string) (Round, error) {
	began := s.Now()
	seen, err := s.look(ctx, name)
	if err != nil || seen.Has(seen.Newest) || s.isKeptByAnother(seen.Board) {
		return seen, err
	}

	t := newTransaction(s, seen)
	if err := t.prepare(ctx); err != nil || len(t.changes) == 0 { // another process may have taken them
		return seen, err
	}

	err = s.Ask.Commit(ctx, t.writes(began)...)
	if isRace(err) {
		return seen, nil
	}
	return t.round(), err
}

// look is a round that applies nothing. It reads the board last, so that this has each change which no longer waits.
func (s *Store) look(ctx context.Context, name string) (r Round, err error) {
	changes := s.changes(name)
	r.reached = afterChanges(name)

	newest, err := changes.Last(ctx, 1)
	if err != nil {
		return r, err
	}
	if len(newest) > 0 {
		r.Newest = newest[0].Value.Key
		oldest, err := changes.First(ctx, 1)
		if err != nil {
			return r, err
		}
		if len(oldest) > 0 {
			r.reached = oldest[0].Value.Key
		}
	}

	r.Board, err = s.board(ctx, name)
	return r, err
}

// isKeptByAnother ignores a lease that is too long to be true, as after the clock was set back.
func (s *Store) isKeptByAnother(b *Board) bool {
	left := time.Duration(b.keptUntil - s.Now().UnixNano())
	return b.keeper != s.Keeper && left > 0 && left <= maxLease
}

// Settle returns a board once it has all changes that were committed before.
func (s *Store) Settle(ctx context.Context, name string) (*Board, error) {
	var first Round
	for {
		round, err := s.Apply(ctx, name)
		if err != nil {
			return nil, err
		}
		if first.Board == nil {
			first = round
		}
		if round.Has(first.Newest) {
			return round.Board, nil
		}

		if !round.Behind {
			if err := s.Sleep(ctx, Pause); err != nil {
				return nil, err
			}
		}
	}
}

// transaction applies some changes of one board. All that it reads is guarded by the version of the board's row,
// because every other transaction writes that, too.
type transaction struct {
	*Store
	next    Board
	changes []table.Row[RankedChange]
	slots   []*slot // in the order of their first changes
	result  Round
}

// slot is an entrant's entry before and after a transaction. nil stands for none.
type slot struct {
	entrant   do.ID
	old, next *Entry
	removed   bool // one of the changes removes the entry
	deleted   bool // the entrant is, with its account
}

func newTransaction(s *Store, seen Round) *transaction {
	t := &transaction{Store: s, next: *seen.Board, result: Round{Newest: seen.Newest, Applied: true}}
	t.next.counts = slices.Clone(t.next.counts)
	return t
}

// prepare reads the changes and what they concern, and works out their effect.
func (t *transaction) prepare(ctx context.Context) error {
	rows, err := t.Store.changes(t.next.Name).First(ctx, MaxPage)
	if err != nil || len(rows) == 0 {
		return err
	}
	t.changes = rows
	t.result.Behind = len(rows) == MaxPage

	if t.next.id.IsZero() {
		t.next.id = t.newID(rows[0].ID.Partition())
	}
	isDrop := func(row table.Row[RankedChange]) bool { return row.Value.Action == Drop }
	if i := slices.IndexFunc(rows, isDrop); i >= 0 {
		t.drop(i)
		return nil
	}

	if err := t.tendRanges(ctx); err != nil {
		return err
	}
	slots, err := t.readSlots(ctx)
	if err != nil {
		return err
	}

	isEmpty := t.next.counts.total() == 0
	for i := range t.changes {
		c := &t.changes[i].Value
		if isEmpty && c.Action.isScore() {
			t.next.Order, isEmpty = c.Order, false
		}
		t.apply(c, slots[c.Entrant])
	}
	return nil
}

// drop ends the board with one of the changes. Those before it no longer matter, and those after it are for a new row.
func (t *transaction) drop(at int) {
	t.result.Dropped = true
	t.result.Behind = t.result.Behind || at < len(t.changes)-1
	t.changes = t.changes[:at+1]
}

// readSlots reads the entries that the changes concern.
func (t *transaction) readSlots(ctx context.Context) (map[do.ID]*slot, error) {
	slots := make(map[do.ID]*slot, len(t.changes))
	for i := range t.changes {
		c := &t.changes[i].Value
		if c.Entrant.IsZero() {
			continue
		}
		if slots[c.Entrant] == nil {
			slots[c.Entrant] = &slot{entrant: c.Entrant}
			t.slots = append(t.slots, slots[c.Entrant])
		}
		if c.Action == Remove {
			slots[c.Entrant].removed = true
		}
	}

	return slots, t.each(ctx, len(t.slots), func(ctx context.Context, i int) (err error) {
		s := t.slots[i]
		s.old, err = t.entry(ctx, t.next.id, s.entrant)
		s.next = s.old
		if err == nil && (s.old == nil || s.removed) { // a deletion removes every entry, so others need no check
			s.deleted, err = t.isDeleted(ctx, s.entrant)
		}
		return err
	})
}

// apply takes one change. s is nil if that has no entrant.
func (t *transaction) apply(c *RankedChange, s *slot) {
	switch {
	case c.Action == Close:
		t.next.Closed = true
	case s == nil:
	case c.Action == Remove, s.deleted:
		s.next = nil
	case c.Action == Rename && s.next != nil:
		renamed := *s.next
		renamed.Name = c.Name
		s.next = &renamed
	case c.Action.isScore() && !t.next.Closed:
		if c.Order != t.next.Order {
			t.result.Reversed++
		}
		s.next = t.scored(c, s.next)
	}
}

// scored returns an entry after a Set, an Add or a Best. old may be nil.
func (t *transaction) scored(c *RankedChange, old *Entry) *Entry {
	e := &Entry{
		Entrant: c.Entrant, Points: c.Points, Tiebreak: c.Tiebreak, Name: c.Name, Reached: time.Unix(0, c.Made).UTC(),
		id: entryID(t.next.id, c.Entrant), board: t.next.id,
	}

	if old != nil {
		switch {
		case c.Action == Add:
			e.Points, e.Tiebreak = sum(old.Points, c.Points), sum(old.Tiebreak, c.Tiebreak)
		case c.Action == Best && t.next.Order.compare(e.Score, old.Score) > 0:
			e.Score = old.Score
		}
		if t.next.Order.compare(e.Score, old.Score) == 0 { // it keeps its place among equal scores
			e.Reached = old.Reached
		}
		e.Name = cmp.Or(c.Name, old.Name)
		e.version = old.version
	}

	e.key = keyPrefix(e.board) + t.next.Order.position(e)
	return e
}

// writes returns all rows of the transaction, and completes the board. began is when its reads did.
func (t *transaction) writes(began time.Time) []wire.DBWrite {
	rows := make([]wire.DBWrite, 1, 1+len(t.slots)+len(t.changes))
	for _, s := range t.slots {
		if write, changed := t.move(s); changed {
			rows = append(rows, write)
		}
	}
	for i := range t.changes {
		rows = append(rows, t.changeTable().Delete(t.changes[i].ID))
	}

	b := &t.next
	b.counts = b.counts.merged()
	b.keeper, b.keptUntil = t.Keeper, 0
	if now := t.Now(); t.Keeper != 0 {
		b.keptUntil = now.Add(min(minLease+3*now.Sub(began), maxLease)).UnixNano()
	}

	stored := *b
	if t.result.Dropped {
		stored.Name = droppedName(b.id)
	}
	rows[0] = t.boardTable().Put(b.id, b.version, stored.row())
	return rows
}

// move returns the write of a slot, and counts its entry in the new range instead of the old.
func (t *transaction) move(s *slot) (write wire.DBWrite, changed bool) {
	if s.old == s.next || (s.old != nil && s.next != nil && *s.old == *s.next) {
		return write, false
	}

	var version uint64
	if s.old != nil {
		version = s.old.version
		t.next.counts.add(s.old.position(), -1)
	}
	if s.next == nil {
		return t.entryTable().Delete(s.old.id), true
	}

	t.next.counts.add(s.next.position(), 1)
	return t.entryTable().Put(s.next.id, version, s.next.row()), true
}

// round describes the committed transaction.
func (t *transaction) round() Round {
	r := t.result
	r.Board, r.reached = &t.next, afterChanges(t.next.Name)
	if r.Behind {
		r.reached = changeKey(t.next.Name, t.changes[len(t.changes)-1].Value.Made)
	}
	if r.Dropped {
		r.Board = &Board{Name: t.next.Name, counts: counts{{}}}
	}
	return r
}
