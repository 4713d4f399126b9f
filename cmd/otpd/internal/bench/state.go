package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const stateMethod = "In the core: messages through State.Step on one goroutine, what they cause thrown away; objects have three int16 fields. " +
	"Memory: objects made as an AI makes them, in a whole server's 16 partitions, growth of its resident memory after a collection, behind a tenth as many that are there before. Openings: " +
	"over QUIC on loopback, from the writing of AddInterest until its answer and all entries have been read; the interest is removed and opened again, for 0.3 s before it is timed. " +
	"Deletion: until no State has any of the children."

type stateCmd struct {
	For      time.Duration `default:"2s" help:"Measured time of each rate in the core."`
	Fill     []int         `default:"0,10000,100000,1000000" help:"Children that a parent has when creates are timed."`
	Creates  int           `default:"100000" help:"Creates that are timed."`
	Objects  int           `default:"1000000" help:"Objects whose memory is measured; 0: not."`
	Zone     []int         `default:"1000,10000" help:"Objects in the zones that are opened; 0: none is."`
	Others   []int         `default:"0,100000" help:"Other children that the parent has then."`
	Openings int           `default:"30" help:"Openings of each zone in a run."`
	Delete   int           `default:"40000" help:"Children of the parent that is deleted; 0: none is."`
	placeFlags
	runFlags
}

func (c *stateCmd) jobs(*launcher) (jobs []job, err error) {
	if err := checkTimes(c.For, 0); err != nil {
		return nil, err
	}
	if c.Creates < 1 || c.Openings < 1 || slices.Min(slices.Concat([]int{c.Delete, c.Objects}, c.Fill, c.Zone, c.Others)) < 0 {
		return nil, fmt.Errorf("%d creates beside %d children, %d openings of %d objects beside %d, %d objects, %d to delete: want 1 or more creates and openings, and nothing negative: %w",
			c.Creates, c.Fill, c.Openings, c.Zone, c.Others, c.Objects, c.Delete, ErrConfig)
	}
	core := func(name string, settings map[string]float64, run func() (sample, error)) {
		jobs = append(jobs, job{name: "core: " + name, settings: settings, run: func(context.Context, Info) (sample, error) { return run() }})
	}
	server := func(name string, settings map[string]float64, run func(ctx context.Context, i Info) (sample, error)) {
		jobs = append(jobs, job{name: name, settings: settings, server: &ServerConfig{}, run: run})
	}
	core("set a field of three values, no watcher", nil, func() (sample, error) { return coreSet(c.For, "Body") })
	core("set three fields, no watcher", nil, func() (sample, error) { return coreSet(c.For, "Thing") })
	for _, n := range c.Fill {
		core(fmt.Sprintf("create, parent with %d children", n), map[string]float64{"objects": float64(n)}, func() (sample, error) { return coreCreate(n, c.Creates) })
	}
	if c.Delete > 0 {
		name := fmt.Sprintf("delete a parent with %d children", c.Delete)
		core(name, nil, func() (sample, error) { return coreDelete(c.Delete) })
		server("server: "+name, nil, func(ctx context.Context, i Info) (sample, error) { return deleteParent(ctx, i, c.Delete) })
	}
	if c.Objects > 0 {
		server(fmt.Sprintf("server: %d objects", c.Objects), nil, func(ctx context.Context, i Info) (sample, error) { return memory(ctx, i, c.Objects) })
	}
	for _, others := range c.Others {
		for _, n := range c.Zone {
			if n > 0 {
				server(fmt.Sprintf("QUIC: open a zone of %d, parent with %d others", n, others), map[string]float64{"zone": float64(n), "others": float64(others)},
					func(ctx context.Context, i Info) (sample, error) { return openings(ctx, i, n, others, c.Openings) })
			}
		}
	}
	return jobs, nil
}

// core is a State without anything around it.
type core struct {
	state  *stateserver.State
	out    wire.Outbox
	class  *do.Class  // of what it creates
	fields fields.Map // of that
	parent do.ID
	made   uint64
}

// newCore returns a State that has a parent with so many children.
func newCore(children int) (*core, error) {
	s, err := stateserver.New(stateserver.Config{
		Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema(), NoDatabase: true,
	})
	if err != nil {
		return nil, err
	}
	c := &core{state: s, class: schema().Class("Thing")}
	c.fields = things(c.class, 0)
	if c.parent, err = c.create(do.Location{}); err == nil {
		_, err = c.fill(children)
	}
	return c, err
}

// step is one message, whatever it causes thrown away.
func (c *core) step(m wire.Message) error {
	err := c.state.Step(m, &c.out)
	c.out.Reset()
	return err
}

func (c *core) create(at do.Location) (do.ID, error) {
	c.made++
	id := do.NewID(1, int64(c.made), c.made)
	return id, c.step(wire.Message{Body: &wire.Create{DO: id, Class: c.class.Number(), Location: at, Fields: c.fields}})
}

// fill makes n children.
func (c *core) fill(n int) (last do.ID, err error) {
	for i := range n {
		if last, err = c.create(do.Location{Parent: c.parent, Zone: do.Zone(1 + i%100)}); err != nil {
			return last, err
		}
	}
	return last, nil
}

// coreSet sets the same fields of one object of a class again and again.
func coreSet(d time.Duration, class string) (sample, error) {
	c, err := newCore(0)
	if err != nil {
		return sample{}, err
	}
	c.class = schema().Class(class)
	set := things(c.class, 500)
	c.fields = set
	if class == "Body" {
		set = fields.MapOf(fields.Pair{Number: c.class.FieldByName("Pos").Number, Value: appendStamp(nil, time.Second, 1)})
		c.fields = fields.EmptyMap()
	}
	id, err := c.fill(1000)
	if err != nil {
		return sample{}, err
	}
	m := wire.Message{From: do.AI(do.WellKnown(9)), Body: &wire.SetFields{Context: 1, DO: id, Fields: set}}
	thousand := func() (int, error) {
		for range 1000 {
			if err := c.step(m); err != nil {
				return 0, err
			}
		}
		return 1000, nil
	}
	if _, err := thousand(); err != nil { // warm
		return sample{}, err
	}
	took, err := repeat(d, thousand)
	return took.sample("operations_per_s"), err
}

func coreCreate(there, creates int) (sample, error) {
	c, err := newCore(there)
	if err != nil {
		return sample{}, err
	}
	took, err := repeat(0, func() (int, error) {
		_, err := c.fill(creates)
		return creates, err
	})
	return took.sample("operations_per_s"), err
}

func coreDelete(children int) (sample, error) {
	c, err := newCore(children)
	if err != nil {
		return sample{}, err
	}
	begin := time.Now()
	if err := c.step(wire.Message{Body: &wire.DeleteRAM{DO: c.parent}}); err != nil {
		return sample{}, err
	}
	took := time.Since(begin)
	if n := c.state.Counters().Objects; n != 0 {
		return sample{}, fmt.Errorf("bench: %d objects are left", n)
	}
	return sample{values: map[string]float64{"median_ms": milliseconds(took)}}, nil
}

func deleteParent(ctx context.Context, server Info, children int) (sample, error) {
	var f Filled
	err := post(ctx, server.Control, fmt.Sprintf("/delete?objects=%d", children), &f)
	return sample{values: map[string]float64{"median_ms": f.Seconds * 1000}}, err
}

// memory makes some objects that do not count first, so that queues and buffers have their size.
func memory(ctx context.Context, server Info, objects int) (sample, error) {
	var before, after Usage
	var f Filled
	if err := errors.Join(
		post(ctx, server.Control, fmt.Sprintf("/fill?objects=%d&zone=1&zones=1000", max(objects/10, 1)), &f),
		get(ctx, server.Control, "/usage?collect", &before),
		post(ctx, server.Control, fmt.Sprintf("/fill?objects=%d&zone=1&zones=1000", objects), &f),
		get(ctx, server.Control, "/usage?collect", &after),
	); err != nil {
		return sample{}, err
	}
	v := map[string]float64{
		"operations_per_s": float64(objects) / f.Seconds, "server_heap_mb": float64(after.Heap) / 1e6,
		"heap_bytes_per_object": (float64(after.Heap) - float64(before.Heap)) / float64(objects),
	}
	if after.RSS > 0 {
		v["bytes_per_object"] = (float64(after.RSS) - float64(before.RSS)) / float64(objects)
		v["server_rss_mb"] = float64(after.RSS) / 1e6
	}
	return sample{values: v}, nil
}

// openingZone is the zone that is opened; othersZone and those behind it hold the other children.
const (
	openingZone = 100_000
	othersZone  = 200_000
)

// openings fills a zone and times how long a client takes to open it.
func openings(ctx context.Context, server Info, objects, others, times int) (sample, error) {
	var f Filled
	if err := post(ctx, server.Control, fmt.Sprintf("/fill?objects=%d&zone=%d&zones=1", objects, openingZone), &f); err != nil {
		return sample{}, err
	}
	if others > 0 {
		if err := post(ctx, server.Control, fmt.Sprintf("/fill?objects=%d&zone=%d&zones=100", others, othersZone), &f); err != nil {
			return sample{}, err
		}
	}
	o, err := newOpener(ctx, server)
	if err != nil {
		return sample{}, err
	}
	defer o.close("")
	// Objects of other partitions than the parent's enter when it has answered them: nothing is measured until all have,
	// nor for a moment after that, in which the server uses memory for the first time.
	var all, first []float64
	for warm, end := time.Now().Add(openingWarmup), time.Now().Add(settleTime); len(all) < times; {
		timed := time.Now().After(warm)
		t, err := o.open()
		switch {
		case err != nil:
			return sample{}, err
		case t.entered != objects && (len(all) > 0 || time.Now().After(end)):
			return sample{}, fmt.Errorf("bench: %d of %d objects enter", t.entered, objects)
		case t.entered == objects && timed:
			all, first = append(all, milliseconds(t.all)), append(first, milliseconds(t.first))
		}
	}
	slices.Sort(all)
	return sample{values: map[string]float64{
		"median_ms": newStat(all).Median, "p99_ms": all[(len(all)*99-1)/100], "max_ms": all[len(all)-1], "first_ms": newStat(first).Median,
	}}, nil
}

// openingWarmup is how long a zone is opened again and again before it is timed.
const openingWarmup = 300 * time.Millisecond

// settleTime is how long objects may take to appear where they were created.
const settleTime = 30 * time.Second

// opener is a client that opens one zone again and again, on one goroutine.
type opener struct {
	plain
	context uint32
}

func newOpener(ctx context.Context, server Info) (*opener, error) {
	o := &opener{plain: plain{dialer: new(transport.Dialer)}}
	err := o.greet(ctx, server, 0)
	if err == nil {
		_, err = o.call(enterCall(openingZone - 1))
	}
	if err != nil {
		o.close("")
	}
	return o, err
}

// opened is one opening.
type opened struct {
	entered    int
	first, all time.Duration // until the first entry was read, until all and the answer were
}

// open opens the zone, removes the interest again, and acknowledges the objects that left: a client that does not for long is ejected.
func (o *opener) open() (t opened, err error) {
	var refused error
	begin := time.Now()
	answered := func(f wire.Frame) bool {
		switch f := f.(type) {
		case *wire.ClientEnter:
			if t.entered++; t.entered == 1 {
				t.first = time.Since(begin)
			}
		case *wire.ClientInterestDone:
			refused = cmp.Or(refused, codeError("interest", f.Code, f.Text))
			return f.Context == o.context
		}
		return false
	}
	o.context++
	if err := o.ask(&wire.ClientAddInterest{Context: o.context, Handle: 2, Parent: yardID(), Zones: []do.Zone{openingZone}}, answered); err != nil {
		return t, err
	}
	result := opened{t.entered, t.first, time.Since(begin)}
	o.context++
	if err := o.ask(&wire.ClientRemoveInterest{Context: o.context, Handle: 2}, answered); err != nil || refused != nil {
		return result, cmp.Or(refused, err)
	}
	return result, o.ask(&wire.ClientHeartbeat{Frames: o.in.Frames}, nil)
}
