package aicore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// A game with grids, zones that sleep, and inputs. Its tests compare what the AI sends as lines like "set crab Pos + move crab 21".

type (
	// Isle has zones that sleep.
	Isle struct {
		do.Object `do:"persistent,paged=30s"`
		Ground    do.Grid `do:"required,broadcast,grid"`
	}
	Palm struct {
		do.Object `do:"persistent"`
	}
	Crab struct {
		do.Object `do:"nosubclasses,manualrow"`
		Pos       coretest.Ground       `do:"required,broadcast,position"`
		Mood      int32                 `do:"ram,broadcast,max=9"`
		Pearls    int32                 `do:"ram,db"`
		Shells    int32                 `do:"ram,db"`
		Hoard     do.Molecular          `do:"of=Pearls|Shells"`
		Snap      do.Event[string]      `do:"broadcast,airecv"`
		Ask       do.Call[string, helm] `do:"ownrecv,timeout=2s"`
	}
	// Hermit is a subclass that lists of crabs leave out.
	Hermit struct{ Crab }
	Weed   struct {
		do.Object `do:"subclasses"`
	}
	Kelp struct{ Weed }
	// Boat is steered over a grid by a handler, and Raft by a game loop.
	Boat struct {
		do.Object
		Body hull           `do:"required,broadcast,position,predicted"`
		Helm do.Input[helm] `do:"rate=10"`
	}
	Raft struct {
		do.Object
		Body hull           `do:"required,broadcast,predicted"`
		Helm do.Input[helm] `do:"rate=10"`
	}
	// Balloon and Kite are the same, but also make steps without input.
	Balloon struct {
		do.Object
		Body basket         `do:"required,broadcast,predicted"`
		Helm do.Input[helm] `do:"rate=10,idle"`
		Lift int32          `do:"ram,broadcast"`
	}
	Kite struct {
		do.Object
		Body basket         `do:"required,broadcast,predicted"`
		Helm do.Input[helm] `do:"rate=10,idle"`
	}
	Harbor struct {
		do.Object
		Horn do.Event[string] `do:"clsend"`
	}

	hull struct {
		X, Y  float32
		Input uint32
	}
	basket struct {
		At     time.Time
		Height int32
		Input  uint32
	}
	helm struct {
		By int8 `do:"max=77"`
	}
)

type IsleAI struct {
	Isle
	x *isleTest
}

func (i *IsleAI) OnZoneGenerate(ctx context.Context, z do.Zone) error {
	return i.x.runHook(ctx, "generate", z)
}

func (i *IsleAI) OnZoneWake(ctx context.Context, z do.Zone) error {
	return i.x.runHook(ctx, "wake", z)
}

func (i *IsleAI) OnZoneSleep(ctx context.Context, z do.Zone) error {
	return i.x.runHook(ctx, "sleep", z)
}

type CrabAI struct {
	Crab
	moods []int32 // that OnMood was told of
}

func (c *CrabAI) OnSnap(string) { c.Mood++ }
func (c *CrabAI) OnMood(int32)  { c.moods = append(c.moods, c.Mood) }

type BoatAI struct {
	Boat
	x *isleTest
}

func (b *BoatAI) OnHelm(ctx context.Context, in helm) error {
	b.Body.X += float32(in.By)
	if b.x.steer == nil {
		return nil
	}
	return b.x.steer(ctx, b, in)
}

type BalloonAI struct {
	Balloon
	x *isleTest
}

func (b *BalloonAI) OnHelm(in helm) {
	b.Body.At = time.Unix(0, b.x.now)
	b.Body.Height += b.Lift + int32(in.By)
	b.x.steps = append(b.x.steps, b.x.ms())
}

var (
	// threeCells has the zones 20, 21 and 22, with their centres at X = -10, 0 and 10.
	threeCells = do.Grid{Start: 20, Cols: 3, Rows: 1, Cell: 10, Hysteresis: 1}
	harborID   = do.WellKnown(4671)
	sailor     = do.Session(do.NewID(1, 2, 3))
	notANumber = float32(math.NaN())
)

type isleTest struct {
	*aiTest
	names  map[do.ID]string
	open   []wire.Body // sent, and not answered by the test
	advice []string
	steps  []int // when balloons have made theirs, in milliseconds
	broken bool  // Go objects of isles and boats cannot be made
	hook   func(ctx context.Context, z do.Zone) error
	steer  func(ctx context.Context, b *BoatAI, in helm) error
}

func inDevMode(c *Config) { c.Dev = true }

// newIsleTest starts the game in a cluster whose schema allows a helm up to 99.
func newIsleTest(t testing.TB, edit ...func(*Config)) *isleTest {
	x, r := new(isleTest), do.NewRegistry()
	for _, class := range []any{Meadow{}, Palm{}, Crab{}, Hermit{}, Weed{}, Kelp{}, Raft{}, Kite{}} {
		require.NoError(t, r.Class(class))
	}
	require.NoError(t, errors.Join(
		r.UberDOG(coretest.AuthID, coretest.Auth{}, true), r.UberDOG(harborID, Harbor{}, true),
		r.Behave(func() *IsleAI { return unlessBroken(x, &IsleAI{x: x}) }),
		r.Behave(func() *BoatAI { return unlessBroken(x, &BoatAI{x: x}) }),
		r.Behave(func() *BalloonAI { return &BalloonAI{x: x} }),
		r.Behave(func() *CrabAI { return new(CrabAI) }),
	))
	x.join(t, r, bytes.ReplaceAll(r.Schema().Text(), []byte("77"), []byte("99")), edit...)
	return x
}

func unlessBroken[T any](x *isleTest, target *T) *T {
	if x.broken {
		return nil
	}
	return target
}

// join starts the AI of a game in a cluster with one State, whose schema need not be the game's.
func (x *isleTest) join(t testing.TB, game *do.Registry, schema []byte, edit ...func(*Config)) {
	w := new(coretest.World)
	cfg := Config{
		Registry: game, Recover: true,
		Random: func() uint64 { w.Random++; return w.Random },
		Report: func(err error) { w.Errs = append(w.Errs, err) },
		Advise: func(a Advice) { x.advice = append(x.advice, a.Text) },
	}
	for _, e := range edit {
		e(&cfg)
	}
	x.aiTest = &aiTest{World: w, t: t, a: New(cfg, AIConfig{Instance: do.NewID(1, 1, 99)}), now: coretest.Second}
	x.names = map[do.ID]string{coretest.Street: "street", harborID: "harbor"}
	t.Cleanup(x.a.Close)
	x.a.Start(x.now)
	x.step(&wire.SchemaRecord{Context: x.sent()[2].Body.Facts().Asked(), Version: 1, Text: schema, Partitions: 1})
	require.NoError(t, x.a.Err())
	x.step(shardOf(0, 1))
	x.a.Writes.NeverAsks = true
}

func (x *isleTest) runHook(ctx context.Context, name string, z do.Zone) error {
	if x.Note("%s %d", name, z); x.hook == nil {
		return nil
	}
	return x.hook(ctx, z)
}

// ms returns the milliseconds since the start.
func (x *isleTest) ms() int { return int((x.now - coretest.Second) / 1e6) }

type hasID interface{ ID() do.ID }

func zoneOf(parent hasID, z do.Zone) do.Location { return do.Location{Parent: parent.ID(), Zone: z} }

// placed creates an object, and acknowledges that.
func placed[T any](x *isleTest, name string, at do.Location, edit ...func(*T)) *T {
	x.t.Helper()
	target := do.New[T]()
	for _, e := range edit {
		e(target)
	}

	// A creation would ask for the grid of a parent that is not here. Tests of that question ask it themselves.
	x.a.farGrids.byParent[at.Parent] = &farGrid{asked: x.now}
	defer delete(x.a.farGrids.byParent, at.Parent)

	require.NoError(x.t, x.a.Create(target, Place{At: at}))
	c := x.one().(*wire.Create)
	x.names[c.DO] = name
	x.step(&wire.Done{Context: c.Context, Of: c.Type(), DO: c.DO, Version: do.Version{Inc: 1, N: 1}})
	return target
}

func (x *isleTest) meadow() *Meadow {
	return placed(x, "meadow", do.Location{}, func(m *Meadow) { m.Ground = threeCells })
}

// crab creates a crab in the middle of its cell.
func (x *isleTest) crab(name string, at do.Location) *CrabAI {
	return placed(x, name, at, func(c *CrabAI) { c.Pos.X = 10 * (float32(at.Zone) - 21) })
}

// entryLike returns the entry of a new object of this AI, with the class and the values of a Go object.
func (x *isleTest) entryLike(name string, model any, at do.Location) wire.Entry {
	in, err := binding.Bind(model)
	require.NoError(x.t, err)
	var values fields.MapBuilder
	require.NoError(x.t, in.Entry(&values))
	x.Random++
	id := do.NewID(1, 1, 1000+x.Random)
	x.names[id] = name
	return wire.Entry{
		DO: id, Class: x.a.Schema().Class(in.Object().Class().Name()).Number(), Version: do.Version{Inc: 1, N: 1},
		Location: at, AI: x.a.Channel(), Fields: values.Map(),
	}
}

// update tells the AI that somebody has set a field.
func (x *isleTest) update(from do.Channel, id do.ID, name string, value []byte) {
	o := x.a.Objects[id]
	v := o.Version
	v.M++
	x.from(from, &wire.Update{DO: id, Version: v, Fields: fields.MapOf(fields.Pair{Number: o.Class.FieldByName(name).Number, Value: value})})
}

// handOver gives an object another AI.
func (x *isleTest) handOver(o hasID) {
	v := x.a.Objects[o.ID()].Version
	v.M++
	x.step(&wire.ChangingAI{DO: o.ID(), Version: v, Old: x.a.Channel(), New: do.AI(do.WellKnown(7))})
}

func namesOf[T hasID](x *isleTest, list []T) (names []string) {
	for _, o := range list {
		names = append(names, x.name(o.ID()))
	}
	return names
}

func (x *isleTest) name(id do.ID) string {
	if name, ok := x.names[id]; ok {
		return name
	}
	return "new"
}

// lines describes what was sent since the last call. Each set of a SetEach counts as a message.
func (x *isleTest) lines() (list []string) {
	from := len(x.open)
	for _, b := range x.bodies() {
		if each, ok := b.(*wire.SetEach); ok {
			for _, set := range each.Sets {
				x.open = append(x.open, set.Alone(do.Channel{}).Body)
			}
		} else {
			x.open = append(x.open, b)
		}
	}
	for _, b := range x.open[from:] {
		list = append(list, x.describe(b))
	}
	return list
}

func (x *isleTest) describe(body wire.Body) string {
	switch b := body.(type) {
	case *wire.SetFields:
		return x.describeOp(wire.Op{Kind: wire.OpSet, DO: b.DO, Fields: b.Fields})
	case *wire.SetLocation:
		return x.describeOp(wire.Op{Kind: wire.OpMove, DO: b.DO, Location: b.Location})
	case *wire.DeleteRAM:
		return x.describeOp(wire.Op{Kind: wire.OpDelete, DO: b.DO})
	case *wire.Create:
		return x.describeOp(wire.Op{Kind: wire.OpCreate, DO: b.DO, Location: b.Location})
	case *wire.HoldZones:
		return fmt.Sprintf("hold %s %d", x.name(b.Parent), b.Zones)
	case *wire.Bundle:
		var ops []string
		for _, p := range b.Ops {
			ops = append(ops, x.describeOp(p))
		}
		return strings.Join(ops, " + ")
	}
	return body.Type().String() + " " + x.name(body.Facts().DO)
}

func (x *isleTest) describeOp(p wire.Op) string {
	switch name := x.name(p.DO); p.Kind {
	case wire.OpSet:
		text := "set " + name
		for it := p.Fields.Iter(); it.Next() && x.a.Objects[p.DO] != nil; {
			text += " " + x.a.Objects[p.DO].Class.Field(it.Number()).Name
		}
		return text
	case wire.OpMove:
		return fmt.Sprintf("move %s %d", name, p.Location.Zone)
	case wire.OpDelete:
		return "delete " + name
	case wire.OpCreate:
		return fmt.Sprintf("create in %d", p.Location.Zone)
	case wire.OpZone:
		if p.Class != wire.AnyClass {
			return fmt.Sprintf("turn %d with a %s", p.Had, x.a.Schema().ByNumber(p.Class).Name())
		}
		return fmt.Sprintf("turn %d", p.Had)
	}
	return fmt.Sprint(p.Kind)
}

// sends checks what was sent, and does not answer it.
func (x *isleTest) sends(want ...string) {
	x.t.Helper()
	require.Equal(x.t, want, x.lines())
}

// settle acknowledges all writes, and those that follow them. It describes what was sent since the last look.
func (x *isleTest) settle() (list []string) {
	for list = x.lines(); ; list = append(list, x.lines()...) {
		i := slices.IndexFunc(x.open, func(b wire.Body) bool {
			w, ok := x.a.Requests.Open[b.Facts().Asked()].(*Write)
			return ok && !w.Settled
		})
		if i < 0 {
			return list
		}
		x.accept(x.open[i])
		x.open = slices.Delete(x.open, i, i+1)
	}
}

// settles checks what was sent, and acknowledges it.
func (x *isleTest) settles(want ...string) {
	x.t.Helper()
	require.Equal(x.t, want, x.settle())
}

// newest returns the last message that was described and not acknowledged.
func (x *isleTest) newest() wire.Body { return x.open[len(x.open)-1] }

// wait lets time pass in steps of 50 ms, after each of which all writes are acknowledged.
func (x *isleTest) wait(d time.Duration) (list []string) {
	for range d / period {
		x.tick(int64(period))
		list = append(list, x.settle()...)
	}
	return list
}

// change runs a handler that finds an object and calls fn.
func (x *isleTest) change(o hasID, fn func() error) *error {
	return x.do(func(context.Context) error {
		x.a.Find(o.ID())
		return fn()
	})
}
