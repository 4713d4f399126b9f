package stateserver

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// imageOf returns the image of an object without values, which an AI runs.
func imageOf(id do.ID, is wire.ImageIs, at do.Location) wire.Image {
	return wire.Image{Is: is, Entry: wire.Entry{DO: id, Version: do.Version{Inc: 1}, Location: at, AI: tester, Fields: fields.EmptyMap()}}
}

// The world ended while the database was deciding about a bundle. Its outcome record says whether the objects come back with the changes.
func TestRestartFinishesWhatTheDatabaseHasCommitted(t *testing.T) {
	cfg, id, tx := firstShard(t, "world.dc"), do.NewID(1, 1, 1), do.NewID(1, 9, 9)
	s, title := started(t, cfg), cfg.Schema.Class("Place").FieldByName("Title")
	step(t, s, &wire.Create{DO: id, AI: tester, Fields: fieldsOf(title, `"old"`)})
	bundle := wire.Bundle{DO: do.NewID(2, 1, 1), Ops: []wire.Op{{Kind: wire.OpSet, DO: id, Fields: fieldsOf(title, `"new"`)}}}
	prepare := &wire.Prepare{Context: 1, Writer: tester, Tx: tx, Recorded: true, Bundle: bundle}
	require.NoError(t, s.Step(wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: elsewhere, Body: prepare}, new(wire.Outbox)))

	away := errors.New("the database is away")
	for name, c := range map[string]struct {
		committed bool
		fails     error
		damage    func(*wire.Replica)
		title     string
		err       error
	}{
		"committed":                {committed: true, title: `"new"`},
		"aborted":                  {title: `"old"`},
		"unknown":                  {committed: true, fails: away, err: away},
		"a file without an epoch":  {committed: true, damage: func(r *wire.Replica) { r.Epoch = 0 }, err: ErrConfig},
		"a class of another world": {committed: true, damage: func(r *wire.Replica) { r.Images[0].Entry.Class = 99 }, err: wire.CodeNoClass},
	} {
		t.Run(name, func(t *testing.T) {
			remains := Remains{Outcome: func(asked do.ID) (bool, error) {
				require.Equal(t, tx, asked)
				return c.committed, c.fails
			}}
			left := s.Images().All()
			if c.damage != nil {
				c.damage(left)
			}
			remains.Add(left)
			world, err := remains.Asleep(cfg.Schema, true)
			if require.ErrorIs(t, err, c.err); err != nil {
				require.ErrorContains(t, err, "finish transaction "+tx.String())
				return
			}
			require.Len(t, world.Images, 1)
			require.Equal(t, fieldsOf(title, c.title), world.Images[0].Entry.Fields)
		})
	}
}

// Of what is no object, the next world needs the unwritten changes of rows, and the zones whose OnZoneWake must not run again.
func TestRestartKeepsOnlyWhatIsStillNeeded(t *testing.T) {
	cfg := firstShard(t, "world.dc")
	zone := func(n uint64, hooked bool) wire.Image {
		id := do.NewID(1, 1, n)
		return wire.Image{Entry: wire.Entry{DO: id}, Open: []wire.Message{{Body: &wire.ZoneState{DO: id, Phase: wire.ZoneAwake, Hooked: hooked}}}}
	}
	row := func(n uint64, unwritten ...fields.Number) wire.Image {
		return wire.Image{Entry: wire.Entry{DO: do.NewID(1, 1, n)}, Row: []wire.RowImage{{Class: 1, Row: 3, Delete: unwritten}}}
	}
	var remains Remains
	remains.Add(&wire.Replica{Partitions: cfg.Partitions, Epoch: 1, Images: []wire.Image{zone(1, true), zone(2, false), row(3, 2), row(4)}})
	world, err := remains.Asleep(cfg.Schema, false)
	require.NoError(t, err)
	require.Equal(t, []wire.Image{zone(1, true), row(3, 2)}, world.Images)
}

// An AI that asks for pages has a large world restored page by page. An object that it asks for meanwhile is restored at once, and alone.
func TestLargeWorldIsRestoredPageByPage(t *testing.T) {
	world := &wire.Replica{}
	for i := range uint64(restoredAtOnce + 3) {
		world.Images = append(world.Images, imageOf(do.NewID(1, 1, i+1), wire.ImageAsleep, do.Location{}))
	}
	s := started(t, firstShard(t, "world.dc"), world)
	require.Equal(t, int64(time.Hour), s.Next(), "then the objects stop waiting for their AI")

	sent := step(t, s, &wire.WakeAI{Context: 1, AI: tester, Turn: 1, Page: wire.FirstPage})
	require.Equal(t, uint64(restoredAtOnce), s.Counters().Objects)
	entries, next := len(bodiesOf[*wire.EnterAI](sent)), bodiesOf[*wire.StateDone](sent)[0].Next

	last := world.Images[len(world.Images)-1].Entry.DO
	require.Len(t, bodiesOf[*wire.GetAllResp](step(t, s, &wire.GetAll{Context: 2, DO: last})), 1)
	require.Equal(t, uint64(restoredAtOnce+1), s.Counters().Objects)

	for next != 0 {
		sent = step(t, s, &wire.WakeAI{Context: 1, AI: tester, Turn: 1, Page: next})
		entries, next = entries+len(bodiesOf[*wire.EnterAI](sent)), bodiesOf[*wire.StateDone](sent)[0].Next
	}
	require.Equal(t, len(world.Images), entries)
	step(t, s, &wire.Tick{Unix: 1})
	require.Zero(t, s.Next())
}

// The request for a page waits behind the load of a row. If that fails, the request must not wait behind it again.
func TestPageIsAnsweredWhenARowCannotBeLoaded(t *testing.T) {
	img := imageOf(do.NewID(1, 1, 1), wire.ImageAsleep, do.Location{})
	img.Row = []wire.RowImage{{Row: 1}}
	s := started(t, firstShard(t, "world.dc"), &wire.Replica{Images: []wire.Image{img}})
	sent := step(t, s, &wire.WakeAI{Context: 1, AI: tester, Turn: 1, Page: wire.FirstPage})
	require.Empty(t, bodiesOf[*wire.StateDone](sent))
	get, out := bodiesOf[*wire.DBGet](sent)[0], new(wire.Outbox)
	failed := &wire.Failed{Context: get.Context, Of: wire.TypeDBGet, DO: get.DO, Code: wire.CodeDBError}
	require.NoError(t, s.Step(wire.Message{To: []do.Channel{s.self}, From: database, Body: failed}, out))
	require.Len(t, bodiesOf[*wire.StateDone](out.Messages), 1)
}

// A database that is slow, busy or away for a while costs the restored world no object.
func TestRestoreAsksForARowAgain(t *testing.T) {
	for _, code := range []wire.Code{wire.CodeTimeout, wire.CodeOverload, wire.CodeAway} {
		t.Run(code.String(), func(t *testing.T) {
			img := imageOf(do.NewID(1, 1, 1), wire.ImageAsleep, do.Location{})
			img.Row = []wire.RowImage{{Row: 1}}
			s := started(t, firstShard(t, "world.dc"), &wire.Replica{Images: []wire.Image{img}})
			answer := func(b wire.Body) []wire.Message {
				var out wire.Outbox
				require.NoError(t, s.Step(wire.Message{To: []do.Channel{s.self}, From: database, Body: b}, &out))
				return out.Messages
			}
			sent := step(t, s, &wire.WakeAI{Context: 1, AI: tester, Turn: 1, Page: wire.FirstPage})
			for range 5 {
				get := bodiesOf[*wire.DBGet](sent)[0]
				sent = answer(&wire.Failed{Context: get.Context, Of: wire.TypeDBGet, DO: get.DO, Code: code})
				sent = append(sent, step(t, s, &wire.Tick{Unix: s.now + int64(2*time.Second)})...)
				require.Empty(t, bodiesOf[*wire.StateDone](sent))
				require.Len(t, bodiesOf[*wire.DBGet](sent), 1)
			}
			get := bodiesOf[*wire.DBGet](sent)[0]
			sent = answer(&wire.DBObject{Context: get.Context, DO: get.DO, Class: img.Entry.Class, Row: 1})
			require.Len(t, bodiesOf[*wire.EnterAI](sent), 1)
			require.Len(t, bodiesOf[*wire.StateDone](sent), 1)
		})
	}
}

// Images come in any order, and a later one replaces an earlier one. A successor has the graph that the last ones describe.
func TestImagesMakeTheGraphInAnyOrder(t *testing.T) {
	cfg := firstShard(t, "rooms.dc")
	parent, a, b := do.NewID(1, 1, 1), do.NewID(1, 1, 2), do.NewID(1, 1, 3)
	below, entered := do.Location{Parent: parent, Zone: 1}, wire.ImageAlive|wire.ImageEntered
	family := &wire.Replica{Images: []wire.Image{imageOf(a, entered, below), imageOf(b, entered, below), imageOf(parent, wire.ImageAlive, do.Location{})}}
	newcomerEnters := func(s *State) bool {
		return len(bodiesOf[*wire.EnterLocation](step(t, s, &wire.Create{DO: do.NewID(1, 1, 4), Location: below}))) > 0
	}

	t.Run("the parent comes after its children", func(t *testing.T) {
		require.True(t, newcomerEnters(started(t, cfg, family)))
	})
	t.Run("the parent is gone before its children", func(t *testing.T) {
		require.False(t, newcomerEnters(started(t, cfg, family, &wire.Replica{Gone: []do.ID{parent}})))
	})
	t.Run("an id has a new life with another class", func(t *testing.T) {
		reborn := imageOf(a, entered, below)
		reborn.Entry.Class = cfg.Schema.Class("Player").Number()
		s := started(t, cfg, family, &wire.Replica{Images: []wire.Image{reborn}})
		entries := bodiesOf[*wire.ZonesObjects](step(t, s, &wire.GetZonesObjects{Parent: parent, Zones: []do.Zone{1}}))[0].Entries
		require.Equal(t, []do.ID{b, a}, []do.ID{entries[0].DO, entries[1].DO}, "rule 109")
	})
	t.Run("a State that serves subscribes to a parent elsewhere", func(t *testing.T) {
		far := do.NewID(2, 1, 1)
		sent := step(t, started(t, cfg), &wire.Replica{Images: []wire.Image{imageOf(a, entered, do.Location{Parent: far, Zone: 1})}})
		require.Equal(t, []*wire.AddChannels{{Channels: []do.Channel{do.Children(far)}}}, bodiesOf[*wire.AddChannels](sent))
	})
}

// While parts of a world are missing, time does nothing: the objects must not be dropped because loading takes long.
func TestNothingExpiresBeforeTheLastPart(t *testing.T) {
	s, id := started(t, firstShard(t, "world.dc")), do.NewID(1, 1, 1)
	step(t, s, &wire.Replica{More: true, Images: []wire.Image{imageOf(id, wire.ImageAsleep, do.Location{})}})
	step(t, s, &wire.Tick{Unix: int64(2 * time.Hour)})
	step(t, s, &wire.Replica{Before: 1})
	require.Len(t, bodiesOf[*wire.EnterAI](step(t, s, &wire.AskHeld{AI: tester})), 1)
}
