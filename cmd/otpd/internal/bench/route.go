package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/messagedirector/natsserver"
	"github.com/otpd/otpd/wire"
)

const routeMethod = "Within a process: batches of messages, each for one channel that all receivers subscribed to, routed and taken from every inbox on " +
	"one goroutine, so that a core's whole work for a delivery is counted. On goroutines of their own: the sender routes while it has credit, each " +
	"receiver takes what has accumulated; latency is that of one message of four batches, from before it was routed to after it was taken. Over the bus: two " +
	"directors of one process, joined by a TCP connection on loopback, with encoding and decoding."

type routeCmd struct {
	Receivers []int         `default:"1,10,100" help:"Participants that get each message."`
	Size      int           `default:"32" help:"Bytes of a message's value."`
	Batch     int           `default:"64" help:"Messages that are routed at once, as a role does after it took its inbox."`
	For       time.Duration `default:"2s" help:"Measured time of each row."`
	Bus       bool          `default:"true" negatable:"" help:"From one process's director to another's, too, over the bus."`
	runFlags
}

func (c *routeCmd) jobs() (jobs []job, err error) {
	if err := cmp.Or(checkTimes(c.For, 0), checkCount("receivers", 10_000, c.Receivers...)); err != nil {
		return nil, err
	}
	if c.Size < 1 || c.Size > 1<<20 || c.Batch < 1 || c.Batch > 1<<16 {
		return nil, fmt.Errorf("values of %d bytes in batches of %d: want 1 to %d bytes, and 1 to %d messages: %w", c.Size, c.Batch, 1<<20, 1<<16, ErrConfig)
	}
	add := func(name string, receivers int, bus bool, run func(context.Context, int) (sample, error)) {
		jobs = append(jobs, job{
			name: fmt.Sprintf("%d receivers, %s", receivers, name), settings: map[string]float64{"receivers": float64(receivers), "size": float64(c.Size), "bus": flag(bus)},
			run: func(ctx context.Context) (sample, error) { return run(ctx, receivers) },
		})
	}
	for _, n := range c.Receivers {
		add("one goroutine", n, false, c.alone)
	}
	for _, n := range c.Receivers {
		add("goroutines of their own", n, false, c.together)
	}
	if c.Bus {
		add("over the bus", 1, true, c.overBus)
	}
	return jobs, nil
}

// routedID is the object that the messages are about, and the parent of their zones.
var routedID = do.WellKnown(4800)

// routed is where messages go.
func routed(i int) do.Channel { return do.At(do.Location{Parent: routedID, Zone: do.Zone(i + 1)}) }

// messages is one batch, each message for another channel.
func (c *routeCmd) messages() []wire.Message {
	var value fields.MapBuilder
	_ = value.Add(0, fields.AppendBin(nil, make([]byte, c.Size))) // the first number cannot be too low
	out := make([]wire.Message, c.Batch)
	for i := range out {
		out[i] = wire.Message{To: []do.Channel{routed(i)}, Body: &wire.Update{DO: routedID, Fields: value.Map()}}
	}
	return out
}

// join makes receivers of all messages.
func (c *routeCmd) join(d *messagedirector.Director, n int) []*messagedirector.Participant {
	channels := make([]do.Channel, c.Batch)
	for i := range channels {
		channels[i] = routed(i)
	}
	ps := make([]*messagedirector.Participant, n)
	for i := range ps {
		ps[i] = d.Join("receiver")
		ps[i].Route([]wire.Message{{To: []do.Channel{do.Control(do.RoleDirector)}, Body: &wire.AddChannels{Channels: channels}}})
	}
	return ps
}

func (c *routeCmd) alone(_ context.Context, receivers int) (sample, error) {
	d, err := messagedirector.New(messagedirector.Config{})
	if err != nil {
		return sample{}, err
	}
	sender, ps, out := d.Join("sender"), c.join(d, receivers), c.messages()
	var batch []wire.Message
	once := func() (n int, err error) {
		sender.Route(out)
		for _, p := range ps {
			if _, err := p.Inbox().Take(&batch); err != nil {
				return n, err
			}
			n += len(batch)
		}
		return n, nil
	}
	for range 100 { // inboxes grow to their size
		if n, err := once(); err != nil || n != c.Batch*receivers {
			return sample{}, errors.Join(err, fmt.Errorf("bench: %d of %d were delivered", n, c.Batch*receivers))
		}
	}
	took, err := repeat(c.For, once)
	return took.sample("deliveries_per_s"), err
}

// receive takes n messages. Those that are timed carry their time as the context of a question.
func receive(ctx context.Context, p *messagedirector.Participant, n int, zero time.Time, h *histogram) error {
	var batch []wire.Message
	for n > 0 {
		messages, err := p.Inbox().Wait(ctx, &batch)
		if err != nil {
			return fmt.Errorf("bench: %w", err)
		}
		n -= len(messages)
		for i := range messages {
			if b, ok := messages[i].Body.(*wire.GetLocation); ok {
				h.Add(time.Since(zero) - time.Duration(b.Context)*time.Microsecond)
			}
		}
	}
	return nil
}

// lostTime is how long messages may take in all, beyond the measured time.
const lostTime = 30 * time.Second

// transfer routes messages from sender to receivers on goroutines of their own, for a time.
func (c *routeCmd) transfer(ctx context.Context, sender *messagedirector.Participant, ps []*messagedirector.Participant) (sample, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, c.For+lostTime, errors.New("bench: messages were lost"))
	defer cancel()
	out := c.messages()
	zero := time.Now()
	const step = 64 // batches between two looks at the clock
	latency, errs := new(histogram), make([]error, len(ps)+1)
	// How many there will be is known at the end only: receivers work in rounds.
	took, err := repeat(c.For, func() (int, error) {
		var wg sync.WaitGroup
		n := step * c.Batch
		for i, p := range ps {
			wg.Go(func() { errs[i] = receive(ctx, p, n, zero, latency) })
		}
		for k := range step {
			if k%4 == 0 { // one message of 4 batches is timed
				out[0].Body = &wire.GetLocation{Context: uint32(time.Since(zero) / time.Microsecond)}
			}
			select {
			case <-sender.Credit():
				sender.Route(out)
			case <-ctx.Done():
				errs[len(ps)] = ctx.Err()
			}
		}
		wg.Wait()
		return n * len(ps), errors.Join(errs...)
	})
	if err != nil {
		return sample{}, errors.Join(context.Cause(ctx), err)
	}
	s := took.sample("deliveries_per_s")
	quantiles(latency, s.values)
	return s, nil
}

func (c *routeCmd) together(ctx context.Context, receivers int) (sample, error) {
	d, err := messagedirector.New(messagedirector.Config{})
	if err != nil {
		return sample{}, err
	}
	return c.transfer(ctx, d.Join("sender"), c.join(d, receivers))
}

func (c *routeCmd) overBus(ctx context.Context, receivers int) (s sample, err error) {
	far, err := messagedirector.New(messagedirector.Config{})
	if err != nil {
		return s, err
	}
	n, err := far.Serve(ctx, messagedirector.BusConfig{StartServer: natsserver.Start})
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, n.Close(context.WithoutCancel(ctx))) }()
	near, err := messagedirector.New(messagedirector.Config{})
	if err != nil {
		return s, err
	}
	ps := c.join(far, receivers)
	m, err := near.Connect(ctx, n.URL(), messagedirector.NodeConfig{})
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, m.Close(context.WithoutCancel(ctx))) }()
	return c.transfer(ctx, near.Join("sender"), ps)
}

func flag(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
