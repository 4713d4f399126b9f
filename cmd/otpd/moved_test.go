package main

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
)

// movedDC is a schema with features of older servers: Trunk redefines a field of Closet (rule 153), greet is a molecular field
// whose parts are not stored, and the contents of a closet depend on a key.
const movedDC = `
switch Clothes (uint8 gender) {
case 1:
  uint8(0-35) shirt;
  uint8(0-25) skirt;
  break;
case 0:
  uint8(0-20) shirt;
  uint8(0-15) shorts;
  break;
};
dclass Closet {
  setOwner(uint32 owner) required broadcast;
  setClothes(Clothes clothes) required broadcast clsend;
  say(string(0-200) text) broadcast clsend airecv;
  wave(uint8 hand, int16/10 height) broadcast clsend airecv;
  greet : say, wave;
};
dclass Trunk : Closet {
  setOwner(string(0-24) name, uint8 mood) required broadcast clsend airecv;
};
`

// Closet, Trunk and their types are the output of otpd schema import for movedDC.
type Closet struct {
	do.Object

	SetOwner   uint32                `do:"required,broadcast"`
	SetClothes Clothes               `do:"required,broadcast,clsend"`
	Say        do.Event[string]      `do:"broadcast,clsend,airecv,max=200"`
	Wave       do.Event[ClosetWave]  `do:"broadcast,clsend,airecv"`
	Greet      do.Event[ClosetGreet] `do:"of=Say|Wave"`
}

// Trunk redefines the owner of a Closet.
type Trunk struct {
	Closet

	SetOwner TrunkSetOwner `do:"required,broadcast,clsend,airecv,redefines"`
}

type (
	// Clothes has the key of the switch and the members of all its cases.
	Clothes struct {
		Gender uint8 `do:"oneof=1|0"`
		Shirt  uint8 `do:"max=35"`
		Skirt  uint8 `do:"max=25"`
		Shorts uint8 `do:"max=15"`
	}
	// ClosetWave is the arguments of wave.
	ClosetWave struct {
		Hand   uint8
		Height float64 `do:"as=int16,scale=10"`
	}
	// ClosetGreet is those of say and wave.
	ClosetGreet struct {
		Say  string
		Wave ClosetWave
	}
	// TrunkSetOwner is the arguments of setOwner.
	TrunkSetOwner struct {
		Name string `do:"max=24"`
		Mood uint8
	}
)

// hearing is a Trunk that records its events.
type hearing struct {
	Trunk
	heard chan<- any
}

func (h *hearing) OnSay(text string)        { h.heard <- text }
func (h *hearing) OnWave(w ClosetWave)      { h.heard <- w }
func (h *hearing) OnGreet(both ClosetGreet) { h.heard <- both }

func TestRule153AndMolecularEventsOfAnImportedWorld(t *testing.T) {
	file := dcFile(t, "moved.dc", movedDC)
	s, _, err := loadSchema(file, io.Discard)
	require.NoError(t, err)
	plain := registered(t, Closet{}, Trunk{})
	require.Equal(t, string(s.Text()), string(plain.Schema().Text()))

	sides := map[do.Side]chan any{do.SideAI: make(chan any, 8), do.SideClient: make(chan any, 8)}
	both := do.NewRegistry()
	for side, heard := range sides {
		require.NoError(t, both.BehaveAs(side, func() *hearing { return &hearing{heard: heard} }))
	}
	e := newEvolving(t, plain)
	game := e.join(both)
	create := func() (any, *do.Object) { x := do.New[Trunk](); x.SetOwner.Name = "Ann"; return x, &x.Object }
	e.put(game, ai.Place{ID: dollhouse}, create)
	trunk := e.put(game, ai.Place{At: do.Location{Parent: dollhouse, Zone: 1}}, func() (any, *do.Object) {
		in, err := binding.BehaviourFor(both, "Trunk", do.SideAI).New()
		require.NoError(t, err)
		in.Target().(*hearing).SetOwner.Name = "Bob"
		return in.Target(), in.Object()
	})
	sender, watcher := e.dial(plain, game), e.dial(both, game)
	e.shows(watcher, trunk, map[string]string{"SetOwner": `{Name:"Bob" Mood:0}`, "SetClothes": "{Gender:0 Shirt:0 Skirt:0 Shorts:0}"})

	// A set by a client reaches the others as events, part by part. Its sender gets nothing.
	want := ClosetGreet{Say: "hello", Wave: ClosetWave{Hand: 1, Height: 1.5}}
	require.NoError(t, e.on(sender, func() error { return client.Find[Trunk](sender, trunk).Greet.Send(want) }))
	for side, heard := range sides {
		for _, want := range []any{want.Say, want.Wave, want} {
			select {
			case got := <-heard:
				require.Equal(t, want, got, side)
			case <-time.After(patience):
				t.Fatalf("the %s did not hear %v", side, want)
			}
		}
	}

	// The declaration of the child applies: clients may set the field, and it has two parts.
	require.NoError(t, e.on(sender, func() error {
		x := client.Find[Trunk](sender, trunk)
		x.SetOwner = TrunkSetOwner{Name: "Eve", Mood: 3}
		x.SetClothes = Clothes{Gender: 1, Shirt: 30, Skirt: 2}
		return x.Save()
	}))
	e.shows(watcher, trunk, map[string]string{"SetOwner": `{Name:"Eve" Mood:3}`, "SetClothes": "{Gender:1 Shirt:30 Skirt:2 Shorts:0}"})
	require.Eventually(t, func() bool {
		var owner TrunkSetOwner
		err := game.DoWait(t.Context(), func(context.Context) error {
			owner = ai.Find[hearing](game, trunk).SetOwner
			return nil
		})
		return err == nil && owner == TrunkSetOwner{Name: "Eve", Mood: 3}
	}, patience, 5*time.Millisecond)
	require.NoError(t, e.on(sender, func() error { return sender.Err() }))
}
