package clientagent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// restrict runs these commands, in which the duration 0 lifts the restriction:
//
//	mute DURATION PLAYER
//	maintenance DURATION [STAFF...]
func (s *stage) restrict(cmd *scenario.Command) error {
	d, err := time.ParseDuration(cmd.Word(0))
	if err != nil {
		return err
	}

	var until int64
	text := "speak"
	if d > 0 {
		until = int64(s.now + d)
		text = "hush"
	}

	if cmd.Name == "mute" {
		s.give(&wire.Mute{Player: s.world.ID(cmd.Word(1)), Until: until, Text: text})
		return nil
	}

	order := &wire.Maintenance{Until: until, Reason: "new maps"}
	for _, account := range cmd.Words()[1:] {
		order.Staff = append(order.Staff, s.world.ID(account))
	}
	s.give(order)
	return nil
}

func TestOnlyAnOutageTellsOfTheMaintenanceBeforeTheLogin(t *testing.T) {
	for _, code := range []wire.Code{wire.CodeNoAI, wire.CodeAway, wire.CodeUnknown, wire.CodeEpoch} {
		require.True(t, isOutage(code), code)
	}
	for _, code := range []wire.Code{wire.CodeOK, wire.CodeOverload, wire.CodeRate, wire.CodeDenied} {
		require.False(t, isOutage(code), code)
	}
}
