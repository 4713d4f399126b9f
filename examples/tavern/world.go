package tavern

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// Options configure the world. The zero value is fit for players.
type Options struct {
	Accounts accounts.Config // what a password's hash costs, above all
	Jobs     jobs.Config     // how wages are paid
}

// World is what the game's AI process runs.
type World struct {
	// Set by NewAI, then read-only.
	repo   *ai.Repository
	auth   *accounts.AuthUD
	worker *jobs.Worker
	built  chan struct{} // closed when err is set

	// Owned by the loop.
	paying map[do.ID]bool // avatars

	err error // Set before built is closed, then read-only.
}

// AIRegistry returns the classes with the AI's behaviours.
func AIRegistry() (*do.Registry, error) {
	r := do.NewRegistry()
	if err := Classes(r); err != nil {
		return nil, err
	}
	err := errors.Join(
		r.Behave(func() *AvatarAI { return &AvatarAI{} }),
		r.Behave(func() *BellAI { return &BellAI{} }),
		r.Behave(func() *RealmUD { return &RealmUD{} }),
		accounts.Register(r),
	)
	return r, err
}

// NewAI sets up the world on a repository that was made with AIRegistry: it serves Auth and the Realm, and builds the
// street. Call it on the repository's loop, or before the loop runs.
func NewAI(repo *ai.Repository, opts Options) (*World, error) {
	w := &World{repo: repo, built: make(chan struct{}), paying: make(map[do.ID]bool)}
	var err error
	if w.auth, err = accounts.Serve(repo, opts.Accounts); err != nil {
		return nil, err
	}
	if err := uberdog.Serve(repo, RealmID(), &RealmUD{world: w}); err != nil {
		return nil, err
	}
	if err := w.payWages(opts.Jobs); err != nil {
		return nil, err
	}
	err = repo.Do(func(ctx context.Context) error {
		defer close(w.built)
		w.err = w.build(ctx)
		return w.err
	})
	if err != nil {
		return nil, fmt.Errorf("tavern: build: %w", err)
	}
	return w, nil
}

// Metrics returns the world's metrics: see ai.MetricsHandler.
func (w *World) Metrics() []ai.Metric { return append(w.auth.Metrics(), w.worker.Metrics()...) }

// Stop takes no more jobs, and waits for the running ones. It is called in a handler.
func (w *World) Stop(ctx context.Context) error { return w.worker.Stop(ctx) }

// Wait returns when the street is built, or could not be built. The repository must run meanwhile.
func (w *World) Wait(ctx context.Context) error {
	select {
	case <-w.built:
		return w.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Err returns why the street could not be built, or nil.
func (w *World) Err() error {
	select {
	case <-w.built:
		return w.err
	default:
		return nil
	}
}

// ready reports whether the street is built.
func (w *World) ready() bool {
	select {
	case <-w.built:
		return w.err == nil
	default:
		return false
	}
}

// Restore builds again what was lost with a daemon: the whole street, or a part of it. It is for ai.Config. Players bring their avatars
// when they come back.
func (w *World) Restore(ctx context.Context) error {
	if !w.ready() {
		return nil
	}
	return w.build(ctx)
}

// build makes the street and everything on it, as far as it is not there. The process before this one may have left it.
func (w *World) build(ctx context.Context) error {
	for _, a := range ai.FindAll[AvatarAI](w.repo) {
		a.world = w
	}
	b := builder{w: w, stands: make(map[spot]do.ID)}
	if ai.Find[Street](w.repo, StreetID()) != nil {
		b.look()
	} else if err := w.street(ctx); err != nil {
		return fmt.Errorf("tavern: build the street: %w", err)
	}
	for _, s := range sites() {
		t := do.New[Tavern]()
		x, y := s.door()
		outside := do.Location{Parent: StreetID(), Zone: s.zone}
		t.Name, t.Pos = s.name, at(x, y)
		t.Doors = []do.Edge{{Name: "door", From: Inside, To: outside, See: true}}
		b.put(t, outside, t.Pos, &t.Object)
		b.furnish(InTavern(b.stands[spotOf(t, outside, t.Pos)]))
		bell := do.New[BellAI]()
		bell.Pos = at(x+9, y)
		b.put(bell, outside, bell.Pos, &bell.Object)
	}
	b.light()
	for _, o := range b.made {
		b.err = cmp.Or(b.err, w.repo.Await(ctx, o))
	}
	if b.err != nil {
		return fmt.Errorf("tavern: build: %w", b.err)
	}
	return nil
}

// restart is how long the street of an earlier process may take to go.
const restart = 15 * time.Second

// street makes the root. After a crash, the street of the earlier process stays until the cluster notices.
func (w *World) street(ctx context.Context) error {
	for end := w.repo.Now().Add(restart); ; {
		s := do.New[Street]()
		s.Name, s.Ground = "Silly Street", Ground()
		err := w.repo.CreateWait(ctx, s, ai.Place{ID: StreetID()})
		if !errors.Is(err, ai.CodeExists) || w.repo.Now().After(end) {
			return err
		}
		if err := w.repo.Sleep(ctx, 500*time.Millisecond); err != nil {
			return err
		}
	}
}

// builder puts things into the world that never move.
type builder struct {
	w      *World
	stands map[spot]do.ID // what is there
	made   []*do.Object
	err    error // the first one
}

// spot is a thing at its place.
type spot struct {
	kind  string
	where do.Location
	pos   Vec2
}

func spotOf(obj any, where do.Location, pos Vec2) spot {
	return spot{fmt.Sprintf("%T", obj), where, pos}
}

// look notes what is there.
func (b *builder) look() {
	for _, t := range ai.FindAll[Tavern](b.w.repo) {
		b.stands[spotOf(t, t.Location(), t.Pos)] = t.ID()
	}
	for _, k := range ai.FindAll[Keg](b.w.repo) {
		b.stands[spotOf(k, k.Location(), k.Pos)] = k.ID()
	}
	for _, l := range ai.FindAll[Lamp](b.w.repo) {
		b.stands[spotOf(l, l.Location(), l.Pos)] = l.ID()
	}
	for _, bell := range ai.FindAll[BellAI](b.w.repo) {
		b.stands[spotOf(bell, bell.Location(), bell.Pos)] = bell.ID()
	}
}

// put creates something, unless it is there.
func (b *builder) put(obj any, where do.Location, pos Vec2, o *do.Object) {
	here := spotOf(obj, where, pos)
	if _, there := b.stands[here]; there || b.err != nil {
		return
	}
	if b.err = b.w.repo.Create(obj, where); b.err == nil {
		b.stands[here] = o.ID()
		b.made = append(b.made, o)
	}
}

// furnish puts kegs into a tavern.
func (b *builder) furnish(inside do.Location) {
	for i, beer := range []string{"pale", "stout", "mead"} {
		b.keg(beer, float64(i-1)*2, 4, inside)
	}
}

// light puts a lamp into each zone of the street, and a keg into every other one.
func (b *builder) light() {
	g := Ground()
	for i := range cells * cells {
		z := g.Start + do.Zone(i)
		x, y := g.Centre(z)
		here := do.Location{Parent: StreetID(), Zone: z}
		l := do.New[Lamp]()
		l.Pos = at(x+5, y+5)
		b.put(l, here, l.Pos, &l.Object)
		if (i+i/cells)%2 == 0 {
			b.keg("pale", x-5, y+5, here)
		}
	}
}

func (b *builder) keg(beer string, x, y float64, where do.Location) {
	k := do.New[Keg]()
	k.Beer, k.Pos = beer, at(x, y)
	b.put(k, where, k.Pos, &k.Object)
}

// at is a place of something that never moves.
func at(x, y float64) Vec2 { return Vec2{X: float32(x), Y: float32(y)} }

// Errors of the Realm.
var (
	ErrNoLogin  = errors.New("login required")
	ErrBuilding = errors.New("the street is still being built")
	ErrNotHere  = errors.New("your avatar is not on the street")
)

// RealmUD gives players an avatar after their login.
type RealmUD struct {
	Realm
	world *World
}

// Times of entering.
const (
	// goingTime is how long the avatar of a session that just ended may take to go.
	goingTime = 5 * time.Second
	// tieTime is how long an agent has to tie the avatar to the session. One whose client has gone never answers.
	tieTime = 3 * time.Second
)

// OnEnter activates the account's avatar on the street, and makes it the first time. The session owns the avatar, which goes
// when the session ends.
func (u *RealmUD) OnEnter(ctx context.Context, e Entrance) (Arrival, error) {
	who := uberdog.CallerOf(ctx)
	switch {
	case who.Account.IsZero():
		return Arrival{}, ErrNoLogin
	case !u.world.ready():
		return Arrival{}, ErrBuilding
	}
	id, err := u.world.avatarOf(ctx, who.Account, e.Name)
	if err != nil {
		return Arrival{}, err
	}
	return u.world.enter(ctx, id, who)
}

// OnLeave takes the avatar off the street; its row stays. It first separates avatar and session, which would otherwise end
// with it.
func (u *RealmUD) OnLeave(ctx context.Context, _ Departure) (Arrival, error) {
	who := uberdog.CallerOf(ctx)
	for _, a := range ai.FindAll[AvatarAI](u.world.repo) {
		if a.Account != who.Account || who.Account.IsZero() {
			continue
		}
		if err := u.world.repo.Session(who.Channel).RemoveObject(ctx, a.ID()); err != nil {
			return Arrival{}, err
		}
		return arrival(a), a.Delete()
	}
	return Arrival{}, ErrNotHere
}

// avatarOf returns the id of the account's avatar, which it makes if there is none. If two processes make it at once, the
// database keeps one, since Account is unique.
func (w *World) avatarOf(ctx context.Context, account do.ID, name string) (do.ID, error) {
	for {
		rows, err := ai.Query[Avatar](ctx, w.repo, "Account", account, 1)
		if err != nil {
			return do.ID{}, fmt.Errorf("tavern: find the avatar: %w", err)
		}
		if len(rows) > 0 {
			return rows[0].ID, nil
		}
		a := do.New[Avatar]()
		a.Name, a.Account = name, account
		id, err := w.repo.CreateStored(ctx, a, ai.Place{})
		if err == nil {
			return id, nil
		}
		if !errors.Is(err, ai.CodeUnique) {
			return do.ID{}, fmt.Errorf("tavern: make an avatar: %w", err)
		}
	}
}

// enter activates an avatar, with the session as its owner, and makes it end with the session.
func (w *World) enter(ctx context.Context, id do.ID, who uberdog.Caller) (Arrival, error) {
	x, y, zone := spawn(who.Account)
	a, err := w.activate(ctx, id, ai.Place{At: do.Location{Parent: StreetID(), Zone: zone}, Owner: who.Channel})
	if err != nil {
		return Arrival{}, fmt.Errorf("tavern: enter: %w", err)
	}
	a.world = w
	a.Pos = Vec2{X: float32(x), Y: float32(y), At: w.repo.Now().UnixMicro()}
	if err := a.Save(); err != nil {
		return Arrival{}, err
	}
	tie, cancel := context.WithTimeout(ctx, tieTime)
	defer cancel()
	if err := w.repo.Session(who.Channel).AddObject(tie, id); err != nil {
		// The session has ended.
		if a := ai.Find[AvatarAI](w.repo, id); a != nil {
			err = errors.Join(err, a.Delete())
		}
		return Arrival{}, fmt.Errorf("tavern: enter: %w", err)
	}
	return arrival(a), nil
}

// activate activates an avatar. If a session has just ended, it waits for that session's avatar to go.
func (w *World) activate(ctx context.Context, id do.ID, p ai.Place) (*AvatarAI, error) {
	for end := w.repo.Now().Add(goingTime); ; {
		a, err := ai.Activate[AvatarAI](ctx, w.repo, id, p)
		if errors.Is(err, ai.ErrUnanswered) {
			// It may be activated all the same, without a session to play it.
			limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), tieTime)
			defer cancel()
			return nil, errors.Join(err, w.repo.Unload(limited, id))
		}
		if !errors.Is(err, ai.CodeActive) || w.repo.Now().After(end) {
			return a, err
		}
		if a := ai.Find[AvatarAI](w.repo, id); a != nil && a.Owner() == p.Owner {
			return nil, &ai.Error{Code: ai.CodeExists, Text: "your avatar is on the street already"}
		}
		if err := w.repo.Sleep(ctx, 20*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

func arrival(a *AvatarAI) Arrival {
	return Arrival{Avatar: a.ID(), Parent: a.Location().Parent, Zone: a.Location().Zone, Pos: a.Pos, Gold: a.Gold}
}

// spawn is where an account's avatar appears: always in the same cell, all over the street.
func spawn(account do.ID) (x, y float64, z do.Zone) {
	// The last bytes of an id are random.
	z = firstZone + do.Zone(binary.BigEndian.Uint32(account[12:])%(cells*cells))
	x, y = Ground().Centre(z)
	return x, y, z
}

// Errors that a buyer gets, as text with code Handler.
var (
	ErrNoSuchItem = errors.New("there is no such thing on the menu")
	ErrTooPoor    = errors.New("that is more gold than you have")
	ErrNoWork     = errors.New("there is no work just now")
)

// AvatarAI is an avatar in the AI that runs it.
type AvatarAI struct {
	Avatar
	world   *World // nil: nobody plays it
	working bool   // OnWork is promising a shift
}

// OnBuy sells one item. Its changes of the avatar leave with the receipt, in one bundle, and are undone if it fails. A drink
// costs a point of health.
func (a *AvatarAI) OnBuy(_ context.Context, o Order) (Receipt, error) {
	price, ok := Price(o.Item)
	if !ok {
		return Receipt{}, fmt.Errorf("buy %q: %w", o.Item, ErrNoSuchItem)
	}
	if a.Gold < price {
		return Receipt{}, ErrTooPoor
	}
	a.Gold -= price
	a.HP = max(a.HP-1, 1)
	return Receipt{Item: o.Item, Paid: price, GoldLeft: a.Gold}, nil
}

// OnSay is called when an avatar says something. Company is good for one's health.
func (a *AvatarAI) OnSay(string) { a.HP = min(a.HP+1, 100) }

// BellAI counts, as far as the field goes.
type BellAI struct{ Bell }

// OnRing hears that somebody rings it.
func (b *BellAI) OnRing(string) { b.Rings = min(b.Rings+1, 1_000_000) }
