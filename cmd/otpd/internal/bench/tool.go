package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// tool sends requests to the roles as an AI does, straight through a director.
type tool struct {
	part    *messagedirector.Participant
	me      do.Channel
	out     wire.Outbox
	answers chan wire.Body // Done, Failed and DBFound
	left    chan struct{}
}

func newTool(d *messagedirector.Director) *tool {
	t := &tool{
		part: d.Join("bench"), me: do.AI(do.NewID(0, time.Now().UnixMilli(), rand.Uint64())),
		answers: make(chan wire.Body, 4096), left: make(chan struct{}),
	}
	t.send(do.Control(do.RoleDirector), &wire.AddChannels{Channels: []do.Channel{t.me}})
	t.flush()
	go t.receive()
	return t
}

// receive empties the inbox until the tool leaves: as an AI it hears of each object that it makes, and nobody has
// credit while those messages pile up.
func (t *tool) receive() {
	var batch []wire.Message
	for {
		messages, err := t.part.Inbox().Wait(context.Background(), &batch)
		if err != nil {
			return
		}
		for _, m := range messages {
			switch m.Body.(type) {
			case *wire.Done, *wire.Failed, *wire.DBFound:
				select {
				case t.answers <- m.Body:
				case <-t.left:
					return
				}
			}
		}
	}
}

func (t *tool) leave() {
	close(t.left)
	t.part.Leave()
}

func (t *tool) send(to do.Channel, b wire.Body) { t.out.SendTo(to, t.me, b) }

// flush routes what was sent.
func (t *tool) flush() {
	if len(t.out.Messages) > 0 {
		t.part.Route(t.out.Messages)
		t.out.Reset()
	}
}

// answer waits for the next answer. A refusal is an error.
func (t *tool) answer(ctx context.Context) (wire.Body, error) {
	const patience = 30 * time.Second
	select {
	case b := <-t.answers:
		return b, refusal(b)
	case <-time.After(patience):
		return nil, fmt.Errorf("bench: no answer in %v", patience)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// done waits for n answers.
func (t *tool) done(ctx context.Context, n int) (err error) {
	for ; n > 0 && err == nil; n-- {
		_, err = t.answer(ctx)
	}
	return err
}

func refusal(b wire.Body) error {
	if f, ok := b.(*wire.Failed); ok {
		return fmt.Errorf("bench: %v: %w", f.Of, f.Code.Err(f.Text))
	}
	return nil
}

// closers end what was started, in the order of starting.
type closers []func() error

func (c *closers) add(end func() error) { *c = append(*c, end) }

// serve calls run on a goroutine whose context ends with Close.
func (c *closers) serve(run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err = run(ctx); errors.Is(err, context.Canceled) {
			err = nil
		}
	}()
	c.add(func() error {
		cancel()
		<-done
		return err
	})
}

// Close ends everything, the newest first.
func (c *closers) Close() (err error) {
	for _, end := range slices.Backward(*c) {
		err = errors.Join(err, end())
	}
	return err
}
