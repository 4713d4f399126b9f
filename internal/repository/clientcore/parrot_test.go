package clientcore

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Parrot has a field of each kind, with handlers in the view and in the owner view.
type Parrot struct {
	do.Object
	Name   string           `do:"required,broadcast,clsend"`
	Words  map[string]int32 `do:"ram,broadcast,ownrecv"`
	X      int16            `do:"ram,broadcast,ownrecv,ownsend"`
	Y      int16            `do:"ram,broadcast,ownrecv,ownsend"`
	XY     do.Molecular     `do:"of=X|Y"`
	Squawk do.Event[string] `do:"broadcast,ownrecv,ownsend"`
	Flap   do.Event[string] `do:"broadcast"` // nothing handles it
	Pos    coretest.Ground  `do:"ram,broadcast,ownsend,position"`
}

// Aviary has no behaviours.
type Aviary struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

type ParrotCL struct {
	Parrot
	x *parrotTest
}

func (p *ParrotCL) Cacheable() bool { return true }
func (p *ParrotCL) OnXY()           { p.x.Note("sees %d %d", p.X, p.Y) }
func (p *ParrotCL) OnSquawk(string) { p.x.Note("hears it") }

func (p *ParrotCL) OnWordsEntry(e do.EntryChange[string, int32]) { p.x.Note("sees word %s", e.Key) }

type ParrotOV struct {
	Parrot
	x         *parrotTest
	generated int
}

func (p *ParrotOV) OnXY()       { p.x.Note("owner sees %d %d", p.X, p.Y) }
func (p *ParrotOV) OnY(y int16) { p.x.Note("owner had %d", y) }
func (p *ParrotOV) OnGenerate() { p.generated++ }

func (p *ParrotOV) OnWordsEntry(e do.EntryChange[string, int32]) {
	p.x.Note("owner sees word %s", e.Key)
}

type parrotTest struct {
	clientTest
	broken bool // Go objects cannot be made
}

func newParrotTest(t *testing.T, edit ...func(*Config)) *parrotTest {
	x, w, r := new(parrotTest), new(coretest.World), do.NewRegistry()
	require.NoError(t, errors.Join(
		r.Class(Aviary{}), r.UberDOG(coretest.AuthID, coretest.Auth{}, true),
		r.BehaveAs(do.SideClient, func() *ParrotCL { return unlessBroken(x, &ParrotCL{x: x}) }),
		r.Behave(func() *ParrotOV { return unlessBroken(x, &ParrotOV{x: x}) }),
	))
	cfg := Config{Registry: r, Report: func(err error) { w.Errs = append(w.Errs, err) }}
	for _, e := range edit {
		e(&cfg)
	}
	x.clientTest = clientTest{
		World: w, t: t, c: NewClient(cfg), class: r.Schema().Class("Parrot"), now: coretest.Second,
	}
	t.Cleanup(x.c.Close)
	x.c.Start(x.now)
	sum := r.Schema().Fingerprint()
	x.feed(&wire.ClientWelcome{Session: do.NewID(1, 1, 7), Schema: sum[:], Partitions: 4})
	x.sent()
	return x
}

func unlessBroken[T any](x *parrotTest, target *T) *T {
	if x.broken {
		return nil
	}
	return target
}

// see brings the parrot with an alias into view.
func (x *parrotTest) see(alias uint32) *ParrotCL {
	id := coretest.PetID(uint64(alias))
	x.feed(&wire.ClientEnter{
		Alias: alias, DO: id, Class: x.class.Number(), Location: coretest.StreetAt, Version: do.Version{Inc: 1, N: 1},
		Fields: coretest.Values(x.t, x.class, "Name", "Polly", "X", 1),
	})
	p, _ := x.c.Find(id).(*ParrotCL)
	return p
}

// own makes the client the owner of the parrot with an alias.
func (x *parrotTest) own(alias uint32) (*ParrotCL, *ParrotOV) {
	id := coretest.PetID(uint64(alias))
	x.feed(&wire.ClientEnterOwner{
		Alias: alias, DO: id, Class: x.class.Number(), Location: coretest.StreetAt, Version: do.Version{Inc: 1, N: 1},
		Fields: coretest.Values(x.t, x.class, "Name", "Polly", "X", 1),
	})
	p, _ := x.c.Find(id).(*ParrotCL)
	v, _ := x.c.FindOwner(id).(*ParrotOV)
	return p, v
}

// update sets a field of the parrot with the alias 1.
func (x *parrotTest) update(name string, value []byte) {
	x.feed(&wire.ClientUpdate{Alias: 1, Field: x.class.FieldByName(name).Number, Value: value})
}

func TestBothViewsHearMolecularsAndEntries(t *testing.T) {
	x := newParrotTest(t)
	p, v := x.own(1)
	x.update("XY", fields.AppendInt(fields.AppendInt(fields.AppendArrayHeader(nil, 2), 3), 4))
	require.Equal(t, []string{"owner had 0", "sees 3 4", "owner sees 3 4"}, x.Heard())

	x.update("Words", fields.AppendInt(fields.AppendString(fields.AppendMapHeader(nil, 1), "hello"), 1))
	require.Equal(t, []string{"sees word hello", "owner sees word hello"}, x.Heard())
	x.update("Words", fields.AppendNil(nil))
	require.Equal(t, []string{"sees word hello", "owner sees word hello"}, x.Heard(), "it is gone with the map")
	require.False(t, p.IsSet(&p.Words) || v.IsSet(&v.Words))
	require.Empty(t, x.Errs)
}

func TestMalformedValuesAreReportedAndReachNoHandler(t *testing.T) {
	x := newParrotTest(t)
	p, v := x.own(1)
	id := p.ID().String()
	for _, c := range []struct {
		field string
		want  []string
	}{
		{"XY", []string{"update Parrot.XY of " + id}},
		{"Squawk", []string{"event Parrot.Squawk of " + id}},
		{"Flap", nil},
		{"Y", []string{"apply Y of the owner view of Parrot " + id, "apply Y of " + id}},
	} {
		x.Errs = nil
		x.update(c.field, fields.AppendBool(nil, true))
		require.Len(t, x.Errs, len(c.want), c.field)
		for i, want := range c.want {
			require.ErrorContains(t, x.Errs[i], "repository: "+want)
		}
		require.Empty(t, x.Heard(), c.field)
	}
	require.Equal(t, []int16{0, 0}, []int16{p.Y, v.Y})

	x = newParrotTest(t, func(c *Config) { c.Report = nil })
	x.own(1)
	require.NotPanics(t, func() { x.update("Squawk", fields.AppendBool(nil, true)) })
}

func TestListenerHearsTheLifeOfAnObject(t *testing.T) {
	var heard []string
	x := newParrotTest(t, func(c *Config) {
		c.Heard = func(h repository.Heard) {
			text := map[repository.Turn]string{
				repository.Entered: "entered", repository.Changed: "changed", repository.Happened: "happened", repository.Left: "left", repository.Deleted: "deleted",
			}[h.Turn]
			if h.Field != nil {
				text += fmt.Sprintf(" %s %x %x", h.Field.Name, h.Old, h.Value)
			}
			for _, v := range h.Fields {
				text += " " + v.Field.Name
			}
			heard = append(heard, text)
		}
	})
	x.see(1)
	x.update("X", coretest.Encode(t, 2))
	x.update("X", coretest.Encode(t, 2))
	x.update("X", fields.AppendNil(nil))
	x.update("Flap", coretest.Encode(t, "a"))
	x.update("Flap", coretest.Encode(t, 5))
	x.feed(&wire.ClientLeave{Alias: 1, Reason: wire.LeaveMoved})
	x.feed(&wire.ClientDeclare{Alias: 2, DO: coretest.PetID(2), Class: x.class.Number()}, &wire.ClientUndeclare{Alias: 2})
	x.see(3)
	x.feed(&wire.ClientLeave{Alias: 3, Reason: wire.LeaveDeleted})
	require.Equal(t, []string{"entered Name X", "changed X 01 02", "changed X 02 ", "happened Flap  a161", "left", "entered Name X", "deleted"}, heard)
}

func TestObjectWhoseGoObjectsCannotBeMadeIsKeptAsValues(t *testing.T) {
	x := newParrotTest(t, func(c *Config) { c.GenerateEvery = time.Second })
	x.broken = true
	p, v := x.own(1)
	require.Nil(t, p)
	require.Nil(t, v)
	require.Len(t, x.Errs, 2)
	require.ErrorContains(t, x.Errs[1], "owner view of Parrot "+coretest.PetID(1).String())
	x.update("X", coretest.Encode(t, 2))
	x.update("X", fields.AppendNil(nil))
	require.NoError(t, *x.do(func(context.Context) error { return nil }))
	x.feed(&wire.ClientLeaveOwner{Alias: 1, Reason: wire.LeaveMoved})
	require.Zero(t, len(x.c.Objects))
}

func TestCacheCanBeTurnedOff(t *testing.T) {
	x := newParrotTest(t, func(c *Config) { c.Cache = -1 })
	p := x.see(1)
	x.feed(&wire.ClientLeave{Alias: 1, Reason: wire.LeaveMoved})
	require.NotSame(t, p, x.see(1))
}

func TestWhatOnlyAIsAndOwnersMayDo(t *testing.T) {
	x := newParrotTest(t)
	seen := x.see(1)
	owned, _ := x.own(2)
	for want, verb := range map[string]func(ctx context.Context) error{
		"only AIs commit":    owned.Commit,
		"only AIs delete":    func(context.Context) error { return owned.Delete() },
		"only AIs can":       func(context.Context) error { return owned.Squawk.SendTo(do.AllClients(), "hi") },
		"it is not owned":    func(context.Context) error { return seen.Move(do.Location{Parent: coretest.Street, Zone: 21}) },
		"send Parrot.Squawk": func(context.Context) error { return seen.Squawk.Send("hi") },
	} {
		err := *x.do(verb)
		require.ErrorIs(t, err, repository.ErrDenied, want)
		require.ErrorContains(t, err, want)
	}
	require.Empty(t, x.sent())
}

// Its agent would refuse a move that the game has not asked for by Walk.
func TestClientsObjectDoesNotFollowItsPosition(t *testing.T) {
	x := newParrotTest(t)
	aviary := x.c.Schema().Class("Aviary")
	grid := fields.MapOf(fields.Pair{Number: aviary.FieldByName("Ground").Number, Value: gridValue(do.Grid{Start: 20, Cols: 2, Rows: 1, Cell: 10})})
	x.feed(&wire.ClientEnterOwner{Alias: 9, DO: coretest.Street, Class: aviary.Number(), Version: do.Version{Inc: 1, N: 1}, Fields: grid})
	require.Nil(t, x.c.FindOwner(coretest.Street), "the game has no type for its owner")
	p, _ := x.own(1)
	x.do(func(context.Context) error { p.Pos.X = 5; return nil })
	sent := x.sent()
	require.Len(t, sent, 1)
	require.IsType(t, &wire.ClientSet{}, sent[0])
	require.Equal(t, coretest.StreetAt, p.Location())
}

func TestTaskSendsItsChangesOfAllOwnedObjects(t *testing.T) {
	x := newParrotTest(t)
	x.own(1)
	x.own(1)
	p, _ := x.own(2)
	x.do(func(context.Context) error { p.X = 5; return nil })
	sent := x.sent()
	require.Len(t, sent, 1)
	require.Equal(t, wire.AliasRef(2), sent[0].(*wire.ClientSet).Ref)
	require.Empty(t, x.Errs)
}

func TestOwnerViewKnowsLocationAndVersion(t *testing.T) {
	x := newParrotTest(t)
	p, v := x.own(1)
	require.NoError(t, p.Move(do.Location{Parent: coretest.Street, Zone: 21}))
	x.feed(&wire.ClientDone{Context: x.sent()[0].(*wire.ClientMove).Context, Version: do.Version{Inc: 1, N: 5}})
	x.own(1) // an older entry
	require.Equal(t, do.Version{Inc: 1, N: 5}, p.Version())
	require.Equal(t, p.Version(), v.Version())
	require.Equal(t, p.Location(), v.Location())
	require.Equal(t, 1, v.generated)
}

func TestUberDOGGetsTheClassOfTheNextSession(t *testing.T) {
	type Auth struct {
		do.Object
		Login do.Call[string, int64] `do:"clsend"`
		Ping  do.Event[string]       `do:"clsend"`
		Pong  do.Event[string]       `do:"clsend"`
	}
	x, newer := newParrotTest(t), do.NewRegistry()
	require.NoError(t, errors.Join(newer.Class(Aviary{}), newer.UberDOG(coretest.AuthID, Auth{}, true), newer.Class(Parrot{})))
	auth, err := x.c.UberDOG(coretest.AuthID)
	require.NoError(t, err)
	sum := newer.Schema().Fingerprint()
	x.feed(&wire.ClientSchema{Text: newer.Schema().Text()}, &wire.ClientWelcome{Session: do.NewID(1, 1, 8), Schema: sum[:], Partitions: 4})
	require.NotNil(t, auth.(*coretest.Auth).Class().FieldByName("Pong"))
}

func TestNothingEntersBeforeTheWelcome(t *testing.T) {
	c := NewClient(configOf(t, new(coretest.World)))
	c.Start(coretest.Second)
	enter := &wire.ClientEnter{Alias: 1, DO: coretest.PetID(1), Version: do.Version{Inc: 1, N: 1}, Fields: fields.EmptyMap()}
	require.ErrorIs(t, c.Receive(wire.AppendFrame(nil, enter), false, coretest.Second), repository.ErrSchema)
}
