package history

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const (
	maxContainers = 5000
	maxMapZones   = 20000 // of one container
)

// census is what one walk over the objects of a daemon finds.
type census struct {
	Objects    int             `json:"objects"`
	Containers []api.Container `json:"containers"` // without their zones
	Zones      []zoneCount     `json:"zones"`
	Runs       []runCount      `json:"runs"`
}

type zoneCount struct {
	At      do.Location    `json:"at"`
	Objects int            `json:"objects"`
	Owned   int            `json:"owned"`
	Phase   wire.ZonePhase `json:"phase,omitempty"` // only from the parent's daemon
	Held    bool           `json:"held,omitempty"`

	Why wire.WakeReasons `json:"why,omitempty"`
}

// runCount is how many objects of a class an AI runs.
type runCount struct {
	AI      do.ID  `json:"ai"`
	Class   string `json:"class"`
	Objects int    `json:"objects"`
}

// container is a copy of an object that has children or declares zones.
type container struct {
	watch.Dot
	grid, edges []byte
}

// lastCensus is shared by all who ask, and is used for 50 times as long as the States were busy with it. So the map takes at most 2 % of
// their time, however large the world is and however many operators look at it.
type lastCensus struct {
	mu sync.Mutex
	// Guarded by mu.
	until      time.Time
	counts     census
	containers []container
}

var censusQuestion = admin.Question[struct{}, census]{Name: "census"}

func (s *Service) answerCensus(ctx context.Context, role api.Role, _ struct{}) (census, error) {
	last := &s.watching.census
	last.mu.Lock()
	defer last.mu.Unlock()
	if time.Now().After(last.until) {
		if err := last.take(ctx, s.StateServers()); err != nil {
			return census{}, err
		}
	}
	c, l := last.counts, s.lens(ctx, role)
	for i := range last.containers {
		c.Containers = append(c.Containers, l.container(&last.containers[i]))
	}
	return c, nil
}

func (last *lastCensus) take(ctx context.Context, servers []*stateserver.Server) error {
	type run struct {
		ai    do.ID
		class *do.Class
	}
	var c census
	var containers []container
	zones, runs := make(map[do.Location]zoneCount, len(last.counts.Zones)), map[run]int{}
	all := (*stateserver.State).Objects
	busy, err := watch.Scan(ctx, servers, all, func(s *stateserver.State, o stateserver.Object) {
		class := o.Class()
		c.Objects++
		runs[run{o.AI().ID, class}]++
		if at := o.Location(); !at.IsZero() {
			z := zones[at]
			if z.At, z.Objects = at, z.Objects+1; o.Owner().Kind == do.KindSession {
				z.Owned++
			}
			zones[at] = z
		}
		if class.Traits().Paged != 0 {
			for state, held := range s.Zones(o.ID()) {
				z := zones[state.At]
				z.At, z.Phase, z.Held = state.At, state.Phase, held
				z.Why = s.WakeReasons(z.At)
				zones[z.At] = z
			}
		}
		if class.Marks().Any(fields.Grid|fields.Edges) || class.Traits().Paged != 0 || s.HasChildren(o.ID()) {
			containers = append(containers, container{watch.PresentDot(o), slices.Clone(o.Value(class.Marked(fields.Grid))), slices.Clone(o.Value(class.Marked(fields.Edges)))})
		}
	})
	if err != nil {
		return err
	}
	c.Zones = slices.Collect(maps.Values(zones))
	for r, n := range runs {
		if !r.ai.IsZero() {
			c.Runs = append(c.Runs, runCount{r.ai, r.class.Name(), n})
		}
	}
	last.counts, last.containers, last.until = c, containers, time.Now().Add(min(50*busy, 10*time.Second))
	return nil
}

func (l *lens) container(c *container) api.Container {
	shown := api.Container{
		ID: c.ID.String(), Class: c.Class.Name(), Name: l.name(&c.Dot), Parent: admin.UnlessZero(c.Location.Parent),
		Zone:  uint32(c.Location.Zone),
		Doors: []api.MapDoor{}, Paged: c.Class.Traits().Paged != 0,
	}
	g, _ := fieldset.ParseGrid(c.grid) // zero if there is none
	if g.Cols > 0 && l.hides(c.Class, c.Class.Marked(fields.Grid)) == "" {
		shown.Grid = &api.MapGrid{Start: uint32(g.Start), Cols: g.Cols, Rows: g.Rows, Cell: g.Cell, Radius: g.Radius}
	}
	edges, _ := fieldset.ParseEdges(c.edges)
	if len(edges) > 0 && l.hides(c.Class, c.Class.Marked(fields.Edges)) == "" {
		for _, e := range edges {
			shown.Doors = append(shown.Doors, api.MapDoor{Name: e.Name, From: uint32(e.From), Parent: e.To.Parent.String(), Zone: uint32(e.To.Zone), See: e.See})
		}
	}
	return shown
}

// zonesByReason returns why the listed zones of a container are awake.
func zonesByReason(c *api.Container, reasons map[do.Location]wire.WakeReasons) map[string][]uint32 {
	parent, err := do.ParseID(c.ID)
	if err != nil || !c.Paged {
		return nil
	}

	zones := map[string][]uint32{}
	for _, z := range c.Zones {
		why := reasons[do.Location{Parent: parent, Zone: do.Zone(z.Zone)}]
		for name := range strings.FieldsSeq(why.String()) {
			zones[name] = append(zones[name], z.Zone)
		}
	}
	return zones
}

func (s *Service) worldMap(r *admin.Request) (any, error) {
	m := api.WorldMap{Time: s.Director.Now(), Containers: []api.Container{}}
	var t worldTraffic
	var measuring sync.WaitGroup
	measuring.Go(func() { t = traffic(r) })
	answers, silent := censusQuestion.AskAll(r, struct{}{})
	measuring.Wait()
	m.Silent = silent
	containers, zones := map[string]*api.Container{}, map[do.Location]*api.MapZone{}
	reasons := map[do.Location]wire.WakeReasons{}
	zone := func(at do.Location) *api.MapZone {
		if zones[at] == nil {
			zones[at] = &api.MapZone{Zone: uint32(at.Zone), Watchers: t.watchers[at]}
		}
		return zones[at]
	}
	for _, a := range answers {
		m.Objects += a.Value.Objects
		for i, c := range a.Value.Containers {
			containers[c.ID] = &a.Value.Containers[i]
		}
		for _, count := range a.Value.Zones {
			z := zone(count.At)
			z.Objects, z.Owned = z.Objects+count.Objects, z.Owned+count.Owned
			if count.Phase != 0 {
				z.Phase, z.Held = count.Phase.String(), count.Held
				reasons[count.At] = count.Why
			}
		}
	}
	for _, f := range t.flows {
		if !f.At.IsZero() {
			z := zone(f.At)
			z.Updates, z.Bytes = z.Updates+f.Updates, z.Bytes+f.Bytes
		}
	}
	for at, z := range zones {
		id := at.Parent.String()
		c := containers[id]
		if c == nil && z.Objects == 0 { // it is gone, and only its traffic is left
			continue
		}
		if c == nil {
			c = &api.Container{ID: id, Doors: []api.MapDoor{}}
			containers[id] = c
		}
		c.Zones, c.Objects = append(c.Zones, *z), c.Objects+z.Objects
	}
	for _, c := range containers {
		c.Zones = greatest(c.Zones, maxMapZones, func(a, b api.MapZone) int { return cmp.Compare(a.Objects, b.Objects) })
		slices.SortFunc(c.Zones, func(a, b api.MapZone) int { return cmp.Compare(a.Zone, b.Zone) })
		c.Reasons = zonesByReason(c, reasons)
		m.Containers = append(m.Containers, *c)
	}
	m.Containers = greatest(m.Containers, maxContainers, func(a, b api.Container) int {
		return cmp.Or(cmp.Compare(a.Objects, b.Objects), cmp.Compare(b.ID, a.ID))
	})
	m.Truncated = len(containers) - len(m.Containers)
	slices.SortFunc(m.Containers, func(a, b api.Container) int { return cmp.Compare(a.ID, b.ID) })
	return m, nil
}

// greatest sorts a list in descending order, and returns its first n elements. The result is not nil.
func greatest[T any](list []T, n int, compare func(a, b T) int) []T {
	if list == nil {
		return []T{}
	}
	slices.SortFunc(list, func(a, b T) int { return compare(b, a) })
	return list[:min(n, len(list))]
}

// dotsQuery asks for the children of a parent.
type dotsQuery struct {
	Where watch.Filter `json:"where"`       // Parent and Zone
	At    time.Time    `json:"at,omitzero"` // zero: now
	Limit int          `json:"limit"`
}

type dots struct {
	Total  int             `json:"total"`
	Now    []api.MapObject `json:"now"`
	Past   []pastDot       `json:"past"`
	Oldest time.Time       `json:"oldest"`
}

// pastDot is an object before its first change after the time of the query, of those that concern the parent.
type pastDot struct {
	Stamp  watch.Stamp   `json:"stamp"`
	Object api.MapObject `json:"object"`
	There  bool          `json:"there"`
}

var dotsQuestion = admin.Question[dotsQuery, dots]{Name: "dots"}

func (s *Service) answerDots(ctx context.Context, role api.Role, q dotsQuery) (a dots, err error) {
	w, l := s.watching.Watch, s.lens(ctx, role)
	describe := watch.PresentDot
	if !q.At.IsZero() {
		describe, q.Limit = watch.PastDot, math.MaxInt // the limit applies to what is left in the end
	}
	const chunk = 1024 // so that no State waits while a long list is copied
	var found [][]watch.Dot
	children := func(s *stateserver.State) iter.Seq[stateserver.Object] { return s.Children(q.Where.Parent) }
	_, err = watch.Scan(ctx, s.StateServers(), children, func(_ *stateserver.State, o stateserver.Object) {
		if !q.Where.Covers(o.Location()) {
			return
		}
		if a.Total++; a.Total%chunk == 1 {
			found = append(found, make([]watch.Dot, 0, chunk))
		}
		found[len(found)-1] = append(found[len(found)-1], describe(o))
	})
	if err != nil {
		return a, err
	}
	all := make([]*watch.Dot, 0, a.Total)
	for _, list := range found {
		for i := range list {
			all = append(all, &list[i])
		}
	}
	if len(all) > q.Limit {
		all = greatest(all, q.Limit, func(a, b *watch.Dot) int {
			return cmp.Or(compareBools(a.Owner.Kind == do.KindSession, b.Owner.Kind == do.KindSession), b.ID.Compare(a.ID))
		})
	}
	a.Now = make([]api.MapObject, len(all))
	for i, d := range all {
		a.Now[i] = l.dot(d)
	}
	if q.At.IsZero() {
		return a, nil
	}
	// The history is read after the objects, so that it has every change that they have.
	changes, oldest := w.Changes()
	seen := map[do.ID]bool{}
	for c := range changes {
		if c.Stamp.Unix > q.At.UnixNano() && !seen[c.ID] && q.Where.Matches(c) {
			seen[c.ID] = true
			a.Past = append(a.Past, pastDot{c.Stamp, l.dot(&c.Dot), !c.Kind.Begins() && q.Where.Covers(c.Location)})
		}
	}
	a.Oldest = oldest
	return a, nil
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func (l *lens) dot(d *watch.Dot) api.MapObject {
	o := api.MapObject{ID: d.ID.String(), Class: d.Class.Name(), Name: l.name(d), Zone: uint32(d.Location.Zone)}
	if d.Placed && l.label(d.Class).position {
		o.X, o.Y = &d.X, &d.Y
	}
	if d.Owner.Kind == do.KindSession {
		o.Owner = d.Owner.ID.String()
	}
	return o
}

func (s *Service) mapObjects(r *admin.Request) (any, error) {
	var q dotsQuery
	var err error
	if q.Where.Parent, err = r.ID("parent"); err != nil {
		return nil, err
	}
	if q.Limit, err = r.Int("limit", 10000, 1, 100000); err != nil {
		return nil, err
	}
	if r.Param("zone") != "" {
		zone, err := r.Int("zone", 0, 0, min(math.MaxInt, math.MaxUint32))
		if err != nil {
			return nil, err
		}
		q.Where.Zone = new(do.Zone(zone))
	}
	if q.At, err = parseMoment(r, "at"); err != nil {
		return nil, err
	}
	if !q.At.IsZero() && !s.watching.HasHistory() {
		return nil, errNoHistory
	}
	answers, silent := dotsQuestion.AskAll(r, q)
	m := api.MapObjects{Time: cmp.Or(q.At, s.Director.Now()), Parent: q.Where.Parent.String(), Silent: silent}
	first := map[string]pastDot{}
	var oldest time.Time
	for _, a := range answers {
		m.Total, m.Objects, oldest = m.Total+a.Value.Total, append(m.Objects, a.Value.Now...), later(oldest, a.Value.Oldest)
		for _, p := range a.Value.Past {
			if other, ok := first[p.Object.ID]; !ok || p.Stamp.Compare(other.Stamp) < 0 {
				first[p.Object.ID] = p
			}
		}
	}
	if !q.At.IsZero() {
		if q.At.Before(oldest) {
			return nil, errTooOld(oldest)
		}
		m.Objects = slices.DeleteFunc(m.Objects, func(o api.MapObject) bool { _, changed := first[o.ID]; return changed })
		for _, p := range first {
			if p.There {
				m.Objects = append(m.Objects, p.Object)
			}
		}
		m.Total = len(m.Objects)
	}
	m.Objects = greatest(m.Objects, q.Limit, func(a, b api.MapObject) int {
		return cmp.Or(compareBools(a.Owner != "", b.Owner != ""), cmp.Compare(b.ID, a.ID))
	})
	return m, nil
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
