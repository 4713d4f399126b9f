package clientcore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestSendAnsweredGetsTheRefusalOfALatestValue(t *testing.T) {
	x := newClientTest(t)
	o := x.c.Objects[x.enter(1, 1, true, "Name", "Flippy").ID()]

	var answers []error
	o.SendAnswered(coretest.Values(t, x.class, "Look", 7), o.At, func(err error) { answers = append(answers, err) })
	set := x.sent()[0].(*wire.ClientSet)
	require.Empty(t, x.grams())
	require.Empty(t, answers)

	x.feed(&wire.ClientRefused{Context: set.Context, Alias: 1, Code: wire.CodeRate})
	require.Len(t, answers, 1)
	require.ErrorIs(t, answers[0], wire.CodeRate)
}

// visibility is a Mirror that notes whether the object that was touched last is visible.
type visibility struct{ visible bool }

func (v *visibility) Touch(o *Object)                                { v.visible = o.Visible }
func (*visibility) Hear(*Object, repository.Turn, *do.Field, []byte) {}
func (*visibility) Answer(*Object, *Incoming, []byte)                {}

func TestAMirrorIsTouchedWhenAnOwnedObjectLeavesTheView(t *testing.T) {
	x := newClientTest(t)
	mirror := &visibility{}
	x.c.Config.Mirror = mirror
	x.enter(1, 1, false, "Name", "Flippy")
	x.enter(1, 1, true, "Name", "Flippy")
	require.True(t, mirror.visible)

	x.feed(&wire.ClientLeave{Alias: 1, Reason: wire.LeaveMoved})
	require.Len(t, x.c.Objects, 1)
	require.False(t, mirror.visible)
}
