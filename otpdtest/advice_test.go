package otpdtest

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// getAdvice makes a refund that its error undoes.
func getAdvice(t testing.TB, expected string, options ...Option) {
	classes := do.NewRegistry()
	require.NoError(t, classes.Class(Shed{}))
	w := New(t, classes, options...)
	if expected != "" {
		w.Expect(expected)
	}

	game := w.AI("game")
	var id do.ID
	w.Do(game, func(ctx context.Context) (err error) {
		id, err = game.CreateStored(ctx, &Shed{}, ai.Place{})
		return err
	})
	_ = game.DoWait(context.Background(), func(ctx context.Context) error {
		shed, err := ai.Activate[Shed](ctx, game, id, ai.Place{})
		require.NoError(t, err)

		shed.Wood--
		require.NoError(t, shed.Commit(ctx))
		shed.Wood++
		return errPoor
	})
}

func TestAdviceFailsATestOnRequest(t *testing.T) {
	t.Parallel()
	const advice = "undoes its last change of Shed.Wood"

	require.Empty(t, failure(t, func(t testing.TB) { getAdvice(t, "") }))
	require.Contains(t, failure(t, func(t testing.TB) { getAdvice(t, "", FailOnAdviceOf("0.7.0")) }), advice)
	require.Empty(t, failure(t, func(t testing.TB) { getAdvice(t, advice, FailOnAdviceOf("0.7.0")) }))
}

func TestNewAdviceFailsOnlyTestsThatNameItsRelease(t *testing.T) {
	t.Parallel()
	advise := func(since string, options ...Option) string {
		return failure(t, func(t testing.TB) {
			advice := aicore.Advice{Text: "think again", Since: since}
			aicore.LogAdvice(New(t, nil, options...).Log("game"), "ai", advice)
		})
	}

	require.Empty(t, advise("0.8.0"))
	require.Empty(t, advise("0.8.0", FailOnAdviceOf("0.7.0")))
	require.Empty(t, advise("0.10.0", FailOnAdviceOf("0.8.0")))
	require.Contains(t, advise("0.8.0", FailOnAdviceOf("0.8.0")), "think again")
	require.Contains(t, advise("0.8.0", FailOnAdviceOf("v0.8.0"), FailOnAdviceOf("0.7.0")), "think again")
	require.Contains(t, advise("", FailOnAdviceOf("0.7.0")), "think again")

	for _, bad := range []string{"", "latest", "0.7", "0.7.0.1"} {
		require.Contains(t, advise("", FailOnAdviceOf(bad)), "is not the number of a release", "%q", bad)
	}
}
