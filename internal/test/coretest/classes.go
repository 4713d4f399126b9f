package coretest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
)

func Accept(t testing.TB) []byte {
	return append(fields.AppendArrayHeader(nil, 1), Encode(t, "yes")...)
}

// The classes of the tests.

type Vec3 struct{ X, Y, Z float32 }

type Order struct{ Item string }

type Receipt struct{ Paid int64 }

type Answer struct {
	Text string `do:"max=8"`
}

type Avatar struct {
	do.Object `do:"manualrow"`
	Name      string                  `do:"required,db,broadcast,clsend,airecv,max=24"`
	HP        int16                   `do:"required,broadcast,airecv,clsend,min=0,max=100,default=100"`
	Pos       Vec3                    `do:"ram,broadcast,ownsend,latest"`
	Home      Vec3                    `do:"ram,broadcast"`
	Look      uint16                  `do:"ram,broadcast,ownsend,latest"`
	Gold      int64                   `do:"required,db,ownrecv"`
	Mood      string                  `do:"ram,broadcast,clsend,airecv"`
	Say       do.Event[string]        `do:"broadcast,clsend,airecv,max=200"`
	Buy       do.Call[Order, Receipt] `do:"clsend"`
	Title     string                  `do:"ram,broadcast,clsend,review,max=8"`
	Duel      do.Call[string, Answer] `do:"ownrecv"`
	Turn      do.Molecular            `do:"of=Pos|Look"`
}

type Auth struct {
	do.Object
	Login do.Call[string, int64] `do:"clsend"`
	Ping  do.Event[string]       `do:"clsend"`
}

// avatarAI is an avatar as an AI runs it. What it does is put in by the test.
type AvatarAI struct {
	Avatar
	World *World
}

func (a *AvatarAI) OnGenerate()  { a.World.Note("generate %s mood=%q", a.Name, a.Mood) }
func (a *AvatarAI) OnDisable()   { a.World.Note("disable %s", a.Name) }
func (a *AvatarAI) OnDelete()    { a.World.Note("delete %s", a.Name) }
func (a *AvatarAI) OnOwnerAway() { a.World.Note("owner of %s away", a.Name) }
func (a *AvatarAI) OnOwnerBack() { a.World.Note("owner of %s back", a.Name) }

func (a *AvatarAI) OnHP(old int16) { a.World.Note("hp %d -> %d", old, a.HP) }

func (a *AvatarAI) OnSay(ctx context.Context, text string) error {
	a.World.Note("say %s from %s", text, a.World.callerOf(ctx))
	if a.World.Say != nil {
		return a.World.Say(ctx, a, text)
	}
	return nil
}

func (a *AvatarAI) OnBuy(ctx context.Context, o Order) (Receipt, error) {
	return a.World.Buy(ctx, a, o)
}

func (a *AvatarAI) CleanTitle(s string) (string, error) {
	switch s {
	case "bad":
		return "", errors.New("bad title")
	case "oops":
		panic("oops")
	case "touchy":
		a.HP = 1000 // more than it may have
	}
	return "Sir", nil
}

// AvatarCL is an avatar as a client sees it.
type AvatarCL struct {
	Avatar
	t *World
}

func (a *AvatarCL) OnGenerate()       { a.t.Note("generate %s mood=%q", a.Name, a.Mood) }
func (a *AvatarCL) OnDisable()        { a.t.Note("disable %s", a.Name) }
func (a *AvatarCL) OnDelete()         { a.t.Note("delete %s", a.Name) }
func (a *AvatarCL) OnHP(old int16)    { a.t.Note("hp %d -> %d", old, a.HP) }
func (a *AvatarCL) OnSay(text string) { a.t.Note("say %s", text) }
func (a *AvatarCL) OnTurn()           { a.t.Note("turn %g %d", a.Pos.X, a.Look) }
func (a *AvatarCL) OnMood(old string) { a.t.Note("mood %q -> %q", old, a.Mood) }

func (a *AvatarCL) OnTitle(ctx context.Context, old string) {
	if repository.Missed(ctx) {
		a.t.Note("missed title %q -> %q", old, a.Title)
	}
}

func (a *AvatarAI) OnDuel(ctx context.Context, with string) (Answer, error) {
	return a.World.Duel(ctx, &a.Avatar, with)
}

func (a *AvatarCL) OnDuel(ctx context.Context, with string) (Answer, error) {
	return a.t.Duel(ctx, &a.Avatar, with)
}

type AuthUD struct {
	Auth
	World *World
}

func (a *AuthUD) OnLogin(ctx context.Context, name string) (int64, error) {
	return a.World.Login(ctx, a, name)
}

func (a *AuthUD) OnPing(text string) { a.World.Note("ping %s", text) }

var (
	AuthID   = do.WellKnown(4670)
	Street   = do.WellKnown(10)
	StreetAt = do.Location{Parent: Street, Zone: 20}
)

// World is what the tests' behaviours write to, and where tests put what handlers do.
type World struct {
	log    []string
	Errs   []error
	Say    func(ctx context.Context, a *AvatarAI, text string) error
	Buy    func(ctx context.Context, a *AvatarAI, o Order) (Receipt, error)
	Duel   func(ctx context.Context, a *Avatar, with string) (Answer, error)
	Login  func(ctx context.Context, a *AuthUD, name string) (int64, error)
	Random uint64
	Caller func(ctx context.Context) do.Channel // nil in a client, whose handlers have no caller
}

func (w *World) Note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf(format, args...))
}

// Heard gives the log since the last time.
func (w *World) Heard() []string {
	l := w.log
	w.log = nil
	return l
}

// Registry returns a registry with the classes and behaviours of the game.
func (w *World) Registry(t testing.TB) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Avatar{}))
	require.NoError(t, r.UberDOG(AuthID, Auth{}, true))
	require.NoError(t, r.Behave(func() *AvatarAI { return &AvatarAI{World: w} }))
	require.NoError(t, r.BehaveAs(do.SideClient, func() *AvatarCL { return &AvatarCL{t: w} }))
	require.NoError(t, r.Behave(func() *AuthUD { return &AuthUD{World: w} }))
	return r
}

// NextRandom is the source of ids.
func (w *World) NextRandom() uint64 {
	w.Random += 0x9e3779b97f4a7c15
	return w.Random
}

// Report adds to Errs.
func (w *World) Report(err error) { w.Errs = append(w.Errs, err) }

func (w *World) callerOf(ctx context.Context) do.Channel {
	if w.Caller == nil {
		return do.Channel{}
	}
	return w.Caller(ctx)
}

// Values encodes fields of Avatar: name, value, ...
func Values(t testing.TB, class *do.Class, kv ...any) fields.Map {
	var pairs []fields.Pair
	for i := 0; i < len(kv); i += 2 {
		f := class.FieldByName(kv[i].(string))
		require.NotNil(t, f, kv[i])
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: Encode(t, kv[i+1])})
	}
	return fields.MapOf(pairs...)
}

func Encode(t testing.TB, v any) []byte {
	switch v := v.(type) {
	case string:
		return fields.AppendString(nil, v)
	case int:
		return fields.AppendInt(nil, int64(v))
	case Vec3:
		b := fields.AppendArrayHeader(nil, 3)
		b = fields.AppendFloat32(b, v.X)
		b = fields.AppendFloat32(b, v.Y)
		return fields.AppendFloat32(b, v.Z)
	}
	require.Fail(t, "no encoding", "%T", v)
	return nil
}

const Second = int64(1e9)

var ErrPending = errors.New("pending")

type Ground struct{ X, Y float32 }

func PetID(n uint64) do.ID { return do.NewID(2, 1, n) }

// Direct is a driver whose handlers return at once.
type Direct struct{}

func (Direct) Advance(int64) {}
func (Direct) Tick(int64)    {}
func (Direct) Next() int64   { return 0 }
func (Direct) Close()        {}

func (Direct) Do(ctx context.Context, fn func(ctx context.Context) error, done func(error)) {
	err := fn(ctx)
	if done != nil {
		done(err)
	}
}

// DoConfirmed is Do, since nothing is stored.
func (d Direct) DoConfirmed(ctx context.Context, fn func(ctx context.Context) error, done func(error)) {
	d.Do(ctx, fn, done)
}
