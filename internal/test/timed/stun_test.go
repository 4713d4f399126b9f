package timed

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/otpdtest"
)

func TestStunLastsHoweverTheClientTimesItsInputs(t *testing.T) {
	w := newWorld(t)
	r := add[RunnerAI](w)
	_, me := own[Runner](w, r.ID(), otpdtest.Link{})
	w.change(&r.Object, func() error { r.stun(time.Second); return nil })

	me.Stick.First = 1
	for range 128 {
		me.Stick.Inputs = append(me.Stick.Inputs, Stick{X: 1})
	}
	require.NoError(t, me.Save())

	w.Advance(990 * ms)
	require.Greater(t, r.Body.Input, uint32(40), "a stun of 30 steps would be over")
	require.Zero(t, r.Body.X)
	require.True(t, me.Body.Stunned)

	w.Advance(100 * ms)
	require.Positive(t, r.Body.X)
	require.False(t, me.Body.Stunned)
}

func TestStunEndsWithoutInputs(t *testing.T) {
	w := newWorld(t)
	r := add[RunnerAI](w)
	_, me := own[Runner](w, r.ID(), otpdtest.Link{})

	w.change(&r.Object, func() error { r.stun(time.Second); return nil })
	w.Advance(500 * ms)
	w.change(&r.Object, func() error { r.stun(time.Second); return nil })
	w.Advance(900 * ms)
	require.True(t, me.Body.Stunned, "the first one's timer does not end the second")

	w.Advance(200 * ms)
	require.False(t, me.Body.Stunned)
}
