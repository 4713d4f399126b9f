package stateserver

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// protect gives the log a new standby that may be promoted.
func (l *logged) protect(t *testing.T) {
	l.Detach(standbyName)
	l.flush()
	l.silent, l.standby = false, NewLogReader(standbyName, Config{Partitions: []do.Partition{1}, NoDatabase: true})
	l.Attach(standbyName)
	for rounds := 0; !l.standby.Complete(); rounds++ {
		require.Less(t, rounds, 10)
		l.now += heartbeat
		l.flush()
		l.BeginRound()
		l.Settle()
	}
}

// round tells the standby that all messages so far have arrived.
func (l *logged) round() {
	for range 2 {
		l.now += heartbeat
		l.flush()
		l.BeginRound()
		l.Settle()
	}
	l.now += heartbeat
	l.flush()
}

// both gives an input to the owner, and its copy to the standby.
func (l *logged) both(t *testing.T, m wire.Message) {
	l.copied(t, m)
	require.False(t, l.Repeated(&m))
	require.NoError(t, l.Step(m))
	l.now += heartbeat
	l.flush()
}

// copied gives the standby the copy of an input that the owner does not get.
func (l *logged) copied(t *testing.T, m wire.Message) {
	require.NoError(t, l.standby.Step(m, new(wire.Outbox)))
}

func (l *logged) promote(t *testing.T) Promotion {
	p, err := l.standby.Promote(2)
	require.NoError(t, err)
	return p
}

// say is an event with a stamp.
func (l *logged) say(from do.Channel, sender, number uint64) wire.Message {
	return wire.Message{From: from, Body: l.set("Say", `"hi"`, false), Stamp: wire.Stamp{Sender: sender, Number: number}}
}

func stampsOf(messages []wire.Message) (stamps []wire.Stamp) {
	for _, m := range messages {
		stamps = append(stamps, m.Stamp)
	}
	return stamps
}

// Without a standby a log costs nothing: it wakes nobody, and leaves the stamps to the director.
func TestLogWithoutAStandbyIsPassive(t *testing.T) {
	s, err := New(firstShard(t, "world.dc"))
	require.NoError(t, err)
	l := NewLog(s)
	l.Start()
	records, outputs := l.Ready(1)
	require.Empty(t, records)
	require.Equal(t, make([]wire.Stamp, 2), stampsOf(outputs))
	require.Zero(t, l.Next())
}

func TestSuccessorHandlesEachInputOnce(t *testing.T) {
	l := newLogged(t, 1)
	l.protect(t)
	early := l.say(writer, 1, 1)
	l.both(t, early)
	require.True(t, l.Repeated(&early))

	l.protect(t) // this standby has seen neither that input nor its record
	handled, lost := l.say(writer, 2, 1), l.say(writer, 2, 2)
	l.both(t, handled)
	l.copied(t, lost)
	p := l.promote(t)
	require.Equal(t, []wire.Stamp{lost.Stamp}, stampsOf(p.Inputs))
	require.True(t, p.Log.Repeated(&early))
	require.True(t, p.Log.Repeated(&handled))
	require.False(t, p.Log.Repeated(&lost))
}

func TestSuccessorRepeatsOnlyOutputsThatMayBeLost(t *testing.T) {
	for name, c := range map[string]struct {
		after func(*testing.T, *logged)
		again int
	}{
		"until a round has ended":   {func(*testing.T, *logged) {}, 2},
		"not after a round":         {func(_ *testing.T, l *logged) { l.round() }, 0},
		"not after the owner stops": {func(_ *testing.T, l *logged) { l.Stopped(); l.flush() }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLogged(t, 1)
			l.protect(t)
			l.both(t, l.say(writer, 1, 1))
			c.after(t, l)
			require.Len(t, l.promote(t).Again, c.again)
		})
	}
}

// What was sent before a standby was attached is not in its records, whether it waited for an earlier standby or for none.
func TestNewStandbyGetsNoOldOutputs(t *testing.T) {
	l := newLogged(t, 1)
	l.protect(t)
	require.NoError(t, l.Step(l.say(writer, 0, 0)))
	l.Detach(standbyName)
	require.NoError(t, l.Step(l.say(writer, 0, 0)))
	atOnce, _ := l.flush()
	require.Equal(t, 4, atOnce)
	l.Attach(standbyName)
	records, _ := l.Ready(l.now)
	require.Empty(t, records[0].Body.(*wire.LogRecord).Out)
}

// An input whose node has died on the way never reaches the owner. The successor must not handle it long after, unless it comes from a shard,
// whose own standby repeats it, or a later input of the same sender builds on it.
func TestStandbyDropsInputsThatTheOwnerWillNeverGet(t *testing.T) {
	l := newLogged(t, 1)
	l.protect(t)
	dead, alive, shard := l.say(writer, 1, 1), l.say(writer, 2, 1), l.say(elsewhere, wire.ShardSender(2, elsewhere.ID), 1)
	for _, m := range []wire.Message{dead, alive, shard} {
		l.copied(t, m)
	}
	l.now += heartbeat
	l.flush()
	l.BeginRound()
	later := l.say(writer, 2, 2)
	l.copied(t, later)
	l.Settle()
	l.now += heartbeat
	l.flush()
	require.Equal(t, []wire.Stamp{alive.Stamp, shard.Stamp, later.Stamp}, stampsOf(l.promote(t).Inputs))
}

// The owner has deleted the objects of a dead AI. An input of that AI which only the standby got must not create one afterwards.
func TestSuccessorDropsInputsThatAWillHasOvertaken(t *testing.T) {
	l := newLogged(t, 1)
	l.protect(t)
	fromDead, fromLiving := l.say(ticker, 1, 1), l.say(tester, 2, 1)
	passedOn := l.say(ticker, wire.ShardSender(2, elsewhere.ID), 1) // another shard has done it, and says so in the AI's name
	l.copied(t, passedOn)
	l.copied(t, fromDead)
	l.copied(t, fromLiving)
	l.both(t, wire.Message{From: ticker, Body: &wire.DeleteAIObjects{AI: ticker}, Stamp: wire.Stamp{Sender: 3, Number: 1}})
	inputs := stampsOf(l.promote(t).Inputs)
	require.Contains(t, inputs, fromLiving.Stamp)
	require.Contains(t, inputs, passedOn.Stamp)
	require.NotContains(t, inputs, fromDead.Stamp)
}

// An AI that has joined again goes by what the owner tells it. What only the standby got before must not happen after that.
func TestSuccessorDropsInputsThatARejoinHasOvertaken(t *testing.T) {
	for _, answered := range []bool{true, false} {
		l := newLogged(t, 1)
		l.protect(t)
		stale, passedOn, ofAnother := l.say(ticker, 1, 1), l.say(ticker, wire.ShardSender(2, elsewhere.ID), 1), l.say(tester, 2, 1)
		for _, m := range []wire.Message{stale, passedOn, ofAnother} {
			l.copied(t, m)
		}
		ask := wire.Message{From: ticker, Body: &wire.AskHeld{AI: ticker, Page: 1}, Stamp: wire.Stamp{Sender: 3, Number: 1}}
		if answered {
			l.both(t, ask)
		} else {
			l.copied(t, ask)
		}
		fresh := l.say(ticker, 3, 2)
		l.copied(t, fresh)
		inputs := stampsOf(l.promote(t).Inputs)
		require.Subset(t, inputs, []wire.Stamp{passedOn.Stamp, ofAnother.Stamp, fresh.Stamp})
		require.Equal(t, !answered, slices.Contains(inputs, stale.Stamp), "the owner has answered: %t", answered)
	}
}

// The next process of a role could not tell that its predecessor has run a call. So only calls without an answer are sent again.
func TestSuccessorDoesNotRepeatAnsweredCalls(t *testing.T) {
	l := newLogged(t, 1)
	id, buy := l.ids[0], l.state.schema.Class("Avatar").FieldByName("Buy")
	require.NoError(t, l.Step(wire.Message{Body: &wire.SetAI{DO: id, AI: ticker}}))
	l.protect(t)
	args, err := buy.Type.ParseText(`{Item:"hat"}`)
	require.NoError(t, err)
	for context := uint32(1); context <= 3; context++ {
		call := &wire.Call{Context: context, Caller: writer, DO: id, Field: buy.Number, Args: args}
		l.both(t, wire.Message{From: writer, Body: call, Stamp: wire.Stamp{Sender: 1, Number: uint64(context)}})
	}
	reply := func(context uint32) wire.Message {
		op := wire.Op{Kind: wire.OpReply, DO: id, Caller: writer, Reply: wire.CallReply{Context: context, DO: id, Field: buy.Number, Code: wire.CodeHandler}}
		return wire.Message{From: ticker, Body: &wire.Bundle{DO: id, Ops: []wire.Op{op}}, Stamp: wire.Stamp{Sender: 2, Number: uint64(context)}}
	}
	l.both(t, reply(1))
	l.copied(t, reply(2))
	calls := bodiesOf[*wire.Call](l.promote(t).Again)
	require.Len(t, calls, 1)
	require.Equal(t, uint32(3), calls[0].Context)
}

// A set of another field brings the whole image of a loose object. It stays loose, so the successor announces its latest values at once.
func TestWholeImageKeepsAnObjectLoose(t *testing.T) {
	l := newTicking(t, 1)
	for _, field := range []string{"Turn", "HP"} {
		l.tick(t, field, "1")
		l.flush()
	}
	l.tick(t, "Turn", "2")
	l.flush()
	p := l.promote(t)
	p.Log.Start()
	require.NotZero(t, p.Log.State().Next())
	require.NoError(t, p.Log.Step(wire.Message{Body: &wire.Tick{Unix: l.now}}))
	_, outputs := p.Log.Ready(l.now)
	updates := bodiesOf[*wire.Update](outputs)
	require.Len(t, updates, 1)
	require.Positive(t, updates[0].Version.Compare(l.state.objects[l.ids[0]].version()))
}

// firstRecord returns the record that makes a standby complete for a State without objects.
func firstRecord(t *testing.T) *wire.LogRecord {
	return &wire.LogRecord{Number: 5, First: true, Complete: true, Replica: wire.Replica{
		Partitions: []do.Partition{1}, Instance: do.WellKnown(1), Epoch: 1, Schema: readSchema(t, "testdata/world.dc").Text(),
	}}
}

// A standby that could not take in a record does not acknowledge it, and is never promoted.
func TestStandbyRefusesDamagedRecords(t *testing.T) {
	first := firstRecord(t)
	unknown := imageOf(do.NewID(1, 1, 1), wire.ImageAlive, do.Location{})
	unknown.Entry.Class = 99
	for name, c := range map[string]struct {
		records []*wire.LogRecord
		text    string
	}{
		"the first is missing":   {[]*wire.LogRecord{{Number: 1}}, "record 1 after 0: a part is missing"},
		"a later one is missing": {[]*wire.LogRecord{first, {Number: 7, Complete: true}}, "record 7 after 5: a part is missing"},
		"it names no State":      {[]*wire.LogRecord{{Number: 1, First: true}}, "instance is empty"},
		"a schema is none":       {[]*wire.LogRecord{first, {Number: 6, Replica: wire.Replica{Schema: []byte("dclass")}}}, "record 6 after 5: "},
		"a class is unknown":     {[]*wire.LogRecord{first, {Number: 6, Replica: wire.Replica{Images: []wire.Image{unknown}}}}, "class 99"},
	} {
		t.Run(name, func(t *testing.T) {
			r, out, last := NewLogReader(standbyName, Config{Partitions: []do.Partition{1}}), new(wire.Outbox), len(c.records)-1
			for _, b := range c.records[:last] {
				require.NoError(t, r.Step(wire.Message{From: tester, Body: b}, new(wire.Outbox)))
			}
			require.ErrorContains(t, r.Step(wire.Message{From: tester, Body: c.records[last]}, out), c.text)
			require.Empty(t, out.Messages)
			_, err := r.Promote(2)
			require.ErrorIs(t, err, ErrIncomplete)
		})
	}
}

func TestStandbyIgnoresARepeatedRecordAndReportsDamagedOutputs(t *testing.T) {
	r, first := NewLogReader(standbyName, Config{Partitions: []do.Partition{1}}), firstRecord(t)
	first.Out = []byte{0xc1}
	var out wire.Outbox
	for range 2 {
		require.NoError(t, r.Step(wire.Message{From: tester, Body: first}, &out))
	}
	require.Equal(t, []*wire.LogAck{{Number: 5}}, bodiesOf[*wire.LogAck](out.Messages))
	_, err := r.Promote(2)
	require.ErrorIs(t, err, wire.ErrMalformed)
}

// The standby of a deposed State may have been promoted, and gives the answers.
func TestDeposedOwnerWithAStandbyIsSilent(t *testing.T) {
	l, id := &logged{Log: NewLog(started(t, firstShard(t, "world.dc"))), now: 1}, do.NewID(1, 1, 1)
	require.NoError(t, l.Step(wire.Message{From: tester, Body: &wire.DeleteDisk{Context: 1, DO: id}}))
	_, outputs := l.Ready(l.now)
	refusal := &wire.Failed{Context: bodiesOf[*wire.DBDelete](outputs)[0].Context, Of: wire.TypeDBDelete, DO: id, Code: wire.CodeEpoch}
	l.Advance()
	l.attach()
	require.NoError(t, l.Step(wire.Message{To: []do.Channel{l.State().Channel()}, From: database, Body: refusal}))
	require.Positive(t, l.Held())
	records, outputs := l.Ready(l.now + heartbeat)
	require.Empty(t, slices.Concat(records, outputs))
}

// Changes that wait for the database count towards the size of a fill, too.
func TestFillOfUnwrittenRowsIsBoundedInBytes(t *testing.T) {
	unwritten := &wire.Replica{}
	value := fields.MapOf(fields.Pair{Value: fields.AppendBin(nil, make([]byte, fillBytes/2))})
	for i := range uint64(3) {
		unwritten.Images = append(unwritten.Images, wire.Image{Entry: wire.Entry{DO: do.NewID(1, 1, i+1)}, Row: []wire.RowImage{{Fields: value}}})
	}
	l := NewLog(started(t, firstShard(t, "entries.dc"), unwritten))
	l.Attach(standbyName)
	records, _ := l.Ready(1)
	require.Equal(t, 2, len(records[0].Body.(*wire.LogRecord).Replica.Images))
}

// A shard that has never had a standby has the stamps of its node. What it tells a parent in an AI's name is still not from that AI.
func TestSuccessorKeepsAMoveThatAnUnprotectedShardReports(t *testing.T) {
	for _, overtaking := range []wire.Body{&wire.AskHeld{AI: ticker, Page: 1}, &wire.DeleteAIObjects{AI: ticker}} {
		l := newLogged(t, 1)
		l.protect(t)
		moved := wire.Message{From: ticker, Body: &wire.ChangingLocation{DO: elsewhere.ID}, Stamp: wire.Stamp{Sender: 2, Number: 1}}
		l.copied(t, moved)
		l.both(t, wire.Message{From: ticker, Body: overtaking, Stamp: wire.Stamp{Sender: 3, Number: 1}})
		require.Contains(t, stampsOf(l.promote(t).Inputs), moved.Stamp, "%T", overtaking)
	}
}
