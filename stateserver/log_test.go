package stateserver

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// logged is a Log over avatars in a street, with a standby that acknowledges every record unless it is silent.
type logged struct {
	*Log
	ids    []do.ID
	now    int64
	silent bool
	buf    []byte
	images int // in all records

	standby *LogReader // gets the records, if it is not nil
}

var standbyName = do.WellKnown(100)

func newLogged(t testing.TB, avatars int) *logged {
	return newLoggedOf(t, "testdata/world.dc", avatars)
}

func newLoggedOf(t testing.TB, classes string, avatars int) *logged {
	schema := readSchema(t, classes)
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: true})
	require.NoError(t, err)
	l := &logged{Log: NewLog(s), now: 1}
	l.Start()
	street, name := do.NewID(1, 1, 1), fieldsOf(schema.Class("Avatar").FieldByName("Name"), `"Flippy"`)
	require.NoError(t, l.Step(wire.Message{Body: &wire.Create{DO: street, Fields: fields.EmptyMap()}}))
	for i := range avatars {
		l.ids = append(l.ids, do.NewID(1, 2, uint64(i)))
		require.NoError(t, l.Step(wire.Message{Body: &wire.Create{DO: l.ids[i], Class: 1, Location: do.Location{Parent: street, Zone: do.Zone(i / 50)}, Fields: name}}))
		l.flush()
	}
	return l
}

func (l *logged) attach() {
	l.Attach(standbyName)
	for len(l.readers[0].unfilled) > 0 {
		l.flush()
	}
}

// flush encodes the records, as the bus does, and returns how many outputs were released at once and after the acknowledgement.
func (l *logged) flush() (atOnce, later int) {
	records, outputs := l.Ready(l.now)
	atOnce = len(outputs)
	l.Advance()
	for i := range records {
		b := records[i].Body.(*wire.LogRecord)
		l.buf, l.images = wire.AppendMessage(l.buf[:0], &records[i]), l.images+len(b.Replica.Images)
		if l.standby != nil {
			m, _ := wire.DecodeMessage(slices.Clone(l.buf))
			_ = l.standby.Step(m, new(wire.Outbox)) // it is not complete after an error
		}
		if !l.silent {
			l.Acknowledged(&wire.Message{From: recordChannel(standbyName), Body: &wire.LogAck{Number: b.Number, Listens: true}})
			a, b := l.flush()
			later += a + b
		}
	}
	return atOnce, later
}

func (l *logged) set(field, value string, latest bool) *wire.SetFields {
	return &wire.SetFields{Context: 1, DO: l.ids[0], Fields: fieldsOf(l.state.schema.Class("Avatar").FieldByName(field), value), Latest: latest}
}

var writer = do.Session(do.WellKnown(9))

func TestLoneSetsNeedNoRecord(t *testing.T) {
	l := newLogged(t, 1)
	require.NoError(t, l.Step(wire.Message{From: writer, Body: l.set("Turn", "1", false)})) // a field's first value always has a record
	l.flush()
	l.attach()
	turn, waited := l.set("Turn", "7", true), 0
	l.images = 0
	for range 1000 {
		turn.Serial++
		l.now += int64(time.Millisecond)
		require.NoError(t, l.Step(wire.Message{From: writer, Body: turn}))
		atOnce, later := l.flush()
		require.Equal(t, 2, atOnce+later)
		waited += later / 2
	}
	require.Equal(t, 11, l.images, "the first set, and ten heartbeats")
	require.Equal(t, 1, waited)

	require.NoError(t, l.Step(wire.Message{From: writer, Body: l.set("Turn", "8", false)}))
	atOnce, _ := l.flush()
	require.Zero(t, atOnce, "an AI's set of the same field waits")
}

func TestLogIsFullWhenItsStandbyIsSilent(t *testing.T) {
	l := newLogged(t, 1)
	l.attach()
	l.silent = true
	say, steps := wire.Message{From: writer, Body: l.set("Say", `"hi"`, false)}, 0
	for ; !l.Full(); steps++ {
		require.Less(t, steps, maxHeld)
		require.NoError(t, l.Step(say))
		if atOnce, _ := l.flush(); atOnce > 0 {
			t.Fatal("released")
		}
	}
	require.Len(t, l.readers[0].unacked, window, "changes gather meanwhile")
	l.Detach(standbyName)
	atOnce, _ := l.flush()
	require.Equal(t, 2*steps, atOnce)
	require.False(t, l.Full())
}

func TestSendersAreForgottenOnlyAfterManyOthers(t *testing.T) {
	var h lastInputs
	for sender := range uint64(5 * maxSenders) {
		require.True(t, h.add(wire.Stamp{Sender: sender + 1, Number: 1}))
		require.True(t, h.has(wire.Stamp{Sender: max(sender, maxSenders) - maxSenders + 1, Number: 1}))
	}
	require.LessOrEqual(t, len(h.all()), 2*maxSenders)
	require.LessOrEqual(t, len(h.news()), 2*maxSenders)
}

// BenchmarkLog measures what a set costs the owner, with the encoding of its record: 1,000 players, 20 sets a second each, in batches of 20.
func BenchmarkLog(b *testing.B) {
	for _, kind := range []string{"latest", "plain"} {
		for _, standby := range []string{"alone", "standby"} {
			b.Run(kind+"/"+standby, func(b *testing.B) {
				l := newLogged(b, 1000)
				if standby == "standby" {
					l.attach()
				}
				set := l.set("Turn", "7", kind == "latest")
				for i := 0; b.Loop(); i++ {
					set.DO, set.Serial = l.ids[i%len(l.ids)], uint16(1+i/len(l.ids))
					if _ = l.Step(wire.Message{From: writer, Body: set}); i%20 == 19 {
						l.now += int64(time.Millisecond)
						l.flush()
					}
				}
			})
		}
	}
}

// BenchmarkFill measures how long a new standby for 100,000 objects takes over a real bus, the longest wait for an answer meanwhile, and how
// long its promotion takes.
func BenchmarkFill(b *testing.B) {
	schema := readSchema(b, "testdata/world.dc")
	p := newPair(b, schema)
	world := newLogged(b, 100_000)
	require.NoError(b, p.server.Inspect(b.Context(), func(s *State) { require.NoError(b, s.images.take(world.state.Images().All(), new(wire.Outbox))) }))
	ai, set := newPeer(b, p.hub, do.AI(do.WellKnown(7))), world.set("Secret", "1", false)
	var filling, pause, promoting time.Duration
	for b.Loop() {
		s, began := p.spare(), time.Now()
		attached := make(chan error, 1)
		go func() { attached <- p.server.Attach(b.Context(), s.name) }()
		for !s.Status().Complete {
			asked := time.Now()
			ai.send(do.ObjectChannel(set.DO), set)
			ai.until(is[*wire.Done])
			pause = max(pause, time.Since(asked))
		}
		require.NoError(b, <-attached)
		filling += time.Since(began)
		p.kill()
		began = time.Now()
		p.promote(s)
		promoting += time.Since(began)
	}
	require.Equal(b, uint64(100_001), p.server.Counters().Objects)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(filling.Seconds()*1000/float64(b.N), "ms/fill")
	b.ReportMetric(pause.Seconds()*1000, "ms-longest-pause")
	b.ReportMetric(promoting.Seconds()*1000/float64(b.N), "ms/promotion")
}

// The owner may have handled the death, and listed children in the new State since. Repeated, it would take them from their lists, and
// delete objects whose parents are in the new State.
func TestStandbyDoesNotRepeatTheDeathOfAShardThatIsBack(t *testing.T) {
	r := NewLogReader(standbyName, Config{Partitions: []do.Partition{1}})
	back, gone := []do.Range{do.PartitionRange(do.KindObject, 2)}, []do.Range{do.PartitionRange(do.KindObject, 3)}
	for _, b := range []*wire.LinkLost{{Epoch: 1, Dead: true, Hosts: back}, {Epoch: 2, Dead: true, Hosts: gone}, {Epoch: 3, Hosts: back}} {
		require.NoError(t, r.Step(wire.Message{Body: b}, nil))
	}
	var kept []wire.Body
	for _, in := range r.inputs {
		kept = append(kept, in.Body)
	}
	require.Equal(t, []wire.Body{
		&wire.LinkLost{Epoch: 1, Dead: true}, &wire.LinkLost{Epoch: 1, Hosts: back},
		&wire.LinkLost{Epoch: 2, Dead: true, Hosts: gone}, &wire.LinkLost{Epoch: 3, Hosts: back},
	}, kept)
}

func TestStandbyKeepsABoundedNumberOfInputs(t *testing.T) {
	r := NewLogReader(standbyName, Config{Partitions: []do.Partition{1}})
	r.inputs = make([]keptInput, manyInputs)
	input := func(latest bool) error {
		return r.Step(wire.Message{Body: &wire.SetFields{Latest: latest}, Stamp: wire.Stamp{Sender: 1, Number: 1}}, nil)
	}
	require.NoError(t, errors.Join(input(true), input(false)))
	require.Len(t, r.inputs, manyInputs+1)
	r.bytes = maxOutputBytes + 1
	require.ErrorIs(t, input(false), errKeeps)
}
