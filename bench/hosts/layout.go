//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/bench/realms"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
)

// layout says where the cluster has placed its work.
type layout struct {
	owner, standby *host
	maps           []*host // by the number of the map
}

func (l layout) mapsOn(h *host) (n int) {
	for _, runs := range l.maps {
		if runs == h {
			n++
		}
	}
	return n
}

func (l layout) equal(o layout) bool {
	return l.owner == o.owner && l.standby == o.standby && slices.Equal(l.maps, o.maps)
}

// layout fails unless the shard has a standby, and each map is running.
func (c *cluster) layout(ctx context.Context) (l layout, err error) {
	alive := slices.IndexFunc(c.all, func(h *host) bool { return !h.process.Ended() })
	s, err := c.all[max(0, alive)].status(ctx)
	if err != nil {
		return l, err
	}

	hosts := map[do.ID]*host{}
	for _, d := range s.Daemons {
		for _, h := range c.all {
			if h.name == d.Name && !h.process.Ended() {
				hosts[d.ID] = h
			}
		}
	}

	if len(s.Shards) > 0 {
		l.owner = hosts[s.Shards[0].Owner]
		l.standby = hosts[s.Shards[0].Standby]
	}
	if l.owner == nil || l.standby == nil {
		return l, errors.New("the shard lacks an owner or a standby")
	}

	for number := range c.crowd.World.Maps {
		i := slices.IndexFunc(s.AIRoles, func(r daemon.AIRole) bool {
			return r.Role == realms.Role(number) && r.Active != nil && hosts[r.Active.ID] != nil
		})
		if i < 0 {
			return l, fmt.Errorf("no host runs map %d", number)
		}
		l.maps = append(l.maps, hosts[s.AIRoles[i].Active.ID])
	}
	return l, nil
}

// followed returns how many sessions have followed their maps to the daemons that answer, since these started.
func (c *cluster) followed(ctx context.Context) (n int) {
	for _, h := range c.all {
		metrics, _ := h.metrics(ctx)
		n += int(metrics["otpd_sessions_followed_total"])
	}
	return n
}

// awaitSpread waits until no host has more than its share of the maps.
func (c *cluster) awaitSpread(ctx context.Context) (l layout, err error) {
	err = await(ctx, func() (err error) {
		if l, err = c.layout(ctx); err != nil {
			return err
		}

		for _, h := range c.all {
			if n := l.mapsOn(h); n > len(l.maps)/c.size {
				return fmt.Errorf("%s still runs %d maps", h.name, n)
			}
			if _, err := h.get(ctx, "/readyz"); err != nil {
				return err
			}
		}
		return nil
	})
	return l, err
}
