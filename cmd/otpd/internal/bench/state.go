package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const stateMethod = "Messages through State.Step on one goroutine, what they cause thrown away; " +
	"objects have three int16 fields."

type stateCmd struct {
	For     time.Duration `default:"2s" help:"Measured time of each rate in the core."`
	Fill    []int         `default:"0,10000,100000,1000000" help:"Children that a parent has when creates are timed."`
	Creates int           `default:"100000" help:"Creates that are timed."`
	Delete  int           `default:"40000" help:"Children of the parent that is deleted; 0: none is."`
	runFlags
}

func (c *stateCmd) jobs() (jobs []job, err error) {
	if err := checkTimes(c.For, 0); err != nil {
		return nil, err
	}
	if c.Creates < 1 || slices.Min(append([]int{c.Delete}, c.Fill...)) < 0 {
		return nil, fmt.Errorf(
			"%d creates beside %d children, %d to delete: want 1 or more creates, and nothing negative: %w",
			c.Creates, c.Fill, c.Delete, ErrConfig)
	}
	core := func(name string, settings map[string]float64, run func() (sample, error)) {
		measured := func(context.Context) (sample, error) { return run() }
		jobs = append(jobs, job{name: "core: " + name, settings: settings, run: measured})
	}
	core("set a field of three values, no watcher", nil, func() (sample, error) { return coreSet(c.For, "Body") })
	core("set three fields, no watcher", nil, func() (sample, error) { return coreSet(c.For, "Thing") })
	for _, n := range c.Fill {
		core(fmt.Sprintf("create, parent with %d children", n), map[string]float64{"objects": float64(n)}, func() (sample, error) { return coreCreate(n, c.Creates) })
	}
	if c.Delete > 0 {
		name := fmt.Sprintf("delete a parent with %d children", c.Delete)
		core(name, nil, func() (sample, error) { return coreDelete(c.Delete) })
	}
	return jobs, nil
}

// Body has one field of three values.
type Body struct {
	do.Object
	Pos [3]int16 `do:"ram,broadcast,ownsend"`
}

// Thing has three small fields, which everybody in the zone sees.
type Thing struct {
	do.Object
	A, B, C int16 `do:"required,ram,broadcast"`
}

var schema = sync.OnceValue(func() *do.Schema {
	r := do.NewRegistry()
	if err := errors.Join(r.Class(Body{}), r.Class(Thing{})); err != nil {
		panic(err) // the classes are those above
	}
	return r.Schema()
})

// things are the fields of the n-th Thing.
func things(class *do.Class, n int) fields.Map {
	var b fields.MapBuilder
	for i, f := range class.Stored() {
		_ = b.Add(f.Number, fields.AppendInt(nil, int64(1000+(n+i)%1000))) // numbers rise: it cannot fail
	}
	return b.Map()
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
		pos := fields.AppendArrayHeader(nil, 3)
		for range 3 {
			pos = fields.AppendInt(pos, 20_000)
		}
		set = fields.MapOf(fields.Pair{Number: c.class.FieldByName("Pos").Number, Value: pos})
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
