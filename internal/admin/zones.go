package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/tending"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

func (s *Server) zoneSubject() Subject {
	return Subject{Title: "Tending the map", Routes: []Route{
		{
			Method: "GET", Path: "/zones/{parent}", Role: api.RoleViewer, Handle: s.storedZones,
			Summary: "A page of the stored zones of a paged parent, with whether they have changed.",
		},
		{
			Method: "POST", Path: "/zones/{parent}/prune", Role: api.RoleDeveloper,
			Handle:  func(r *Request) (any, error) { return r.tendZones("zones prune", tending.Prune) },
			Summary: "Remove zones that have not changed since they were generated.",
		},
		{
			Method: "POST", Path: "/zones/{parent}/reset", Role: api.RoleDeveloper,
			Handle:  func(r *Request) (any, error) { return r.tendZones("zones reset", tending.Reset) },
			Summary: "Remove the things in some zones, which are then generated anew.",
		},
	}}
}

// pagedParent returns the parent that the path names. after is the cursor of the request.
func (r *Request) pagedParent(ctx context.Context, bus *Bus, after string) (*tending.Map, error) {
	parent, err := r.ID("parent")
	if err != nil {
		return nil, err
	}
	if uint16(parent.Partition()) > r.Server.Partitions { // no State would answer
		return nil, Errorf(http.StatusNotFound, "there is no object %s", parent)
	}

	return &tending.Map{
		Parent:   parent,
		CaughtUp: after != "",
		Schema:   func() (*do.Schema, error) { return r.Server.Schema(ctx) },
		Ask: func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
			ctx, cancel := context.WithTimeout(ctx, RequestTime)
			defer cancel()
			return bus.Ask(ctx, to, build)
		},
		Sleep: func(d time.Duration) error {
			sleep.For(ctx, d)
			return ctx.Err()
		},
	}, nil
}

func (s *Server) storedZones(r *Request) (any, error) {
	ctx, cancel := context.WithTimeout(s.ctx, api.TendingTime)
	defer cancel()
	m, err := r.pagedParent(ctx, s.Bus, r.Param("after"))
	if err != nil {
		return nil, err
	}

	zones, next, err := m.Next(r.Param("after"))
	if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Code == wire.CodeDenied {
		return api.StoredZones{Zones: []api.StoredZone{}, Note: refusal.Text}, nil
	}
	if err != nil {
		return nil, err
	}
	described, err := m.Describe(zones)
	if err != nil {
		return nil, err
	}

	page := api.StoredZones{Next: next}
	for _, z := range described {
		page.Zones = append(page.Zones, api.StoredZone{
			Zone: z.Zone, Things: z.Things, Generated: z.Generated, Changed: z.Changed, Phase: z.Phase.String(),
		})
	}
	return page, nil
}

// tendZones resets or prunes a page of zones. It goes on if the operator hangs up, so that no zone is left half empty.
func (r *Request) tendZones(action string, mode tending.Mode) (any, error) {
	var asked api.TendRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if len(asked.Zones) > tending.PageZones || (len(asked.Zones) == 0 && mode != tending.Prune) {
		return nil, Errorf(http.StatusBadRequest, "zones: name 1 to %d zones", tending.PageZones)
	}

	ctx, cancel := context.WithTimeout(r.Server.ctx, api.TendingTime)
	defer cancel()
	m, err := r.pagedParent(ctx, r.Bus(), asked.After)
	if err != nil {
		return nil, err
	}

	page := api.TendedZones{DryRun: asked.DryRun}
	if len(asked.Zones) == 0 {
		asked.Zones, page.Next, err = m.Next(asked.After)
		if err != nil {
			return nil, err
		}
	}

	tend := func(c *Change) error {
		outcomes, err := m.Tend(asked.Zones, mode, asked.DryRun)
		touched := []do.Zone{}
		for _, o := range outcomes {
			z := api.TendedZone{Zone: o.Zone, Spared: string(o.Spared), Removed: o.Removed, Kept: o.Kept}
			if o.Empty { // a mistyped number must not look like a success
				z.Spared = "empty"
			}
			page.Zones = append(page.Zones, z)
			if z.Spared == "" || o.Removed > 0 {
				touched = append(touched, o.Zone)
			}
		}

		if err == nil && len(touched) == 0 && !asked.DryRun && len(asked.Zones) > 0 {
			return Unchanged("all zones were spared or empty")
		}
		if err == nil {
			c.New = touched
		} else if len(touched) > 0 && !asked.DryRun {
			err = fmt.Errorf("%w: only some zones were done: %w", wire.CodeUnknown, err)
		}
		return err
	}
	if asked.DryRun || len(asked.Zones) == 0 {
		err = tend(new(Change))
	} else {
		err = r.Audit(Change{Action: action, Target: m.Parent.String(), New: asked.Zones}, tend)
	}
	return page, err
}
