package bench

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const dbMethod = "The real roles in this process: director, 4 state servers, the database role before the database of the address; messages as an AI sends " +
	"them. Updates: sets of one int64 field of active objects in turn, at a fixed rate, each with the wish to hear when it is on the disk; " +
	"latency is from the intended time of sending to that answer. Every object is set once in (objects / rate) seconds, so that hardly two sets " +
	"share a row's write. Activation: all objects are asked for at once, until the last is alive. List: pages of 1000 through the role; heap is " +
	"the highest of those after each 20th page, after a collection, above that before the first."

type dbCmd struct {
	DB       string        `required:"" placeholder:"URL" help:"The database: postgres://... or sqlite:PATH. Its own tables BenchUpdated and BenchListed are made in it, and stay."`
	Rate     []int         `default:"2000,20000" help:"Durable updates a second. Several numbers make a row of each."`
	Objects  int           `default:"20000" help:"Objects that are updated in turn."`
	Activate int           `default:"10000" help:"Objects that are brought to life at once; 0: not measured."`
	List     int           `default:"100000" help:"Objects that are listed in pages; 0: not measured."`
	For      time.Duration `default:"10s" help:"Measured time of each rate."`
	Warmup   time.Duration `default:"2s" help:"Time under load before it."`
	runFlags

	log *slog.Logger
}

func (c *dbCmd) jobs() (jobs []job, err error) {
	if err := cmp.Or(checkTimes(c.For, c.Warmup), checkCount("updates a second", 1_000_000, c.Rate...)); err != nil {
		return nil, err
	}
	if c.Objects < 1 || c.Activate < 0 || c.List < 0 {
		return nil, fmt.Errorf("%d objects, %d to activate, %d to list: want 1 or more objects, and nothing negative: %w", c.Objects, c.Activate, c.List, ErrConfig)
	}
	add := func(name string, settings map[string]float64, run func(ctx context.Context, w *dbWorld) (sample, error)) {
		measured := func(ctx context.Context) (sample, error) { return c.within(ctx, run) }
		jobs = append(jobs, job{name: name, settings: settings, run: measured})
	}
	for _, rate := range c.Rate {
		add(fmt.Sprintf("commit %d/s of %d objects", rate, c.Objects), map[string]float64{"rate": float64(rate), "objects": float64(c.Objects)},
			func(ctx context.Context, w *dbWorld) (sample, error) { return c.commit(ctx, w, rate) })
	}
	if c.Activate > 0 {
		add(fmt.Sprintf("activate %d objects", c.Activate), map[string]float64{"objects": float64(c.Activate)}, c.activation)
	}
	if c.List > 0 {
		add(fmt.Sprintf("list %d objects in pages", c.List), map[string]float64{"objects": float64(c.List)}, c.list)
	}
	return jobs, nil
}

// BenchUpdated is the class of objects that are updated, and BenchListed that of those that are listed.
type BenchUpdated struct {
	do.Object
	Gold int64  `do:"required,db"`
	HP   int16  `do:"required,db"`
	Name string `do:"required,db"`
}

type BenchListed BenchUpdated

func dbSchema() (*do.Schema, error) {
	r := do.NewRegistry()
	for _, c := range []any{BenchUpdated{}, BenchListed{}} {
		if err := r.Class(c); err != nil {
			return nil, err
		}
	}
	return r.Schema(), nil
}

// dbWorld is the roles before a database, and a tool that speaks to them.
type dbWorld struct {
	*tool
	closers
	backend    database.Backend
	schema     *do.Schema
	partitions uint16
	ids        []do.ID // of the objects that are used
}

// within runs a measurement in a world of its own. Other rows in the database stay as they are.
func (c *dbCmd) within(ctx context.Context, f func(ctx context.Context, w *dbWorld) (sample, error)) (s sample, err error) {
	w := &dbWorld{}
	if w.backend, err = sqldb.Open(ctx, c.DB); err != nil {
		return s, fmt.Errorf("bench: %w", err)
	}
	defer w.backend.Close()
	if w.schema, err = dbSchema(); err != nil {
		return s, err
	}
	opening, err := database.Begin(ctx, w.backend, database.Cluster{ID: do.NewID(0, time.Now().UnixMilli(), 2), Created: time.Now()})
	if err != nil {
		return s, err
	}
	w.partitions = opening.Cluster.Partitions
	record, err := w.backend.Schema(ctx)
	if err != nil {
		return s, err
	}
	if opening.Schema != nil {
		if w.schema, err = evolve.Merge(opening.Schema, w.schema); err != nil {
			return s, fmt.Errorf("bench: the database has the schema of something else: %w", err)
		}
	}
	if string(w.schema.Text()) != string(record.Text) {
		if _, err := w.backend.SetSchema(ctx, record.Version, w.schema); err != nil {
			return s, err
		}
	}
	defer w.Close() // if a role ends early, the measurement fails by itself
	if err := c.start(w, opening); err != nil {
		return s, err
	}
	return f(ctx, w)
}

// start starts the roles.
func (c *dbCmd) start(w *dbWorld, opening database.Opening) error {
	director, err := messagedirector.New(messagedirector.Config{Log: c.log})
	if err != nil {
		return err
	}
	workers := 4
	if strings.HasPrefix(c.DB, "sqlite:") {
		workers = 1 // as in the daemon
	}
	db, err := database.NewServer(director, w.backend, database.ServerConfig{State: database.Config{Partitions: w.partitions, Workers: workers}, Log: c.log})
	if err != nil {
		return err
	}
	w.serve(db.Run)
	cfg := stateserver.Config{Instance: do.NewID(0, time.Now().UnixMilli(), 10), Partitions: opening.Partitions, Epoch: opening.Epoch}
	s, err := stateserver.NewServer(cfg, director.Join("state"), stateserver.Options{Log: c.log})
	if err != nil {
		return err
	}
	w.serve(s.Run)
	w.tool = newTool(director)
	w.add(func() error { w.leave(); return nil })
	return nil
}

// value is the value of Gold.
func (w *dbWorld) value(class *do.Class, n int64) fields.Map {
	return fields.MapOf(fields.Pair{Number: class.FieldByName("Gold").Number, Value: fields.AppendInt(nil, n)})
}

// rows makes rows in the backend.
func (w *dbWorld) rows(ctx context.Context, name string, n int) error {
	class := w.schema.Class(name)
	now, first := time.Now().UnixMilli(), uint64(time.Now().UnixNano())
	for done := 0; done < n; {
		ops := make([]database.Op, min(1000, n-done))
		for i := range ops {
			id := do.NewID(do.Partition(done%int(w.partitions)+1), now, first+uint64(done))
			ops[i] = database.Op{Kind: database.OpCreate, ID: id, Class: class, Fields: w.value(class, 1)}
			w.ids = append(w.ids, id)
			done++
		}
		results, err := w.backend.Do(ctx, w.schema, ops)
		if err != nil {
			return err
		}
		for _, r := range results {
			if r.Err != nil {
				return r.Err
			}
		}
	}
	return nil
}

// wakeUp activates all objects and returns how long it took.
func (w *dbWorld) wakeUp(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	for i, id := range w.ids {
		w.send(do.ObjectChannel(id), &wire.Activate{Context: uint32(i + 1), DO: id, Class: wire.AnyClass})
	}
	w.flush()
	err := w.done(ctx, len(w.ids))
	return time.Since(began), err
}

func (c *dbCmd) activation(ctx context.Context, w *dbWorld) (s sample, err error) {
	if err := w.rows(ctx, "BenchUpdated", c.Activate); err != nil {
		return s, err
	}
	d, err := w.wakeUp(ctx)
	return sample{values: map[string]float64{"operations_per_s": float64(len(w.ids)) / d.Seconds(), "all_s": d.Seconds()}}, err
}

// commit sends sets at a rate, and waits until each is on the disk.
func (c *dbCmd) commit(ctx context.Context, w *dbWorld, rate int) (s sample, err error) {
	if err := w.rows(ctx, "BenchUpdated", c.Objects); err != nil {
		return s, err
	}
	if _, err := w.wakeUp(ctx); err != nil {
		return s, err
	}
	const slice = time.Millisecond
	class, start := w.schema.Class("BenchUpdated"), time.Now().Add(slice)
	total := int(float64(rate) * (c.Warmup + c.For).Seconds())
	skip := int(float64(rate) * c.Warmup.Seconds())
	intended := func(n int) time.Time {
		return start.Add(time.Duration(float64(n) / float64(rate) * float64(time.Second)))
	}
	var h histogram
	var before usage
	var last time.Time
	tick := time.Tick(slice)
	for sent, done := 0, 0; done < total; {
		select {
		case <-ctx.Done():
			return s, ctx.Err()
		case now := <-tick:
			for ; sent < total && !intended(sent).After(now); sent++ {
				if sent == skip {
					before = ownUsage()
				}
				id := w.ids[sent%len(w.ids)]
				w.send(do.ObjectChannel(id), &wire.SetFields{Context: uint32(sent + 1), DO: id, Durable: true, Fields: w.value(class, int64(sent))})
			}
			w.flush()
			if now.Sub(start) > c.Warmup+c.For+time.Minute {
				return s, fmt.Errorf("bench: %d of %d updates are not acknowledged a minute after the end", total-done, total)
			}
		case b := <-w.answers:
			if err := refusal(b); err != nil {
				return s, err
			}
			done++
			if n := int(b.(*wire.Done).Context) - 1; n >= skip {
				last = time.Now()
				h.Add(last.Sub(intended(n)))
			}
		}
	}
	took := last.Sub(intended(skip)).Seconds()
	s.values = map[string]float64{
		"operations_per_s": float64(h.Count()) / took, "server_cores": (ownUsage().cpu - before.cpu) / took,
	}
	quantiles(&h, s.values)
	return s, nil
}

// list reads all rows of a class in pages. Those of the run before are used again.
func (c *dbCmd) list(ctx context.Context, w *dbWorld) (s sample, err error) {
	class := w.schema.Class("BenchListed")
	have := 0
	for after := (do.ID{}); have < c.List; {
		results, err := w.backend.Do(ctx, w.schema, []database.Op{{Kind: database.OpList, Class: class, After: after}})
		if err == nil {
			err = results[0].Err
		}
		if err != nil {
			return s, err
		}
		rows := results[0].Rows
		if len(rows) == 0 {
			break
		}
		have, after = have+len(rows), rows[len(rows)-1].ID
	}
	if err := w.rows(ctx, "BenchListed", c.List-have); err != nil {
		return s, err
	}
	w.ids = nil
	base, most := heap(), uint64(0)
	began, n, size := time.Now(), 0, database.MaxPage
	for page, after := 1, (do.ID{}); size == database.MaxPage; page++ {
		w.send(do.Control(do.RoleDatabase), &wire.DBList{Context: 1, Class: class.Number(), After: after, Limit: database.MaxPage})
		w.flush()
		b, err := w.answer(ctx)
		if err != nil {
			return s, err
		}
		found := b.(*wire.DBFound).Objects
		if size = len(found); size > 0 {
			after = found[size-1].DO
		}
		n += size
		if page%20 == 0 {
			most = max(most, heap())
		}
	}
	took := time.Since(began).Seconds()
	s.values = map[string]float64{"operations_per_s": float64(n) / took, "all_s": took, "heap_growth_mb": max(0, float64(most)-float64(base)) / 1e6}
	return s, nil
}

// heap is what is in use after a collection.
func heap() uint64 {
	runtime.GC()
	return ownUsage().heap
}
