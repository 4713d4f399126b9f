package do_test

import (
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/class/binding"
)

type (
	stall struct {
		Object
		Open bool                           `do:"required,broadcast,default=true"`
		Ring Event[string]                  `do:"broadcast,clsend,airecv"`
		Buy  Call[testRequest, testReceipt] `do:"clsend"`
		Sell Call[testRequest, testReceipt] `do:"clsend"`
		Bow  Call[testRequest, testReceipt] `do:"ownrecv"` // the owner answers
	}
	// stallAI has what was injected in front of the class, and behind it.
	stallAI struct {
		till *int
		stall
		name string
	}
	bigStallAI struct {
		stallAI
		staff []string
	}
	muteStallAI struct{ stall }
	stallLogic  struct{ stall }
)

func (*stallAI) OnBuy(testRequest) (testReceipt, error)      { return testReceipt{}, nil }
func (*stallAI) OnSell(testRequest) (testReceipt, error)     { return testReceipt{}, nil }
func (*muteStallAI) Buy(testRequest) (testReceipt, error)    { return testReceipt{}, nil }
func (*muteStallAI) OnSell(testRequest) (testReceipt, error) { return testReceipt{}, nil }
func (*stallLogic) OnRing(string)                            {}

// An object is of its own type, of every behaviour that this embeds, and of its class.
func TestAs(t *testing.T) {
	big := New[bigStallAI]()
	s, ok := As[stall](big)
	require.True(t, ok)
	require.Same(t, &big.stall, s)
	require.True(t, s.Open)
	in, err := binding.Bind(s)
	require.NoError(t, err)
	require.Same(t, big, in.Target(), "it is the same object")
	ai, ok := As[stallAI](big)
	require.True(t, ok)
	require.Same(t, &big.stallAI, ai)
	for _, x := range []any{nil, 7, (*bigStallAI)(nil), New[Avatar]()} {
		_, ok = As[stall](x)
		require.False(t, ok, "%T", x)
	}
	_, ok = As[bigStallAI](ai)
	require.False(t, ok, "it does not know what it is embedded in")

	// A copy is another object.
	other := *big
	in, err = binding.Bind(&other)
	require.NoError(t, err)
	require.Same(t, &other, in.Target())
}

// What the function given to Behave puts into a behaviour's own members is there in objects that New made, too.
func TestCompleteObjectsOfNew(t *testing.T) {
	r, till, made := NewRegistry(), new(int), 0
	require.NoError(t, r.Behave(func() *bigStallAI {
		made++
		return &bigStallAI{stallAI: stallAI{till: till, name: "corner", stall: stall{Open: true}}, staff: []string{"Joe"}}
	}))
	complete := func(b *bigStallAI) {
		t.Helper()
		behaviour, err := binding.BehaviourOf(r, b)
		require.NoError(t, err)
		in, err := binding.Bind(b)
		require.NoError(t, err)
		require.NoError(t, behaviour.Complete(in))
	}
	b := New[bigStallAI]()
	b.Open, b.name = false, "harbour"
	complete(b)
	require.Same(t, till, b.till)
	require.Equal(t, "harbour", b.name, "what is there stays")
	require.Equal(t, []string{"Joe"}, b.staff)
	require.False(t, b.Open, "fields of the class are the game's")
	require.Equal(t, 1, made)
	complete(b)
	require.Equal(t, 1, made, "nothing is missing")
}

func TestOverlooked(t *testing.T) {
	say := func(want string, target any, side Side, behaviours ...any) {
		t.Helper()
		r := NewRegistry()
		require.NoError(t, r.Class(stall{}))
		for _, b := range behaviours {
			require.NoError(t, r.Behave(b))
		}
		b, err := binding.BehaviourOf(r, target)
		require.NoError(t, err)
		err = binding.Overlooked(r, b, side)
		if want == "" {
			require.NoError(t, err)
			return
		}
		require.ErrorIs(t, err, ErrOverlooked)
		require.EqualError(t, err, "do: overlooked: "+want)
	}
	good, logic := func() *stallAI { return &stallAI{} }, func() *stallLogic { return &stallLogic{} }
	say("", &stallAI{}, SideAI, good)
	say("", &stallAI{}, SideAI, good, logic)
	say("a stall has none of the methods of stallAI: make it by do.New[stallAI]", &stall{}, SideAI, good)
	say("stallLogic is for clients, because its name does not end in AI: call it stallLogicAI, or register it by BehaveAs",
		&stall{}, SideAI, logic)
	say("nothing answers the call stall.Buy: muteStallAI has a method Buy: call it OnBuy", &muteStallAI{}, SideAI,
		func() *muteStallAI { return &muteStallAI{} })
	say("nothing answers calls of stall: give a type stallAI that embeds stall, and is registered by Behave, the method "+
		"OnBuy func([context.Context,] do_test.testRequest) (do_test.testReceipt, error), "+
		"OnSell func([context.Context,] do_test.testRequest) (do_test.testReceipt, error)",
		&stall{}, SideAI)

	// Where clients use the registry, too, a behaviour for them is no mistake.
	r := NewRegistry()
	require.NoError(t, r.Behave(logic))
	binding.ExpectClients(r)
	b := binding.BehaviourFor(r, "stall", SideAI)
	require.ErrorContains(t, binding.Overlooked(r, b, SideAI), "nothing answers calls of stall")
}
