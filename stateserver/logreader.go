package stateserver

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// LogReader is the core of a standby: a State that has not started and takes in the records of a Log, the inputs that no record has
// yet, and the outputs that may not have arrived. It does no I/O, reads no clock and starts no goroutine.
type LogReader struct {
	name  do.ID
	cfg   Config
	state *State // nil before the first record
	now   int64

	number   uint64 // of the last record
	settled  uint64
	sent     uint64
	listens  bool
	complete bool

	heard   lastInputs
	inputs  []keptInput
	outputs []keptOutputs
	bytes   int // of outputs
}

// keptInput is the copy of an input, and the first record that was acknowledged after it came.
type keptInput struct {
	wire.Message
	record uint64
	void   wire.Stamp // of its AI's will, or first question after a rejoin, if that came behind it
}

// sentBy reports whether an AI has sent the input itself. States report moves in its name, and have no stamps before their first standby.
func (in *keptInput) sentBy(ai do.Channel) bool {
	_, shard := in.Stamp.Shard()
	_, reported := in.Body.(*wire.ChangingLocation)
	return in.From == ai && !shard && !reported
}

type keptOutputs struct {
	encoded []byte
	record  uint64
}

// Inputs pile up while a dead owner cannot be replaced, and outputs while a silent node holds up the rounds.
const (
	manyInputs     = 1 << 19 // from here on lone sets of latest fields are not kept
	maxInputs      = 1 << 21
	maxOutputBytes = 256 << 20
)

// contextJump is what a promotion adds to a shard's contexts: more than the old owner can use after its last record. If that is still
// alive it gets the answers, too.
const contextJump = 1 << 20

// Errors of a standby.
var (
	ErrHole       = errors.New("a part is missing")
	ErrIncomplete = errors.New("the standby is not complete")
)

var errKeeps = errors.New("it has to keep too many messages")

// NewLogReader returns the core of a standby with a new name. The Instance, Epoch and Schema of cfg come with the records. It must be started.
func NewLogReader(name do.ID, cfg Config) *LogReader { return &LogReader{name: name, cfg: cfg} }

// Start subscribes to the records, and to copies of the shard's inputs.
func (r *LogReader) Start(out *wire.Outbox) {
	r.subscribe(out, append(r.channels(), do.Control(do.RoleStateServer), wire.ShardsChannel())...)
}

// channels returns the channels that only a standby has.
func (r *LogReader) channels() []do.Channel {
	channels := []do.Channel{recordChannel(r.name)}
	for _, p := range r.cfg.Partitions {
		channels = append(channels, wire.StandbyChannel(p))
	}
	return channels
}

func (r *LogReader) subscribe(out *wire.Outbox, channels ...do.Channel) {
	out.SendTo(director, recordChannel(r.name), &wire.AddChannels{Channels: channels})
}

// State returns what the records have brought, for reading. It is nil before the first one, which makes the last subscription.
func (r *LogReader) State() *State { return r.state }

// Listens says that all nodes have applied all subscriptions.
func (r *LogReader) Listens() { r.listens = true }

// Complete reports whether the standby may be promoted.
func (r *LogReader) Complete() bool { return r.complete }

// Step takes in a record and acknowledges it, keeps an input of the shard, or notes the time of a Tick. After an error, which may wrap
// ErrHole, the standby is useless.
func (r *LogReader) Step(m wire.Message, out *wire.Outbox) error {
	if len(r.inputs) > maxInputs || r.bytes > maxOutputBytes {
		r.complete = false
		return fmt.Errorf("stateserver: standby: %w", errKeeps)
	}
	keep := m.Stamp.Sender != 0 && !r.heard.has(m.Stamp) // the others were sent before this standby listened, or by an old AI process
	switch b := m.Body.(type) {
	case *wire.Tick:
		r.now = max(r.now, b.Unix)
	case *wire.LogRecord:
		if r.state != nil && b.Number <= r.number {
			return nil
		}
		if err := r.take(b, out); err != nil {
			r.complete = false
			return fmt.Errorf("stateserver: record %d after %d: %w", b.Number, r.number, err)
		}
		out.SendTo(m.From, recordChannel(r.name), &wire.LogAck{Number: r.number, Listens: r.listens})
		return nil
	case *wire.SetFields:
		keep = keep && (!b.Latest || len(r.inputs) < manyInputs)
	case *wire.DeleteAIObjects:
		for i := range r.inputs {
			if m.From == b.AI && r.inputs[i].sentBy(b.AI) {
				r.inputs[i].void = m.Stamp
			}
		}
	case *wire.AskHeld: // an AI that has joined again is another sender, and goes by the answer
		for i := 0; m.From == b.AI && i < len(r.inputs); i++ {
			if in := &r.inputs[i]; in.sentBy(b.AI) && in.Stamp.Sender != m.Stamp.Sender && in.void.Sender == 0 {
				in.void = m.Stamp
			}
		}
	case *wire.LinkLost: // the owner hears it from its own director, unless it dies first
		r.inputs = slices.DeleteFunc(r.inputs, func(in keptInput) bool {
			first, shard := in.Stamp.Shard()
			return shard && b.Dead && b.Holds(do.NewID(first, 0, 0))
		})
		if keep = len(b.Hosts) > 0; keep && !b.Dead {
			r.succeeded(b)
		}
	}
	if keep && (r.state == nil || m.Stamp.Sender != r.state.sender()) {
		r.inputs = append(r.inputs, keptInput{Message: m, record: r.number + 1})
	}
	return nil
}

// succeeded notes that partitions have a State again. The owner may have handled the death of their last one, and have listed objects of the
// new one since, which a repeated death would remove. So the kept news only has the States compare what they know.
func (r *LogReader) succeeded(by *wire.LinkLost) {
	for i := len(r.inputs) - 1; i >= 0; i-- {
		b, ok := r.inputs[i].Body.(*wire.LinkLost)
		if ok && b.Dead && slices.ContainsFunc(by.Hosts, func(h do.Range) bool { return b.Holds(h.Lo.ID) }) {
			r.inputs = slices.Insert(r.inputs, i+1, r.inputs[i])
			r.inputs[i].Body = &wire.LinkLost{Node: b.Node, Epoch: b.Epoch, Dead: true, Alone: b.Alone}
			r.inputs[i+1].Body = &wire.LinkLost{Node: b.Node, Epoch: b.Epoch, Hosts: b.Hosts}
		}
	}
}

func (r *LogReader) take(b *wire.LogRecord, out *wire.Outbox) (err error) {
	if r.state == nil && !b.First || r.state != nil && b.Number != r.number+1 {
		return ErrHole
	}
	if r.state == nil {
		r.cfg.Instance, r.cfg.Epoch = b.Replica.Instance, b.Replica.Epoch
		if r.state, err = New(r.cfg); err != nil {
			return err
		}
		r.subscribe(out, r.state.self)
		r.inputs = slices.DeleteFunc(r.inputs, func(in keptInput) bool { return in.Stamp.Sender == r.state.sender() })
	}
	if len(b.Replica.Schema) > 0 {
		if r.cfg.Schema, err = do.ParseSchema(b.Replica.Schema); err != nil {
			return err
		}
		r.state.learn(r.cfg.Schema)
	}
	r.state.now = r.now
	if err := r.state.images.take(&b.Replica, nil); err != nil {
		return err
	}
	for _, s := range b.Heard {
		r.heard.add(s)
	}
	r.number, r.sent, r.complete = b.Number, b.Sent, b.Complete
	if len(b.Out) > 0 {
		r.outputs, r.bytes = append(r.outputs, keptOutputs{b.Out, b.Number}), r.bytes+len(b.Out)
	}
	for len(r.outputs) > 0 && (b.Last || r.outputs[0].record <= b.Settled) {
		r.bytes -= len(r.outputs[0].encoded)
		r.outputs[0], r.outputs = keptOutputs{}, r.outputs[1:]
	}
	for len(r.inputs) > 0 && r.heard.has(r.inputs[0].Stamp) {
		r.inputs[0], r.inputs = keptInput{}, r.inputs[1:]
	}
	if b.Settled > r.settled {
		r.settled = b.Settled
		r.dropStale()
	}
	return nil
}

// dropStale drops the inputs that the owner has had, and those that it will never get, because their node has died: later they would come
// after its will. The inputs of a sender go together, so that none is handled without the one before. Those of a shard stay, since
// its standby sends them again.
func (r *LogReader) dropStale() {
	speaks := map[uint64]bool{}
	for i := range r.inputs {
		in := &r.inputs[i]
		if _, shard := in.Stamp.Shard(); shard || in.record > r.settled && in.Stamp.Sender != 0 {
			speaks[in.Stamp.Sender] = true
		}
	}
	r.inputs = slices.DeleteFunc(r.inputs, func(in keptInput) bool {
		return r.heard.has(in.Stamp) || in.record <= r.settled && !speaks[in.Stamp.Sender]
	})
}

// Promotion is what a standby has to do when it becomes the owner, in the order of the fields.
type Promotion struct {
	Again  []wire.Message // send these, with their stamps
	Log    *Log           // start it
	Inputs []wire.Message // give it these, unless they are Repeated, and then a Tick
	Resign wire.Message   // send this to the director, once the log's first outputs are sent
}

// Promote ends the standby. epoch is that of the shard from now on. The error is ErrIncomplete, or wraps wire.ErrMalformed.
func (r *LogReader) Promote(epoch uint32) (p Promotion, err error) {
	if !r.complete {
		return p, ErrIncomplete
	}
	for _, kept := range r.outputs {
		if p.Again, err = wire.DecodeMessages(p.Again, kept.encoded); err != nil {
			return p, err
		}
	}
	p.Again = r.withoutAnsweredCalls(p.Again)
	for _, in := range r.inputs {
		if in.void.Sender == 0 || !r.heard.has(in.void) { // else the owner never got it, and the AI has died or joined again since
			p.Inputs = append(p.Inputs, in.Message)
		}
	}
	s := r.state
	s.cfg.Epoch, s.now, s.contexts = epoch, r.now, s.contexts+contextJump
	p.Log = &Log{state: s, heard: r.heard, stamp: wire.Stamp{Sender: s.sender(), Number: r.sent + wire.StampJump}}
	p.Resign = wire.Message{To: []do.Channel{director}, From: s.self, Body: &wire.RemoveChannels{Channels: r.channels()}}
	*r = LogReader{}
	return p, nil
}

// withoutAnsweredCalls removes the calls to AIs that have their answer, in a record or among the inputs. The next process of the AI's role
// could not tell that its predecessor has run them.
func (r *LogReader) withoutAnsweredCalls(outputs []wire.Message) []wire.Message {
	open := map[callKey]bool{}
	for _, messages := range r.state.images.open {
		for i := range messages {
			if b, ok := messages[i].Body.(*wire.Call); ok {
				open[callKey{b.Caller, b.Context}] = true
			}
		}
	}
	for _, in := range r.inputs {
		if b, ok := in.Body.(*wire.Bundle); ok {
			for i := range b.Ops {
				if op := &b.Ops[i]; op.Kind == wire.OpReply {
					delete(open, callKey{op.Caller, op.Reply.Context})
				}
			}
		}
	}
	return slices.DeleteFunc(outputs, func(m wire.Message) bool {
		b, ok := m.Body.(*wire.Call)
		return ok && m.To[0].Kind == do.KindAI && !open[callKey{b.Caller, b.Context}]
	})
}
