package typescript

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/wire"
)

func TestPlayersReadTheSameAsInGo(t *testing.T) {
	reasons := []wire.Reason{wire.ReasonGame - 1, wire.ReasonGame, wire.ReasonGameLast, wire.ReasonGameLast + 1}
	for _, r := range wire.Reasons() {
		reasons = append(reasons, r.Reason)
	}

	// The clients know these two by their first words.
	ban := accountrow.Ban{Until: time.Unix(1, 0), Reason: "spam"}.Message()
	mute := sanctions.Terms{Reason: "spam"}.MuteText()
	require.Equal(t, ban, client.ForPlayer(wire.CodeDenied.Err(ban)))
	require.Equal(t, mute, client.ForPlayer(wire.CodeDenied.Err(mute)))

	var cases [][]any
	var want, got []string
	for _, text := range []string{"", "Player.Join", ban, mute} {
		for _, code := range wire.Codes()[1:] {
			cases = append(cases, []any{text, int(code), 0})
			want = append(want, client.ForPlayer(code.Err(text)))
		}
		for _, reason := range reasons {
			cases = append(cases, []any{text, 0, int(reason)})
			want = append(want, client.ForPlayer(&client.EjectError{Reason: reason, Text: text}))
		}
	}

	inNode(t, Client, `return input.map(c => new otpd.ServerError(...c).forPlayer)`, cases, &got)
	require.Equal(t, want, got)

	var message string
	inNode(t, Client, `return new otpd.ServerError('', 0, 100).message`, nil, &message)
	require.Equal(t, wire.ReasonLoggedInElsewhere.Info().Sentence, message)
}
