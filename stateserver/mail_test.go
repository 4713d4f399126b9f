package stateserver

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// outage is an avatar and an UberDOG whose role has no process, in a State with a standby.
type outage struct {
	*logged
	t *testing.T
}

func newOutage(t *testing.T) outage {
	x := outage{newLoggedOf(t, "testdata/world.dc", 1), t}
	x.receive(ticker, &wire.SetAI{DO: x.ids[0], AI: ticker})
	x.receive(ticker, &wire.ServeUberDOG{UberDOG: do.WellKnown(4680)})
	x.receive(ticker, &wire.RestAI{AI: ticker, Gone: true})
	x.fillStandby()
	return x
}

func (x outage) receive(from do.Channel, b wire.Body) {
	require.NoError(x.t, x.Step(wire.Message{From: from, Body: b}))
	x.flush()
}

func (x outage) event(n int) *wire.SendFields {
	return &wire.SendFields{DO: x.ids[0], Fields: x.set("Report", fmt.Sprintf(`"%d"`, n), false).Fields}
}

func (x outage) report(n int) {
	x.receive(writer, &wire.SetFields{DO: x.ids[0], Fields: x.event(n).Fields})
}

func (x outage) buy(n int) {
	buy := x.state.schema.Class("Avatar").FieldByName("Buy")
	args, _ := fieldsOf(buy, `{Item:"hat"}`).Get(buy.Number)
	x.receive(writer, &wire.Call{Caller: writer, Context: uint32(n), DO: x.ids[0], Field: buy.Number, Args: args})
}

func (x outage) ring(n int) {
	id := do.WellKnown(4680)
	m := wire.Message{To: []do.Channel{do.UberDOG(id)}, From: writer, Body: x.event(n)}
	x.receive(writer, &wire.Unserved{UberDOG: id, Message: m})
}

// A role may fail to start for an hour, while its players keep trying. The other roles of the shard must not notice.
func TestKeptMessageIsLoggedOnce(t *testing.T) {
	kinds := map[string]func(outage, int){"events": outage.report, "calls": outage.buy, "UberDOG": outage.ring}
	for name, send := range kinds {
		t.Run(name, func(t *testing.T) {
			x := newOutage(t)
			send(x, 1)
			first := len(x.buf)

			for n := 2; n <= 500; n++ {
				send(x, n)
			}
			require.Less(t, len(x.buf), 2*first, "bytes in the last record")
			x.requireEqualStandby(t)
		})
	}
}

func TestSuccessorDeliversKeptMessagesInOrder(t *testing.T) {
	x := newOutage(t)
	x.report(3)
	x.buy(4)
	x.report(5)
	for n := 1; n <= 2; n++ {
		x.receive(ticker, &wire.PassEvents{DO: x.ids[0], Fields: x.event(n).Fields, Caller: writer})
		x.ring(n)
	}

	p, err := x.standby.Promote(2)
	require.NoError(t, err)
	p.Log.Start()
	x.logged = &logged{Log: p.Log, ids: x.ids}
	x.report(6)
	x.ring(3)

	number := func(b wire.Body) (n int) {
		if call, ok := b.(*wire.Call); ok {
			return int(call.Context)
		}
		value, _ := b.(*wire.SendFields).Fields.Get(x.state.schema.Class("Avatar").FieldByName("Report").Number)
		text, _, _ := fields.ReadString(value)
		_, err := fmt.Sscan(string(text), &n)
		require.NoError(t, err)
		return n
	}

	var toAvatar, toUberDOG []int
	for _, m := range step(t, x.state, &wire.WakeAI{AI: ticker, Turn: 1}) {
		switch m.Body.(type) {
		case *wire.SendFields, *wire.Call:
			toAvatar = append(toAvatar, number(m.Body))
		}
	}
	for _, b := range bodiesOf[*wire.Unserved](step(t, x.state, &wire.ServeUberDOG{UberDOG: do.WellKnown(4680)})) {
		toUberDOG = append(toUberDOG, number(b.Message.Body))
	}
	require.Equal(t, []int{1, 2, 3, 4, 5, 6}, toAvatar, "the returned events come first")
	require.Equal(t, []int{1, 2, 3}, toUberDOG)
}

func TestStandbyForgetsMessagesThatAreNoLongerKept(t *testing.T) {
	x := newOutage(t)
	x.report(1)
	x.buy(2)
	x.ring(3)
	require.Len(t, x.state.kept.byID, 3)

	x.receive(ticker, &wire.WakeAI{AI: ticker})
	x.receive(ticker, &wire.ServeUberDOG{UberDOG: do.WellKnown(4680)})
	x.requireEqualStandby(t)
	require.Empty(t, x.state.kept.byID)
}

func TestCallThatTimesOutMakesRoomInTheMail(t *testing.T) {
	x := newOutage(t)
	x.buy(1)
	x.report(2)
	x.buy(3)

	x.receive(do.Channel{}, &wire.Tick{Unix: x.state.now + int64(time.Hour)})
	require.Equal(t, 1, x.state.mail.loads[ticker].count)
	x.requireEqualStandby(t)
}
