package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// ChestAI is a chest as the game sees it.
type ChestAI struct{ Chest }

// OnRing shows that all parts of a molecular field arrive together. A second ring takes the first one back.
func (c *ChestAI) OnRing(string) error {
	c.Left, c.Right = -1-c.Left, 1-c.Right
	return c.Both.Send()
}

// AvatarAI is an avatar as the game sees it.
type AvatarAI struct {
	Avatar
	world *world
}

// CleanMood is run on what a player sets, before others see it.
func (a *AvatarAI) CleanMood(mood string) (string, error) { return strings.TrimSpace(mood), nil }

// ValidateMood refuses what CleanMood returned.
func (a *AvatarAI) ValidateMood(mood string) error {
	if mood == "angry" {
		return errors.New("be nice")
	}
	return nil
}

// OnSay answers the player alone, with what the player answers.
func (a *AvatarAI) OnSay(ctx context.Context, text string) error {
	word, err := a.Ask.Call(ctx, "how do you do?")
	if err != nil {
		return err
	}
	return a.Hear.Send(text + ": " + word)
}

var errNoSuchItem = errors.New("there is no such thing")

// OnBuy is durable when it is answered.
func (a *AvatarAI) OnBuy(ctx context.Context, o Order) (Receipt, error) {
	if o.Item != "beer" {
		return Receipt{}, fmt.Errorf("%q: %w", o.Item, errNoSuchItem)
	}
	a.Gold -= 3
	if err := a.Commit(ctx); err != nil {
		return Receipt{}, err
	}
	return Receipt{Paid: 3, Left: a.Gold}, nil
}

// OnPay gives a gold piece to another avatar, which nobody plays, and tells how much that has.
func (a *AvatarAI) OnPay(ctx context.Context, name string) (int64, error) {
	to, err := rowOf(ctx, a.world.repo, name)
	if err != nil {
		return 0, err
	}
	row, err := ai.Load[Avatar](ctx, a.world.repo, to)
	if err != nil {
		return 0, err
	}
	err = a.world.repo.Transact(ctx, func() error {
		a.Gold--
		row.Object.Gold++
		return nil
	}, &a.Object, &row.Object.Object)
	return row.Object.Gold, err
}

// GateUD brings players to the street.
type GateUD struct {
	Gate
	world *world
}

// OnEnter gives a player the avatar of a name, a new one the first time.
func (g *GateUD) OnEnter(ctx context.Context, name string) (do.ID, error) {
	repo, who := g.world.repo, uberdog.CallerOf(ctx)
	id, err := rowOf(ctx, repo, name)
	if err != nil {
		return id, err
	}
	x, y := ground().Centre(101)
	a, err := ai.Activate[AvatarAI](ctx, repo, id, ai.Place{At: do.Location{Parent: streetID(), Zone: 101}, Owner: who.Channel})
	if err != nil {
		return id, err
	}
	a.world, a.Pos = g.world, Vec2{float32(x), float32(y)}
	a.Account = who.Account
	if err := a.Commit(ctx); err != nil {
		return id, err
	}
	return id, repo.Session(who.Channel).AddObject(ctx, id)
}

// OnLeave ends a session, with a reason that its player is told. The change of the avatar makes that a step of a
// bundle.
func (g *GateUD) OnLeave(ctx context.Context, word string) error {
	session := uberdog.CallerOf(ctx).Channel
	for _, a := range ai.FindAll[AvatarAI](g.world.repo) {
		if a.Owner() == session {
			a.Hat = 9 - a.Hat
		}
	}
	return g.world.repo.Session(session).Eject(wire.ReasonKicked, word)
}

// rowOf is the stored avatar of a name.
func rowOf(ctx context.Context, repo *ai.Repository, name string) (do.ID, error) {
	rows, err := ai.Query[Avatar](ctx, repo, "Name", name, 1)
	if err != nil {
		return do.ID{}, err
	}
	if len(rows) > 0 {
		return rows[0].ID, nil
	}
	a := do.New[Avatar]()
	a.Name = name
	return repo.CreateStored(ctx, a, ai.Place{})
}

// world is what the AI process runs.
type world struct {
	repo   *ai.Repository
	worker *jobs.Worker
	auth   *accounts.AuthUD
}

// serve joins a cluster and runs the world until ctx ends. Then it prints its metrics.
func serve(ctx context.Context, url, role string) error {
	registry, err := classes()
	if err != nil {
		return err
	}
	w := &world{}
	err = errors.Join(
		registry.Behave(func() *ChestAI { return &ChestAI{} }),
		registry.Behave(func() *AvatarAI { return &AvatarAI{world: w} }),
		registry.Behave(func() *GateUD { return &GateUD{world: w} }),
		accounts.Register(registry),
	)
	if err != nil {
		return err
	}
	restore := func(ctx context.Context, _ *ai.Repository) error { return w.build(ctx) }
	config := ai.Config{URL: url, Registry: registry, Name: "game", Role: role, Restore: restore}
	if w.repo, err = ai.Connect(ctx, config); err != nil {
		return err
	}
	if err := w.services(); err != nil {
		w.repo.Close()
		return err
	}
	err = w.repo.Do(func(ctx context.Context) error {
		if err := w.build(ctx); err != nil {
			return err
		}
		fmt.Println("the world stands")
		return nil
	})
	return errors.Join(err, w.repo.Run(ctx), ai.WriteMetrics(os.Stdout, w.repo, w.worker, w.auth))
}

func (w *world) services() (err error) {
	if w.auth, err = accounts.Serve(w.repo, accounts.Config{Params: accounts.Cheap(), AddressBurst: -1}); err != nil {
		return err
	}
	if w.worker, err = jobs.NewWorker(w.repo, jobs.Config{}); err != nil {
		return err
	}
	err = jobs.Handle(w.worker, "dust", jobs.Policy{}, func(ctx context.Context, _ jobs.Task, label string) error {
		_, err := ai.Query[Chest](ctx, w.repo, "Label", label, 1)
		return err
	})
	w.worker.Start()
	return errors.Join(err, uberdog.Serve(w.repo, gateID(), &GateUD{world: w}))
}

// build makes the street and puts the chests on it. They are made the first time only.
func (w *world) build(ctx context.Context) error {
	if ai.Find[Street](w.repo, streetID()) == nil {
		fmt.Println("a new street")
		s := do.New[Street]()
		s.Ground = ground()
		if err := errors.Join(w.repo.CreateAs(s, ai.Place{ID: streetID()}), w.repo.Await(ctx, &s.Object)); err != nil {
			return err
		}
		if err := w.buildLanes(ctx); err != nil {
			return err
		}
	}
	rows, err := ai.Query[Chest](ctx, w.repo, "Medium", int32(7), 0)
	if err != nil {
		return err
	}
	if len(rows) == 0 {
		if rows, err = w.fill(ctx); err != nil {
			return err
		}
	}
	for _, r := range rows {
		if ai.Find[ChestAI](w.repo, r.ID) != nil { // it came with the role
			continue
		}

		c, err := ai.Activate[ChestAI](ctx, w.repo, r.ID, ai.Place{At: do.Location{Parent: streetID(), Zone: 101}})
		if err != nil {
			return err
		}
		if c.Label != r.Object.Label {
			return fmt.Errorf("%s is called %q, its row %q", r.ID, c.Label, r.Object.Label)
		}
	}
	return nil
}

// buildLanes makes a chain of objects through all partitions. They are only in memory, and no player sees them.
func (w *world) buildLanes(ctx context.Context) error {
	var at do.Location
	for p := range do.Partition(16) {
		lane := do.New[Street]()
		lane.Ground = ground()
		if err := errors.Join(w.repo.CreateAs(lane, ai.Place{At: at, Partition: p + 1}), w.repo.Await(ctx, &lane.Object)); err != nil {
			return err
		}
		at = do.Location{Parent: lane.ID(), Zone: 101}
	}
	return nil
}

// fill makes the rows: of a chest with the values that are hardest to keep, and of one with none.
func (w *world) fill(ctx context.Context) ([]ai.Row[Chest], error) {
	empty := do.New[Chest]()
	empty.Label, empty.Medium = "empty", 7
	c := do.New[Chest]()
	c.Label, c.Open, c.Tiny, c.Short, c.Medium, c.Long = "full", true, -128, 32000, 7, -1<<63
	c.Byte, c.Word, c.Dword, c.Qword = 255, 65535, 1<<32-1, 1<<64-1
	c.Float, c.Double, c.Packed = 0.1, 5e-324, 359.9
	c.Note, c.Seal, c.Made, c.Lasts = "é😀'\"\\;--", []byte{0, 255}, time.Date(2026, 1, 31, 12, 0, 0, 1000, time.UTC), -time.Nanosecond
	c.Key, c.Four, c.Names = do.WellKnown(5), [4]int8{1, -2, 3, -4}, []string{"", "a,b", "{}", "NULL"}
	c.Prices = map[string]int64{"a": 9007199254740993, `b"`: -1}
	c.List, c.At, c.Secret = []Entry{{"rope", 1<<64 - 1, []uint8{0, 1}}, {"", 0, nil}}, Vec2{0.1, -2}, "under the lid"
	for _, chest := range []*Chest{empty, c} {
		if _, err := w.repo.CreateStored(ctx, chest, ai.Place{}); err != nil {
			return nil, err
		}
	}
	if _, err := jobs.AddAt(ctx, w.repo, "dust", "full", "full", time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)); err != nil {
		return nil, err
	}
	return ai.Query[Chest](ctx, w.repo, "Medium", int32(7), 0)
}
