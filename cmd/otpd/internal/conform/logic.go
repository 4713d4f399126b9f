package conform

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
)

// logic is what the behaviours of the test game share.
type logic struct {
	// Set before the AI runs.
	repo   *ai.Repository
	avatar do.ID
	saw    func(id do.ID, field string, value any) // notes what a client has set, sent or called

	mu sync.Mutex
	// Guarded by mu.
	session do.Channel    // that logged in last
	held    chan struct{} // calls are answered when it is closed; nil: at once
	refuses bool          // logins
	fails   []ai.Code     // the next logins
}

func (l *logic) player() do.Channel {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.session
}

// lock makes the Gate refuse logins.
func (l *logic) lock() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refuses = true
}

// databaseErrors makes the next two logins fail as if the database had refused them.
func (l *logic) databaseErrors() { l.failLogins(ai.CodeDBError, ai.CodeDiskFull) }

// failLogins makes the next logins fail, one with each code.
func (l *logic) failLogins(codes ...ai.Code) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fails = codes
}

// refusal returns why a session's login fails, or nil.
func (l *logic) refusal(session do.Channel) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.session = session
	if l.refuses {
		return errors.New("wrong password")
	}
	if len(l.fails) > 0 {
		err, l.fails = l.fails[0].Err(""), l.fails[1:]
	}
	return err
}

func (l *logic) hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = make(chan struct{})
}

func (l *logic) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held != nil {
		close(l.held)
		l.held = nil
	}
}

func (l *logic) holding() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held
}

// called notes a call, and waits while calls are held.
func (l *logic) called(ctx context.Context, o *do.Object, field string, arg any) error {
	held := l.holding()
	l.saw(o.ID(), field, arg)
	if held == nil {
		return nil
	}
	return l.repo.Offload(ctx, "hold", func() error {
		<-held
		return nil
	})
}

type gateUD struct {
	game.Gate
	logic *logic
}

func (g *gateUD) OnLogin(ctx context.Context, name string) (bool, error) {
	l, session := g.logic, ai.CallerOf(ctx).Channel
	if l.holding() != nil { // otherwise every scenario would have to expect it
		if err := l.called(ctx, &g.Object, "Login", name); err != nil {
			return false, err
		}
	}
	if err := l.refusal(session); err != nil {
		return false, err
	}
	if err := l.repo.Session(session).Establish(ctx); err != nil {
		return false, err
	}
	return true, l.repo.SetOwner(ctx, l.avatar, session)
}

type boardUD struct {
	game.Board
	logic *logic
}

func (b *boardUD) OnEcho(ctx context.Context, text string) (string, error) {
	return text, b.logic.called(ctx, &b.Object, "Echo", text)
}

type avatarAI struct {
	game.Avatar
	logic *logic
}

func (a *avatarAI) OnMood(string)     { a.logic.saw(a.ID(), "Mood", a.Mood) }
func (a *avatarAI) OnLevel(int32)     { a.logic.saw(a.ID(), "Level", a.Level) }
func (a *avatarAI) OnSay(text string) { a.logic.saw(a.ID(), "Say", text) }

func (a *avatarAI) CleanMotto(text string) (string, error) { return strings.TrimSpace(text), nil }

func (a *avatarAI) ValidateMotto(text string) error {
	if text == "rude" {
		return errors.New("mind your language")
	}
	return nil
}

func (a *avatarAI) OnBuy(ctx context.Context, price int32) (int64, error) {
	if err := a.logic.called(ctx, &a.Object, "Buy", price); err != nil {
		return 0, err
	}
	if a.Gold < int64(price) {
		return 0, errors.New("too poor")
	}
	a.Gold -= int64(price)
	return a.Gold, nil
}

type bellAI struct {
	game.Bell
	logic *logic
}

func (b *bellAI) OnNote(string)      { b.logic.saw(b.ID(), "Note", b.Note) }
func (b *bellAI) OnRing(text string) { b.logic.saw(b.ID(), "Ring", text) }

func (b *bellAI) OnEcho(ctx context.Context, text string) (string, error) {
	return text, b.logic.called(ctx, &b.Object, "Echo", text)
}

type gongAI struct {
	game.Gong
	logic *logic
}

func (g *gongAI) OnEcho(ctx context.Context, text string) (string, error) {
	return text, g.logic.called(ctx, &g.Object, "Echo", text)
}

type kartAI struct {
	game.Kart
	logic *logic
}

// wall is where karts stop. Clients do not know it.
const wall = 30

func (k *kartAI) OnPedal(p game.Pedal) {
	k.logic.saw(k.ID(), "Drove", p.X)
	k.Ride = game.Drive(k.Ride, p)
	k.Ride.X, k.Ride.At = min(k.Ride.X, wall), k.logic.repo.Now().Truncate(time.Millisecond) // as exact as a Date of JavaScript
}

// tickedKartAI takes its inputs in a TickEach.
type tickedKartAI struct{ game.Kart }

func tickKart(_ context.Context, k *tickedKartAI, _ time.Duration) error {
	for p := range k.Pedal.Take() {
		k.Ride = game.Drive(k.Ride, p)
	}
	return nil
}

func (k *kartAI) OnPatience(ctx context.Context, _ bool) (int32, error) {
	deadline, _ := ctx.Deadline()
	return int32(math.Ceil((time.Until(deadline) - time.Second).Minutes())), nil
}

// serverRegistry returns the game with one of the schemas of the server. Clients always have the same one.
func serverRegistry(schema string, l *logic) (*do.Registry, error) {
	before, after, err := variant(schema)
	if err != nil {
		return nil, err
	}
	r := do.NewRegistry()
	if before != nil {
		err = r.Class(before)
	}
	return r, errors.Join(err, game.Register(r), r.Class(after), r.Class(crate(schema)),
		r.Behave(func() *gateUD { return &gateUD{logic: l} }),
		r.Behave(func() *boardUD { return &boardUD{logic: l} }),
		r.Behave(func() *avatarAI { return &avatarAI{logic: l} }),
		r.Behave(func() *bellAI { return &bellAI{logic: l} }),
		r.Behave(func() *archerAI { return new(archerAI) }),
		r.Behave(func() *kartAI { return &kartAI{logic: l} }),
		r.Behave(func() *gongAI { return &gongAI{logic: l} }),
	)
}

// variant returns the Lamp of a schema, and a class that comes before all others, if it has one.
func variant(schema string) (first, lamp any, err error) {
	switch schema {
	case "", "longer":
		return nil, game.Lamp{}, nil
	case "newer": // all classes have other numbers; Lamp has a looser limit and a further field
		type Comet struct {
			do.Object
			Tail int32 `do:"required,broadcast"`
		}
		type Lamp struct {
			do.Object
			Lit    bool            `do:"ram,broadcast,clsend"`
			Buy    do.Event[int32] `do:"clsend"`
			Sell   do.Event[int32] `do:"clsend"`
			Dim    int32           `do:"ram,broadcast,max=100"`
			Colour []string        `do:"ram,broadcast"`
		}
		return Comet{}, Lamp{}, nil
	case "older":
		type Lamp struct {
			do.Object
			Lit bool `do:"ram,broadcast,clsend"`
		}
		return nil, Lamp{}, nil
	case "shifted": // a client that sends Buy would sell
		type Lamp struct {
			do.Object
			Lit  bool            `do:"ram,broadcast,clsend"`
			Sell do.Event[int32] `do:"clsend"`
		}
		return nil, Lamp{}, nil
	case "retyped":
		type Lamp struct {
			do.Object
			Lit string `do:"ram,broadcast,clsend"`
		}
		return nil, Lamp{}, nil
	}
	return nil, nil, fmt.Errorf("unknown schema %q: want newer, older, longer, shifted or retyped", schema)
}

// crate returns the Crate of a schema.
func crate(schema string) any {
	if schema != "longer" {
		return game.Crate{}
	}
	type Stack struct {
		Kind  string
		Count int32
		Wear  int32
	}
	type Crate struct {
		do.Object
		Top   Stack            `do:"ram,broadcast,clsend"`
		Pile  []Stack          `do:"ram,broadcast,clsend"`
		Rack  [3]Stack         `do:"required,broadcast,clsend"`
		Named map[string]Stack `do:"ram,broadcast,clsend"`
		Drop  do.Event[Stack]  `do:"broadcast,clsend"`
	}
	return Crate{}
}
