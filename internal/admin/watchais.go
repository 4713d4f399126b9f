package admin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/wire"
)

const (
	// healthTime is how long AIs have for their reports. Those of older releases never send one.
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
func (s *Server) health(ctx context.Context, expected map[do.ID]*api.AIProcess) map[do.ID]*wire.Health {
	h, asked := &s.watching.health, time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ended.After(asked) { // the round of another request
		return h.last
	}
	// It joins for one round, or a late report would age in its inbox, and look like overload.
	p, self, subscribed := s.Director.Join("admin-health"), do.AI(newID(0)), false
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

func (s *Server) ais(r *Request) (any, error) {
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
			Handler: x.Handler, Class: x.Class, Object: unlessZero(x.DO), Count: x.Count, Longest: float64(x.Took) / 1e6, Last: time.Unix(0, x.Unix),
		})
	}
	r.Slow = greatest(r.Slow, math.MaxInt, func(a, b api.SlowHandler) int { return cmp.Compare(a.Longest, b.Longest) })
	for _, x := range slices.Backward(h.Panicked) {
		r.Faults = append(r.Faults, api.AIPanic{
			Time: time.Unix(0, x.Unix), Handler: x.Handler, Class: x.Class, Object: unlessZero(x.DO), Error: panicText(role, schema, x),
		})
	}
	return r
}
