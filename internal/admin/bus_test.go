package admin

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestARequestEndsWithTheProcessThatHasIt(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	role := do.Control(do.RoleDatabase)
	silent := s.Director.Join("database")
	defer silent.Leave()
	tell := func(to do.Channel, body wire.Body) {
		silent.Route([]wire.Message{{To: []do.Channel{to}, From: role, Body: body}})
	}
	tell(do.Control(do.RoleDirector), &wire.AddChannels{Channels: []do.Channel{role}})

	ask := func(lost do.Channel) error {
		ended := make(chan error, 1)
		go func() {
			_, err := s.Bus.Ask(ctx, role, func(context uint32) wire.Body { return &wire.DBGet{Context: context, DO: do.WellKnown(1)} })
			ended <- err
		}()
		var batch []wire.Message
		got, err := silent.Inbox().Wait(ctx, &batch)
		require.NoError(t, err)
		tell(s.Bus.Self(), &wire.LinkLost{Dead: true, Alone: []do.Channel{lost}})
		tell(s.Bus.Self(), &wire.Failed{Context: got[0].Body.Facts().Context, Code: wire.CodeNoObject})
		return <-ended
	}
	require.ErrorIs(t, ask(do.Control(do.RoleClientAgent)), wire.CodeNoObject, "another process was lost")
	require.ErrorIs(t, ask(role), wire.CodeLinkLost)
}
