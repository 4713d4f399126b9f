package stateserver

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// requestsTo is one of each request to an object or a parent, with a context.
func requestsTo(id do.ID, context uint32) (list []wire.Body) {
	for b := range wire.Messages() {
		if f := b.Facts(); f.Kind != wire.Request || f.Waits == wire.Never {
			continue
		}
		v := reflect.ValueOf(b).Elem()
		for name, value := range map[string]any{"Context": context, "DO": id, "Parent": id, "Zones": []do.Zone{1}} {
			if m := v.FieldByName(name); m.IsValid() {
				m.Set(reflect.ValueOf(value))
			}
		}
		switch b := b.(type) {
		case *wire.SetFields:
			b.Fields = fields.EmptyMap()
		case *wire.Bundle:
			b.Ops = []wire.Op{{Kind: wire.OpMove, DO: id}}
		case *wire.Call:
			b.Caller, b.Args = testerAI, fields.AppendNil(nil)
		case *wire.Create:
			b.Class = 99
		case *wire.ClaimObject:
			b.AI = testerAI
		}
		list = append(list, b)
	}
	return list
}

// answersIn are the answers to a request of the tester.
func answersIn(out *wire.Outbox, context uint32) (list []wire.Body) {
	for _, m := range out.Messages {
		if f := m.Body.Facts(); f.Kind == wire.Answer && f.Context == context && m.To[0] == testerAI {
			list = append(list, m.Body)
		}
	}
	return list
}

// A request about an object that is not there has one answer, with its context, and it is an error.
func TestRule143EachFailedRequestIsAnswered(t *testing.T) {
	id := do.NewID(1, 1, 1)
	requests := requestsTo(id, 77)
	require.Greater(t, len(requests), 20)
	for _, body := range requests {
		name := body.Type().String()
		if _, awaits := body.(*wire.AwaitRows); awaits || body.Type() == wire.TypeGetActivated {
			continue // that it is not there is a result
		}
		st, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: readSchema(t, "testdata/world.dc"), NoDatabase: true})
		require.NoError(t, err)
		var out wire.Outbox
		require.Error(t, st.Step(wire.Message{From: testerAI, To: []do.Channel{do.ObjectChannel(id)}, Body: body}, &out), name)
		require.Len(t, out.Messages, 1, name)
		require.Len(t, answersIn(&out, 77), 1, name)
		switch answer := out.Messages[0].Body.(type) {
		case *wire.Failed:
			require.Equal(t, body.Type(), answer.Of, name)
			require.NotEqual(t, wire.CodeMalformed, answer.Code, "dispatch has no case for %s", name)
			require.NotEqual(t, wire.CodeOK, answer.Code, name)
		case *wire.CallReply:
			require.NotEqual(t, wire.CodeOK, answer.Code, name)
		default:
			t.Fatalf("%s is answered with %v", name, answer)
		}
	}
}

// A request about an object that is on its way from the database waits for it, and then has one answer.
func TestEachRequestWaitsForAnObjectThatIsLoading(t *testing.T) {
	id := do.NewID(1, 1, 1)
	for _, there := range []bool{true, false} {
		for _, body := range requestsTo(id, 77) {
			name := body.Type().String()
			if body.Type() == wire.TypeActivate {
				continue // a second one is refused at once (rule 131)
			}
			st, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: readSchema(t, "testdata/world.dc")})
			require.NoError(t, err)
			var out wire.Outbox
			ask := func(b wire.Body) {
				_ = st.Step(wire.Message{From: testerAI, To: []do.Channel{do.ObjectChannel(id)}, Body: b}, &out)
			}
			ask(&wire.Activate{Context: 1, DO: id, Class: wire.AnyClass})
			ask(body)
			require.Empty(t, answersIn(&out, 77), "%s does not wait for the object", name)
			for i := 0; i < len(out.Messages); i++ {
				require.Less(t, i, 100, "%s has no case in serve, which answers from the database's record", name)
				if answer := fromDatabase(out.Messages[i].Body, there); answer != nil {
					_ = st.Step(wire.Message{From: database, To: []do.Channel{st.Channel()}, Body: answer}, &out)
				}
			}
			require.Len(t, answersIn(&out, 77), 1, "%s, the object there: %v", name, there)
		}
	}
}

// fromDatabase is what the database says to a request, nil if it is none. It has the object, or has nothing.
func fromDatabase(asked wire.Body, has bool) wire.Body {
	f := asked.Facts()
	switch asked.(type) {
	case *wire.DBGet, *wire.DBSet, *wire.DBDelete:
		if !has {
			return &wire.Failed{Context: f.Context, Of: asked.Type(), DO: f.DO, Code: wire.CodeNoObject}
		}
	}
	switch b := asked.(type) {
	case *wire.DBGet:
		return &wire.DBObject{Context: b.Context, DO: b.DO, Class: 0, Row: 1, Fields: fields.EmptyMap()}
	case *wire.DBSet, *wire.DBDelete:
		return &wire.Done{Context: f.Context, Of: asked.Type(), DO: f.DO, Row: 2}
	case *wire.SchemaGet:
		return &wire.SchemaRecord{Context: b.Context}
	case *wire.DBWriteAll:
		return &wire.DBWritten{Context: b.Context, Rows: make([]uint64, len(b.Writes))}
	}
	return nil
}
