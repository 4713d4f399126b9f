package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strconv"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sleep"
	"github.com/otpd/otpd/wire"
)

// Filled is how long it took to create or delete objects.
type Filled struct {
	Seconds float64 `json:"seconds"`
}

// things are the fields of the n-th Thing.
func things(class *do.Class, n int) fields.Map {
	var b fields.MapBuilder
	for i, f := range class.Stored() {
		_ = b.Add(f.Number, fields.AppendInt(nil, int64(1000+(n+i)%1000))) // numbers rise: it cannot fail
	}
	return b.Map()
}

// query reads a number from the parameters of a request.
func query(q url.Values, name string, most int) (int, error) {
	n, err := strconv.Atoi(q.Get(name))
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("%s=%q: want 1 to %d", name, q.Get(name), most)
	}
	return n, nil
}

// fill creates ?objects=N things below the yard, spread over ?zones=N zones from ?zone=N on, in random partitions. It returns when
// their States have taken them.
func (s *Server) fill(ctx context.Context, q url.Values) (any, error) {
	objects, err1 := query(q, "objects", 10_000_000)
	zone, err2 := query(q, "zone", 1<<30)
	zones, err3 := query(q, "zones", 1<<30)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	return s.withTool(func(t *tool, class *do.Class) (time.Duration, error) {
		begin := time.Now()
		err := s.create(ctx, t, class, yardID(), objects, func(i int) do.Zone { return do.Zone(zone + i%zones) })
		return time.Since(begin), err
	})
}

// withTool gives f a tool that creates or deletes objects of a class.
func (s *Server) withTool(f func(t *tool, class *do.Class) (time.Duration, error)) (Filled, error) {
	s.filling.Lock()
	defer s.filling.Unlock()
	registry, err := newRegistry()
	if err != nil {
		return Filled{}, err
	}
	t := newTool(s.daemon.Director())
	defer t.leave()
	took, err := f(t, registry.Schema().Class("Thing"))
	return Filled{took.Seconds()}, err
}

// fillBatch is how many messages are routed at once.
const fillBatch = 256

// create creates things below a parent in random partitions, and waits for the answer to the last one in each partition: then all
// are there.
func (s *Server) create(ctx context.Context, t *tool, class *do.Class, parent do.ID, objects int, zone func(int) do.Zone) error {
	asked, partitions := 0, s.daemon.Stats().Partitions
	for i := range objects {
		c := &wire.Create{Class: class.Number(), Location: do.Location{Parent: parent, Zone: zone(i)}, AI: t.me, Fields: things(class, i)}
		partition := do.Partition(1 + rand.IntN(partitions))
		if i >= objects-partitions {
			partition = do.Partition(1 + (objects-1-i)%partitions)
			asked++
			c.Context = uint32(asked)
		}
		c.DO = do.NewID(partition, time.Now().UnixMilli(), rand.Uint64())
		t.send(do.ObjectChannel(c.DO), c)
		if i%fillBatch == fillBatch-1 || i == objects-1 {
			if err := t.flushWithCredit(ctx); err != nil {
				return err
			}
		}
	}
	return t.done(ctx, asked)
}

// deleteParent creates an object with ?objects=N children in all partitions, deletes it, and waits until all are gone.
func (s *Server) deleteParent(ctx context.Context, q url.Values) (any, error) {
	objects, err := query(q, "objects", 10_000_000)
	if err != nil {
		return nil, err
	}
	return s.withTool(func(t *tool, class *do.Class) (time.Duration, error) {
		before, parent := s.objects(), do.NewID(1, time.Now().UnixMilli(), rand.Uint64())
		t.send(do.ObjectChannel(parent), &wire.Create{
			Context: 1, DO: parent, Class: class.Number(), Location: do.Location{Parent: yardID(), Zone: 1 << 31}, AI: t.me, Fields: things(class, 0),
		})
		t.flush()
		if err := t.done(ctx, 1); err != nil {
			return 0, err
		}
		if err := s.create(ctx, t, class, parent, objects, func(i int) do.Zone { return do.Zone(1 + i%100) }); err != nil {
			return 0, err
		}
		begin := time.Now()
		t.send(do.ObjectChannel(parent), &wire.DeleteRAM{DO: parent})
		t.flush()
		for s.objects() > before {
			if !sleep.For(ctx, time.Millisecond) {
				return 0, ctx.Err()
			}
		}
		return time.Since(begin), nil
	})
}

// objects is the number of objects in the States.
func (s *Server) objects() (n uint64) {
	for _, c := range s.daemon.Stats().States {
		n += c.Objects
	}
	return n
}
