package aicore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// spread is a tick that visits its objects one by one, in parts that run at fixed times of the period. A part is a range of zones, so on a
// grid it is a band of rows. Objects change their part only between two periods, so each is visited once.
// Each visit is a transaction of its own: see visit.go.
type spread struct {
	*ticker
	loops    []*tickLoop   // all that have this period
	bounds   []do.Location // where each part but the first begins
	next     int           // the part that runs next
	dt       time.Duration // of the present period
	large    bool          // it has the objects for several parts, so agents gather its output even if it has one
	balanced int64         // when the parts were last looked at
	loaded   byte          // keeps the compiler from dropping prefetch
}

// tickLoop is one function of the game, with its objects.
type tickLoop struct {
	*ticker
	timer *Timer // by which the game stops it
	has   func(objectSet) bool
	visit func(ctx context.Context, o *Object, dt time.Duration) error
	parts [partsMost][]*Object
	loose []*Object // are given their part before the next period
}

const (
	spreadLeast  = 200 // so many objects have two parts, although these are smaller than partLeast
	partLeast    = 250 // the default of Config.PartLeast
	partsMost    = 10
	gridParts    = 4 // a grid is only divided if it has the objects for so many parts: see joinCells
	prefetched   = 32
	stepLeast    = int64(3 * time.Millisecond)
	balanceEvery = int64(time.Second)
	gatheredMost = int64(100 * time.Millisecond) // the longest period of which agents gather the parts
)

// TickEach visits each object that is listed as a *T and that this side runs, once in each period.
func TickEach[T any](s *State, period time.Duration, fn func(ctx context.Context, object *T, dt time.Duration) error) *Timer {
	l := &tickLoop{ticker: s.newTicker(repository.FuncName(fn), period), timer: &Timer{s: s}, loose: ofType[T](s)}
	slices.SortFunc(l.loose, func(a, b *Object) int { return cmp.Compare(a.attached, b.attached) }) // as they lie in memory
	l.skims = !s.Config.Dev
	l.has = func(set objectSet) bool { return listed[T](s, set) }
	l.visit = func(ctx context.Context, o *Object, dt time.Duration) error {
		t, _ := do.As[T](o.Instance.Target())
		return fn(ctx, t, dt)
	}
	i := slices.IndexFunc(s.spreads, func(sp *spread) bool { return sp.period == l.period })
	if i < 0 {
		i, s.spreads = len(s.spreads), append(s.spreads, &spread{ticker: s.newTicker(l.name, period)})
		s.spreads[i].schedule()
	}
	s.spreads[i].loops = append(s.spreads[i].loops, l)
	s.beginTimer(l.timer, 0)
	return l.timer
}

// enter is told of each new Go object.
func (sp *spread) enter(o *Object) {
	for _, l := range sp.loops {
		if l.has(sp.s.byType[o.Instance.GoType()]) {
			l.loose = append(l.loose, o)
		}
	}
}

func (sp *spread) parts() int { return len(sp.bounds) + 1 }

// due returns when the next part is to run.
func (sp *spread) due() int64 {
	return sp.last + sp.period*int64(cmp.Or(sp.next, sp.parts()))/int64(sp.parts())
}

func (sp *spread) schedule() {
	s := sp.s
	t := s.Timers.Add(max(sp.due(), s.Now()+1), 0, func() {
		a := sp.newHandler(nil)
		a.Task = func(ctx context.Context) error { sp.run(ctx, a); return nil }
		s.Spawn(a)
	})
	t.Yields, t.Patience = s.Config.Writing, sp.period
}

// run runs the parts that are due, up to the end of the period.
func (sp *spread) run(ctx context.Context, a *Handler) {
	s := sp.s
	if sp.next == 0 {
		sp.loops = slices.DeleteFunc(sp.loops, func(l *tickLoop) bool { return l.timer.stopped })
		if len(sp.loops) == 0 {
			s.spreads = slices.DeleteFunc(s.spreads, func(x *spread) bool { return x == sp })
			return
		}
		sp.dt = sp.begin()
		sp.arrange()
	}
	s.strays.skimmed++
	for more := true; more; more = sp.next != 0 && sp.due() <= s.Now() {
		if n := sp.parts(); (n > 1 || sp.large) && sp.period <= gatheredMost {
			s.Phase = wire.Phase{Part: uint8(sp.next), Parts: uint8(n), Step: uint32(sp.period / int64(n))}
		}
		if slices.ContainsFunc(sp.loops, func(l *tickLoop) bool { return l.takes }) {
			step := sp.period / int64(sp.parts())
			s.announceDue(sp.last+step*int64(sp.next), step)
		}
		for _, l := range sp.loops {
			sp.runPart(ctx, a, l)
		}
		sp.next = (sp.next + 1) % sp.parts()
	}
	s.Phase, a.Object, a.used, a.visit = wire.Phase{}, nil, nil, false
	sp.schedule()
}

func (sp *spread) runPart(ctx context.Context, a *Handler, l *tickLoop) {
	s, list, n := sp.s, l.parts[sp.next], 0
	a.tick = l.ticker
	l.due = sp.last + sp.period*int64(sp.next)/int64(sp.parts())
	paused := sp.s.transits.of(l.timer.object) != nil
	for i, o := range list {
		if i%prefetched == 0 {
			sp.loaded += prefetch(list[i:min(i+prefetched, len(list))])
		}
		goesOn := !paused && !l.timer.stopped && !l.timer.orphaned() && !s.Scheduler.Closed.Load()
		goesOn = goesOn && l.timer.suspended == 0 && !o.ungenerated && o.fullBacklog() == nil
		if goesOn && o.Runs && (len(s.Zones.byParent) == 0 || s.Zones.Awake(o.At)) && o.findable() && !o.isDeleting() {
			a.beginVisit(o)
			a.endVisit(s.guarded(func() error { return l.visit(ctx, o, sp.dt) }))
		}
		switch {
		case o.Gone:
		case sp.next > 0 && before(&o.At, &sp.bounds[sp.next-1]), sp.next < len(sp.bounds) && !before(&o.At, &sp.bounds[sp.next]):
			l.loose = append(l.loose, o)
		default:
			list[n], n = o, n+1
		}
	}
	l.parts[sp.next] = slices.Delete(list, n, len(list))
}

// before is do.Location.Compare, but faster for the zones of one parent.
func before(a, b *do.Location) bool {
	if a.Parent == b.Parent {
		return a.Zone < b.Zone
	}
	return a.Compare(*b) < 0
}

// prefetch reads what the visits of some objects will. In so short a loop the processor waits for the memory of all at once.
func prefetch(list []*Object) (sum byte) {
	for _, o := range list {
		if o.Instance != nil {
			sum += byte(o.At.Zone) + o.Instance.Prefetch()
		}
	}
	return sum
}

// arrange gives the loose objects their parts. From time to time it draws the bounds anew, if the parts have become uneven.
func (sp *spread) arrange() {
	total, most := 0, 0
	for part := range sp.parts() {
		n := 0
		for _, l := range sp.loops {
			n += len(l.parts[part])
		}
		total, most = total+n, max(most, n)
	}
	want := sp.partsFor(total)
	sp.large = want > 1
	if sp.s.Now()-sp.balanced >= balanceEvery && (want != sp.parts() && want != sp.parts()-1 || most > total/want*3/2) {
		sp.balanced = sp.s.Now()
		sp.balance(want)
	}
	for _, l := range sp.loops {
		for _, o := range l.loose {
			part, at := slices.BinarySearchFunc(sp.bounds, o.At, do.Location.Compare)
			if at {
				part++
			}
			l.parts[part] = append(l.parts[part], o)
		}
		l.loose = nil
	}
}

// partsFor returns how many parts so many objects should have. Each part costs CPU time, because it wakes the State and
// the agents, and each one shortens the latency by less than the one before.
func (sp *spread) partsFor(objects int) int {
	parts := objects / sp.partLeast()
	if objects >= spreadLeast {
		parts = max(parts, 2)
	}
	return max(1, min(parts, partsMost, int(sp.period/stepLeast)))
}

func (sp *spread) partLeast() int { return cmp.Or(sp.s.Config.PartLeast, partLeast) }

// joinCells gives the first cell of a small grid the weights of all, so that no part begins among them. Players see
// across the border of two parts, and their output waits for the later one. If the parts are few, that wait is longer
// than one burst.
func (sp *spread) joinCells(parent do.ID, weights map[do.Zone]int) {
	grid, isGrid := sp.s.GridBelow(parent)
	if !isGrid {
		return
	}

	objects := 0
	for zone, n := range weights {
		if grid.Contains(zone) {
			objects += n
		}
	}

	if objects > 0 && objects < gridParts*sp.partLeast() {
		maps.DeleteFunc(weights, func(zone do.Zone, _ int) bool { return grid.Contains(zone) })
		weights[grid.Start] = objects
	}
}

// balance divides the zones into at most so many parts with about as many objects each.
func (sp *spread) balance(parts int) {
	weights, total := map[do.Location]int{}, 0
	for parent, types := range sp.s.places {
		byZone := map[do.Zone]int{}
		for t, zones := range types {
			if slices.ContainsFunc(sp.loops, func(l *tickLoop) bool { return l.has(sp.s.byType[t]) }) {
				for zone, set := range zones {
					byZone[zone] += len(set)
					total += len(set)
				}
			}
		}

		sp.joinCells(parent, byZone)
		for zone, n := range byZone {
			weights[do.Location{Parent: parent, Zone: zone}] = n
		}
	}

	old, sum := sp.bounds, 0
	sp.bounds = nil
	for _, at := range slices.SortedFunc(maps.Keys(weights), do.Location.Compare) {
		if (sum+weights[at]/2)*parts >= total*sp.parts() && sp.parts() < parts && sum > 0 {
			sp.bounds = append(sp.bounds, at)
		}
		sum += weights[at]
	}
	for _, l := range sp.loops {
		for part := 0; part < partsMost && !slices.Equal(old, sp.bounds); part++ {
			l.loose, l.parts[part] = append(l.loose, l.parts[part]...), nil
		}
	}
}
