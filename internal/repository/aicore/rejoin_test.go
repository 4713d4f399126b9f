package aicore

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// body gives the one message of a type among what was sent.
func body[T wire.Body](x *aiTest, out []wire.Message) (found T) {
	x.t.Helper()
	n := 0
	for _, m := range out {
		if b, ok := m.Body.(T); ok {
			found, n = b, n+1
		}
	}
	require.Equal(x.t, 1, n, "%v", out)
	return found
}

// An AI that was cut off tells the new director all that the old one knew, takes back what the States still have, lets
// go of the rest, and has the game put that back, until it succeeds.
func TestRejoin(t *testing.T) {
	x := newAITest(t)
	var restored []int
	fail := errors.New("not yet")
	x.a.ac.Restore = func(context.Context) error {
		restored = append(restored, x.a.Len())
		return fail
	}
	require.NoError(t, x.a.Serve(coretest.AuthID, &coretest.AuthUD{World: x.World}))
	x.sent()
	w, _ := x.open(20)
	a, b := x.made("Flippy", Place{}), x.made("Goofy", Place{})
	asked := x.do(func(ctx context.Context) error { return x.a.SetOwner(ctx, a.ID(), do.Channel{}) })
	a.HP = 4
	require.NoError(t, a.Save())
	x.sent()
	x.Heard()

	x.a.Away(x.now)
	require.ErrorIs(t, *asked, wire.CodeLinkLost)
	b.HP = 5
	require.ErrorIs(t, b.Save(), wire.CodeLinkLost)
	require.Empty(t, x.sent(), "nobody would hear it")
	x.tick(60 * coretest.Second)
	require.Equal(t, []string(nil), x.Heard(), "what is here stays")
	x.sent()
	require.False(t, w.Closed())

	x.a.Rejoin(x.now)
	out := x.withEmptyPage(x.sent())
	require.Equal(t, []do.Channel{x.a.Channel(), do.UberDOG(coretest.AuthID)}, out[0].Body.(*wire.AddChannels).Channels)
	body[*wire.AddPostRemove](x, out)
	body[*wire.AskHeld](x, out)
	schema := body[*wire.SchemaGet](x, out)
	get := map[do.ID]*wire.GetAll{}
	var watched []do.Channel
	for _, m := range out[1:] {
		switch b := m.Body.(type) {
		case *wire.GetAll:
			get[b.DO] = b
		case *wire.AddChannels:
			watched = b.Channels
			x.step(&wire.ChannelsAdded{Context: b.Context})
		}
	}
	require.Equal(t, []do.Channel{do.At(coretest.StreetAt), do.Children(coretest.Street)}, watched)
	body[*wire.GetZonesObjects](x, x.sent())
	x.step(&wire.SchemaRecord{Context: schema.Context, Version: 1, Text: x.a.Schema().Text(), Partitions: 4})
	x.step(x.is(get[a.ID()], 2, "Name", "Flippy", "HP", 7, "Gold", 0))
	require.EqualValues(t, 7, a.HP)
	require.Empty(t, restored, "it is not known yet what is left")
	x.step(&wire.Failed{Context: get[b.ID()].Context, DO: b.ID(), Code: wire.CodeNoObject})
	require.Equal(t, []string{"hp 4 -> 7", "delete Goofy"}, x.Heard())
	require.Equal(t, []int{2}, restored, "Flippy and the UberDOG")
	x.tick(int64(mendFirst) - 1)
	require.Len(t, restored, 1)
	fail = nil
	x.tick(1)
	require.Len(t, restored, 2)
	x.tick(60 * coretest.Second)
	require.Len(t, restored, 2)

	// A State that dies with objects of this AI is reason enough; one that had none is not.
	dead := &wire.LinkLost{Dead: true, Hosts: oneState}
	x.step(dead)
	require.Len(t, restored, 3)
	x.step(dead)
	require.Len(t, restored, 3)
}

// A State that is not there does not hear a Create, and nobody tells: it is found out, and the game may try again.
func TestCreateThatNobodyHeard(t *testing.T) {
	x := newAITest(t)
	a := do.New[coretest.AvatarAI]()
	a.World, a.Name = x.World, "Flippy"
	made := x.do(func(ctx context.Context) error {
		if err := x.a.Create(a, Place{At: coretest.StreetAt}); err != nil {
			return err
		}
		return x.a.Created(ctx, &a.Object)
	})
	require.IsType(t, &wire.Create{}, x.one())
	x.tick(int64(openingTimeout))
	require.Empty(t, x.sent())
	x.tick(int64(openingTimeout))
	get := x.one().(*wire.GetAll)
	require.ErrorIs(t, *made, coretest.ErrPending)
	x.step(&wire.Failed{Context: get.Context, DO: get.DO, Code: wire.CodeNoObject})
	require.ErrorIs(t, *made, wire.CodeUnknown)
	require.Zero(t, x.a.Len())
	x.tick(int64(openingTimeout))
	require.Empty(t, x.sent())
}

// The State would say that there is no such object, and then make it: the game would have one that it takes for refused.
func TestCreateThatIsStillQueuedIsNotAskedFor(t *testing.T) {
	x, purse, _, far := twoShards(t)
	x.do(func(context.Context) error { x.find(purse).Gold = 1; return nil })
	first := x.one()
	made := x.do(func(context.Context) error {
		a := do.New[coretest.AvatarAI]()
		a.World, a.Name, a.Gold = x.World, "Flippy", x.find(purse).Gold
		return x.a.Create(a, Place{Partition: far.ID().Partition()})
	})
	for range 2 { // as after the answers to two other Creates
		x.a.reloads.askAgain()
	}
	x.tick(1)
	require.Empty(t, x.sent())
	x.accept(first)
	x.accept(x.one())
	require.NoError(t, *made)
}

// createInTwoStates has a handler create an object in each of two States.
func (x *aiTest) createInTwoStates() (ids []do.ID, made *error) {
	ids = []do.ID{do.NewID(1, 1, 7), do.NewID(2, 1, 7)}
	return ids, x.do(func(context.Context) error {
		for _, id := range ids {
			a := do.New[coretest.AvatarAI]()
			a.World, a.Name = x.World, "Flippy"
			if err := x.a.Create(a, Place{ID: id}); err != nil {
				return err
			}
		}
		return nil
	})
}

// A handler creates objects in two States, of which the second gets a new owner meanwhile. That one has not heard of the objects yet, but
// the first one decides, and it lives: so nobody takes them for refused.
func TestCreateThatAnotherStateDecides(t *testing.T) {
	x := newAITest(t)
	ids, made := x.createInTwoStates()
	bundle := x.one().(*wire.Bundle)
	x.step(&wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, 2)}})
	get := body[*wire.GetAll](x, x.sent())
	require.Equal(t, ids[1], get.DO)
	x.step(&wire.Failed{Context: get.Context, DO: get.DO, Code: wire.CodeNoObject})
	require.Equal(t, 2, x.a.Len())
	x.step(&wire.Done{Context: bundle.Context, Of: bundle.Type(), DO: ids[0], Version: do.Version{Inc: 1}})
	require.NoError(t, *made)
	require.Equal(t, 2, x.a.Len())
	get = body[*wire.GetAll](x, x.sent())
	x.step(x.is(get, 1, "Name", "Flippy"))
	x.tick(int64(openingTimeout))
	require.Empty(t, x.sent())
}

// A handler creates objects in two States. The first one has not heard of that yet when it is asked, since another one was replaced, but both
// make them. The second one tells first: what it has is asked for again, or the AI would never know that it has it.
func TestCreateThatOneStateHeardLate(t *testing.T) {
	x := newAITest(t)
	ids, made := x.createInTwoStates()
	created := x.one().(*wire.Bundle).Ops
	held := func(i int) *wire.EnterAI {
		return &wire.EnterAI{Entry: wire.Entry{DO: ids[i], Class: created[i].Class, Version: do.Version{Inc: 1}, AI: x.a.Channel(), Fields: created[i].Fields}}
	}
	x.tick(int64(openingTimeout))
	x.tick(int64(openingTimeout))
	var asked []*wire.GetAll
	for _, m := range x.sent() {
		if get, is := m.Body.(*wire.GetAll); is {
			asked = append(asked, get)
		}
	}
	require.Equal(t, ids, []do.ID{asked[0].DO, asked[1].DO})
	x.step(held(1), &wire.Failed{Context: asked[0].Context, DO: ids[0], Code: wire.CodeNoObject})
	require.ErrorIs(t, *made, wire.CodeUnknown)
	require.Equal(t, ids[1:], body[*wire.AskHeld](x, x.sent()).DOs)
	x.step(held(0), held(1))
	require.Equal(t, 2, x.a.Len())
}

// The cluster's schema grows while the AI runs: it finds out by an object of a class that it does not know, asks for the
// schema, and then for what it could not take in.
func TestSchemaGrows(t *testing.T) {
	x := newAITest(t)
	grown, err := do.ParseSchema(append(x.a.Schema().Text(), []byte("dclass Lamp {\n  uint8 Light required broadcast;\n};\n")...))
	require.NoError(t, err)
	lamp := grown.Class("Lamp")
	e := wire.Entry{
		DO: do.NewID(1, 1, 5), Class: lamp.Number(), Version: do.Version{Inc: 1, N: 1}, Location: coretest.StreetAt, AI: x.a.Channel(),
		Fields: coretest.Values(t, lamp, "Light", 3),
	}
	x.step(&wire.EnterAI{Entry: e}, &wire.EnterAI{Entry: e})
	require.IsType(t, &wire.SchemaGet{}, x.one())
	require.Zero(t, x.a.Len())
	x.tick(coretest.Second)
	require.IsType(t, &wire.SchemaGet{}, x.one(), "the question or its answer was lost")
	x.tick(coretest.Second)
	x.step(&wire.EnterAI{Entry: e})
	get := x.one().(*wire.SchemaGet)
	x.step(&wire.SchemaRecord{Context: get.Context, Version: 2, Text: grown.Text(), Partitions: 4})
	require.IsType(t, &wire.AskHeld{}, x.one())
	x.step(&wire.EnterAI{Entry: e})
	require.Equal(t, 1, x.a.Len())
	x.tick(10 * coretest.Second)
	require.Empty(t, x.sent())
}

// The schema grew while the AI was cut off, and what it runs there comes before it knows that.
func TestSchemaGrewWhileAway(t *testing.T) {
	x := newAITest(t)
	grown, err := do.ParseSchema(append(x.a.Schema().Text(), []byte("dclass Lamp {\n  uint8 Light required broadcast;\n};\n")...))
	require.NoError(t, err)
	lamp := grown.Class("Lamp")
	e := wire.Entry{
		DO: do.NewID(1, 1, 5), Class: lamp.Number(), Version: do.Version{Inc: 1, N: 1}, AI: x.a.Channel(), Fields: coretest.Values(t, lamp, "Light", 3),
	}
	x.a.Away(x.now)
	x.a.Rejoin(x.now)
	schema := body[*wire.SchemaGet](x, x.sent())
	x.step(&wire.EnterAI{Entry: e})
	require.Empty(t, x.sent())
	x.step(&wire.SchemaRecord{Context: schema.Context, Version: 2, Text: grown.Text(), Partitions: 4})
	body[*wire.AskHeld](x, x.sent())
	x.step(&wire.EnterAI{Entry: e})
	require.Equal(t, 1, x.a.Len())
}

// When a process joins again, the cluster may have newer classes, which it must not change back. So it asks for the schema first
// and only adds missing classes.
func TestRejoinAsksForTheSchemaFirst(t *testing.T) {
	text := func(dc string) []byte { return []byte("dclass " + dc + " {\n  uint8 Light required broadcast;\n};\n") }
	for name, tt := range map[string]struct {
		record wire.SchemaRecord
		offers bool
	}{
		"an empty cluster":           {wire.SchemaRecord{}, true},
		"it lacks the game":          {wire.SchemaRecord{Version: 5, Text: text("Lamp")}, true},
		"the class is not as it was": {wire.SchemaRecord{Version: 5, Text: text("Avatar")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			x := newAITest(t)
			x.a.Away(x.now)
			x.a.Rejoin(x.now)
			tt.record.Context = body[*wire.SchemaGet](x, x.sent()).Context
			x.step(&tt.record)
			if tt.offers {
				require.IsType(t, &wire.SchemaSet{}, x.one())
				require.NoError(t, x.a.Err())
				return
			}
			require.Empty(t, x.sent())
			require.ErrorIs(t, x.a.Err(), wire.CodeSchema)
		})
	}
}

// A process that has values of the shorter types cannot go on after a migration has made these longer.
func TestRejoinEndsIfTypesHaveGrown(t *testing.T) {
	x := newAITest(t)
	own := x.a.ClusterSchema
	decls := slices.Clone(evolve.Own(own.Class("Avatar")))
	i := slices.IndexFunc(decls, func(f decl.Field) bool { return f.Type != nil && f.Type.Kind() == fields.KindStruct })
	var err error
	decls[i].Type, err = fields.ParseType(strings.TrimSuffix(decls[i].Type.String(), "}") + ", More bool}")
	require.NoError(t, err)
	longer, err := evolve.NewSchema([]decl.Class{{Name: "Avatar", Fields: decls}}, nil)
	require.NoError(t, err)

	x.a.Away(x.now)
	x.a.Rejoin(x.now)
	x.step(
		&wire.SchemaRecord{
			Context: body[*wire.SchemaGet](x, x.sent()).Context,
			Version: 5,
			Text:    evolve.Grow(own, longer).Text(),
		},
	)
	require.ErrorIs(t, x.a.Err(), wire.CodeSchema)
	require.ErrorContains(t, x.a.Err(), "More")
}

// What an AI heard of objects before it knew the schema is of the cluster that was there then.
func TestRejoinForgetsWhatCameBeforeTheSchema(t *testing.T) {
	x := newAITest(t)
	x.a = New(x.a.Config, AIConfig{Instance: do.NewID(1, 1, 98)})
	t.Cleanup(x.a.Close)
	x.a.Start(x.now)
	enter := func(n uint64) *wire.EnterAI {
		return &wire.EnterAI{Entry: wire.Entry{
			DO: do.NewID(1, 1, n), Class: x.class.Number(), Version: do.Version{Inc: 1, N: 1}, AI: x.a.Channel(),
			Fields: coretest.Values(t, x.class, "Name", "Flippy"),
		}}
	}
	x.step(enter(1))
	x.a.Away(x.now)
	x.sent()
	x.a.Rejoin(x.now)
	set := body[*wire.SchemaSet](x, x.sent())
	x.step(enter(2))
	x.step(&wire.SchemaRecord{Context: set.Context, Version: 1, Text: set.Text, Partitions: 4})
	require.Nil(t, x.a.Find(enter(1).Entry.DO))
	require.NotNil(t, x.a.Find(enter(2).Entry.DO))
}

// create asks for an avatar in the street.
func (x *aiTest) create(id do.ID, name string) *wire.Create {
	a := do.New[coretest.AvatarAI]()
	a.World, a.Name = x.World, name
	require.NoError(x.t, x.a.Create(a, Place{ID: id, At: coretest.StreetAt}))
	return x.one().(*wire.Create)
}

// A State begins after another died and hears a Create that its AI has given up with the old one. What it says of that comes
// while the AI makes the object once more, and this is refused: it is asked for again, or the AI would never know that it has it.
func TestCreateThatTheNextStateHeard(t *testing.T) {
	x := newAITest(t)
	id := do.NewID(2, 1, 5)
	first := x.create(id, "Flippy")
	x.step(&wire.LinkLost{Dead: true, Hosts: oneState})
	require.Zero(t, x.a.Len())
	body[*wire.AskHeld](x, x.sent())
	x.Heard()

	second := x.create(id, "Goofy")
	held := &wire.EnterAI{Entry: wire.Entry{
		DO: id, Class: first.Class, Version: do.Version{Inc: 4, N: 1}, Location: coretest.StreetAt, AI: x.a.Channel(), Fields: first.Fields,
	}}
	x.step(held)
	x.step(&wire.Failed{Context: second.Context, Of: second.Type(), DO: id, Code: wire.CodeExists})
	require.Zero(t, x.a.Len())
	ask := x.one().(*wire.AskHeld)
	require.Equal(t, &wire.AskHeld{Owners: []do.Channel{x.a.Channel()}, AI: x.a.Channel(), DOs: []do.ID{id}}, ask)
	x.Heard()
	x.step(held)
	require.Equal(t, []string{`generate Flippy mood=""`}, x.Heard())
	require.Equal(t, "Flippy", x.a.Find(id).(*coretest.AvatarAI).Name)

	// One that is refused for another reason leaves nothing to ask for.
	x.step(&wire.Deleted{DO: id, Version: do.Version{Inc: 4, N: 2}})
	third := x.create(id, "Minnie")
	x.step(&wire.Failed{Context: third.Context, Of: third.Type(), DO: id, Code: wire.CodeNoField})
	require.Empty(t, x.sent())
}

// A question of a life that ended is answered while its object is made once more: that there was none says nothing about the
// Create, which went after it. Else the AI would give up what its State makes, and make another one beside it.
func TestAnswerOfTheLifeBeforeACreate(t *testing.T) {
	x := newAITest(t)
	id := do.NewID(2, 1, 5)
	first := x.create(id, "Flippy")
	x.step(&wire.Done{Context: first.Context, Of: first.Type(), DO: id, Version: do.Version{Inc: 1}})
	x.step(&wire.LinkLost{Hosts: lostLink.Hosts})
	get, _ := x.asked()
	x.step(&wire.LinkLost{Dead: true, Hosts: oneState})
	x.sent()
	require.Zero(t, x.a.Len())

	second := x.create(id, "Goofy")
	x.Heard()
	x.step(&wire.Failed{Context: get[id].Context, Of: get[id].Type(), DO: id, Code: wire.CodeNoObject})
	require.NotNil(t, x.a.Find(id))
	require.Empty(t, x.Heard())
	x.step(&wire.Done{Context: second.Context, Of: second.Type(), DO: id, Version: do.Version{Inc: 4}})
	require.Equal(t, "Goofy", x.a.Find(id).(*coretest.AvatarAI).Name)

	// That there is none now, as asked of this life, ends it.
	x.step(&wire.LinkLost{Hosts: lostLink.Hosts})
	get, _ = x.asked()
	x.step(&wire.Failed{Context: get[id].Context, Of: get[id].Type(), DO: id, Code: wire.CodeNoObject})
	require.Nil(t, x.a.Find(id))
}

// A State that has lost the parent of objects deletes them, perhaps long after the AI has heard of the loss and has put back what was
// missing then. So the game is asked again. What somebody deletes stays deleted.
func TestObjectsWhoseParentWasLostArePutBack(t *testing.T) {
	x := newAITest(t)
	restored := 0
	x.a.ac.Restore = func(context.Context) error { restored++; return nil }
	a, b := x.made("Flippy", Place{}), x.made("Goofy", Place{})
	x.from(do.AI(do.WellKnown(9)), &wire.Deleted{DO: a.ID()})
	require.Zero(t, restored)
	x.from(do.ObjectChannel(coretest.Street), &wire.Deleted{DO: b.ID()})
	require.Equal(t, 1, restored)
}

// A process that waits for a role has nothing to restore: the world is that of the process that has the role.
func TestStandbyRestoresNothing(t *testing.T) {
	x := newAITest(t)
	restored := 0
	x.a.ac.Restore = func(context.Context) error { restored++; return nil }
	x.a.role.ai = RoleChannel("street")
	x.a.Away(x.now)
	x.a.Rejoin(x.now)
	x.step(&wire.SchemaRecord{Context: body[*wire.SchemaGet](x, x.sent()).Context, Version: 1, Text: x.a.Schema().Text(), Partitions: 4})
	x.tick(60 * coretest.Second)
	require.Zero(t, restored)
	x.a.role.begun = true
	x.tick(coretest.Second)
	require.Equal(t, 1, restored)
}

// What is to be done at the end of a process names the joining that it belongs to, as the question for its role does. Else late word
// that the process was gone would end its waiting.
func TestRejoinOfAProcessThatWaitsForItsRole(t *testing.T) {
	cfg := configOf(t, &coretest.World{})
	x := &aiTest{t: t, a: New(cfg, AIConfig{Instance: do.NewID(1, 1, 99), Role: "keeper"}), now: coretest.Second}
	t.Cleanup(x.a.Close)
	x.a.Start(x.now)
	out := x.sent()
	leave := body[*wire.AddPostRemove](x, out).Message.Body.(*wire.LeaveRole)
	set := body[*wire.SchemaSet](x, out)
	x.step(&wire.SchemaRecord{Context: set.Context, Version: 1, Text: set.Text, Partitions: 4})
	require.Equal(t, leave.Joins, body[*wire.TakeRole](x, x.sent()).Joins)

	x.a.Away(x.now)
	x.a.Rejoin(x.now)
	out = x.sent()
	again := body[*wire.AddPostRemove](x, out).Message.Body.(*wire.LeaveRole)
	require.Greater(t, again.Joins, leave.Joins)
	require.Equal(t, again.Joins, body[*wire.TakeRole](x, out).Joins)
}

// A bundle of the role's previous process is applied after this one has got its objects. Only the answer tells of it.
func TestObjectsOfAnInheritedBundleAreLoadedAgain(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	x.sent()
	x.a.role.ai, x.a.role.taken, x.a.role.loaded, x.a.role.begun = x.a.Channel(), true, true, true
	late := do.NewID(2, 1, 77) // its entry is on its way
	x.step(&wire.Done{Context: 1 << 31, Of: new(wire.Bundle).Type(), DO: late, Others: []wire.Applied{{DO: a.ID(), Version: do.Version{Inc: 1, N: 5}}}})
	get := map[do.ID]*wire.GetAll{}
	for _, m := range x.sent() {
		get[m.Body.Facts().DO] = m.Body.(*wire.GetAll)
	}
	require.Len(t, get, 2)
	x.step(x.is(get[a.ID()], 5, "Name", "Flippy", "HP", 7, "Gold", 0))
	require.EqualValues(t, 7, a.HP)

	x.step(x.held(late, 1, "Name", "Dot", "HP", 1, "Gold", 0))
	x.step(x.is(get[late], 2, "Name", "Dot", "HP", 9, "Gold", 0))
	dot, _ := do.As[coretest.AvatarAI](x.a.Find(late))
	require.EqualValues(t, 9, dot.HP)
}

// Calls wait until the State of the role has passed on those that it has kept. If it dies first, its successor has to say that there are none.
func TestUberDOGAnswersAlthoughTheStateOfItsRoleDiedAsItBegan(t *testing.T) {
	x := newAITest(t)
	x.a.role.ai, x.a.role.taken, x.a.role.loaded, x.a.role.begun = RoleChannel("street"), true, true, true
	u, calls := &coretest.AuthUD{World: x.World}, 0
	x.Login = func(context.Context, *coretest.AuthUD, string) (int64, error) { calls++; return 5, nil }
	require.NoError(t, x.a.Serve(coretest.AuthID, u))
	x.sent()
	x.a.Step(wire.Message{To: []do.Channel{do.UberDOG(coretest.AuthID)}, Body: &wire.Call{
		Context: 1, Caller: sailor, DO: coretest.AuthID, Field: u.Class().FieldByName("Login").Number, Args: coretest.Encode(t, "Flippy"),
	}}, x.now)
	x.step(&wire.LinkLost{Hosts: []do.Range{do.PartitionRange(do.KindObject, 0)}})
	require.Zero(t, calls)
	for _, b := range x.bodies() {
		if serve, ok := b.(*wire.ServeUberDOG); ok && serve.Context != 0 {
			x.step(&wire.Done{Context: serve.Context, Of: serve.Type()})
		}
	}
	require.Equal(t, 1, calls)
}

// In a game whose zones sleep, an interest fails if its parent does not answer in time. That is only for new ones.
func TestInterestOutlivesALongOutage(t *testing.T) {
	x := newIsleTest(t)
	old, q := x.openPaged(20)
	x.step(&wire.ZonesObjects{Context: q.Context, Parent: coretest.Street, Last: true})
	unfinished, _ := x.openPaged(21)

	x.a.Away(x.now)
	for range 20 {
		x.tick(coretest.Second)
	}
	require.False(t, old.Closed())
	require.ErrorIs(t, unfinished.Err, wire.CodeAsleep)

	x.a.Rejoin(x.now)
	x.tick(coretest.Second)
	require.True(t, slices.ContainsFunc(x.sent(), func(m wire.Message) bool {
		hold, ok := m.Body.(*wire.HoldZones)
		return ok && slices.Equal(hold.Zones, []do.Zone{20})
	}), "its zone is still held")
}

// openPaged is open for a game in which an interest also holds its zone.
func (x *aiTest) openPaged(zone do.Zone) (*Watch, *wire.GetZonesObjects) {
	x.sent()
	w, err := x.a.AddInterest(coretest.Street, zone)
	require.NoError(x.t, err)
	x.step(&wire.ChannelsAdded{Context: body[*wire.AddChannels](x, x.sent()).Context})
	return w, body[*wire.GetZonesObjects](x, x.sent())
}
