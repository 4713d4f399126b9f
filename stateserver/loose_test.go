package stateserver

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

var ticker = do.AI(do.WellKnown(7))

// newTicking returns avatars with full bags and a standby that may be promoted.
func newTicking(t testing.TB, avatars int) *logged {
	l := newLoggedOf(t, "testdata/inputs.dc", avatars)
	l.tick(t, "Bag", strconv.Quote(strings.Repeat("x", 2000)))
	l.flush()
	l.fillStandby()
	return l
}

// fillStandby attaches a standby, and returns when that may be promoted.
func (l *logged) fillStandby() {
	l.standby = NewLogReader(standbyName, Config{Partitions: []do.Partition{1}, NoDatabase: true})
	for l.attach(); !l.standby.Complete(); l.flush() {
		l.now += heartbeat
		l.BeginRound()
		l.Settle()
	}
}

// tick sets a field of all avatars.
func (l *logged) tick(t testing.TB, field, value string) {
	b, set := new(wire.SetEach), l.set(field, value, false).Fields
	for i, id := range l.ids {
		b.Sets = append(b.Sets, wire.Set{Context: uint32(1 + i), DO: id, Fields: set})
	}
	require.NoError(t, l.Step(wire.Message{From: ticker, Body: b}))
}

func (l *logged) requireEqualStandby(t *testing.T) {
	t.Helper()
	images := func(s *State) string { return (&wire.Replica{Images: s.Images().All().Images}).String() }
	require.Equal(t, images(l.state), images(l.standby.State()))
}

func TestTicksOfLatestValuesDoNotWaitForTheStandby(t *testing.T) {
	const avatars, outputs = 10, 10 + 2 // with TickEnd and DoneEach
	l := newTicking(t, avatars)
	for i := range 20 {
		l.tick(t, "Turn", strconv.Itoa(i+1))
		l.now += int64(50 * time.Millisecond)
		atOnce, later := l.flush()
		require.Equal(t, outputs, atOnce+later)
		require.Equal(t, i == 0, later > 0, "only until the standby knows that they are loose")
		require.Less(t, len(l.buf), avatars*150, "neither bags nor updates")
	}

	l.tick(t, "Turn", "77")
	l.tick(t, "HP", "1")
	atOnce, _ := l.flush()
	require.Zero(t, atOnce, "other fields wait")
	l.requireEqualStandby(t)
}

func TestEachRecordHasTheLatestValuesThatWereSetBefore(t *testing.T) {
	l := newTicking(t, 3)
	for i := range 3 {
		l.tick(t, "Turn", strconv.Itoa(i+1))
		l.flush()
	}
	require.NoError(t, l.Step(wire.Message{From: ticker, Body: l.set("HP", "1", false)})) // no heartbeat is due
	l.flush()
	l.requireEqualStandby(t)

	for range 2 * looseBeats {
		l.now += heartbeat
		l.BeginRound()
		l.Settle()
		l.flush()
	}
	require.Empty(t, l.state.loose.all)
	l.requireEqualStandby(t)
}

func TestPredictedValuesWaitForASmallRecord(t *testing.T) {
	const avatars = 10
	l := newTicking(t, avatars)
	body := func(n int) string { return fmt.Sprintf("{X:%d Input:%d}", 5*n, n) }
	for n := 1; n <= 3; n++ {
		l.tick(t, "Body", body(n))
		atOnce, _ := l.flush()
		require.Zero(t, atOnce)
		require.Less(t, len(l.buf), avatars*150)
		l.requireEqualStandby(t)
	}

	// No update is repeated, so the successor has to announce the values.
	p, err := l.standby.Promote(2)
	require.NoError(t, err)
	p.Log.Start()
	require.NoError(t, p.Log.Step(wire.Message{Body: &wire.Tick{Unix: l.now + 1}}))
	_, outputs := p.Log.Ready(l.now + 1)
	want, announced := l.set("Body", body(3), false).Fields, 0
	for _, m := range outputs {
		if u, ok := m.Body.(*wire.Update); ok {
			require.Equal(t, want, u.Fields.Filter(func(n fields.Number) bool { _, is := want.Get(n); return is }))
			require.Positive(t, u.Version.Compare(l.state.objects[u.DO].version()))
			announced++
		}
	}
	require.Equal(t, avatars, announced)
}

// BenchmarkTickWithStandby measures what a tick of 1,000 avatars with full bags costs the owner, with the encoding of its records.
func BenchmarkTickWithStandby(b *testing.B) {
	for _, set := range [][2]string{{"Turn", "7"}, {"Body", "{X:5 Input:1}"}} {
		for _, standby := range []string{"alone", "standby"} {
			b.Run(set[0]+"/"+standby, func(b *testing.B) {
				l := newTicking(b, 1000)
				if l.standby = nil; standby == "alone" {
					l.Detach(standbyName)
				}
				for b.Loop() {
					l.now += int64(50 * time.Millisecond)
					l.tick(b, set[0], set[1])
					l.flush()
				}
			})
		}
	}
}

// With a TickEnd, agents would write to all viewers for each round of inputs.
func TestStepsOfInputsAreNoTick(t *testing.T) {
	l := newLoggedOf(t, "testdata/inputs.dc", 1)
	step := wire.Set{Context: 1, DO: l.ids[0], Fields: l.set("Body", "{X:5 Input:1}", false).Fields}
	require.NoError(t, l.Step(wire.Message{From: ticker, Body: &wire.SetEach{Sets: []wire.Set{step}, Phase: wire.Phase{Part: 1}}}))
	_, outputs := l.Ready(l.now)
	require.Len(t, outputs, 2)
	require.IsType(t, &wire.Update{}, outputs[0].Body)
	require.IsType(t, &wire.DoneEach{}, outputs[1].Body)
}

// Without the serials of the writer, a successor would accept a datagram that a later one has overtaken.
func TestStandbyKnowsTheSerialsOfLoneSets(t *testing.T) {
	l := newTicking(t, 1)
	turn := l.set("Turn", "7", true)
	for turn.Serial = 1; turn.Serial <= 3; turn.Serial++ {
		require.NoError(t, l.Step(wire.Message{From: writer, Body: turn}))
		l.now += heartbeat
		l.flush()
		l.requireEqualStandby(t)
	}
}

func TestLooseObjectsMayBeDeletedAtAnyTime(t *testing.T) {
	l := newTicking(t, 2)
	l.tick(t, "Turn", "1")
	require.NoError(t, l.Step(wire.Message{From: ticker, Body: &wire.DeleteRAM{DO: l.ids[0]}})) // before the record with its value
	l.flush()
	l.requireEqualStandby(t)

	p, err := l.standby.Promote(2)
	require.NoError(t, err)
	p.Log.Start()
	require.NoError(t, p.Log.Step(wire.Message{From: ticker, Body: &wire.DeleteRAM{DO: l.ids[1]}})) // before its value is announced
	require.NoError(t, p.Log.Step(wire.Message{Body: &wire.Tick{Unix: l.now + 1}}))
	_, outputs := p.Log.Ready(l.now + 1)
	require.False(t, slices.ContainsFunc(outputs, is[*wire.Update]))
}

func TestTicksDuringAFillReachObjectsThatTheStandbyGetsLater(t *testing.T) {
	l := newLoggedOf(t, "testdata/inputs.dc", fillAtOnce+100)
	l.standby = NewLogReader(standbyName, Config{Partitions: []do.Partition{1}, NoDatabase: true})
	l.Attach(standbyName)
	l.tick(t, "Turn", "5")
	for l.flush(); !l.standby.Complete(); l.flush() {
		l.now += heartbeat
		l.BeginRound()
		l.Settle()
	}
	o, _ := l.standby.State().Object(l.ids[len(l.ids)-1])
	require.Equal(t, fields.AppendInt(nil, 5), o.Value(o.Class().FieldByName("Turn")))
}
