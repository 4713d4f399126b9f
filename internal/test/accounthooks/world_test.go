package accounthooks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

const password = "correct horse"

var ground = do.Location{Parent: do.WellKnown(1), Zone: 1}

type Land struct {
	do.Object `do:"paged=1s"`
}

// Clan is only a row. Its first member leads it.
type Clan struct {
	do.Object
	Members []do.ID  `do:"required,db"`
	Heard   []string `do:"required,db"`
	Leave   do.Message[Notice]
}

type Notice struct {
	Member do.ID
	Text   string
}

type Hero struct {
	do.Object
	Account do.ID    `do:"required,db,index"`
	Clan    do.ID    `do:"required,db"`
	Motto   string   `do:"required,db"`
	Names   []string `do:"required,db"`
	Lead    do.Message[struct{}]
}

// Cottage stands on the land.
type Cottage struct {
	do.Object `do:"persistent,onmap"`
	Account   do.ID `do:"required,db,index"`
	Clan      do.ID `do:"required,db"`
	Heir      do.ID `do:"required,db"`
}

// Cat belongs to whoever owns its cottage.
type Cat struct {
	do.Object `do:"persistent"`
	Clan      do.ID `do:"required,db"`
}

// script is what a test makes the hooks do.
type script struct {
	broken   map[do.ID]bool // the hooks of these objects fail
	onErase  func(h *HeroAI) error
	onDelete func(ctx context.Context, h *HeroAI) error
}

// process is one run of the game.
type process struct {
	*script
	repo *ai.Repository
}

var errBroken = errors.New("the hook is broken")

func (p *process) leave(clan, member do.ID, text string) error {
	if p.broken[member] {
		return errBroken
	}
	return ai.To[Clan](p.repo, clan).Leave.Send(Notice{member, text})
}

type ClanAI struct {
	Clan
	game *process
}

func (c *ClanAI) OnLeave(n Notice) error {
	c.Heard = append(c.Heard, n.Text)
	wasLeader := len(c.Members) > 0 && c.Members[0] == n.Member
	c.Members = slices.DeleteFunc(c.Members, func(id do.ID) bool { return id == n.Member })
	if wasLeader && len(c.Members) > 0 {
		return ai.To[Hero](c.game.repo, c.Members[0]).Lead.Send(struct{}{})
	}
	return nil
}

func (*ClanAI) OnLeaveGone(Notice, do.ID) {}

type HeroAI struct {
	Hero
	game *process
}

func (h *HeroAI) OnBeforeErase() error {
	if h.game.onErase != nil {
		if err := h.game.onErase(h); err != nil {
			return err
		}
	}
	return h.game.leave(h.Clan, h.ID(), h.Motto)
}

func (h *HeroAI) OnAccountRenamed(name string) error {
	if h.game.broken[h.ID()] {
		return errBroken
	}
	h.Names = append(h.Names, name)
	return nil
}

func (h *HeroAI) OnLead(struct{}) error { return h.game.leave(h.Clan, do.ID{}, h.Motto+" leads") }

func (h *HeroAI) OnDelete(ctx context.Context) error {
	if h.game.onDelete == nil {
		return nil
	}
	return h.game.onDelete(ctx, h)
}

type CottageAI struct {
	Cottage
	game *process
}

func (c *CottageAI) OnBeforeErase() error {
	if !c.Heir.IsZero() {
		c.Account = c.Heir
	}
	return c.game.leave(c.Clan, c.ID(), "cottage")
}

type CatAI struct {
	Cat
	game *process
}

func (c *CatAI) OnBeforeErase(context.Context) error { return c.game.leave(c.Clan, c.ID(), "cat") }

func (p *process) register(r *do.Registry) error {
	return errors.Join(
		r.Class(Land{}),
		r.Behave(func() *ClanAI { return &ClanAI{game: p} }),
		r.Behave(func() *HeroAI { return &HeroAI{game: p} }),
		r.Behave(func() *CottageAI { return &CottageAI{game: p} }),
		r.Behave(func() *CatAI { return &CatAI{game: p} }),
	)
}

// world has three programs. "auth" knows none of the game's classes, and joins before "game" brings them. "tool" has no
// behaviours.
type world struct {
	*otpdtest.World
	script
	t       testing.TB
	cfg     accounts.Config
	log     strings.Builder // of the accounts
	game    *ai.Repository
	tool    *ai.Repository
	auth    *auth.Auth
	clan    do.ID
	players int
}

func newWorld(t testing.TB, cfg accounts.Config, options ...otpdtest.Option) *world {
	r := do.NewRegistry()
	require.NoError(t, auth.Register(r))
	w := &world{World: otpdtest.New(t, r, options...), t: t, cfg: cfg, script: script{broken: map[do.ID]bool{}}}
	w.cfg.Guests = true
	w.cfg.Params = accounts.Cheap()
	w.cfg.Log = slog.New(slog.NewTextHandler(&w.log, nil))

	w.startAuth("auth")
	w.startGame()
	w.tool = w.connect(ai.Config{Name: "tool"}, func(r *do.Registry) error {
		return errors.Join(r.Class(Clan{}), r.Class(Hero{}), r.Class(Cottage{}), r.Class(Cat{}))
	})
	w.Do(w.tool, func(context.Context) (err error) {
		w.auth, err = ai.UberDOG[auth.Auth](w.tool, auth.ID())
		return err
	})
	w.clan = w.insert(&Clan{})
	w.Advance(time.Second)
	return w
}

func (w *world) connect(cfg ai.Config, register func(*do.Registry) error) *ai.Repository {
	cfg.Registry = do.NewRegistry()
	require.NoError(w.t, errors.Join(auth.Register(cfg.Registry), register(cfg.Registry)))
	repo, err := ai.Connect(w.Context(cfg.Name), cfg)
	require.NoError(w.t, err)
	return repo
}

func (w *world) startAuth(name string) {
	repo := w.connect(ai.Config{Name: name}, accounts.Register)
	w.Do(repo, func(context.Context) error {
		_, err := accounts.Serve(repo, w.cfg)
		return err
	})
}

func (w *world) startGame() {
	p := &process{script: &w.script}
	restore := func(ctx context.Context, repo *ai.Repository) error {
		if ai.Find[Land](repo, ground.Parent) != nil {
			return nil
		}
		return repo.CreateWait(ctx, new(Land), ai.Place{ID: ground.Parent, AI: repo.Channel()})
	}
	p.repo = w.connect(ai.Config{Name: "game", Restore: restore}, p.register)
	w.game = p.repo
	w.Do(w.game, func(ctx context.Context) error { return restore(ctx, w.game) })
}

func (w *world) insert(obj any) (id do.ID) {
	w.Do(w.tool, func(context.Context) (err error) {
		id, err = ai.Insert(w.tool, obj)
		return err
	})
	return id
}

// load returns the row of an object, or nil if it has none.
func load[T any](w *world, id do.ID) (obj *T) {
	w.Do(w.tool, func(ctx context.Context) error {
		row, err := ai.Load[T](ctx, w.tool, id)
		obj = row.Object
		if errors.Is(err, wire.CodeNoObject) {
			return nil
		}
		return err
	})
	return obj
}

func change[T any](w *world, id do.ID, edit func(*T)) {
	w.Do(w.tool, func(ctx context.Context) error {
		row, err := ai.Load[T](ctx, w.tool, id)
		require.NoError(w.t, err)
		in, err := binding.Bind(row.Object)
		require.NoError(w.t, err)
		return w.tool.Transact(ctx, func() error {
			edit(row.Object)
			return nil
		}, in.Object())
	})
}

func count[T any](w *world) (n int) {
	w.Do(w.tool, func(ctx context.Context) (err error) {
		n, err = ai.Count[T](ctx, w.tool)
		return err
	})
	return n
}

// member is a player with a hero in the clan.
type member struct{ account, hero do.ID }

func (w *world) member(name string) member {
	who, err := otpdtest.Call(w.tool, &w.auth.CreateAccount, auth.NewAccount{
		Login: auth.Login{Name: name, Password: password},
	})
	require.NoError(w.t, err)

	m := member{who.Account, w.insert(&Hero{Account: who.Account, Clan: w.clan, Motto: name})}
	change(w, w.clan, func(c *Clan) { c.Members = append(c.Members, m.hero) })
	return m
}

// build puts a cottage with a cat on the land, and lets their zone fall asleep.
func (w *world) build(account do.ID) (cottage, cat do.ID) {
	w.Do(w.game, func(ctx context.Context) error {
		require.NoError(w.t, w.game.WakeZones(ctx, ground.Parent, ground.Zone))
		house, pet := &CottageAI{game: &process{&w.script, w.game}}, &CatAI{game: &process{&w.script, w.game}}
		house.Account, house.Clan, pet.Clan = account, w.clan, w.clan
		require.NoError(w.t, w.game.CreateWait(ctx, house, ai.Place{At: ground}))
		err := w.game.CreateWait(ctx, pet, ai.Place{At: do.Location{Parent: house.ID()}})
		cottage, cat = house.ID(), pet.ID()
		return err
	})
	w.Advance(10 * time.Second)
	return cottage, cat
}

// start makes a call without waiting for it. The result stays errUnanswered until it has ended.
func start[Req, Res any](w *world, c *do.Call[Req, Res], req Req) *error {
	result := new(errUnanswered)
	require.NoError(w.t, w.tool.Do(func(ctx context.Context) error {
		_, *result = c.Call(ctx, req)
		return nil
	}))
	return result
}

var errUnanswered = errors.New("the call has not ended")

func (w *world) delete(account do.ID) error {
	_, err := otpdtest.Call(w.tool, &w.auth.DeleteAccount, account)
	return err
}

// deleteStuck begins the deletion of a member whose hook fails.
func (w *world) deleteStuck(m member) {
	w.broken[m.hero] = true
	w.Expect(errBroken.Error())
	require.ErrorIs(w.t, w.delete(m.account), wire.CodeNotReady)
}

func (w *world) exists(account do.ID) bool { return load[auth.Account](w, account) != nil }

func (w *world) heard() []string {
	w.Advance(time.Second)
	return load[Clan](w, w.clan).Heard
}

// asOperator runs f on the world as the admin API has it.
func (w *world) asOperator(f func(*belongings.World) error) {
	w.Do(w.tool, func(ctx context.Context) error {
		core := aicore.Of(w.tool)
		return f(&belongings.World{
			Schema: core.NewestSchema(), Now: w.tool.Now, Notify: core.AnnounceMessages,
			Sleep: func(d time.Duration) error { return w.tool.Sleep(ctx, d) },
			Ask: func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
				return w.tool.Request(ctx, to, build)
			},
		})
	})
}

// leftovers returns all rows of the class of messages, including notes.
func (w *world) leftovers() (all []messagerow.Row) {
	w.Do(w.tool, func(ctx context.Context) error {
		answer, err := w.tool.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
			return &wire.DBList{Context: c, Class: messagerow.ClassIn(w.tool.Schema()).Number(), Limit: 100}
		})
		require.NoError(w.t, err)
		for _, row := range answer.(*wire.DBFound).Objects {
			all = append(all, messagerow.Read(&row))
		}
		return nil
	})
	return all
}

type player struct {
	*client.Repository
	auth *auth.Auth
}

func (w *world) player() *player {
	w.players++
	p := new(player)
	address := fmt.Sprint("127.0.0.1:", w.players)
	p.Repository = w.Client(address, func(_ context.Context, c *client.Repository) (err error) {
		p.auth, err = client.UberDOG[auth.Auth](c, auth.ID())
		return err
	})
	return p
}
