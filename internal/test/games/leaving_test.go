package games

import (
	"context"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
)

// Leave has a player log out, or go to the other map. The next few OnBeforeLeave of heroes and chests run a script, or
// with Disable the next few OnDisable of heroes. A game without this step has no OnBeforeLeave at all, since otpd
// removes its heroes in another way.
type Leave struct {
	Player          Player
	Logout, Disable bool
	Do              Instant
}

func (s Leave) take(t *table) {
	t.login(s.Player)

	if s.Disable {
		On{HeroDisable, Script(s.Do)}.take(t)
	} else {
		On{BeforeLeave, Script(s.Do)}.take(t)
	}

	if s.Logout {
		Logout{s.Player}.take(t)
	} else {
		Travel{s.Player}.take(t)
	}
}

type leavingHeroAI struct{ heroAI }

func (h *leavingHeroAI) OnBeforeLeave(ctx context.Context, _ do.Location) error {
	return h.b.leave(ctx, h.holder())
}

type leavingChestAI struct{ chestAI }

func (c *leavingChestAI) OnBeforeLeave(ctx context.Context, _ do.Location) error {
	return c.b.leave(ctx, c.holder())
}

// leave is OnBeforeLeave. All runs for one logout are of one order, and so are those for one Move of an order.
func (b *behaviour) leave(ctx context.Context, me *holder) error {
	t, mover := b.p.t, b.p.mover

	var o *order
	if mover == nil {
		if b.logout == nil {
			b.logout = t.hookOrder(BeforeLeave)
		}

		o = b.logout
	} else {
		key := mover.stamp() + " " + me.ID().String()
		if mover.order.hooks[key] == nil {
			mover.order.hooks[key] = t.hookOrder(BeforeLeave)
		}

		o = mover.order.hooks[key]
	}

	_, err := b.p.perform(ctx, o, scope{me: me, nested: true, mover: mover})

	return err
}

// adopt makes a run of OnBeforeLeave a part of the handler whose Move has caused it. h is nil for any other script.
func (h *handler) adopt(hook *handler) {
	if h == nil {
		return
	}

	h.deleted = slices.Concat(h.deleted, hook.deleted)

	for _, stamp := range hook.stamps {
		stamp = strings.TrimPrefix(stamp, perhaps)
		h.stamps = append(h.stamps, perhaps+stamp)

		if _, known := h.order.made[stamp]; !known {
			h.order.made[stamp] = false
		}
	}
}
