package aicore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// startKeeper starts a process with a role, and returns its first offer.
func startKeeper(t *testing.T) (*aiTest, *wire.SchemaSet) {
	cfg := configOf(t, &coretest.World{})
	x := &aiTest{t: t, a: New(cfg, AIConfig{Instance: do.NewID(1, 1, 99), Role: "keeper"}), now: coretest.Second}
	t.Cleanup(x.a.Close)
	x.a.Start(x.now)
	return x, body[*wire.SchemaSet](x, x.sent())
}

// A promoted standby has not heard of the repeats.
func TestAnswerToTheFirstRequestForARoleStillCounts(t *testing.T) {
	x, offer := startKeeper(t)
	x.step(&wire.SchemaRecord{Context: offer.Context, Version: 1, Text: offer.Text, Partitions: 4})
	first := body[*wire.TakeRole](x, x.sent())

	x.a.ac.Program.Rank = "7"
	for _, nearness := range []string{"1", "2"} {
		x.a.ac.Rank = func(release string) string { return release + nearness }
		x.tick(coretest.Second)
		require.Equal(t, "7"+nearness, body[*wire.TakeRole](x, x.sent()).Rank)
	}
	x.step(&wire.Done{Context: first.Context, Of: first.Type()})
	body[*wire.WakeAI](x, x.sent())
}

func TestOffersBackOffWhileTheDatabaseRoleIsSilent(t *testing.T) {
	x, offer := startKeeper(t)
	var seconds []int
	for second := 1; second <= 23; second++ {
		x.tick(coretest.Second)
		if out := x.sent(); len(out) > 0 {
			offer = body[*wire.SchemaSet](x, out)
			seconds = append(seconds, second)
		}
	}
	require.Equal(t, []int{1, 3, 7, 15, 23}, seconds)

	for range 3 { // a role that answers is not overloaded
		x.step(&wire.Failed{Context: offer.Context, Of: offer.Type(), Code: wire.CodeAway})
		x.tick(coretest.Second)
		offer = body[*wire.SchemaSet](x, x.sent())
	}
}

func TestGuestKeepsAskingEachSecondWhileThereIsNoSchema(t *testing.T) {
	x, _ := startKeeper(t)
	x.a.ac.Guest = true
	for range 3 {
		x.tick(coretest.Second)
		x.step(&wire.SchemaRecord{Context: body[*wire.SchemaGet](x, x.sent()).Context})
	}
}
