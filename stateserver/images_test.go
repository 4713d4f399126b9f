package stateserver

import (
	"math"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// follower is a second State that only takes in the images of what changes in another one. After each Step it must know the same.
type follower struct {
	t             require.TestingT
	first, second *State
	succeeds      bool // the second takes the place of the first with the next Step
}

func follow(t require.TestingT, s *State) *follower {
	f := &follower{t: t}
	f.follow(s)
	return f
}

func (f *follower) follow(s *State) {
	second, err := New(s.cfg)
	require.NoError(f.t, err)
	f.first, f.second = s, second
	s.Images().Follow()
	f.take(s.Images().Changes(math.MaxInt))
}

func (f *follower) take(r *wire.Replica) {
	if f.second.schema != f.first.schema {
		f.second.learn(f.first.schema)
	}
	if r == nil {
		return
	}
	b := wire.AppendMessage(nil, &wire.Message{To: f.first.audience(f.first.self), Body: r})
	m, err := wire.DecodeMessage(b)
	require.NoError(f.t, err)
	var out wire.Outbox
	require.NoError(f.t, f.second.Step(m, &out))
	require.Empty(f.t, out.Messages)
}

// check compares the two after a Step.
func (f *follower) check(after wire.Message) {
	if f.first.Deposed() {
		return
	}
	f.take(f.first.Images().Changes(math.MaxInt))
	want, got := f.first.Images().All().Images, f.second.Images().All().Images
	for i := range want {
		if i >= len(got) {
			break
		}
		want[i].Turns, got[i].Turns = nil, nil // they are counted anew
		require.Equal(f.t, (&wire.Replica{Images: want[i : i+1]}).String(), (&wire.Replica{Images: got[i : i+1]}).String(), "after %v", after)
	}
	require.Len(f.t, got, len(want), "after %v", after)
	for l, p := range f.first.places {
		require.Len(f.t, f.second.places[l].members, len(p.members), "after %v", after)
	}
	for id := range f.second.autoDeletes.roots {
		require.Contains(f.t, f.second.objects, id, "it gets no Tick that would free this")
	}
	require.Len(f.t, f.second.places, len(f.first.places))
	require.Len(f.t, f.second.families, len(f.first.families))
}

// Step makes the first of the two a scenario.Core.
func (f *follower) Step(m wire.Message, out *wire.Outbox) error {
	if f.succeeds {
		f.succeeds, f.second.now = false, f.first.now
		out.SendTo(director, f.first.self, &wire.RemoveChannels{Channels: []do.Channel{f.first.self}})
		f.second.Start(out)
		f.follow(f.second)
	}
	err := f.first.Step(m, out)
	f.check(m)
	return err
}
