package admin

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Bus is the Server's participant on the bus, which others take for an AI. It joins at its first use. Any goroutine may use it.
type Bus struct {
	server    *Server
	partition do.Partition // in the id of its channel

	join        sync.Once
	joined      chan struct{} // closed once all daemons know its channel
	participant *messagedirector.Participant
	self        do.Channel

	mu sync.Mutex
	// Guarded by mu.
	last    uint32 // context
	waiting map[uint32]asked
}

// asked is a request that waits for its answer.
type asked struct {
	to     do.Channel
	answer chan wire.Body // with room for one
}

// Self returns the channel that the Bus sends from, and on which it is answered.
func (b *Bus) Self() do.Channel {
	b.join.Do(func() {
		b.self, b.joined, b.waiting = do.AI(newID(b.partition)), make(chan struct{}), map[uint32]asked{}
		b.participant, b.last = b.server.Director.Join(fmt.Sprint("admin-", b.server.buses.Add(1))), 1
		b.route(do.Control(do.RoleDirector), &wire.AddChannels{Context: 1, Channels: []do.Channel{b.self}})
		b.server.Go(b.receive)
	})
	return b.self
}

func newID(p do.Partition) do.ID { return do.NewID(p, time.Now().UnixMilli(), rand.Uint64()) }

func (b *Bus) route(to do.Channel, body wire.Body) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.participant.Route([]wire.Message{{To: []do.Channel{to}, From: b.self, Body: body}})
}

func (b *Bus) receive(ctx context.Context) {
	defer b.participant.Leave()
	joined := sync.OnceFunc(func() { close(b.joined) })
	for batch := []wire.Message(nil); ; b.participant.Inbox().Worked() {
		got, err := b.participant.Inbox().Wait(ctx, &batch)
		if err != nil {
			return
		}
		for _, m := range got {
			if _, ok := m.Body.(*wire.ChannelsAdded); ok {
				joined()
			} else if lost, ok := m.Body.(*wire.LinkLost); ok {
				b.lose(lost)
			} else if f := m.Body.Facts(); f.Kind == wire.Answer || f.Kind == wire.Part {
				if to := b.forget(f.Context); to != nil {
					to <- m.Body
				}
			}
		}
	}
}

// forget returns where the answer for a context is expected, nil if nowhere. Later answers are dropped.
func (b *Bus) forget(context uint32) chan wire.Body {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer delete(b.waiting, context)
	return b.waiting[context].answer
}

// lose ends the requests that nobody will answer any more.
func (b *Bus) lose(lost *wire.LinkLost) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for context, a := range b.waiting {
		if lost.Ends(a.to) {
			delete(b.waiting, context)
			a.answer <- lost
		}
	}
}

// Send sends a message that has no answer.
func (b *Bus) Send(to do.Channel, body wire.Body) {
	b.Self()
	b.route(to, body)
}

// Ask sends the request that build makes for a context, and returns the first answer. A wire.Failed is returned with an error that wraps
// its code.
func (b *Bus) Ask(ctx context.Context, to do.Channel, build func(context uint32) wire.Body) (wire.Body, error) {
	b.Self()
	select {
	case <-b.joined:
	case <-ctx.Done():
		return nil, fmt.Errorf("join the bus: %w", wire.CodeNotReady)
	}
	answer := make(chan wire.Body, 1)
	b.mu.Lock()
	b.last = max(b.last+1, 2)
	context := b.last
	b.waiting[context] = asked{to, answer}
	b.mu.Unlock()
	defer b.forget(context)
	b.route(to, build(context))
	select {
	case body := <-answer:
		switch f := body.(type) {
		case *wire.Failed:
			return f, f.Code.Err(f.Text)
		case *wire.LinkLost:
			return nil, fmt.Errorf("the process of %s has ended without an answer, so the outcome is unknown: %w", to, wire.CodeLinkLost)
		}
		return body, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("no answer from %s, so the outcome is unknown: %w", to, ctx.Err())
	}
}

// Call calls a field of an object or UberDOG at its channel, and returns the encoded result.
func (b *Bus) Call(ctx context.Context, to do.Channel, f *do.Field, args []byte) ([]byte, error) {
	const usual = 10 * time.Second
	limit := usual
	if f.Timeout > 0 {
		limit = f.Timeout
	}
	if end, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(end))
	}
	deadline := b.server.Director.Now().Add(limit).UnixNano()
	answer, err := b.Ask(ctx, to, func(context uint32) wire.Body {
		return &wire.Call{Context: context, Caller: b.self, DO: to.ID, Field: f.Number, Args: args, Deadline: deadline}
	})
	if err != nil {
		return nil, err
	}
	reply, ok := answer.(*wire.CallReply)
	if !ok {
		return nil, fmt.Errorf("a call was answered with %s", answer.Type())
	}
	if reply.Code != wire.CodeOK {
		return nil, reply.Code.Err(reply.Text)
	}
	return reply.Result, nil
}
