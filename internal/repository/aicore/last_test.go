package aicore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Chest is a class of which all is stored, and Crate one without handlers for its end.
type (
	Chest struct {
		do.Object
		Gold  int64                     `do:"required,db"`
		Label string                    `do:"ram,db,max=8"`
		Dust  int64                     `do:"ram"`
		Count do.Call[struct{}, string] `do:"clsend"`
		Poke  do.Event[string]          `do:"clsend,airecv"`
	}
	Crate struct {
		do.Object
		Gold int64 `do:"required,db"`
	}
)

// ChestAI does at its end what the test says.
type ChestAI struct {
	Chest
	t *lastTest
}

func (c *ChestAI) OnDisable(ctx context.Context) error { return c.t.end(ctx, c) }
func (c *ChestAI) OnDelete(ctx context.Context) error  { return c.t.end(ctx, c) }
func (c *ChestAI) OnCount(ctx context.Context, _ struct{}) (string, error) {
	return "", c.t.count(ctx, c)
}

func (c *ChestAI) OnPoke(ctx context.Context, _ string) error { return c.t.count(ctx, c) }

// CrateAI has no handler.
type CrateAI struct{ Crate }

// lastTest drives an AI that runs a chest or a crate.
type lastTest struct {
	aiTest
	end   func(ctx context.Context, c *ChestAI) error
	count func(ctx context.Context, c *ChestAI) error
}

func newLastTest(t testing.TB) *lastTest {
	x := &lastTest{}
	r := do.NewRegistry()
	require.NoError(t, r.Class(Chest{}))
	require.NoError(t, r.Class(Crate{}))
	require.NoError(t, r.Behave(func() *ChestAI { return &ChestAI{t: x} }))
	require.NoError(t, r.Behave(func() *CrateAI { return &CrateAI{} }))
	x.aiTest = *newAITest(t, func(c *Config) { c.Registry = r })
	x.class = r.Schema().Class("Chest")
	return x
}

// enter lets the AI run an object that has 10 gold.
func (x *lastTest) enter(class string, n uint64) any {
	c := x.a.Schema().Class(class)
	x.step(&wire.EnterAI{Entry: wire.Entry{
		DO: coretest.PetID(n), Class: c.Number(), Version: do.Version{Inc: 1, N: 1}, Location: coretest.StreetAt, AI: x.a.Channel(), Fields: coretest.Values(x.t, c, "Gold", 10),
	}})
	require.Empty(x.t, x.sent())
	return x.a.Find(coretest.PetID(n))
}

func (x *lastTest) gone(n uint64) {
	x.step(&wire.Deleted{DO: coretest.PetID(n), Version: do.Version{Inc: 1, N: 2}, Unloaded: true})
}

// sentInTurn is sent without the writes that were sent ahead.
func (x *lastTest) sentInTurn() []wire.Message {
	return slices.DeleteFunc(x.sent(), func(m wire.Message) bool {
		isWrite := m.Body.Type() == wire.TypeSetFields || m.Body.Type() == (*wire.DeleteFields)(nil).Type()
		return isWrite && m.Body.Facts().Context == 0
	})
}

// written answers the one set that was sent in its turn, and gives what it was.
func (x *lastTest) written(code wire.Code) fields.Map {
	x.t.Helper()
	out := x.sentInTurn()
	require.Len(x.t, out, 1, "%v", out)
	set, ok := out[0].Body.(*wire.SetFields)
	require.True(x.t, ok, "%v", out[0])
	require.Equal(x.t, []do.Channel{do.ObjectChannel(set.DO)}, out[0].To)
	if code == wire.CodeOK {
		x.step(&wire.Done{Context: set.Context, Of: set.Type(), DO: set.DO, Row: 2})
	} else {
		x.step(&wire.Failed{Context: set.Context, Of: set.Type(), DO: set.DO, Code: code})
	}
	return set.Fields
}

// row answers the question for an object's row: its version, and the gold in it.
func (x *lastTest) row(n uint64, version uint32, gold int) {
	x.t.Helper()
	get := body[*wire.GetAll](&x.aiTest, x.withEmptyPage(x.sent()))
	require.Equal(x.t, coretest.PetID(n), get.DO)
	x.step(&wire.GetAllResp{Context: get.Context, Entry: wire.Entry{
		DO: get.DO, Class: x.class.Number(), Version: do.Version{N: version}, Fields: coretest.Values(x.t, x.class, "Gold", gold),
	}})
}

func (x *lastTest) gold(n int) fields.Map { return coretest.Values(x.t, x.class, "Gold", n) }

// What was changed before the end is written whatever OnDisable does; what that changes itself counts when it returns nil,
// and at each wait (K6, K7).
func TestK7LastWriteWhateverTheHandlerDoes(t *testing.T) {
	never := func(ctx context.Context, x *lastTest) error {
		_, err := x.a.Request(ctx, "something", do.ObjectChannel(coretest.Street), func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: coretest.Street} })
		return err
	}
	changeThenWait := func(ctx context.Context, x *lastTest, c *ChestAI) error { c.Gold++; return never(ctx, x) }
	for name, c := range map[string]struct {
		end    func(ctx context.Context, x *lastTest, c *ChestAI) error
		waits  bool
		want   []int // gold, as written
		failed string
	}{
		"nothing":        {func(context.Context, *lastTest, *ChestAI) error { return nil }, false, []int{14}, ""},
		"a change":       {func(_ context.Context, _ *lastTest, c *ChestAI) error { c.Gold++; return nil }, false, []int{14, 15}, ""},
		"a save":         {func(_ context.Context, _ *lastTest, c *ChestAI) error { c.Gold++; return c.Save() }, false, []int{14, 15}, ""},
		"an error":       {func(_ context.Context, _ *lastTest, c *ChestAI) error { c.Gold++; return errors.New("no bank") }, false, []int{14}, "no bank"},
		"a panic":        {func(_ context.Context, _ *lastTest, c *ChestAI) error { c.Gold++; panic("oops") }, false, []int{14}, "oops"},
		"the deadline":   {func(ctx context.Context, x *lastTest, c *ChestAI) error { return never(ctx, x) }, true, []int{14}, "deadline exceeded"},
		"a change, then": {changeThenWait, false, []int{14}, "and then waits"},
		"a change since": {func(ctx context.Context, x *lastTest, c *ChestAI) error { err := never(ctx, x); c.Gold++; return err }, true, []int{14}, "deadline exceeded"},
		"a change after": {func(ctx context.Context, x *lastTest, c *ChestAI) error { _ = never(ctx, x); c.Gold++; return nil }, true, []int{14, 15}, ""},
		"too late to move": {func(_ context.Context, _ *lastTest, c *ChestAI) error {
			return errors.Join(c.Delete(), c.Move(do.Location{}))
		}, false, []int{14}, "it is gone"},
	} {
		t.Run(name, func(t *testing.T) {
			x := newLastTest(t)
			x.end = func(ctx context.Context, chest *ChestAI) error {
				end, bounded := ctx.Deadline()
				require.True(t, bounded)
				require.Equal(t, repository.LastTime, time.Duration(end.UnixNano()-x.now))
				return c.end(ctx, x, chest)
			}
			chest := x.enter("Chest", 1).(*ChestAI)
			chest.Gold, chest.Dust = 14, 3 // and nobody saves it
			x.gone(1)
			var out []wire.Message
			take := func() {
				for sent := x.sentInTurn(); len(sent) > 0; sent = x.sentInTurn() {
					for _, m := range sent {
						if set, ok := m.Body.(*wire.SetFields); ok {
							out = append(out, m)
							x.step(&wire.Done{Context: set.Context, DO: set.DO})
						}
					}
				}
			}
			take()
			require.Equal(t, c.waits, !x.a.Quiet())
			x.tick(int64(repository.LastTime) + 1)
			take()
			require.True(t, x.a.Quiet())
			var got []int
			for _, m := range out {
				v, ok := m.Body.(*wire.SetFields).Fields.Get(x.number("Gold"))
				require.True(t, ok)
				require.Equal(t, 1, m.Body.(*wire.SetFields).Fields.Len(), "only what is stored")
				n, _, err := fields.ReadInt(v)
				require.NoError(t, err)
				got = append(got, int(n))
			}
			require.Equal(t, c.want, got)
			if c.failed == "" {
				require.Empty(t, x.Errs)
			} else {
				require.Len(t, x.Errs, 1)
				require.ErrorContains(t, x.Errs[0], c.failed)
				require.ErrorContains(t, x.Errs[0], "OnDisable of ")
			}
			require.ErrorIs(t, chest.Save(), do.ErrDetached, "once it is over")
			require.Empty(t, x.a.lastWrites.byID)
		})
	}
}

func (x *lastTest) number(name string) fields.Number { return x.class.FieldByName(name).Number }

// A class without OnDelete and OnDisable has unsaved changes all the same.
func TestK7LastWriteWithoutHandler(t *testing.T) {
	x := newLastTest(t)
	x.enter("Crate", 1).(*CrateAI).Gold = 14
	x.gone(1)
	require.Equal(t, coretest.Values(t, x.a.Schema().Class("Crate"), "Gold", 14), x.written(wire.CodeOK))
	x.enter("Crate", 2)
	x.gone(2)
	require.Empty(t, x.sent(), "nothing was changed")
	require.Empty(t, x.Errs)
}

// What an AI does not run it does not write.
func TestK7OnlyWhoRanItWrites(t *testing.T) {
	x := newLastTest(t)
	x.enter("Crate", 1).(*CrateAI).Gold = 14
	x.step(&wire.ChangingAI{DO: coretest.PetID(1), Version: do.Version{Inc: 1, N: 1, M: 1}, Old: x.a.Channel(), New: do.AI(do.NewID(1, 1, 98))})
	require.Nil(t, x.a.Find(coretest.PetID(1)))
	require.Empty(t, x.sent())
}

// A value that its type refuses takes nothing else with it; a field that was unset is removed from the row.
func TestK7LastWriteOfWhatFits(t *testing.T) {
	x := newLastTest(t)
	x.end = func(_ context.Context, c *ChestAI) error { return c.Unset(&c.Label) }
	c := x.enter("Chest", 1).(*ChestAI)
	c.Gold, c.Label = 14, "much too long"
	x.gone(1)
	require.Equal(t, x.gold(14), x.written(wire.CodeOK))
	require.Len(t, x.Errs, 1)
	require.ErrorContains(t, x.Errs[0], "Chest.Label")
	require.Equal(t, []fields.Number{x.number("Label")}, x.one().(*wire.DeleteFields).Fields)
}

// A handler that waits when its object goes: what it changes then is written with the last handler's, if it ends before
// that. It is not if it ends later, when the next life may have begun, or if it answers a call, whose caller was told that
// the object is gone.
func TestK7LastWriteOfALateHandler(t *testing.T) {
	request := func(ctx context.Context, x *lastTest, id do.ID) error {
		_, err := x.a.Request(ctx, "ask", do.ObjectChannel(id), func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: id} })
		return err
	}
	for name, c := range map[string]struct {
		call, early bool
		want        bool
	}{
		"an event, early": {false, true, true},
		"an event, late":  {false, false, false},
		"a call, early":   {true, true, false},
		"a call, late":    {true, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			x := newLastTest(t)
			x.end = func(ctx context.Context, _ *ChestAI) error { return request(ctx, x, coretest.PetID(7)) }
			x.count = func(ctx context.Context, chest *ChestAI) error {
				err := request(ctx, x, coretest.PetID(8))
				chest.Gold = 20
				return err
			}
			x.enter("Chest", 1)
			if c.call {
				x.step(&wire.Call{Context: 5, Caller: do.Session(coretest.PetID(9)), DO: coretest.PetID(1), Field: x.number("Count"), Args: []byte{0x90}, Deadline: x.now + 5*coretest.Second})
			} else {
				x.step(&wire.Update{DO: coretest.PetID(1), Version: do.Version{Inc: 1, N: 2}, Fields: fields.MapOf(fields.Pair{
					Number: x.number("Poke"), Value: fields.AppendString(nil, "go"),
				})})
			}
			late := x.one().(*wire.GetAll)
			x.gone(1)
			last := x.one().(*wire.GetAll)
			answer := func(g *wire.GetAll) {
				x.step(&wire.GetAllResp{Context: g.Context, Entry: wire.Entry{DO: g.DO}})
			}
			order := []*wire.GetAll{last, late}
			if c.early {
				order = []*wire.GetAll{late, last}
			}
			for _, g := range order {
				answer(g)
			}
			var written []fields.Map
			for _, m := range x.sent() {
				switch b := m.Body.(type) {
				case *wire.SetFields:
					written = append(written, b.Fields)
				case *wire.Bundle:
					require.True(t, c.call)
					require.NotEqual(t, wire.CodeOK, b.Ops[0].Reply.Code, "what was not written is no success")
				}
			}
			if c.want {
				require.Equal(t, []fields.Map{x.gold(20)}, written)
				require.Empty(t, x.Errs)
				return
			}
			require.Empty(t, written)
			require.Len(t, x.Errs, 1)
			require.ErrorIs(t, x.Errs[0], repository.ErrNoObject)
		})
	}
}

// A handler that has changed several objects is done as a whole or not at all, also if one of them went while it waited.
func TestK7NoLastWriteOfAHalf(t *testing.T) {
	for name, gone := range map[string][]uint64{"one is gone": {1}, "the other is gone": {2}, "both are gone": {1, 2}} {
		t.Run(name, func(t *testing.T) {
			x := newLastTest(t)
			x.end = func(context.Context, *ChestAI) error { return nil }
			one, two := x.enter("Chest", 1).(*ChestAI), x.enter("Chest", 2).(*ChestAI)
			x.count = func(ctx context.Context, _ *ChestAI) error {
				if err := x.a.Change(&one.Object, &two.Object); err != nil {
					return err
				}
				_, err := x.a.Request(ctx, "ask", do.ObjectChannel(coretest.PetID(8)), func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: coretest.PetID(8)} })
				one.Gold, two.Gold = 5, 15
				return err
			}
			x.enter("Chest", 3)
			x.step(&wire.Update{DO: coretest.PetID(3), Version: do.Version{Inc: 1, N: 2}, Fields: fields.MapOf(fields.Pair{
				Number: x.number("Poke"), Value: fields.AppendString(nil, "go"),
			})})
			ask := x.one().(*wire.GetAll)
			for _, n := range gone { // the AI was declared dead, say, and last handlers of others are not over yet
				x.end = func(ctx context.Context, _ *ChestAI) error { return x.a.Sleep(ctx, time.Second) }
				x.gone(n)
			}
			x.step(&wire.GetAllResp{Context: ask.Context, Entry: wire.Entry{DO: ask.DO}})
			require.Empty(t, x.sent())
			require.Equal(t, []int64{10, 10}, []int64{one.Gold, two.Gold})
			require.Len(t, x.Errs, 1)
			require.ErrorIs(t, x.Errs[0], repository.ErrNoObject)
		})
	}
}

// A task changes an object that went while it waited. Whoever waits for the task hears whether the database has that.
func TestK7LastWriteIsWaitedFor(t *testing.T) {
	for name, code := range map[string]wire.Code{"taken": wire.CodeOK, "refused": wire.CodeConstraint, "no row": wire.CodeNoObject} {
		t.Run(name, func(t *testing.T) {
			x := newLastTest(t)
			x.enter("Chest", 1)
			result := coretest.ErrPending
			x.a.Do(t.Context(), func(ctx context.Context) error {
				c := x.a.Find(coretest.PetID(1)).(*ChestAI)
				_, err := x.a.Request(ctx, "ask", do.ObjectChannel(coretest.PetID(8)), func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: coretest.PetID(8)} })
				c.Gold = 20
				return err
			}, func(err error) { result = err })
			ask := x.one().(*wire.GetAll)
			x.end = func(ctx context.Context, _ *ChestAI) error { return x.a.Sleep(ctx, time.Second) }
			x.gone(1)
			x.step(&wire.GetAllResp{Context: ask.Context, Entry: wire.Entry{DO: ask.DO}})
			require.Equal(t, coretest.ErrPending, result)
			require.Equal(t, x.gold(20), x.written(code))
			if code == wire.CodeConstraint {
				require.ErrorIs(t, result, code)
			} else {
				require.NoError(t, result)
			}
		})
	}
}

// While the database cannot take a last write, it is repeated in order, and activations of the object wait for it.
func TestK7LastWriteIsRepeated(t *testing.T) {
	x := newLastTest(t)
	x.end = func(_ context.Context, c *ChestAI) error { c.Gold++; return nil }
	x.enter("Chest", 1).(*ChestAI).Gold = 14
	x.gone(1)
	for range 3 {
		require.Equal(t, x.gold(14), x.written(wire.CodeAway))
		require.Empty(t, x.sent(), "not at once")
		x.tick(coretest.Second)
	}
	back := x.do(func(ctx context.Context) error {
		_, err := x.a.Activate(ctx, coretest.PetID(1), Place{At: coretest.StreetAt}, nil)
		return err
	})
	// A node whose link was lost may have lost the message, too; and so may one that never says anything.
	lost := body[*wire.SetFields](&x.aiTest, x.sentInTurn())
	x.step(&wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, coretest.PetID(1).Partition())}})
	x.sent()
	x.tick(coretest.Second)
	// Somebody else may have had it since: the row is looked at.
	x.row(1, 7, 10)
	again := x.one().(*wire.SetFields)
	require.Equal(t, lost.Fields, again.Fields)
	require.EqualValues(t, 7, again.Row)
	x.step(&wire.Done{Context: lost.Context, DO: coretest.PetID(1)}) // an answer that nobody waits for any more
	require.Empty(t, x.sent())
	x.tick(11 * coretest.Second)
	require.Empty(t, x.sent())
	x.tick(coretest.Second)
	require.ErrorIs(t, *back, context.DeadlineExceeded, "it waited no longer than it may")
	back = x.do(func(ctx context.Context) error {
		_, err := x.a.Activate(ctx, coretest.PetID(1), Place{At: coretest.StreetAt}, nil)
		return err
	})
	require.Equal(t, lost.Fields, x.written(wire.CodeOK))
	require.Equal(t, x.gold(15), x.written(wire.CodeOK))
	require.Equal(t, coretest.ErrPending, *back)
	require.IsType(t, &wire.Activate{}, x.one())
	require.Empty(t, x.Errs)
}

// An AI that was cut off did not hear that an object went: it hears it by the question for its last word, which has its
// answer behind what is written. What went so is for Restore.
func TestRule131LastWordOfWhatWentUnheard(t *testing.T) {
	x := newLastTest(t)
	x.end = func(_ context.Context, c *ChestAI) error { c.Gold++; return nil }
	restored := 0
	x.a.ac.Restore = func(context.Context) error { restored++; return nil }
	x.enter("Chest", 1).(*ChestAI).Gold = 14
	ask := &wire.AskLastWord{DO: coretest.PetID(1), Version: do.Version{Inc: 1, N: 2}}
	x.step(ask)
	require.Nil(t, x.a.Find(coretest.PetID(1)))
	require.Equal(t, x.gold(14), x.written(wire.CodeOK))
	require.Equal(t, x.gold(15), x.written(wire.CodeOK))
	require.Equal(t, &wire.LastWord{DO: coretest.PetID(1), Version: ask.Version}, x.one())
	require.Equal(t, 1, restored)

	next := x.enter("Chest", 2)
	ask = &wire.AskLastWord{DO: coretest.PetID(2), Version: do.Version{Inc: 0, N: 2}}
	x.step(ask)
	require.Equal(t, next, x.a.Find(coretest.PetID(2)), "it is about another life")
	require.Equal(t, &wire.LastWord{DO: coretest.PetID(2), Version: ask.Version}, x.one())
}

// An AI whose link was lost is told that its object is not alive any more: what it changed is written if the row is as this
// side knew it, and stays so. Else the object had another life, or a write of this side of which it was not known that it was
// done: what was changed here on the values before is forgotten (K7).
func TestK7LastWriteOfALifeThatWasLost(t *testing.T) {
	for name, c := range map[string]struct {
		row     int   // its gold
		written []int // this side's last writes
	}{
		"nobody had it":   {10, []int{14, 15}},
		"somebody had it": {12, []int{13}},
		"it went unheard": {10, []int{14, 15}}, // and is heard by another message than the answer
	} {
		t.Run(name, func(t *testing.T) {
			x := newLastTest(t)
			x.end = func(_ context.Context, c *ChestAI) error { c.Gold++; return nil }
			x.enter("Chest", 1).(*ChestAI).Gold = 14
			x.a.Away(x.now)
			x.a.Rejoin(x.now)
			if name == "it went unheard" {
				x.sent()
				x.gone(1)
			}
			x.row(1, 5, c.row)
			require.Nil(t, x.a.Find(coretest.PetID(1)))
			for i, gold := range c.written {
				set := x.one().(*wire.SetFields)
				require.Equal(t, x.gold(gold), set.Fields)
				require.EqualValues(t, 5+i, set.Row)
				x.step(&wire.Done{Context: set.Context, Of: set.Type(), DO: set.DO, Version: do.Version{N: uint32(6 + i)}})
			}
			require.Empty(t, x.sent())
			require.Empty(t, x.Errs)
		})
	}
}

// What was set while the object went is in the row or not: the State may have failed to write it, and the AI did not hear. The
// last of it is written in both cases (K7).
func TestK7LastWriteAfterASetThatWasNotAnswered(t *testing.T) {
	for name, c := range map[string]struct {
		row    int // its gold
		writes bool
	}{
		"the set was lost":    {10, true},
		"it was done":         {11, true},
		"somebody else wrote": {9, false},
	} {
		t.Run(name, func(t *testing.T) {
			x := newLastTest(t)
			x.end = func(_ context.Context, c *ChestAI) error { c.Gold++; return nil }
			chest := x.enter("Chest", 1).(*ChestAI)
			chest.Gold = 11
			require.NoError(t, x.a.Save(&chest.Object))
			require.Equal(t, x.gold(11), x.one().(*wire.SetFields).Fields)
			x.gone(1)
			require.Equal(t, x.gold(12), x.one().(*wire.SetFields).Fields)
			x.a.Away(x.now)
			x.a.Rejoin(x.now)
			x.sent()
			x.Errs = nil // of the set that was lost
			x.tick(coretest.Second)
			x.row(1, 7, c.row)
			if !c.writes {
				require.Empty(t, x.sent())
				require.Len(t, x.Errs, 1)
				require.ErrorIs(t, x.Errs[0], wire.CodeConflict)
				return
			}
			set := x.one().(*wire.SetFields)
			require.Equal(t, x.gold(12), set.Fields)
			require.EqualValues(t, 7, set.Row)
			require.Empty(t, x.Errs)
		})
	}
}

// What was saved just before the object went is a last write, too, if the database cannot take it now. What was written since stays (K7).
func TestK7SavedJustBeforeTheEnd(t *testing.T) {
	x := newLastTest(t)
	x.end = func(_ context.Context, c *ChestAI) error { c.Label = "new"; return nil }
	chest := x.enter("Chest", 1).(*ChestAI)
	chest.Gold, chest.Label = 11, "old"
	require.NoError(t, x.a.Save(&chest.Object))
	saved := x.one().(*wire.SetFields)
	x.gone(1)
	require.Equal(t, coretest.Values(t, x.class, "Label", "new"), x.written(wire.CodeOK))
	ask := &wire.AskLastWord{DO: coretest.PetID(1), Version: do.Version{Inc: 1, N: 2}}
	x.step(ask)
	require.Empty(t, x.sent(), "one answer is missing")
	x.step(&wire.Failed{Context: saved.Context, Of: saved.Type(), DO: saved.DO, Code: wire.CodeReadOnly})
	require.Equal(t, x.gold(11), x.written(wire.CodeOK))
	require.Equal(t, &wire.LastWord{DO: coretest.PetID(1), Version: ask.Version}, x.one())
}

// A handler that finds an object saves its untracked change as its own. If the handler is told that this has failed, it is not written later.
func TestK7NoLastWriteOfAHandlerThatFailed(t *testing.T) {
	x := newLastTest(t)
	x.end = func(context.Context, *ChestAI) error { return nil }
	x.enter("Chest", 1).(*ChestAI).Gold = 11
	result := coretest.ErrPending
	x.a.Do(t.Context(), func(context.Context) error { x.a.Find(coretest.PetID(1)); return nil }, func(err error) { result = err })
	saved := x.one().(*wire.SetFields)
	require.Equal(t, x.gold(11), saved.Fields)
	x.gone(1)
	ask := &wire.AskLastWord{DO: coretest.PetID(1), Version: do.Version{Inc: 1, N: 2}}
	x.step(ask)
	x.step(&wire.Failed{Context: saved.Context, Of: saved.Type(), DO: saved.DO, Code: wire.CodeAway})
	require.ErrorIs(t, result, wire.CodeAway)
	require.Equal(t, &wire.LastWord{DO: coretest.PetID(1), Version: ask.Version}, x.one())
}

// An object went, and then its AI was cut off while it wrote the last of it: what it repeats must find the row as it was, or
// as this side left it. Else the object had another life (K7).
func TestK7LastWriteAfterAnAbsence(t *testing.T) {
	for name, c := range map[string]struct {
		row    int  // its gold
		alive  bool // again, with somebody
		writes bool
	}{
		"not done":       {row: 10, writes: true},
		"done, unheard":  {row: 12, writes: true}, // the State sees that it has it
		"somebody wrote": {row: 11},
		"both done":      {row: 13, writes: true},
		"alive again":    {row: 10, alive: true},
	} {
		t.Run(name, func(t *testing.T) {
			x := newLastTest(t)
			x.end = func(_ context.Context, c *ChestAI) error { c.Gold++; return nil }
			x.enter("Chest", 1).(*ChestAI).Gold = 12
			x.gone(1)
			require.Equal(t, []string{"12", "13 ahead"}, x.sentGold())
			x.a.Away(x.now)
			x.a.Rejoin(x.now)
			x.sent()
			x.tick(coretest.Second)
			if c.alive {
				get := body[*wire.GetAll](&x.aiTest, x.sent())
				x.step(&wire.GetAllResp{Context: get.Context, Entry: wire.Entry{
					DO: coretest.PetID(1), Class: x.class.Number(), Version: do.Version{Inc: 2}, Fields: x.gold(c.row),
				}})
			} else {
				x.row(1, 7, c.row)
			}
			if c.writes {
				for i, gold := range []int{12, 13} {
					set := x.one().(*wire.SetFields)
					require.Equal(t, x.gold(gold), set.Fields)
					require.EqualValues(t, 7+i, set.Row)
					x.step(&wire.Done{Context: set.Context, Of: set.Type(), DO: set.DO, Version: do.Version{N: uint32(8 + i)}})
				}
				require.Empty(t, x.Errs)
			} else {
				require.Len(t, x.Errs, 1)
				require.ErrorIs(t, x.Errs[0], wire.CodeConflict)
			}
			require.Empty(t, x.sent())
			require.Empty(t, x.a.lastWrites.byID)
		})
	}
}

// What the database refuses for good is reported; that there is no row is what it always is for an object that is not stored.
func TestK7LastWriteRefused(t *testing.T) {
	x := newLastTest(t)
	for code, errs := range map[wire.Code]int{wire.CodeNoObject: 0, wire.CodeConstraint: 1} {
		x.Errs = nil
		x.enter("Crate", 1).(*CrateAI).Gold = 14
		x.gone(1)
		x.written(code)
		x.tick(20 * coretest.Second)
		require.Empty(t, x.sent())
		require.Len(t, x.Errs, errs)
		require.Empty(t, x.a.lastWrites.byID)
	}
}

// Commit in OnDelete returns when the database has what was set until then, or says that it does not.
func TestK7CommitAtTheEnd(t *testing.T) {
	for code, want := range map[wire.Code]error{wire.CodeOK: nil, wire.CodeConstraint: wire.CodeConstraint} {
		x := newLastTest(t)
		done := coretest.ErrPending
		x.end = func(ctx context.Context, c *ChestAI) error {
			c.Gold++
			done = c.Commit(ctx)
			return nil
		}
		x.enter("Chest", 1)
		x.gone(1)
		require.Equal(t, coretest.ErrPending, done)
		require.Equal(t, x.gold(11), x.written(code))
		require.ErrorIs(t, done, want)
		require.Empty(t, x.a.lastWrites.byID)
	}
}

// An AI that is closed saves, once, what nobody has saved of what it runs; what a handler has not finished is undone (K7).
func TestK7CloseSavesWhatIsChanged(t *testing.T) {
	x := newLastTest(t)
	x.enter("Chest", 1).(*ChestAI).Gold = 14
	x.count = func(ctx context.Context, c *ChestAI) error {
		c.Gold = 15
		err := errors.Join(x.a.SendTransaction("count"), x.a.Sleep(ctx, time.Minute))
		c.Gold = 16
		return err
	}
	x.enter("Chest", 2)
	x.step(&wire.Update{DO: coretest.PetID(2), Version: do.Version{Inc: 1, N: 2}, Fields: fields.MapOf(fields.Pair{
		Number: x.number("Poke"), Value: fields.AppendString(nil, "go"),
	})})
	require.Equal(t, x.gold(15), x.written(wire.CodeOK), "a wait is a save point")
	x.enter("Chest", 3)

	x.a.Close()
	set := x.one().(*wire.SetFields)
	require.Equal(t, coretest.PetID(1), set.DO)
	require.Equal(t, x.gold(14), set.Fields)
	require.Empty(t, x.Errs)
	x.a.Close()
	require.Empty(t, x.sent())
}

// Where it is not known what the State has, an AI that is closed writes nothing, and says so.
func TestK7CloseSavesNothingInDoubt(t *testing.T) {
	x := newLastTest(t)
	chest := x.enter("Chest", 1).(*ChestAI)
	x.step(&wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, coretest.PetID(1).Partition())}})
	x.sent()
	chest.Gold = 14
	x.a.Close()
	require.Empty(t, x.sent())
	require.Len(t, x.Errs, 1)
	require.ErrorIs(t, x.Errs[0], wire.CodeLinkLost)
}

// An AI that is closed sends what waits.
func TestK7CloseSendsLastWrites(t *testing.T) {
	x := newLastTest(t)
	x.end = func(_ context.Context, c *ChestAI) error { c.Gold++; return nil }
	x.enter("Chest", 1).(*ChestAI).Gold = 14
	x.gone(1)
	require.Equal(t, []string{"14", "15 ahead"}, x.sentGold())
	x.a.Close()
	require.Equal(t, x.gold(15), x.one().(*wire.SetFields).Fields)
	x.a.Close()
	require.Empty(t, x.sent())
}

func TestCloseNamesLastWritesThatHaveFailed(t *testing.T) {
	x := newLastTest(t)
	x.enter("Crate", 1).(*CrateAI).Gold = 14
	x.gone(1)
	x.written(wire.CodeAway)
	x.a.Close()

	require.Len(t, x.Errs, 1)
	require.ErrorContains(t, x.Errs[0], coretest.PetID(1).String()+": it may be lost")
}

// sentGold returns the gold of the sets that were sent.
func (x *lastTest) sentGold() (sets []string) {
	for _, m := range x.sent() {
		set := m.Body.(*wire.SetFields)
		value, _ := set.Fields.Get(x.number("Gold"))
		gold, _, err := fields.ReadInt(value)
		require.NoError(x.t, err)

		sets = append(sets, fmt.Sprint(gold))
		if set.Context == 0 {
			sets[len(sets)-1] += " ahead"
		}
	}
	return sets
}

func TestTheStateKeepsTheNewestLastWrites(t *testing.T) {
	x := newLastTest(t)
	x.end = func(_ context.Context, c *ChestAI) error { c.Gold++; return nil }
	x.enter("Chest", 1).(*ChestAI).Gold = 14
	x.gone(1)

	keep := func() {
		context := x.a.lastWrites.byID[coretest.PetID(1)].context
		x.step(&wire.Failed{Context: context, DO: coretest.PetID(1), Code: wire.CodeTimeout, Text: wire.LastWriteKept})
	}
	require.Equal(t, []string{"14", "15 ahead"}, x.sentGold())
	keep()
	x.tick(coretest.Second)
	require.Equal(t, []string{"14", "15 ahead"}, x.sentGold(), "the repetition must not undo the later write")

	keep()
	x.a.Close()
	require.Empty(t, x.Errs, "nothing is lost")
}

func TestARefusedLastWritePaysForNothing(t *testing.T) {
	for code, want := range map[wire.Code]int64{wire.CodeOK: 11, wire.CodeNoObject: 11, wire.CodeConstraint: 10} {
		x := newLastTest(t)
		heir := x.enter("Crate", 2).(*CrateAI)
		x.end = func(_ context.Context, c *ChestAI) error {
			c.Gold--
			x.a.After(0, func(context.Context) error {
				x.a.Find(heir.ID()).(*CrateAI).Gold++
				return nil
			})
			return nil
		}
		x.enter("Chest", 1)
		x.gone(1)
		x.written(code)
		x.tick(coretest.Second)

		require.Equal(t, want, heir.Gold, code)
	}
}

// Many objects go at once while a save of each is under way. The time for one must not grow with their number.
func BenchmarkManyGoWhileSaved(b *testing.B) {
	for _, n := range []uint64{1000, 8000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				x := newLastTest(b)
				for i := range n {
					crate := x.enter("Crate", i+1).(*CrateAI)
					crate.Gold++
					require.NoError(b, x.a.Save(&crate.Object))
					x.one()
				}
				b.StartTimer()
				for i := range n {
					x.gone(i + 1)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(uint64(b.N)*n), "ns/object")
		})
	}
}
