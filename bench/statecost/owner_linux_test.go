package statecost

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const partitions = 16

// owner is a State with its log. Its standby answers at once, and its database within a millisecond.
type owner struct {
	tb    testing.TB
	log   *stateserver.Log
	hero  *do.Class // of all rows
	now   int64
	inbox []wire.Message
	buf   []byte
	tally
}

// tally is what an owner has spent and done.
type tally struct {
	working, encoding   time.Duration
	bytes, rows, trades int
}

func newOwner(tb testing.TB, schema *do.Schema, report time.Duration) *owner {
	cfg := stateserver.Config{Instance: do.WellKnown(1), Epoch: 1, Schema: schema, ReportInterval: report}
	for p := range do.Partition(partitions + 1) {
		cfg.Partitions = append(cfg.Partitions, p)
	}
	state, err := stateserver.New(cfg)
	require.NoError(tb, err)

	o := &owner{tb: tb, log: stateserver.NewLog(state), hero: schema.Class("Hero"), now: time.Now().UnixNano()}
	o.log.Start()
	o.log.Attach(do.WellKnown(2))
	return o
}

func (o *owner) send(from do.Channel, to do.ID, b wire.Body) {
	o.inbox = append(o.inbox, wire.Message{From: from, To: []do.Channel{do.ObjectChannel(to)}, Body: b})
}

// pass lets a millisecond pass, in which the State handles its inbox.
func (o *owner) pass() {
	o.now += int64(time.Millisecond)
	began := threadTime()
	o.step(wire.Message{Body: &wire.Tick{Unix: o.now}})
	for _, m := range o.inbox {
		o.step(m)
	}
	o.inbox = o.inbox[:0]

	for more := true; more; {
		records, outputs := o.log.Ready(o.now)
		o.working += threadTime() - began
		o.deliver(records, outputs)

		began = threadTime()
		o.log.Advance()
		for _, m := range records {
			ack := &wire.LogAck{Number: m.Body.(*wire.LogRecord).Number, Listens: true}
			o.log.Acknowledged(&wire.Message{From: m.To[0], Body: ack})
		}
		more = len(records) > 0
	}

	o.log.BeginRound()
	o.log.Settle()
	o.working += threadTime() - began
}

func (o *owner) step(m wire.Message) {
	if err := o.log.Step(m); err != nil {
		o.tb.Fatal(err)
	}
}

func (o *owner) deliver(records, outputs []wire.Message) {
	began := threadTime()
	o.buf = wire.AppendMessages(wire.AppendMessages(o.buf[:0], records), outputs)
	o.encoding += threadTime() - began
	o.bytes += len(o.buf)

	for _, m := range outputs {
		if b := o.answer(m.Body); b != nil {
			o.inbox = append(o.inbox, wire.Message{From: m.To[0], To: []do.Channel{m.From}, Body: b})
		}
	}
}

// answer counts an output, and returns the database's answer to it, or nil.
func (o *owner) answer(output wire.Body) wire.Body {
	switch b := output.(type) {
	case *wire.DBGet:
		return &wire.DBObject{Context: b.Context, DO: b.DO, Class: o.hero.Number(), Row: 1, Fields: fields.EmptyMap()}
	case *wire.DBWriteAll:
		written := &wire.DBWritten{Context: b.Context}
		for i := range b.Writes {
			written.Rows = append(written.Rows, b.Writes[i].Row+1)
		}
		o.rows += len(b.Writes)
		return written
	case *wire.CallReply:
		require.Equal(o.tb, wire.CodeOK, b.Code)
		o.trades++
	case *wire.Failed, *wire.RecallLoan:
		o.tb.Fatalf("the State does not accept the load: %v", b)
	}
	return nil
}

func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // Linux always has this clock
	return time.Duration(t.Nano())
}
