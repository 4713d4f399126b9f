package tavern

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/otpdtest"
)

// posts makes a price known.
func (g *game) posts(a *AvatarCL, price int32) {
	a.Asks = price
	require.NoError(g.t, a.Save())
	g.Settle()
}

func TestTrade(t *testing.T) {
	t.Parallel()
	g := newGame(t)
	flippy, buyer := g.join("flippy")
	duke, seller := g.join("duke")
	offer := Offer{Seller: seller.ID(), Mugs: 3, Price: 7}
	_, err := otpdtest.Call(flippy, &buyer.Trade, offer)
	require.ErrorIs(t, err, client.CodeConflict)
	require.ErrorContains(t, err, ErrPrice.Error(), "who has posted no price sells nothing")

	g.posts(seller, 7)
	deal, err := otpdtest.Call(flippy, &buyer.Trade, offer)
	require.NoError(t, err)
	require.Equal(t, Deal{Paid: 21, GoldLeft: 9979, Mugs: 7}, deal)
	has := func(a *AvatarCL, gold int64, mugs int32) {
		t.Helper()
		require.Equal(t, gold, a.Gold)
		require.Equal(t, mugs, a.Mugs)
		row := g.stored(a.ID())
		require.Equal(t, gold, row.Gold, "it is in the database when it is answered")
		require.Equal(t, mugs, row.Mugs)
	}
	has(buyer, 9979, 7)
	has(seller, 10021, 1)

	for text, o := range map[string]Offer{
		ErrPrice.Error():    {Seller: seller.ID(), Mugs: 1, Price: 6},
		ErrNoMugs.Error():   {Seller: seller.ID(), Mugs: 2, Price: 7},
		ErrNoSeller.Error(): {Seller: buyer.ID(), Mugs: 1, Price: 7},
	} {
		_, err := otpdtest.Call(flippy, &buyer.Trade, o)
		require.ErrorContains(t, err, text)
	}
	g.posts(seller, 1000)
	one := Offer{Seller: seller.ID(), Mugs: 1, Price: 1000}
	_, err = otpdtest.Call(flippy, &buyer.Trade, one)
	require.NoError(t, err)
	_, err = otpdtest.Call(flippy, &buyer.Trade, one)
	require.ErrorContains(t, err, ErrNoMugs.Error())
	has(buyer, 8979, 8)
	has(seller, 11021, 0)

	require.NoError(t, duke.leave())
	_, err = otpdtest.Call(flippy, &buyer.Trade, offer)
	require.ErrorIs(t, err, client.CodeNoObject)
}

// Many trade with each other at once, and drink beside it: nothing is lost, and nothing is there twice.
func TestTradesAtOnceKeepTheSums(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for seed := range uint64(10) {
		g := newGame(t, otpdtest.Seed(seed))
		const rounds = 12
		var players []*player
		var avatars []*AvatarCL
		for i, name := range []string{"flippy", "duke", "remy", "gus"} {
			p, a := g.join(name)
			g.posts(a, int32(1+i))
			players, avatars = append(players, p), append(avatars, a)
		}
		n := len(players)
		drunk, traded := int64(0), 0
		for i, p := range players {
			require.NoError(t, p.Do(func(ctx context.Context) error {
				for k := range rounds {
					j := (i + 1 + k%(n-1)) % n
					_, err := avatars[i].Trade.Call(ctx, Offer{Seller: avatars[j].ID(), Mugs: 1, Price: int32(1 + j)})
					if err == nil {
						traded++
					} else if !errors.Is(err, client.CodeConflict) {
						return err
					}
					r, err := avatars[i].Buy.Call(ctx, Order{Item: "beer"})
					if err != nil {
						return err
					}
					drunk += r.Paid
					if err := p.Sleep(ctx, 200*time.Millisecond); err != nil {
						return err
					}
				}
				return nil
			}))
		}
		g.Advance(time.Minute)
		require.EqualValues(t, n*rounds*3, drunk)
		require.Greater(t, traded, n)
		gold, mugs := drunk, int32(0)
		for _, a := range avatars {
			row := g.stored(a.ID())
			gold, mugs = gold+row.Gold, mugs+row.Mugs
		}
		require.EqualValues(t, n*10000, gold)
		require.EqualValues(t, n*4, mugs)
	}
}
