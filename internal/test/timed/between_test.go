package timed

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/wire"
)

func TestValueFromTheConsoleIsStampedRightAfterAStep(t *testing.T) {
	w := newWorld(t)
	r, console := add[RunnerAI](w), w.AI("console")
	w.push(r, 1)

	in, err := binding.Bind(&Runner{Body: Body{X: 2}})
	require.NoError(t, err)
	var set fields.MapBuilder
	require.NoError(t, in.Changed(&set))
	require.NoError(t, console.Send(do.ObjectChannel(r.ID()), &wire.SetFields{DO: r.ID(), Fields: set.Map()}))

	w.Settle()
	w.Advance(time.Second)
	w.stamped(r.Body, 950*ms, "although that moves nothing")
}
