package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/clientcore/predict"
	"github.com/otpd/otpd/uberdog/sessions"
)

// The game of the simulation. Every field that others than the object's AI may set is airecv, so that AIs know its value.

// Vec is a place on a plane.
type Vec struct{ X, Y float32 }

// Place has zones with other objects in them. It may have a grid, doors, and zones that open automatically or on request.
type Place struct {
	do.Object
	Name   string    `do:"required,broadcast,airecv,clsend,max=16"`
	Light  uint8     `do:"ram,broadcast,clsend,airecv"`
	Ground do.Grid   `do:"required,broadcast,airecv,grid"`
	Doors  []do.Edge `do:"required,broadcast,airecv,edges"`
	Inside []do.Zone `do:"required,broadcast,airecv,auto"`
	Rooms  []do.Zone `do:"required,broadcast,airecv,open"`
	Detail do.Detail `do:"required,broadcast,airecv,detail"`
}

// Avatar has a field for each kind of audience, and is stored.
type Avatar struct {
	do.Object `do:"manualrow"`
	Name      string                  `do:"required,db,broadcast,airecv,clsend,max=16"`
	HP        int16                   `do:"required,broadcast,airecv,ownsend,min=0,max=100,default=100"`
	Pos       Vec                     `do:"ram,broadcast,ownsend,airecv,latest,position"`
	Look      uint16                  `do:"ram,broadcast,ownsend,airecv,latest"`
	Gold      int64                   `do:"required,db,ownrecv,airecv"`
	Mood      string                  `do:"ram,broadcast,clsend,airecv,max=16"`
	Secret    string                  `do:"ram,ownrecv,ownsend,airecv,max=16"`
	Nick      string                  `do:"ram,db,broadcast,airecv,unique,max=16"`
	Title     string                  `do:"ram,broadcast,airecv,clsend,review,max=16"`
	Party     uint32                  `do:"required,broadcast,airecv,partyid"`
	Plan      string                  `do:"ram,party,airecv,max=16"`
	Say       do.Event[string]        `do:"broadcast,clsend,airecv,max=40"`
	Ask       do.Call[uint32, uint32] `do:"clsend"`
	Dare      do.Call[uint32, uint32] `do:"ownrecv"`
	Pack      map[string]uint16       `do:"required,db,broadcast,clsend,airecv"`
	Notes     []string                `do:"ram,ownrecv,ownsend,airecv"`
	Loot      []string                `do:"ram,party,airecv"`
	Stick     do.Input[Stick]         `do:"rate=30"`
	Body      Body                    `do:"required,broadcast,predicted"`
	Shots     uint32                  `do:"required,ownrecv"`
}

// The vaults that an AI has in each partition.
const (
	vaultsEach = 3
	vaultGold  = 100
)

// Vault holds gold. Only the AI that made it moves it, and only to another of its vaults in the same partition, with which it dies.
type Vault struct {
	do.Object
	Gold int64                  `do:"required,broadcast,ownrecv"`
	Pay  do.Call[Payment, Paid] `do:"clsend"`
	Glow uint32                 `do:"ram,broadcast,ownrecv,airecv,latest"`
}

// Payment asks a vault to give gold to another.
type Payment struct {
	To     do.ID
	Amount int64
}

// Paid is what the vault has left.
type Paid struct{ Left int64 }

// Purse holds gold and items, which only transactions change, and a note that anyone may change. It is stored.
type Purse struct {
	do.Object `do:"manualrow"`
	Gold      int64    `do:"required,db,broadcast,airecv"`
	Items     []uint16 `do:"required,db,broadcast,airecv"`
	Last      uint64   `do:"required,db,broadcast,airecv"` // the number of the transaction that changed it last
	Note      string   `do:"ram,db,broadcast,clsend,airecv,max=16"`
}

// Gate is the UberDOG that lets clients in.
type Gate struct {
	do.Object
	Login do.Call[uint32, do.ID] `do:"clsend"`
}

// gateID is where the gate is reached.
var gateID = do.WellKnown(4670)

func isUberDOG(id do.ID) bool { return id == gateID || id == sessions.ID() }

// life is what every behaviour has: the program that it belongs to, which counts how its lives begin and end.
type life struct {
	p     *actor // nil: the registry only checks the type
	id    func() do.ID
	alive bool
}

func (l *life) belongs(p *actor, id func() do.ID) { l.p, l.id = p, id }

func (l *life) OnGenerate() {
	if l.p == nil {
		return
	}
	if l.alive {
		l.p.w.problem("%s: %s was generated twice", l.p.name, l.p.w.nameOf(l.id()))
	}
	l.alive = true
	l.p.generated++
}

func (l *life) OnDisable() { l.OnDelete() }

func (l *life) OnDelete() {
	if l.p == nil {
		return
	}
	if !l.alive {
		l.p.w.problem("%s: %s was disabled or deleted without a generate", l.p.name, l.p.w.nameOf(l.id()))
	}
	l.alive = false
	l.p.ended++
}

// behaviour is a pointer to a struct that embeds a class and its life.
type behaviour[T any] interface {
	*T
	ID() do.ID
	belongs(p *actor, id func() do.ID)
}

// made is a new object of an AI.
func made[T any, P behaviour[T]](a *process) *T {
	x := do.New[T]()
	P(x).belongs(&a.actor, P(x).ID)
	return x
}

// The behaviours of AIs.

type placeHere struct {
	Place
	life
}

type avatarAI struct {
	Avatar
	life
}

// CleanTitle makes something else of a client's title, or refuses it.
func (x *avatarAI) CleanTitle(title string) (string, error) {
	x.p.w.count.Reviewed++
	if len(title)%4 == 0 {
		return "", errNo
	}
	return strings.ToUpper(title), nil
}

// OnSay answers a shout by a mood, now and then.
func (x *avatarAI) OnSay(ctx context.Context, text string) error {
	if !aicore.Again(ctx) {
		x.p.hearsSay(x.ID(), text)
	}
	if len(text)%3 == 0 {
		x.Mood = text
	}
	return nil
}

// errNo is the error of handlers that fail on purpose.
var errNo = errors.New("no")

// OnAsk does one of several things, as the question says.
func (x *avatarAI) OnAsk(ctx context.Context, q uint32) (uint32, error) {
	asked := x.p.w.asks.handles(x.p, q)
	switch q % 5 {
	case 0:
		x.HP = int16(q % 101)
		x.Mood = asked.sets(x.ID(), q)
		x.p.w.editPack(&x.Avatar)
	case 1:
		x.HP, x.Mood = int16(q%101), "undone"
		return 0, asked.refuses()
	case 2:
		x.Mood = fmt.Sprint("b", q)
		// Waiting is a save point: the mood is sent, the error below does not undo it.
		if err := x.p.process.ai.Sleep(ctx, time.Duration(q%50)*time.Millisecond); err != nil {
			return 0, err
		}
		x.Gold++
	case 3:
		if err := x.Say.Send(x.p.w.unique("s")); err != nil {
			return 0, err
		}
	}
	return q + 1, nil
}

// OnDare is how an owner, an AI or a client, answers an AI.
func (x *avatarAI) OnDare(q uint32) (uint32, error) { return dare(x.p, &x.Avatar, q) }

func (x *avatarCL) OnDare(q uint32) (uint32, error) { return dare(x.p, &x.Avatar, q) }

func dare(who *actor, x *Avatar, q uint32) (uint32, error) {
	asked := who.w.asks.handles(who, q)
	x.HP = int16(q % 101)
	if q%3 == 0 {
		return 0, asked.refuses()
	}
	return q + 1, nil
}

type vaultAI struct {
	Vault
	life
}

// OnPay moves gold to another vault, in one bundle.
func (x *vaultAI) OnPay(ctx context.Context, p Payment) (Paid, error) {
	to, ok := x.p.process.ai.Find(p.To).(*vaultAI)
	counted := x.p.process.vaults[x.ID().Partition()]
	if !ok || to == x || !slices.Contains(counted, x.ID()) || !slices.Contains(counted, p.To) {
		return Paid{}, errNo
	}
	if err := x.p.process.ai.Change(&to.Object); err != nil {
		return Paid{}, err
	}
	x.Gold -= p.Amount
	to.Gold += p.Amount
	if x.Gold < 0 {
		return Paid{}, errNo // both are undone
	}
	return Paid{Left: x.Gold}, nil
}

type purseHere struct {
	Purse
	life
}

type gateUD struct {
	Gate
	p *actor
}

// OnLogin establishes the session that asks, and gives it an avatar.
func (x *gateUD) OnLogin(ctx context.Context, mode uint32) (do.ID, error) {
	return x.p.process.login(ctx, aicore.CallerOf(ctx).Channel, mode)
}

// The behaviours of clients.

type avatarCL struct {
	Avatar
	life
	predictor *predict.State[Body, Stick]
	walks     int // how many more inputs player.stroll gives it
}

type vaultCL struct {
	Vault
	life
}

// registry registers the game. A behaviour belongs to the program that runs when it is made.
func (w *world) registry(ticked bool) (*do.Registry, error) {
	r := do.NewRegistry()
	avatars := func() error {
		if ticked {
			return errors.Join(behave[tickedAvatarAI](w, r, do.SideAI), behave[avatarAI](w, r, do.SideAny)) // for those that it makes
		}
		return behave[avatarAI](w, r, do.SideAI)
	}
	if err := errors.Join(
		r.Class(Place{}), r.Class(Avatar{}), r.Class(Vault{}), r.Class(Purse{}), r.Class(Post{}), r.Class(Diary{}), r.Class(Bag{}), r.Class(Prize{}), r.Class(Coffer{}), r.Class(Till{}), r.Class(Marker{}), r.Class(Letter{}),
		r.UberDOG(gateID, Gate{}, true), r.BehaveAs(do.SideUberDOG, func() *gateUD { return &gateUD{p: w.running} }),
		behave[placeHere](w, r, do.SideAI), behave[placeHere](w, r, do.SideClient),
		avatars(), behave[avatarCL](w, r, do.SideClient),
		behave[vaultAI](w, r, do.SideAI), behave[vaultCL](w, r, do.SideClient),
		behave[purseHere](w, r, do.SideAI), behave[purseHere](w, r, do.SideClient),
		behave[bagAI](w, r, do.SideAI), behave[bagCL](w, r, do.SideClient),
		behave[prizeAI](w, r, do.SideAI), behave[prizeCL](w, r, do.SideClient),
		behave[postAI](w, r, do.SideAI), behave[postCL](w, r, do.SideClient),
		behave[diaryAI](w, r, do.SideAI), behave[diaryCL](w, r, do.SideClient),
		behave[cofferAI](w, r, do.SideAI), behave[tillAI](w, r, do.SideAI), behave[markerAI](w, r, do.SideAI),
	); err != nil {
		return nil, fmt.Errorf("sim: register the game: %w", err)
	}
	if w.opts.Dungeons { // a private class changes how agents treat parents that do not exist
		if err := errors.Join(
			behave[dungeonHere](w, r, do.SideAI), behave[dungeonHere](w, r, do.SideClient),
			behave[circleHere](w, r, do.SideAI), behave[circleHere](w, r, do.SideClient),
		); err != nil {
			return nil, fmt.Errorf("sim: register dungeons: %w", err)
		}
	}
	if w.opts.Handovers {
		if err := r.Class(Crier{}); err != nil {
			return nil, err
		}
	}
	if w.opts.Secrets {
		if err := errors.Join(
			behave[spyHere](w, r, do.SideAI), behave[spyHere](w, r, do.SideClient),
			behave[lensHere](w, r, do.SideAI), behave[lensHere](w, r, do.SideClient),
		); err != nil {
			return nil, fmt.Errorf("sim: register spies: %w", err)
		}
	}
	if w.opts.Secrets && w.opts.Bypass {
		if err := errors.Join(behave[muleHere](w, r, do.SideAI), behave[muleHere](w, r, do.SideClient)); err != nil {
			return nil, fmt.Errorf("sim: register mules: %w", err)
		}
	}
	if w.doors.open {
		return r, nil
	}
	return r, errors.Join(sessions.Register(r), r.BehaveAs(do.SideUberDOG, func() *doorUD { return &doorUD{p: w.running} }))
}

func behave[T any, P behaviour[T]](w *world, r *do.Registry, side do.Side) error {
	return r.BehaveAs(side, func() *T {
		x := new(T)
		P(x).belongs(w.running, P(x).ID)
		return x
	})
}
