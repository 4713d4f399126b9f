package sim

import (
	"context"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// actClient performs one random action of a client.
func (c *player) actClient() {
	if !c.client.Ready() || c.client.Err() != nil || c.busy > c.w.now {
		return
	}
	c.run(func() {
		if c.client.SessionState() != wire.StateEstablished {
			c.enter()
			if !c.w.opts.Early || c.seen(ownAvatar) == nil {
				return
			}
			c.w.count.Early++
		}
		if c.w.opts.crowded() && len(c.handles) == 0 {
			c.watchCrowd()
		}
		if c.w.opts.Bypass && c.w.opts.Secrets && len(c.handles) < 3 {
			c.lookForSpies()
		}
		if c.w.opts.Bypass && c.w.chance(85) { // most of what else it could do would end a loan
			c.stroll()
			return
		}
		if c.w.opts.Secrets && c.w.chance(85) {
			if len(c.handles) < 3 || c.w.chance(10) {
				c.lookForSpies()
			}
			return
		}
		if c.w.opts.Handovers && len(c.handles) > 1 && c.w.chance(60) { // an avatar that keeps moving is not followed
			c.talk()
			return
		}
		if c.w.opts.Dungeons {
			c.tryDungeons()
			return
		}
		if c.w.opts.Beats || c.w.opts.Crowds || c.w.chance(15) {
			c.steer()
		}
		switch n := c.w.rand.IntN(1000); {
		case n < 70 || len(c.follows) == 0 && n < 300:
			c.follow()
		case n < 240:
			c.lookAround()
		case n < 420:
			c.setSeen()
		case n < 590:
			c.setLatest()
		case n < 740:
			c.walk()
		case n < 860:
			c.talk()
		case n < 985:
			c.askSeen()
		case n < 990 && !c.w.opts.Calm && !c.line.left && !c.line.asks: // else it would stand before frames that are repeated
			c.attack()
		}
	})
}

// enter asks the gate to let the client in.
func (c *player) enter() {
	if c.entering {
		return
	}
	c.entering = true
	conn := c.conn
	c.task(c.pass, func(err error) {
		if c.conn == conn {
			c.entering = false
		}
		c.called(err)
	})
}

// pass logs in through the gate.
func (c *player) pass(ctx context.Context) error {
	x, err := c.client.UberDOG(gateID)
	if err != nil {
		c.w.problem("%s: %v", c.name, err)
		return err
	}
	_, err = x.(*Gate).Login.Call(ctx, c.w.rand.Uint32N(1000))
	return err
}

// login logs in at the beginning of each session. It tries again while no AI serves the gate.
func (c *player) login(ctx context.Context) error {
	conn := c.conn
	c.entering = true
	for {
		err := c.pass(ctx)
		if c.conn != conn {
			return err // that session is over
		}
		if c.client.SessionState() == wire.StateEstablished || !c.w.playing {
			c.entering = false
			return err
		}
		if err := c.client.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}

// lookAround opens, alters or closes an interest.
func (c *player) lookAround() {
	parent, zones := c.wish()
	if len(c.handles) < 3 && c.w.chance(60) || len(c.handles) == 0 {
		if len(zones) == 0 {
			return
		}
		h, err := c.client.AddInterest(parent, zones...)
		c.attempt("interest", err)
		if err == nil {
			c.handles = append(c.handles, h)
			c.changeItsMind()
		}
		return
	}
	c.changeHandle(c.w.rand.IntN(len(c.handles)), parent, zones)
}

// changeItsMind sometimes alters or closes the client's newest interest while that is still being opened.
func (c *player) changeItsMind() {
	if !c.w.chance(20) {
		return
	}
	client, n := c.client, len(c.handles)
	c.w.after(c.w.within(6*ms), func() {
		if c.client == client && len(c.handles) == n && client.Err() == nil && client.SessionState() == wire.StateEstablished {
			c.run(func() {
				parent, zones := c.wish()
				c.changeHandle(n-1, parent, zones)
			})
		}
	})
}

// changeHandle alters or closes an interest, or closes and opens it again.
func (c *player) changeHandle(i int, parent do.ID, zones []do.Zone) {
	h := c.handles[i]
	done, _ := h.Done()
	pending := !done
	if h.Closed() || c.w.chance(35) {
		c.handles = append(c.handles[:i:i], c.handles[i+1:]...)
		if h.Closed() {
			return
		}
		parent, zones := h.Where()
		c.attempt("close interest", h.Remove())
		if pending {
			c.w.count.PendingRemoved++
		}
		if c.w.chance(30) && !parent.IsZero() {
			h, err := c.client.AddInterest(parent, zones...)
			c.attempt("interest again", err)
			if err == nil {
				c.w.count.Reopened++
				c.handles = append(c.handles, h)
			}
		}
		return
	}
	if pending {
		c.w.count.PendingAltered++
	}
	if old, _ := h.Where(); c.w.policy == clientagent.InterestAny && c.w.chance(50) && !old.IsZero() {
		parent = old
	}
	if len(zones) == 0 {
		return
	}
	delete(c.follows, h)
	c.attempt("alter interest", h.Alter(parent, zones...))
	c.changeItsMind()
}

// seen picks one of the client's objects for which want returns true.
func (c *player) seen(want func(x any, v *repository.ObjectView) bool) any {
	var list []any
	for _, v := range c.client.View() {
		if x := c.client.Find(v.ID); x != nil && object(x) != nil && want(x, &v) {
			list = append(list, x)
		}
	}
	if len(list) == 0 {
		return nil
	}
	return pick(c.w, list)
}

func anything(any, *repository.ObjectView) bool { return true }

func ownAvatar(x any, v *repository.ObjectView) bool {
	_, ok := x.(*avatarCL)
	return ok && v.Owned
}

func avatar(x any, _ *repository.ObjectView) bool { _, ok := x.(*avatarCL); return ok }

// setSeen sets a field of something in view.
func (c *player) setSeen() {
	text := c.w.word("c")
	switch x := c.seen(anything).(type) {
	case *placeHere:
		x.Light = uint8(c.w.rand.IntN(4))
		c.attempt("save", x.Save())
	case *purseHere:
		x.Note = text
		c.attempt("save", x.Save())
	case *avatarCL:
		x.Mood = text
		if c.w.chance(30) {
			c.w.editPack(&x.Avatar)
		}
		if c.w.chance(30) {
			x.Name = text
		}
		if c.w.chance(30) {
			x.Title = text + pick(c.w, []string{"", "x", "xy"})
		}
		if c.granted[x.ID()] && c.w.chance(70) {
			x.Secret = text
		}
		c.attempt("save", x.Save())
	}
	if x, ok := c.seen(ownAvatar).(*avatarCL); ok && c.w.chance(50) {
		x.HP = int16(c.w.rand.IntN(101))
		if c.w.chance(30) {
			x.Secret, x.Notes = text, c.w.editList(x.Notes)
		}
		if c.w.chance(30) {
			x.Look++ // a latest field in a set that is not
		}
		c.attempt("save", x.Save())
		c.w.takeAway(x.ID())
	}
}

// takeAway sometimes lets an AI change the owner of an object while the old owner is setting a field.
func (w *world) takeAway(id do.ID) {
	if !w.chance(6) {
		return
	}
	w.after(w.within(10*ms), func() {
		if a := pick(w, w.ais); a != nil && a.ai.Ready() {
			a.run(func() { a.give(id) })
		}
	})
}

func (c *player) talk() {
	if x, ok := c.seen(avatar).(*avatarCL); ok {
		c.attempt("say", x.Say.Send(c.w.unique("hello")))
	}
}

func (c *player) askSeen() {
	x, ok := c.seen(avatar).(*avatarCL)
	if !ok {
		return
	}
	q := c.w.asks.newAsk()
	c.task(func(ctx context.Context) error {
		r, err := x.Ask.Call(ctx, q)
		if err == nil {
			c.answered(q, r)
		}
		return err
	}, c.called)
}

// attack sends frames that no client is allowed to send.
func (c *player) attack() {
	alias := uint32(1 << 30)
	if x := c.seen(anything); x != nil {
		alias = c.conn.view.aliasOf(object(x).ID())
	}
	avatar := c.w.game.Schema().Class("Avatar")
	set := func(name string, v []byte) fields.Map {
		return fields.MapOf(fields.Pair{Number: avatar.FieldByName(name).Number, Value: v})
	}
	bad := [][]byte{
		wire.AppendFrame(nil, &wire.ClientSet{Context: 1 << 29, Ref: wire.AliasRef(1 << 30), Fields: set("Mood", fields.AppendString(nil, "x"))}),
		wire.AppendFrame(nil, &wire.ClientSet{Context: 1 << 29, Ref: wire.AliasRef(alias), Fields: set("Gold", fields.AppendInt(nil, 1e6))}),
		wire.AppendFrame(nil, &wire.ClientSet{Context: 1 << 29, Ref: wire.AliasRef(alias), Fields: set("Mood", fields.AppendString(nil, "much too long for a mood"))}),
		wire.AppendFrame(nil, &wire.ClientMove{Context: 1 << 29, Ref: wire.AliasRef(1 << 30), Location: c.w.somewhere()}),
		wire.AppendFrame(nil, &wire.ClientHello{}),
		{0xc1, 0xff, 0x00},
	}
	c.w.note(c.name, "attacks")
	c.conn.attacked = true
	c.line.send(pick(c.w, bad), nil)
}
