package player

import (
	"context"
	"maps"

	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/wire"
)

func (p *player) open(ctx context.Context, c *command) (any, error) {
	parent, err := c.parent()
	if err != nil {
		return nil, err
	}
	h, err := p.core.AddInterest(parent, c.Zones...)
	if err != nil {
		return nil, err
	}

	if c.Login != 0 {
		p.core.OpenedByLogin(h)
	}
	return nil, p.keep(ctx, c.Interest, h)
}

func (p *player) follow(ctx context.Context, c *command) (any, error) {
	o, err := p.find(c.ID)
	if err != nil {
		return nil, err
	}
	h, err := p.core.FollowRecord(o.record, c.Outer)
	if err != nil {
		return nil, err
	}
	return nil, p.keep(ctx, c.Interest, h)
}

// keep names a new interest, in the place of any other with that name, and waits for it. One that fails is closed.
func (p *player) keep(ctx context.Context, name string, h *clientcore.Handle) error {
	maps.DeleteFunc(p.interests, func(_ string, h *clientcore.Handle) bool { return h.Closed() })
	if old := p.interests[name]; old != nil && old != h {
		_ = old.Remove() // it may be closing already
	}
	if name != "" {
		p.interests[name] = h
	}

	err := h.Wait(ctx)
	if err != nil {
		_ = h.Remove() // the same
	}
	return err
}

func (p *player) alter(ctx context.Context, c *command) (any, error) {
	h, err := p.interest(c)
	if err != nil {
		return nil, err
	}
	parent, err := c.parent()
	if err != nil {
		return nil, err
	}

	if err := h.Alter(parent, c.Zones...); err != nil {
		return nil, err
	}
	return nil, h.Wait(ctx)
}

func (p *player) close(ctx context.Context, c *command) (any, error) {
	h, err := p.interest(c)
	if err != nil {
		return nil, err
	}

	if err := h.Remove(); err != nil {
		return nil, err
	}
	return nil, h.Wait(ctx)
}

func (p *player) interest(c *command) (*clientcore.Handle, error) {
	h := p.interests[c.Interest]
	if h == nil || h.Closed() {
		return nil, refuse(wire.CodeClosed, "no interest %.40q is open", c.Interest)
	}
	return h, nil
}
