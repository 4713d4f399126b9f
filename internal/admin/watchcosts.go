package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/api"
)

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

var trafficQuestion = Question[struct{}, daemonTraffic]{"traffic", (*Server).answerTraffic}

func (s *Server) answerTraffic(ctx context.Context, _ api.Role, _ struct{}) (t daemonTraffic, err error) {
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

func (r *Request) traffic() worldTraffic {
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

func (s *Server) costs(r *Request) (any, error) {
	limit, err := r.Int("limit", 10, 1, 1000)
	if err != nil {
		return nil, err
	}
	t := r.traffic()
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
