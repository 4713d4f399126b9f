package history

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

const (
	// healthTime is how long AIs have for their reports.
	healthTime = time.Second
	// strangerTime is how long AIs without objects have, since nothing says that they exist.
	strangerTime = 150 * time.Millisecond
)

// healthAsker asks all AI processes at once. It is not on the Bus, which expects one answer to a request.
type healthAsker struct {
	mu sync.Mutex // held during a round
	// Guarded by mu.
	ended time.Time // of the last round
	last  map[do.ID]*wire.Health
}

// health returns the reports of the AIs. It waits longer for the expected ones, and for those that answered last time.
func (s *Service) health(ctx context.Context, expected map[do.ID]*api.AIProcess) map[do.ID]*wire.Health {
	h, asked := &s.watching.health, time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ended.After(asked) { // the round of another request
		return h.last
	}
	// It joins for one round, or a late report would age in its inbox, and look like overload.
	p, self, subscribed := s.Director.Join("admin-health"), do.AI(admin.NewID(0)), false
	defer p.Leave()
	send := func(to do.Channel, body wire.Body) {
		p.Route([]wire.Message{{To: []do.Channel{to}, From: self, Body: body}})
	}
	send(do.Control(do.RoleDirector), &wire.AddChannels{Context: 1, Channels: []do.Channel{self}})
	reports, missing := map[do.ID]*wire.Health{}, map[do.ID]bool{}
	for id := range expected {
		missing[id] = true
	}
	for id := range h.last {
		missing[id] = true
	}
	for began, batch := time.Now(), []wire.Message(nil); ; p.Inbox().Worked() {
		patience := healthTime
		if subscribed && len(missing) == 0 {
			patience = strangerTime
		}
		limited, cancel := context.WithDeadline(ctx, began.Add(patience))
		got, err := p.Inbox().Wait(limited, &batch)
		if cancel(); err != nil {
			h.last, h.ended = reports, time.Now()
			return reports
		}
		for _, m := range got {
			switch b := m.Body.(type) {
			case *wire.ChannelsAdded:
				subscribed, began = true, time.Now()
				send(wire.HealthChannel(), &wire.AskHealth{})
			case *wire.Health:
				reports[m.From.ID] = b
				delete(missing, m.From.ID)
			}
		}
	}
}

func (s *Service) ais(r *admin.Request) (any, error) {
	answers, silent := censusQuestion.AskAll(r, struct{}{})
	all := map[do.ID]*api.AIProcess{}
	find := func(id do.ID) *api.AIProcess {
		if all[id] == nil {
			all[id] = &api.AIProcess{ID: id.String()}
		}
		return all[id]
	}
	for _, a := range answers {
		for _, run := range a.Value.Runs {
			p := find(run.AI)
			i := slices.IndexFunc(p.Classes, func(c api.ClassCount) bool { return c.Class == run.Class })
			if i < 0 {
				i, p.Classes = len(p.Classes), append(p.Classes, api.ClassCount{Class: run.Class})
			}
			p.Classes[i].Objects += run.Objects
			p.Objects += run.Objects
		}
	}
	schema, _ := s.Schema(r.Context()) // without it, the texts of panics are left out
	reports := s.health(r.Context(), all)
	var programs []wire.Program
	for _, h := range reports {
		programs = append(programs, h.Program)
	}
	for id, h := range reports {
		p := find(id)
		p.Build, p.Schema, p.Newest = h.Program.Build, h.Program.Schema, h.Program.NewestAmong(programs)
		p.Name, p.Report = h.Name, reportOf(h, r.Operator.Role, schema)
	}
	list := api.AIs{AIs: []api.AIProcess{}, Silent: silent}
	for _, p := range all {
		p.Classes = greatest(p.Classes, math.MaxInt, func(a, b api.ClassCount) int {
			return cmp.Or(cmp.Compare(a.Objects, b.Objects), cmp.Compare(b.Class, a.Class))
		})
		list.AIs = append(list.AIs, *p)
	}
	slices.SortFunc(list.AIs, func(a, b api.AIProcess) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return list, nil
}

func reportOf(h *wire.Health, role api.Role, schema *do.Schema) *api.AIReport {
	r := &api.AIReport{Ticks: h.Ticks, LateTicks: h.LateTicks, Panics: h.Panics, Faults: []api.AIPanic{}}
	for _, x := range h.Slow {
		r.Slow = append(r.Slow, api.SlowHandler{
			Handler: x.Handler, Class: x.Class, Object: admin.UnlessZero(x.DO), Count: x.Count,
			Longest: float64(x.Took) / 1e6, Last: time.Unix(0, x.Unix),
		})
	}
	r.Slow = greatest(r.Slow, math.MaxInt, func(a, b api.SlowHandler) int { return cmp.Compare(a.Longest, b.Longest) })

	for _, x := range h.Retries {
		r.Retries = append(r.Retries, api.AIRetries(x))
	}
	slices.SortStableFunc(r.Retries, func(a, b api.AIRetries) int { return cmp.Compare(b.Count, a.Count) })

	for _, x := range slices.Backward(h.Panicked) {
		r.Faults = append(r.Faults, api.AIPanic{
			Time: time.Unix(0, x.Unix), Handler: x.Handler, Class: x.Class, Object: admin.UnlessZero(x.DO),
			Error: admin.PanicText(role, schema, x),
		})
	}
	return r
}

// flow is the traffic of a field in a location, per second.
type flow struct {
	flowKey
	Updates float64 `json:"updates"`
	Bytes   float64 `json:"bytes"`
}

type flowKey struct {
	At        do.Location `json:"at"`
	Class     string      `json:"class"`
	Field     string      `json:"field"`
	Broadcast bool        `json:"broadcast"`
}

// daemonTraffic is what the States of a daemon send, and which zones its sessions watch. These are mostly the zones of other daemons.
type daemonTraffic struct {
	Seconds  float64     `json:"seconds"`
	Flows    []flow      `json:"flows"`
	Watchers []zoneCount `json:"watchers"` // Objects counts sessions
}

var trafficQuestion = admin.Question[struct{}, daemonTraffic]{Name: "traffic"}

func (s *Service) answerTraffic(ctx context.Context, _ api.Role, _ struct{}) (t daemonTraffic, err error) {
	counted, length := s.watching.Traffic(ctx)
	t.Seconds = length.Seconds()
	flows := map[flowKey]flow{}
	for _, c := range counted {
		key := flowKey{c.Location, c.Class.Name(), c.Field.Name, c.Field.Keywords.Audience().Any(fields.Views)}
		f := flows[key]
		flows[key] = flow{key, f.Updates + float64(c.Values)/t.Seconds, f.Bytes + float64(c.Bytes)/t.Seconds}
	}
	t.Flows = slices.Collect(maps.Values(flows))
	watchers := map[do.Location]int{}
	for _, a := range s.Agents {
		if err := a.CountWatchers(ctx, watchers); err != nil {
			return t, err
		}
	}
	for at, n := range watchers {
		t.Watchers = append(t.Watchers, zoneCount{At: at, Objects: n})
	}
	return t, nil
}

// worldTraffic is the traffic of all daemons.
type worldTraffic struct {
	seconds  float64
	flows    []flow
	watchers map[do.Location]int
	silent   []api.Silent
}

func traffic(r *admin.Request) worldTraffic {
	answers, silent := trafficQuestion.AskAll(r, struct{}{})
	t := worldTraffic{watchers: map[do.Location]int{}, silent: silent}
	for i, a := range answers {
		if t.flows = append(t.flows, a.Value.Flows...); i == 0 || a.Value.Seconds < t.seconds {
			t.seconds = a.Value.Seconds
		}
		for _, w := range a.Value.Watchers {
			t.watchers[w.At] += w.Objects
		}
	}
	return t
}

func (s *Service) costs(r *admin.Request) (any, error) {
	limit, err := r.Int("limit", 10, 1, 1000)
	if err != nil {
		return nil, err
	}
	t := traffic(r)
	byField, byZone := map[[2]string]api.Cost{}, map[do.Location]api.Cost{}
	for _, f := range t.flows {
		add := func(c api.Cost) api.Cost {
			if c.Updates, c.Bytes = c.Updates+f.Updates, c.Bytes+f.Bytes; f.Broadcast {
				c.Delivered += f.Bytes * float64(t.watchers[f.At])
			}
			return c
		}
		name := [2]string{f.Class, f.Field}
		if byField[name] = add(byField[name]); !f.At.IsZero() {
			byZone[f.At] = add(byZone[f.At])
		}
	}
	c := api.Costs{Seconds: t.seconds, Silent: t.silent}
	for name, cost := range byField {
		c.Fields = append(c.Fields, api.FieldCost{Class: name[0], Field: name[1], Cost: cost})
	}
	for at, cost := range byZone {
		c.Zones = append(c.Zones, api.ZoneCost{Parent: at.Parent.String(), Zone: uint32(at.Zone), Watchers: t.watchers[at], Cost: cost})
	}
	compare := func(a, b api.Cost) int {
		return cmp.Or(cmp.Compare(a.Delivered, b.Delivered), cmp.Compare(a.Bytes, b.Bytes))
	}
	c.Fields = greatest(c.Fields, limit, func(a, b api.FieldCost) int {
		return cmp.Or(compare(a.Cost, b.Cost), cmp.Compare(b.Class+b.Field, a.Class+a.Field))
	})
	c.Zones = greatest(c.Zones, limit, func(a, b api.ZoneCost) int {
		return cmp.Or(compare(a.Cost, b.Cost), cmp.Compare(b.Parent, a.Parent), cmp.Compare(b.Zone, a.Zone))
	})
	if len(c.Zones) == 0 {
		return c, nil
	}
	answers, _ := censusQuestion.AskAll(r, struct{}{}) // only for the names
	parents := map[string]*api.Container{}
	for _, a := range answers {
		for i, parent := range a.Value.Containers {
			parents[parent.ID] = &a.Value.Containers[i]
		}
	}
	for i, z := range c.Zones {
		if p := parents[z.Parent]; p != nil {
			c.Zones[i].Class, c.Zones[i].Name = p.Class, p.Name
		}
	}
	return c, nil
}
