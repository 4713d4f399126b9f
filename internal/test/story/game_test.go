package story

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Place is an object with zones, such as a street, a shop or a room.
type Place struct {
	do.Object
	Name   string    `do:"required,broadcast,max=24"`
	Ground do.Grid   `do:"required,broadcast,grid"`
	Doors  []do.Edge `do:"required,broadcast,edges"`
	Inside []do.Zone `do:"required,broadcast,auto"`
}

// Vec is a place on the ground, in metres.
type Vec struct{ X, Y float32 }

// Avatar is a player's body.
type Avatar struct {
	do.Object `do:"manualrow"`
	Name      string                  `do:"required,db,broadcast,max=24"`
	HP        int16                   `do:"required,broadcast,min=0,max=100,default=100"`
	Pos       Vec                     `do:"ram,broadcast,ownsend,airecv,latest,position"`
	Gold      int64                   `do:"required,db,ownrecv"`
	Mood      string                  `do:"ram,broadcast,ownsend,airecv,review,max=16"`
	Say       do.Event[string]        `do:"broadcast,ownsend,airecv,max=40"`
	Buy       do.Call[string, int64]  `do:"ownsend"`
	Dare      do.Call[string, string] `do:"ownrecv"`
}

// Gate is the UberDOG that lets players in.
type Gate struct {
	do.Object
	Login do.Call[Ticket, do.ID] `do:"clsend"`
}

// Ticket is the request of a player to enter.
type Ticket struct {
	Name   string
	At     string
	Stored do.ID // the avatar in the database; zero for a new one
}

var gateID = do.WellKnown(4670)

// hears reports what a program hears about an object.
type hears struct{ p *program }

func (h *hears) say(o *do.Object, format string, args ...any) {
	if h.p != nil {
		h.p.say("%s %s", h.p.w.nameOf(o.ID()), fmt.Sprintf(format, args...))
	}
}

// generated reports the initial values.
func (h *hears) generated(o *do.Object) {
	if h.p == nil {
		return
	}
	var values []string
	for _, f := range o.Class().Fields() {
		if v, ok := binding.InstanceOf(o).Value(f.Number); ok && f.Stored() {
			values = append(values, f.Name+":"+f.Type.Text(v))
		}
	}
	h.say(o, "is generated at %s {%s}", h.p.w.place(o.Location()), strings.Join(values, " "))
}

type placeHere struct {
	Place
	hears
}

func (x *placeHere) OnGenerate() { x.generated(&x.Object) }
func (x *placeHere) OnDisable()  { x.say(&x.Object, "is disabled") }
func (x *placeHere) OnDelete()   { x.say(&x.Object, "is deleted") }
func (x *placeHere) OnName(old string) {
	x.say(&x.Object, "Name %q -> %q", old, x.Name)
}

// avatarHere is an Avatar in any program that sees it.
type avatarHere struct {
	Avatar
	hears
}

func (x *avatarHere) OnGenerate()       { x.generated(&x.Object) }
func (x *avatarHere) OnDisable()        { x.say(&x.Object, "is disabled") }
func (x *avatarHere) OnDelete()         { x.say(&x.Object, "is deleted") }
func (x *avatarHere) OnHP(old int16)    { x.say(&x.Object, "HP %d -> %d", old, x.HP) }
func (x *avatarHere) OnGold(old int64)  { x.say(&x.Object, "Gold %d -> %d", old, x.Gold) }
func (x *avatarHere) OnMood(old string) { x.say(&x.Object, "Mood %q -> %q", old, x.Mood) }
func (x *avatarHere) OnPos(Vec)         { x.say(&x.Object, "is at %g, %g", x.Pos.X, x.Pos.Y) }
func (x *avatarHere) OnSay(text string) { x.say(&x.Object, "says %q", text) }

// OnDare answers an AI's question to the owner.
func (x *avatarHere) OnDare(what string) (string, error) {
	x.say(&x.Object, "is dared to %s", what)
	return "I did " + what, nil
}

// avatarAI is an Avatar in its AI process, with the logic of the game.
type avatarAI struct{ avatarHere }

// The prices of the shop.
var prices = map[string]int64{"hat": 5, "crown": 500}

var (
	errNoSuchThing = errors.New("no such thing")
	errTooPoor     = errors.New("too poor")
)

// OnBuy takes the gold and returns the rest. It takes the gold first, to show that an error gives it back.
func (x *avatarAI) OnBuy(_ context.Context, what string) (int64, error) {
	price, ok := prices[what]
	if !ok {
		return 0, errNoSuchThing
	}
	x.Gold -= price
	x.HP = 100
	if x.Gold < 0 {
		return 0, errTooPoor
	}
	return x.Gold, nil
}

// CleanMood makes moods lower case; ValidateMood knows one that is forbidden.
func (x *avatarAI) CleanMood(mood string) (string, error) { return strings.ToLower(mood), nil }

func (x *avatarAI) ValidateMood(mood string) error {
	if mood == "evil" {
		return errors.New("nobody is evil here")
	}
	return nil
}

type gateUD struct {
	Gate
	p *program
}

// OnLogin establishes the caller's session and gives it an avatar, which is deleted with the session.
func (x *gateUD) OnLogin(ctx context.Context, t Ticket) (do.ID, error) {
	ai, session := x.p.ai, aicore.CallerOf(ctx).Channel
	if _, err := ai.Request(ctx, "establish", session, func(context uint32) wire.Body {
		return &wire.SetState{Context: context, State: wire.StateEstablished}
	}); err != nil {
		return do.ID{}, err
	}
	at, err := x.p.w.names.Location(t.At)
	if err != nil {
		return do.ID{}, err
	}
	id := t.Stored
	if id.IsZero() {
		a := &avatarAI{}
		a.p, a.Name, a.HP, a.Gold = x.p, t.Name, 100, 10
		id = x.p.w.names.ID(t.Name)
		x.p.w.names.Is(id, x.p.w.game.Schema().Class("Avatar"))
		if err := ai.Create(a, aicore.Place{ID: id, At: at, Owner: session}); err != nil {
			return do.ID{}, err
		}
		if err := ai.Created(ctx, &a.Object); err != nil {
			return do.ID{}, err
		}
	} else if _, err := ai.Activate(ctx, id, aicore.Place{At: at, Owner: session}, nil); err != nil {
		return do.ID{}, err
	}
	_, err = ai.Request(ctx, "tie", session, func(context uint32) wire.Body { return &wire.AddSessionObject{Context: context, DO: id} })
	return id, err
}

// registry returns the registry of the game. A new object reports to the program that is running.
func (w *world) registry() *do.Registry {
	r := do.NewRegistry()
	mine := func() hears { return hears{w.running} }
	for _, err := range []error{
		r.Class(Place{}), r.Class(Avatar{}), r.UberDOG(gateID, Gate{}, true),
		r.BehaveAs(do.SideAI, func() *placeHere { return &placeHere{hears: mine()} }),
		r.BehaveAs(do.SideAI, func() *avatarAI { return &avatarAI{avatarHere{hears: mine()}} }),
		r.BehaveAs(do.SideClient, func() *placeHere { return &placeHere{hears: mine()} }),
		r.BehaveAs(do.SideClient, func() *avatarHere { return &avatarHere{hears: mine()} }),
		r.BehaveAs(do.SideUberDOG, func() *gateUD { return &gateUD{p: w.running} }),
	} {
		require.NoError(w.t, err)
	}
	return r
}
