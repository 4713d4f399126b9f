package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

type Citizen struct {
	do.Object
	Name  string                `do:"required,db"`
	Steps int32                 `do:"required,broadcast"`
	Age   int32                 `do:"required,broadcast"`
	Seen  int32                 `do:"required,broadcast"`
	Who   do.Event[struct{}]    `do:"airecv"`
	Clear do.Event[struct{}]    `do:"airecv"`
	Step  do.Event[struct{}]    `do:"airecv"`
	Count do.Call[int32, int32] `do:"timeout=3s"`
	Pay   do.Call[int32, int32] `do:"timeout=3s"`
}

type citizenAI struct {
	Citizen
	p *postOffice
}

func (c *citizenAI) OnWho(struct{}) {
	c.p.runs++
	c.Seen = int32(len(ai.FindAll[Citizen](c.p.game)))
}

func (c *citizenAI) OnClear(struct{}) { c.Seen = -c.Seen }

func (c *citizenAI) OnStep(struct{}) { c.Steps++ }

func (c *citizenAI) OnCount(int32) (int32, error) { c.OnWho(struct{}{}); return c.Seen, nil }

func (c *citizenAI) OnPay(n int32) (int32, error) { c.Seen += n; return c.Seen, nil }

// postOffice has six citizens whose age a tick sets. The tests let the first wait for the database.
type postOffice struct {
	*World
	db          *database.Memory
	game, other *ai.Repository
	ids         []do.ID
	runs        int // of OnWho
}

func (p *postOffice) letter(context.Context) error {
	p.citizen(0).Steps++
	_, err := ai.Insert(p.game, do.New[Crate]())
	return err
}

// rename changes the first citizen in a transaction, which locks it.
func (p *postOffice) rename(ctx context.Context, r *ai.Repository) error {
	c := ai.Find[Citizen](r, p.ids[0])
	if c == nil {
		row, err := ai.Load[Citizen](ctx, r, p.ids[0])
		if err != nil {
			return err
		}
		c = row.Object
	}
	return r.Transact(ctx, func() error {
		c.Name += "!"
		p.db.Fail(database.ErrUnavailable)
		return nil
	}, &c.Object)
}

func (p *postOffice) citizen(i int) *Citizen { return ai.Find[Citizen](p.game, p.ids[i]) }

// atThePostOffice runs a test for each kind of change that waits for the database.
func atThePostOffice(t *testing.T, test func(t *testing.T, p *postOffice)) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		t.Run("letter", func(t *testing.T) { test(t, newPostOffice(t, shards).withLetter()) })
		t.Run("own transaction", func(t *testing.T) { p := newPostOffice(t, shards); test(t, p.withTransaction(p.game)) })
		t.Run("other transaction", func(t *testing.T) { p := newPostOffice(t, shards); test(t, p.withTransaction(p.other)) })
	})
}

func newPostOffice(t *testing.T, shards Option) *postOffice {
	p, r := &postOffice{db: database.NewMemory()}, do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Crate{}), r.Behave(func() *citizenAI { return &citizenAI{p: p} })))
	p.World = New(t, r, shards, Database(p.db))
	p.game, p.other = p.AI("game"), p.AI("other")
	for i := range 6 {
		p.Do(p.game, func(ctx context.Context) error {
			c := do.New[citizenAI]()
			c.Name = fmt.Sprint("citizen ", i)
			id, err := p.game.CreateStored(ctx, c, ai.Place{Partition: do.Partition(1 + i%4)})
			if err != nil {
				return err
			}
			p.ids = append(p.ids, id)
			_, err = ai.Activate[Citizen](ctx, p.game, id, ai.Place{})
			return err
		})
	}
	p.Do(p.game, p.letter)
	p.game.Tick(100*time.Millisecond, func(context.Context, time.Duration) error {
		for _, c := range ai.FindAll[Citizen](p.game) {
			c.Age++
		}
		return nil
	})
	return p
}

func (p *postOffice) withLetter() *postOffice {
	p.db.Fail(database.ErrUnavailable)
	p.start(p.letter)
	return p
}

func (p *postOffice) withTransaction(r *ai.Repository) *postOffice {
	require.NoError(p.t, r.DoThen(p.t.Context(), func(ctx context.Context) error { return p.rename(ctx, r) }, func(error) {}))
	p.Settle()
	p.walk(0)
	p.Advance(150 * time.Millisecond) // a tick is answered for the others
	return p
}

// start starts a handler, and returns where its outcome will be.
func (p *postOffice) start(f func(context.Context) error) *error {
	outcome := errors.New("it has not ended")
	require.NoError(p.t, p.game.DoThen(p.t.Context(), f, func(err error) { outcome = err }))
	p.Settle()
	return &outcome
}

func (p *postOffice) databaseReturns() {
	p.db.Fail(nil)
	p.Advance(6 * time.Second)
}

// state returns steps/seen of the citizens as their state servers have them, without the first.
func (p *postOffice) state() (text string) {
	for i := range p.ids[1:] {
		p.with(i+1, func(_ context.Context, c *Citizen) error { text += fmt.Sprint(c.Steps, "/", c.Seen, " "); return nil })
	}
	return text
}

// allAge checks that the tick reaches the state servers of all but the first.
func (p *postOffice) allAge() {
	p.t.Helper()
	ages := func() (all []int32) {
		for i := range p.ids[1:] {
			p.with(i+1, func(_ context.Context, c *Citizen) error { all = append(all, c.Age); return nil })
		}
		return all
	}
	before := ages()
	p.Advance(500 * time.Millisecond)
	for i, age := range ages() {
		require.Greater(p.t, age, before[i], "citizen %d", i+1)
	}
}

func (p *postOffice) with(i int, f func(context.Context, *Citizen) error) {
	p.Do(p.other, func(ctx context.Context) error {
		c, err := ai.Remote[Citizen](ctx, p.other, p.ids[i])
		if err != nil {
			return err
		}
		return f(ctx, c)
	})
}

func (p *postOffice) walk(citizens ...int) {
	for _, i := range citizens {
		p.start(func(context.Context) error { p.citizen(i).Steps++; return nil })
	}
}

func TestAReaderOfEverybodyHoldsUpNobody(t *testing.T) {
	atThePostOffice(t, func(t *testing.T, p *postOffice) {
		for i := 1; i < 3; i++ {
			p.with(i, func(_ context.Context, c *Citizen) error { return c.Who.Send(struct{}{}) })
		}
		p.with(1, func(_ context.Context, c *Citizen) error { return c.Clear.Send(struct{}{}) })
		counted := p.start(func(context.Context) error {
			p.citizen(5).Seen = int32(len(ai.FindAll[Citizen](p.game)))
			return nil
		})
		for range 3 {
			p.walk(3, 4, 5)
			p.Advance(400 * time.Millisecond)
		}
		require.Equal(t, "0/0 0/0 3/0 3/0 3/0 ", p.state())
		p.walk(1, 2, 3, 4, 5)
		require.Equal(t, "1/0 1/0 4/0 4/0 4/0 ", p.state())
		p.allAge()

		p.Expect(" for 5s; ")
		p.Advance(4 * time.Second)
		p.databaseReturns()
		require.Equal(t, "1/-6 1/6 4/0 4/0 4/6 ", p.state(), "the events of one object stay in order")
		require.NoError(t, *counted)
	})
}

func TestAGiftForEverybodyHoldsUpNobody(t *testing.T) {
	atThePostOffice(t, func(t *testing.T, p *postOffice) {
		gift := p.start(func(context.Context) error {
			for _, c := range ai.FindAll[Citizen](p.game) {
				c.Seen += 10
			}
			return nil
		})
		p.walk(1, 2)
		p.Advance(1200 * time.Millisecond)
		require.Equal(t, "1/0 1/0 0/0 0/0 0/0 ", p.state())
		p.allAge()
		p.databaseReturns()
		require.NoError(t, *gift)
		require.Equal(t, "1/10 1/10 0/10 0/10 0/10 ", p.state())
	})
}

func TestATimerThatReadsEverybodyDoesNotPileUp(t *testing.T) {
	atThePostOffice(t, func(t *testing.T, p *postOffice) {
		p.game.Every(100*time.Millisecond, func(context.Context) error {
			p.runs++
			p.citizen(1).Seen += int32(len(ai.FindAll[Citizen](p.game)))
			return nil
		})
		p.Advance(3 * time.Second)
		p.walk(1, 2)
		require.Equal(t, "1/0 1/0 0/0 0/0 0/0 ", p.state())
		require.Equal(t, 1, p.runs)
		p.databaseReturns()
		require.Greater(t, p.runs, 10)
	})
}

func TestAReaderThatCannotRunAgainFailsInTheEnd(t *testing.T) {
	atThePostOffice(t, func(t *testing.T, p *postOffice) {
		counted := p.start(func(ctx context.Context) error {
			if err := p.game.Sleep(ctx, time.Millisecond); err != nil {
				return err
			}
			p.citizen(1).Seen = int32(len(ai.FindAll[Citizen](p.game)))
			return nil
		})
		p.Advance(100 * time.Millisecond)
		p.walk(2, 3)
		p.Advance(4 * time.Second)
		require.Equal(t, "0/0 0/0 0/0 0/0 0/0 ", p.state(), "a slow database fails nobody")
		p.Advance(1200 * time.Millisecond)
		require.Equal(t, "0/0 1/0 1/0 0/0 0/0 ", p.state())
		require.ErrorIs(t, *counted, ai.CodeConflict)
		p.allAge()
		p.databaseReturns()
	})
}

func TestAFullQueueRefusesOnlyThoseWhoWouldJoinIt(t *testing.T) {
	p := newPostOffice(t, Shards(1)).withLetter()
	refused := 0
	for range 16<<10 + 10 {
		require.NoError(t, p.game.DoThen(t.Context(), func(context.Context) error { p.citizen(0).Steps++; return nil }, func(err error) {
			if errors.Is(err, ai.CodeOverload) {
				refused++
			}
		}))
	}
	p.walk(1)
	require.Equal(t, "1/0 0/0 0/0 0/0 0/0 ", p.state())
	p.databaseReturns()
	require.Equal(t, 10, refused)
}

// call starts a call from the other process, and returns where its error will be.
func (p *postOffice) call(i int, call func(*Citizen) *do.Call[int32, int32], n int32) *error {
	var failed error
	require.NoError(p.t, p.other.DoThen(p.t.Context(), func(ctx context.Context) error {
		c, err := ai.Remote[Citizen](ctx, p.other, p.ids[i])
		require.NoError(p.t, err)
		_, err = call(c).Call(ctx, n)
		return err
	}, func(err error) { failed = err }))
	p.Settle()
	return &failed
}

func TestACallThatHasExpiredDoesNotRunAgain(t *testing.T) {
	atThePostOffice(t, func(t *testing.T, p *postOffice) {
		failed := p.call(1, func(c *Citizen) *do.Call[int32, int32] { return &c.Count }, 0)
		p.with(1, func(_ context.Context, c *Citizen) error { return c.Step.Send(struct{}{}) })
		p.walk(2, 3, 4, 5)
		p.Advance(3500 * time.Millisecond)
		require.Error(t, *failed)
		require.Equal(t, "1/0 1/0 1/0 1/0 1/0 ", p.state(), "the event behind it waits no longer")
		p.databaseReturns()
		require.Equal(t, 1, p.runs)
		require.Equal(t, "1/0 1/0 1/0 1/0 1/0 ", p.state())
	})
}

func TestQueuedCallsThatHaveExpiredAreDroppedButEventsAreNot(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		p := newPostOffice(t, shards)
		var first *Citizen
		p.with(0, func(_ context.Context, c *Citizen) error { first = c; return nil })
		steps := first.Steps
		p.withLetter()
		pay := func(n int32) {
			require.NoError(t, p.other.DoThen(t.Context(), func(ctx context.Context) error {
				_, err := first.Pay.Call(ctx, n)
				return err
			}, func(error) {}))
			p.Settle()
		}
		for range 5 {
			pay(1)
			p.Do(p.other, func(context.Context) error { return first.Step.Send(struct{}{}) })
		}
		p.Advance(4 * time.Second)
		p.databaseReturns()
		pay(100)
		p.with(0, func(_ context.Context, c *Citizen) error {
			require.EqualValues(t, 100, c.Seen)
			require.GreaterOrEqual(t, c.Steps, steps+5)
			return nil
		})
	})
}
