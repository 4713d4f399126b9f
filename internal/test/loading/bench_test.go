package loading

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// BenchmarkOpen compares Open of a clan that is in memory with Find, each in a handler of its own.
func BenchmarkOpen(b *testing.B) {
	w := newWorld(b)
	id := w.storedClan()
	_, err := open[Clan](w, w.game, id)
	require.NoError(b, err)

	for name, get := range map[string]func(context.Context) error{
		"Find": func(context.Context) error { ai.Find[Clan](w.game, id); return nil },
		"Open": func(ctx context.Context) error { _, err := ai.Open[Clan](ctx, w.game, id); return err },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				require.NoError(b, w.game.DoWait(context.Background(), get))
			}
		})
	}
}

// BenchmarkKeep measures what five seconds cost the game and the daemon, while each member keeps a clan of its own.
func BenchmarkKeep(b *testing.B) {
	for _, members := range []int{1000, 10000} {
		b.Run(fmt.Sprint(members), func(b *testing.B) {
			w := newWorld(b)
			w.SetDatabaseLink(otpdtest.Link{})
			for range members {
				member := w.insert(&Member{Account: do.NewID(1, 1, 1), Clan: w.insert(&ClanAI{})})
				w.Do(w.game, func(ctx context.Context) error {
					_, err := w.game.Activate(ctx, member, ai.Place{})
					return err
				})
			}

			for b.Loop() {
				w.Advance(5 * time.Second)
			}
			require.Len(b, ai.FindAll[Clan](w.game), members)
		})
	}
}
