package stateserver

import (
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// These requests are too large, too many or too broken for a scenario.

// loneState is a State of partition 1 whose requests to the database nobody answers.
type loneState struct {
	*State
	t *testing.T
}

func newLoneState(t *testing.T, classes string) loneState {
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: readSchema(t, "testdata/"+classes)})
	require.NoError(t, err)
	return loneState{s, t}
}

// give returns what a message causes.
func (s loneState) give(from do.Channel, to do.ID, b wire.Body) (caused []wire.Body) {
	m, out := wire.Message{To: []do.Channel{s.Channel(), do.ObjectChannel(to)}, From: from, Body: b}, new(wire.Outbox)
	_ = s.Step(m, out) // a refusal has its answer in out
	for _, m := range out.Messages {
		caused = append(caused, m.Body)
	}
	return caused
}

func (s loneState) field(class, name string) *do.Field {
	return s.schema.Class(class).FieldByName(name)
}

// avatar creates the n-th Avatar, which the tester runs.
func (s loneState) avatar(n int, more fields.Map) do.ID {
	id, name := do.NewID(1, int64(n), 1), fieldsOf(s.field("Avatar", "Name"), `"Flippy"`)
	s.give(tester, id, &wire.Create{DO: id, Class: s.schema.Class("Avatar").Number(), AI: tester, Owner: writer, Fields: fields.Merge(name, more)})
	_, ok := s.Object(id)
	require.True(s.t, ok)
	return id
}

// theOne returns the only message of a list, which must have the type T.
func theOne[T wire.Body](t *testing.T, list []wire.Body) (b T) {
	t.Helper()
	require.Len(t, list, 1)
	require.IsType(t, b, list[0])
	return list[0].(T)
}

func TestAIGetsLargeObjectsAPageAtATime(t *testing.T) {
	s := newLoneState(t, "inputs.dc")
	bag := fieldsOf(s.field("Avatar", "Bag"), strconv.Quote(strings.Repeat("x", pageBytes/3)))
	var ids []do.ID
	for n := range 8 {
		ids = append(ids, s.avatar(n+1, bag))
	}
	ask := func(context, page uint32) (done *wire.StateDone, entered []do.ID) {
		for _, b := range s.give(tester, do.ID{}, &wire.WakeAI{Context: context, AI: tester, Page: page}) {
			switch b := b.(type) {
			case *wire.StateDone:
				require.Nil(t, done)
				require.True(t, b.Next == 0 || len(entered) == 0, "the next page is named before this one is sent")
				done = b
			case *wire.EnterAI:
				entered = append(entered, b.Entry.DO)
			}
		}
		require.NotNil(t, done)
		return done, entered
	}

	first, entered := ask(1, wire.FirstPage)
	require.Equal(t, ids[:3], entered)
	require.Empty(t, first.Partitions)

	repeated, entered := ask(1, wire.FirstPage)
	require.Empty(t, entered, "a question that is repeated sends nothing twice")
	require.Equal(t, &wire.StateDone{Context: 1}, repeated)

	s.give(tester, ids[3], &wire.DeleteRAM{DO: ids[3]})
	second, entered := ask(2, first.Next)
	require.Equal(t, ids[4:7], entered, "a deleted object takes no room")

	last, entered := ask(3, second.Next)
	require.Equal(t, ids[7:], entered)
	require.Equal(t, &wire.StateDone{Context: 3, Partitions: []do.Partition{1}}, last)

	_, entered = ask(4, wire.FirstPage)
	require.Equal(t, ids[:3], entered, "a new question begins again")
}

func TestCallsAreRefusedWhileTooMuchWaitsForAnAI(t *testing.T) {
	s := newLoneState(t, "world.dc")
	id := s.avatar(1, fields.EmptyMap())
	call := func(name, args string) []wire.Body {
		f := s.field("Avatar", name)
		value, _ := fieldsOf(f, args).Get(f.Number)
		return s.give(writer, id, &wire.Call{Context: 1, Caller: writer, DO: id, Field: f.Number, Args: value})
	}
	s.give(tester, do.ID{}, &wire.RestAI{AI: tester})
	report := &wire.SetFields{DO: id, Fields: fieldsOf(s.field("Avatar", "Report"), `"hi"`)}
	for range maxKept {
		s.give(writer, id, report)
	}

	reply := theOne[*wire.CallReply](t, call("Buy", `{Item:"hat"}`))
	require.Equal(t, wire.CodeOverload, reply.Code)
	require.Contains(t, reply.Text, "too many messages are waiting for the next AI process")

	badge := &wire.SetFields{Context: 2, DO: id, Fields: fieldsOf(s.field("Avatar", "Badge"), `"a"`)}
	require.Equal(t, wire.CodeOverload, theOne[*wire.Failed](t, s.give(writer, id, badge)).Code, "a review needs the AI, too")

	theOne[*wire.Call](t, call("Confirm", `"sure?"`)) // the owner answers this one
}

func TestCallWithWrongArgumentsIsRefused(t *testing.T) {
	s := newLoneState(t, "world.dc")
	id := s.avatar(1, fields.EmptyMap())
	for want, args := range map[wire.Code][]byte{
		wire.CodeValue:      fields.AppendInt(nil, 7),
		wire.CodeConstraint: fields.AppendString(nil, strings.Repeat("x", 21)),
	} {
		call := &wire.Call{Context: 1, Caller: tester, DO: id, Field: s.field("Avatar", "Confirm").Number, Args: args}
		reply := theOne[*wire.CallReply](t, s.give(tester, id, call))
		require.Equal(t, want, reply.Code)
		require.Contains(t, reply.Text, "Confirm: ")
	}
}

func TestTransactionNeedsAFirstObjectInItsState(t *testing.T) {
	s := newLoneState(t, "world.dc")
	for _, parts := range [][]wire.DBPart{nil, {{DO: do.NewID(2, 1, 1)}}} {
		failed := theOne[*wire.Failed](t, s.give(tester, do.ID{}, &wire.DBTransact{Context: 1, Tx: do.NewID(1, 1, 1), Parts: parts}))
		require.Equal(t, wire.CodeMalformed, failed.Code)
		require.Equal(t, "not for this State", failed.Text)
	}
}

// Context 0 would mean that the State wants no answer.
func TestContextsSkipZero(t *testing.T) {
	s, id := newLoneState(t, "world.dc"), do.NewID(1, 1, 1)
	s.give(tester, do.ID{}, &wire.Replica{Asked: math.MaxUint32})
	require.EqualValues(t, 1, theOne[*wire.DBGet](t, s.give(tester, id, &wire.GetAll{Context: 1, DO: id})).Context)
}

func TestConfigWithABrokenSchemaIsRefused(t *testing.T) {
	_, err := ParseConfig(`{"Schema": "dclass"}`)
	require.ErrorIs(t, err, do.ErrSchema)
}

// Other receivers in the same process may share the memory of a message.
func TestPatchesLeaveTheirBundleAsItWas(t *testing.T) {
	s, id := newLoneState(t, "entries.dc"), do.NewID(1, 1, 1)
	log, long := s.field("Chest", "Log"), strconv.Quote(strings.Repeat("x", 100))
	before, after := fieldsOf(log, "["+long+"]"), fieldsOf(log, "["+long+` "y"]`)
	s.give(tester, id, &wire.Create{DO: id, Fields: before})
	base, _ := before.Get(log.Number)
	value, _ := after.Get(log.Number)
	ops := []wire.Op{{Kind: wire.OpSet, DO: id, Fields: fields.MapOf(fields.Pair{Number: log.Number, Value: log.Type.Diff(base, value)})}}
	bundle := &wire.Bundle{Context: 1, DO: id, Ops: slices.Clone(ops)}
	theOne[*wire.Done](t, s.give(tester, id, bundle))
	require.Equal(t, ops, bundle.Ops)
	o, _ := s.Object(id)
	require.Equal(t, value, o.Value(log))
}

func TestRowTakesNothingOfASetThatIsCutOff(t *testing.T) {
	s, id := newLoneState(t, "entries.dc"), do.NewID(1, 1, 1)
	set := fields.Merge(fieldsOf(s.field("Chest", "Log"), `["a"]`), fieldsOf(s.field("Chest", "Seen"), `["b"]`))
	get := theOne[*wire.DBGet](t, s.give(tester, id, &wire.SetFields{Context: 1, DO: id, Fields: set[:len(set)-1]}))
	answer := s.give(database, do.ID{}, &wire.DBObject{Context: get.Context, DO: id, Row: 1, Fields: fields.EmptyMap()})
	require.Equal(t, wire.CodeMalformed, theOne[*wire.Failed](t, answer).Code)
}

// A participant remembers its last commits for other participants. Its standby must forget the older ones, too.
func TestStandbyHearsOfForgottenCommits(t *testing.T) {
	s := newLoneState(t, "world.dc")
	id, coordinator := s.avatar(1, fields.EmptyMap()), do.ControlOf(do.RoleStateServer, do.WellKnown(2))
	set := fieldsOf(s.field("Avatar", "Secret"), "1")
	bundle := wire.Bundle{DO: do.NewID(2, 1, 1), Ops: []wire.Op{{Kind: wire.OpSet, DO: id, Fields: set}, {Kind: wire.OpSet, DO: do.NewID(3, 1, 1), Fields: set}}}
	commit := func(context uint32) {
		s.give(coordinator, id, &wire.Prepare{Context: context, Writer: tester, Bundle: bundle})
		s.give(coordinator, id, &wire.Decision{Context: context, DO: bundle.DO, Committed: true})
	}
	remembers := func(context uint32) bool {
		return theOne[*wire.DecisionHeard](t, s.give(tester, id, &wire.AskDecision{Coordinator: coordinator, Context: context})).Committed
	}
	for context := range uint32(maxRecent) {
		commit(context + 1)
	}
	require.True(t, remembers(1))
	s.Images().Follow()
	s.Images().Changes(math.MaxInt)

	commit(maxRecent + 1)
	require.False(t, remembers(1))
	require.True(t, remembers(2))
	require.Len(t, s.Images().Changes(math.MaxInt).Gone, 1)
}

// What save= has postponed is written when the State stops, and so is what is still set after that.
func TestShutdownPostponesNothing(t *testing.T) {
	hub, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	schema, err := do.ParseSchema([]byte("dclass Kite {\n int8 Height ram db broadcast /*3 save=\"1h\" */; //! latest\n};\n"))
	require.NoError(t, err)
	cfg := Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema}
	ai, db, state := newPeer(t, hub, tester), newPeer(t, hub, database), do.ControlOf(do.RoleStateServer, cfg.Instance)
	server, err := NewServer(cfg, hub.Join("state"), Options{})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		ended <- server.Run(ctx)
		ai.send(database, &wire.DBWriteAll{}) // ends the wait for a batch that never comes
	}()

	id, height := do.NewID(1, 1, 1), schema.Class("Kite").FieldByName("Height")
	ai.send(do.ObjectChannel(id), &wire.Activate{Context: 1, DO: id, Class: wire.AnyClass})
	db.send(state, &wire.DBObject{Context: db.until(is[*wire.DBGet]).Body.Facts().Context, DO: id, Row: 1, Fields: fields.EmptyMap()})
	ai.until(is[*wire.Done])
	set := func(value string) {
		ai.send(do.ObjectChannel(id), &wire.SetFields{Context: 1, DO: id, Fields: fieldsOf(height, value)})
		ai.until(is[*wire.Done])
	}
	written := func(value string) *wire.DBWritten {
		batch := db.until(is[*wire.DBWriteAll]).Body.(*wire.DBWriteAll)
		require.Len(t, batch.Writes, 1)
		require.Equal(t, fieldsOf(height, value), batch.Writes[0].Fields)
		return &wire.DBWritten{Context: batch.Context, Rows: []uint64{2}}
	}

	set("1")
	stop()
	answer := written("1")
	set("2")
	db.send(state, answer)
	db.send(state, written("2"))
	require.NoError(t, <-ended)
}

// Reading all rows at once would keep the database from everything else.
func TestRowsForFieldsThatComeBackAreReadAFewAtATime(t *testing.T) {
	s := newLoneState(t, "stored/without.dc")
	answer := func(get wire.Body) []wire.Body {
		b := get.(*wire.DBGet)
		return s.give(database, do.ID{}, &wire.DBObject{Context: b.Context, DO: b.DO, Row: 1, Fields: fields.EmptyMap()})
	}
	for n := range maxRevivals + 2 {
		id := do.NewID(1, int64(n+1), 1)
		answer(s.give(tester, id, &wire.Activate{DO: id, Class: wire.AnyClass})[0])
	}
	gets := s.give(database, do.ID{}, &wire.SchemaRecord{Version: 2, Text: readSchema(t, "testdata/stored/with.dc").Text()})
	require.Len(t, gets, maxRevivals)
	theOne[*wire.DBGet](t, answer(gets[0]))
	theOne[*wire.DBGet](t, answer(gets[1]))
	require.Empty(t, answer(gets[2]))
}
