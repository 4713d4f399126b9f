package stateserver

import (
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// diary is an Observer that writes down what it is told, one line for each Step.
type diary struct {
	printer *wire.Printer
	step    []string
	steps   []string
}

func (d *diary) write(format string, args ...any) {
	d.step = append(d.step, fmt.Sprintf(format, args...))
}

func (d *diary) name(o Object) string { return d.printer.Names[o.ID()] }

func (d *diary) place(l do.Location) string {
	return fmt.Sprintf("%s/%d", d.printer.Names[l.Parent], l.Zone)
}

func (d *diary) Begin(m wire.Message, _ *wire.Outbox) { d.write("%v", m.Body.Type()) }
func (d *diary) End()                                 { d.steps, d.step = append(d.steps, strings.Join(d.step, ", ")), nil }

func (d *diary) Handle(by do.Channel, request wire.Body) {
	d.write("handle %v of %s", request.Type(), d.printer.Names[by.ID])
}

func (d *diary) Set(o Object, set fields.Map, by do.Channel) {
	text := func(v []byte) string {
		if n, _, err := fields.ReadInt(v); err == nil {
			return fmt.Sprint(n)
		}
		return "unset"
	}
	for it := set.Iter(); it.Next(); {
		f := o.Class().Field(it.Number())
		d.write("%s sets %s.%s from %s to %s", d.printer.Names[by.ID], d.name(o), f.Name, text(o.Value(f)), text(it.Value()))
	}
}

func (d *diary) Move(o Object, to do.Location, _ do.Channel) {
	d.write("move %s from %s to %s", d.name(o), d.place(o.Location()), d.place(to))
}

func (d *diary) Give(o Object, owner, _ do.Channel) {
	d.write("give %s from %s to %s", d.name(o), d.printer.Names[o.Owner().ID], d.printer.Names[owner.ID])
}

func (d *diary) Add(o Object, at do.Location, _ do.Channel) {
	d.write("add %s at %s loaded=%t", d.name(o), d.place(at), o.Loaded())
}

func (d *diary) Remove(o Object, _ do.Channel) {
	d.write("remove %s of %s row=%t", d.name(o), d.printer.Names[o.AI().ID], o.HasRow())
}

// An observer is told of each change before it is made, and of the request that causes it, also if that has waited for the database.
func TestObserverIsToldOfEachChange(t *testing.T) {
	s := newStage(t)
	s.play("state state1 partitions=1 database")
	d := &diary{printer: s.world.Printer}
	s.states[0].Observe(d)
	s.play(`
		generate street from=ai1 class=Place ai=ai1
		activate avatar1 from=ai2 at=street/20 owner=client1
		db object class=Avatar row=1 Name=Flippy
		set avatar1 from=ai1 Secret=8 Report=hi
		move avatar1 from=ai1 to=street/21
		setowner avatar1 from=ai1 owner=client2
		delete street from=ai1
		set avatar1 from=ai1 Gold=4
		db done row=2
		set avatar1 from=ai1 Gold=5
		db done row=3
		lastword avatar1 from=ai1
		unset avatar1 Gold Level from=ai1
		db object class=Avatar row=3 Name=Flippy Gold=5 Level=2
		db done row=4`)
	require.Equal(t, []string{
		"Create, handle Create of ai1, add street at /0 loaded=false",
		"Activate, handle Activate of ai2",
		"DBObject, handle DBObject of , handle Activate of ai2, add avatar1 at street/20 loaded=true",
		"SetFields, handle SetFields of ai1, ai1 sets avatar1.Secret from 7 to 8, ai1 sets avatar1.Report from unset to unset",
		"SetLocation, handle SetLocation of ai1, move avatar1 from street/20 to street/21",
		"SetOwner, handle SetOwner of ai1, give avatar1 from client1 to client2",
		"DeleteRAM, handle DeleteRAM of ai1, remove street of ai1 row=false, remove avatar1 of ai1 row=true",
		"SetFields, handle SetFields of ai1, ai1 sets avatar1.Gold from 0 to 4",
		"DBWritten, handle DBWritten of ",
		"SetFields, handle SetFields of ai1, ai1 sets avatar1.Gold from 4 to 5",
		"DBWritten, handle DBWritten of ",
		"LastWord, handle LastWord of ai1",
		"DeleteFields, handle DeleteFields of ai1",
		"DBObject, handle DBObject of , handle DeleteFields of ai1",
		"Done, handle Done of , handle DeleteFields of ai1, ai1 sets avatar1.Gold from 5 to 0, ai1 sets avatar1.Level from 2 to unset",
	}, d.steps)
}

// Operators list objects a page at a time, while the State goes on.
func TestListsOfObjectsMayPauseAndStop(t *testing.T) {
	b := newBench(t, 4)
	s, street := b.state, b.ids[0]
	ids := func(objects iter.Seq[Object]) (all []do.ID) {
		for o := range objects {
			all = append(all, o.ID())
		}
		return all
	}
	require.ElementsMatch(t, b.ids, ids(s.Objects()))
	require.Equal(t, b.ids[1:], ids(s.Children(street)))
	require.Empty(t, ids(s.Children(b.ids[1])))
	require.True(t, s.HasChildren(street))
	require.False(t, s.HasChildren(b.ids[1]))
	require.Equal(t, "Mover", s.Class(1).Name())
	require.Nil(t, s.Class(2))

	for _, objects := range []iter.Seq[Object]{s.Objects(), s.Children(street)} {
		for o := range objects {
			require.Contains(t, b.ids, o.ID())
			break
		}
	}

	next, stop := iter.Pull(s.Children(street))
	defer stop()
	first, _ := next()
	require.Equal(t, b.ids[1], first.ID())
	step(t, s, &wire.DeleteRAM{DO: b.ids[2]})
	step(t, s, &wire.SetLocation{DO: b.ids[3]})
	last, _ := next()
	require.Equal(t, b.ids[4], last.ID(), "children that have gone meanwhile are left out")
}

// A trace names the field and the object of a reply, which has only the caller and the context.
func TestOpenCallsCanBeLookedUp(t *testing.T) {
	s := newStage(t)
	s.play(`
		state state1 partitions=1
		generate avatar1 from=ai1 class=Avatar ai=ai1 Name=Flippy
		call avatar1 Buy {Item:"hat"} from=client1 context=1
		set avatar1 from=client1 Badge=a context=2`)
	client := do.Session(s.world.ID("client1"))
	for context, name := range map[uint32]string{1: "Buy", 2: "Badge"} {
		o, f, _, ok := s.states[0].OpenCall(client, context)
		require.True(t, ok)
		require.Equal(t, s.world.ID("avatar1"), o.ID())
		require.Equal(t, name, f.Name)
	}
	_, _, _, ok := s.states[0].OpenCall(client, 3)
	require.False(t, ok)
}

// Operators see which zones of a paged parent are not asleep, and whether somebody holds them.
func TestZonesThatAreNotAsleepAreListed(t *testing.T) {
	schema, err := do.ParseSchema([]byte(`dclass Forest /*3 paged="4s" */ { }; dclass Deer { };`))
	require.NoError(t, err)
	s, forest := started(t, Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema}), do.NewID(1, 1, 1)
	step(t, s, &wire.Create{DO: forest})
	step(t, s, &wire.HoldZones{Parent: forest, Zones: []do.Zone{5}})
	step(t, s, &wire.Create{DO: do.NewID(1, 1, 2), Class: schema.Class("Deer").Number(), Location: do.Location{Parent: forest, Zone: 6}})
	held := map[do.Zone]bool{}
	for z, is := range s.Zones(forest) {
		require.Equal(t, wire.ZoneLoading, z.Phase)
		held[z.At.Zone] = is
	}
	require.Equal(t, map[do.Zone]bool{5: true, 6: false}, held)
	for z := range s.Zones(forest) {
		require.Equal(t, forest, z.At.Parent)
		break
	}
}
