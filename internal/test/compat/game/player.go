package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// SeenChest is a chest as a player sees it.
type SeenChest struct{ Chest }

// OnLeft tells of a part of a molecular field. The other part is there, too.
func (c *SeenChest) OnLeft(old int8) { fmt.Println("rung:", old, "is now", c.Left, "and", c.Right) }

// OwnAvatar is an avatar as its player sees it.
type OwnAvatar struct {
	Avatar
	heard chan string // what was heard, and not asked for yet
}

// OnAsk answers the game.
func (a *OwnAvatar) OnAsk(_ context.Context, question string) (string, error) {
	return "well, as to " + question, nil
}

// OnHear hears what the game says to this player alone.
func (a *OwnAvatar) OnHear(text string) { a.heard <- text }

// player is one session, that tells what happens to it.
type player struct {
	c    *client.Repository
	name string
	me   *OwnAvatar
}

// play logs in, does everything once, and is sent away.
func play(ctx context.Context, addr, pin, name string) error {
	sum, err := hex.DecodeString(pin)
	if err != nil || len(sum) != 32 {
		return errors.New("the pin is not 32 bytes in hex")
	}
	registry, err := classes()
	if err != nil {
		return err
	}
	err = errors.Join(
		registry.Behave(func() *SeenChest { return &SeenChest{} }),
		registry.Behave(func() *OwnAvatar { return &OwnAvatar{heard: make(chan string, 8)} }),
	)
	if err != nil {
		return err
	}
	p := &player{name: name}
	if p.c, err = client.Dial(ctx, addr, client.Config{Registry: registry, TLS: client.Pinned([32]byte(sum))}); err != nil {
		return err
	}
	var failed error
	err = p.c.Do(func(ctx context.Context) error {
		for _, step := range []func(context.Context) error{p.login, p.look, p.buy, p.dress, p.talk, p.walk, p.leave} {
			if failed = step(ctx); failed != nil {
				p.c.Goodbye()
				return nil
			}
		}
		return nil
	})
	err = errors.Join(err, p.c.Run(ctx))
	var end *client.EjectError
	if failed == nil && errors.As(err, &end) && end.Reason == wire.ReasonKicked {
		fmt.Println("sent away:", end.Reason.Name(), end.Text)
		return nil
	}
	return errors.Join(failed, err)
}

func (p *player) login(ctx context.Context) error {
	a, err := client.UberDOG[auth.Auth](p.c, auth.ID())
	if err != nil {
		return err
	}
	who := auth.Credentials{Name: p.name, Password: "correct horse"}
	_, err = a.Register.Call(ctx, who)
	if errors.Is(err, client.CodeUnique) {
		_, err = a.Login.Call(ctx, who)
	}
	return err
}

// look enters the street, and tells what is there.
func (p *player) look(ctx context.Context) error {
	gate, err := client.UberDOG[Gate](p.c, gateID())
	if err != nil {
		return err
	}
	id, err := gate.Enter.Call(ctx, p.name)
	if err != nil {
		return err
	}
	if err := p.until(ctx, "the avatar", func() bool {
		p.me = client.Find[OwnAvatar](p.c, id)
		return p.me != nil && p.c.Owned(&p.me.Object)
	}); err != nil {
		return err
	}
	view, err := p.c.Follow(&p.me.Object, 0)
	if err != nil {
		return err
	}
	if err := view.Wait(ctx); err != nil {
		return err
	}
	var seen []string
	for _, v := range p.c.View() {
		if !v.Visible || v.Owned {
			continue
		}
		line := v.Class.Name()
		for _, f := range v.Fields {
			field := v.Class.Field(f.Number)
			line += " " + field.Name + "=" + field.Type.Text(f.Value)
		}
		seen = append(seen, line)
	}
	slices.Sort(seen)
	fmt.Println("sees:\n" + strings.Join(seen, "\n"))
	return nil
}

func (p *player) buy(ctx context.Context) error {
	r, err := p.me.Buy.Call(ctx, Order{"beer"})
	if err != nil {
		return err
	}
	fmt.Println("paid", r.Paid, "has", r.Left)
	if err := p.until(ctx, "the gold", func() bool { return p.me.Gold == r.Left }); err != nil {
		return err
	}
	_, err = p.me.Buy.Call(ctx, Order{"moon"})
	var refused *client.Error
	if !errors.As(err, &refused) || refused.Code != client.CodeHandler {
		return fmt.Errorf("bought the moon: %w", err)
	}
	fmt.Println("refused:", refused.Text)
	rich, err := p.me.Pay.Call(ctx, "mary")
	if err != nil {
		return err
	}
	fmt.Println("mary got more than she had:", rich > 20)
	return p.until(ctx, "the price", func() bool { return p.me.Gold == r.Left-1 })
}

// dress sets fields: one at once, one by way of the game, and one to a value that is not allowed.
func (p *player) dress(ctx context.Context) error {
	p.me.Hat, p.me.Mood = 3, "  merry "
	if err := p.me.Save(); err != nil {
		return err
	}
	if err := p.until(ctx, "the mood", func() bool { return p.me.Mood == "merry" }); err != nil {
		return err
	}
	p.me.Mood = "angry"
	if err := p.me.Save(); err != nil {
		return err
	}
	if err := p.until(ctx, "the old mood", func() bool { return p.me.Mood == "merry" }); err != nil {
		return err
	}
	p.me.Hat = 12
	fmt.Println("no such hat:", p.me.Save() != nil)
	p.me.Hat = 3
	return nil
}

func (p *player) talk(ctx context.Context) error {
	if err := p.me.Say.Send("hello"); err != nil {
		return err
	}
	if err := p.until(ctx, "an answer", func() bool { return len(p.me.heard) > 0 }); err != nil {
		return err
	}
	fmt.Println("hears", <-p.me.heard)
	for _, c := range client.FindAll[SeenChest](p.c) {
		if c.Label != "empty" {
			continue
		}
		for range 2 {
			left := c.Left
			if err := c.Ring.Send("ding"); err != nil {
				return err
			}
			if err := p.until(ctx, "the ring", func() bool { return c.Left != left }); err != nil {
				return err
			}
		}
	}
	return nil
}

// walk goes along the street until the chests are out of sight, and back.
func (p *player) walk(ctx context.Context) error {
	for _, zone := range []do.Zone{102, 103, 104, 103, 102} {
		x, y := ground().Centre(zone)
		p.me.Pos = Vec2{float32(x), float32(y)}
		if err := p.c.Walk(&p.me.Object); err != nil {
			return err
		}
		near := map[bool]int{true: 2}[zone <= 102]
		if err := p.until(ctx, fmt.Sprintf("%d chests in zone %d", near, zone), func() bool {
			return p.me.Location().Zone == zone && len(client.FindAll[SeenChest](p.c)) == near
		}); err != nil {
			return err
		}
		fmt.Println("in zone", zone, "with", near, "chests")
	}
	return nil
}

func (p *player) leave(context.Context) error {
	gate, err := client.UberDOG[Gate](p.c, gateID())
	if err != nil {
		return err
	}
	return gate.Leave.Send("good night")
}

// until waits for something that the game or the cluster does.
func (p *player) until(ctx context.Context, what string, ok func() bool) error {
	for end := time.Now().Add(30 * time.Second); !ok(); {
		if time.Now().After(end) {
			return fmt.Errorf("waited too long for %s", what)
		}
		if err := p.c.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
