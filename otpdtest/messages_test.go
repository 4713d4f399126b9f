package otpdtest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/groups"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// docs/games/announcements.md shows this code.

type Town struct {
	do.Object
	Notice do.Event[string] `do:"broadcast,max=200"`
}

func townID() do.ID { return do.WellKnown(12) }

type SeenTown struct{ Town }

func (t *SeenTown) OnNotice(text string) { showBanner(text) }

func showBanner(string) {}

func announce(repo *ai.Repository, text string) error {
	town, err := ai.UberDOG[Town](repo, townID())
	if err != nil {
		return err
	}
	return town.Notice.SendTo(do.AllClients(), text)
}

func tell(ctx context.Context, repo *ai.Repository, town *Town, name, text string) error {
	who, err := accounts.Named(ctx, repo, name)
	if err != nil {
		return err
	}
	if err := town.Notice.SendTo(do.Account(who.Account), text); err != nil {
		return err
	}
	offline, err := repo.Offline(ctx, who.Account)
	if len(offline) > 0 {
		return fmt.Errorf("%s is not online", who.Name)
	}
	return err
}

func openTournament(ctx context.Context, repo *ai.Repository, town *Town, players []do.ID) (offline []do.ID, err error) {
	cup := groups.Named(repo, "cup/spring")
	if err := cup.Create(ctx, 2*time.Hour); err != nil {
		return nil, err
	}
	for _, account := range players {
		if err := cup.Add(ctx, account); err != nil {
			return nil, err
		}
	}
	return groups.Send(ctx, cup, &town.Notice, "The first round begins.")
}

func greet(ctx context.Context, repo *ai.Repository, id do.ID) error {
	knight, err := ai.Remote[Knight](ctx, repo, id)
	if errors.Is(err, ai.CodeNoObject) {
		return errors.New("that knight is not in the world")
	} else if err != nil {
		return err
	}
	return knight.Hear.Send("Well met, " + knight.Name)
}

type Knight struct {
	do.Object
	Name string                `do:"required,db,broadcast"`
	Gold int32                 `do:"required,db"`
	Hear do.Event[string]      `do:"broadcast,airecv"`
	Pay  do.Call[int32, int32] `do:"ai"`
}

type KnightAI struct {
	Knight
	heard []string
}

func (k *KnightAI) OnHear(text string) { k.heard = append(k.heard, text) }

func (k *KnightAI) OnPay(n int32) (int32, error) {
	k.Gold += n
	return k.Gold, nil
}

// realm is a world with two AIs. The first one serves accounts.
type realm struct {
	*otpdtest.World
	t             *testing.T
	first, second *ai.Repository
	town          *Town // of the second
}

func newRealm(t *testing.T, options ...otpdtest.Option) realm {
	registry, err := classes()
	require.NoError(t, err)
	require.NoError(t, errors.Join(
		auth.Register(registry), accounts.Register(registry), groups.Register(registry), registry.Behave(func() *KnightAI { return &KnightAI{} }),
		registry.UberDOG(townID(), Town{}, true), // true: before login, too
		registry.Behave(func() *SeenTown { return &SeenTown{} }),
	))
	w := realm{World: otpdtest.New(t, registry, options...), t: t}
	w.first = w.AI("first", build, func(_ context.Context, r *ai.Repository) error {
		_, err := accounts.Serve(r, accounts.Config{Params: accounts.Cheap(), Log: w.Log("accounts")})
		return err
	})
	w.second = w.AI("second", func(_ context.Context, r *ai.Repository) (err error) {
		w.town, err = ai.UberDOG[Town](r, townID())
		return err
	})
	return w
}

// player signs up, and returns the account.
func (w realm) player(name string) do.ID {
	c := w.Client(name, func(ctx context.Context, c *client.Repository) error {
		a, err := client.UberDOG[auth.Auth](c, auth.ID())
		if err == nil {
			_, err = a.SignUp.Call(ctx, auth.Login{Name: name, Password: "correct horse"})
		}
		return err
	}, look)
	w.Saw(name)
	return c.Session().Account
}

// knight stores a knight, and lets the first AI run it.
func (w realm) knight(name string) (k *KnightAI) {
	w.Do(w.first, func(ctx context.Context) error {
		id, err := w.first.CreateStored(ctx, &KnightAI{Knight: Knight{Name: name, Gold: 5}}, ai.Place{})
		require.NoError(w.t, err)
		k, err = ai.Activate[KnightAI](ctx, w.first, id, ai.Place{At: hall()})
		return err
	})
	return k
}

func TestRemoteReachesAnObjectWhereverItRuns(t *testing.T) {
	for _, from := range []string{"first", "second"} {
		t.Run(from, func(t *testing.T) {
			w := newRealm(t, otpdtest.Shards(3))
			r := map[string]*ai.Repository{"first": w.first, "second": w.second}[from]
			k := w.knight("Kay")
			w.player("duke")

			w.Do(r, func(ctx context.Context) error { return greet(ctx, r, k.ID()) })
			require.Equal(t, []string{"Well met, Kay"}, k.heard)
			require.Equal(t, "Knight.Hear \"Well met, Kay\"\n", w.Saw("duke"))

			var kept *Knight
			w.Do(r, func(ctx context.Context) (err error) {
				kept, err = ai.Remote[Knight](ctx, r, k.ID())
				return err
			})
			require.Equal(t, hall(), kept.Location())
			gold, err := otpdtest.Call(r, &kept.Pay, 2)
			require.NoError(t, err)
			require.Equal(t, []int32{7, 7, 5}, []int32{gold, k.Gold, kept.Gold})

			require.Error(t, r.DoWait(t.Context(), func(context.Context) error {
				require.NoError(t, kept.Hear.Send("undone"))
				return errors.New("no")
			}))
			w.Settle()
			require.Len(t, k.heard, 1)
			for _, err := range []error{kept.Save(), kept.Delete(), kept.Move(hall())} {
				require.ErrorContains(t, err, "copy from Remote")
			}

			w.Do(w.first, func(context.Context) error { return k.Delete() })
			w.Do(r, func(context.Context) error { return kept.Hear.Send("lost") })
			_, err = otpdtest.Call(r, &kept.Pay, 2)
			require.ErrorIs(t, err, ai.CodeNoObject)
		})
	}
}

func TestRemoteCopyInATransaction(t *testing.T) {
	w := newRealm(t)
	k := w.knight("Kay")
	w.Do(w.second, func(ctx context.Context) error {
		c, err := ai.Remote[Knight](ctx, w.second, k.ID())
		require.NoError(t, err)
		return w.second.Transact(ctx, func() error { c.Gold += 10; return nil }, &c.Object)
	})
	require.EqualValues(t, 15, k.Gold)
}

func TestRemoteRefusesWhatIsNoSuchObject(t *testing.T) {
	w := newRealm(t)
	stored := w.knight("Kay")
	w.Do(w.first, func(context.Context) error { return stored.Delete() })
	for id, code := range map[do.ID]ai.Code{
		{}: ai.CodeNoObject, do.NewID(1, 1, 1): ai.CodeNoObject, townID(): ai.CodeNoObject, stored.ID(): ai.CodeNoObject, hall().Parent: wire.CodeNoClass,
	} {
		require.ErrorIs(t, w.second.DoWait(t.Context(), func(ctx context.Context) error {
			_, err := ai.Remote[Knight](ctx, w.second, id)
			return err
		}), code, id)
	}
}

func TestPlayersAreReachedByNameOrAccount(t *testing.T) {
	w := newRealm(t)
	anna, bert, zoe := w.player("anna"), w.player("bert"), w.player("Zoë")
	w.Kill("bert")
	told := func(name string) error {
		return w.second.DoWait(t.Context(), func(ctx context.Context) error { return tell(ctx, w.second, w.town, name, "hello") })
	}
	require.NoError(t, told("ZOË"))
	require.Equal(t, "Town.Notice \"hello\"\n", w.Saw("Zoë"))
	require.Empty(t, w.Saw("anna"))
	require.EqualError(t, told("Bert"), "bert is not online")
	for _, name := range []string{"carl", "", "a\x00", "\xff", strings.Repeat("x", 300)} {
		require.ErrorIs(t, told(name), ai.CodeNoObject, "%q", name)
	}
	w.Do(w.second, func(context.Context) error { return announce(w.second, "all") })
	require.Equal(t, "Town.Notice \"all\"\n", w.Saw("anna"))

	w.SetLink("second", otpdtest.Link{RoundTrip: 50 * time.Millisecond})
	asked := []do.ID{bert, anna, {}, zoe}
	for i := range 10_000 {
		asked = append(asked, do.NewID(1, 1, uint64(i)))
	}
	w.Do(w.second, func(ctx context.Context) error {
		require.NoError(t, w.second.Session(do.Account(zoe)).Eject(wire.ReasonKicked, "bye"))
		began := w.second.Now()
		offline, err := w.second.Offline(ctx, asked...)
		require.Equal(t, append([]do.ID{bert}, asked[2:]...), offline)
		require.Less(t, w.second.Now().Sub(began), 100*time.Millisecond)
		return err
	})

	w.SetLink("second", otpdtest.Link{Loss: 1})
	err := w.second.DoWait(t.Context(), func(ctx context.Context) error {
		_, err := w.second.Offline(ctx, anna, bert)
		return err
	})
	require.ErrorIs(t, err, ai.ErrUnanswered, "no answer does not mean offline")
}

func TestGroupsHaveMembersAndExpire(t *testing.T) {
	w := newRealm(t)
	anna, bert, carl := w.player("anna"), w.player("bert"), w.player("carl")
	w.Kill("bert")
	w.Do(w.second, func(ctx context.Context) error {
		offline, err := openTournament(ctx, w.second, w.town, []do.ID{anna, bert, anna})
		require.Equal(t, []do.ID{bert}, offline)
		return err
	})
	require.Equal(t, "Town.Notice \"The first round begins.\"\n", w.Saw("anna"))
	require.Empty(t, w.Saw("carl"))

	cup := groups.Named(w.first, "cup/spring")
	is := func(want ...do.ID) {
		t.Helper()
		w.Do(w.first, func(ctx context.Context) error {
			members, err := cup.Members(ctx)
			require.NoError(t, err)
			require.ElementsMatch(t, want, members)
			n, err := cup.Count(ctx)
			require.Equal(t, len(want), n)
			return err
		})
	}
	of := func(account do.ID) (list []groups.Group) {
		w.Do(w.first, func(ctx context.Context) (err error) {
			list, err = groups.Of(ctx, w.first, account)
			return err
		})
		return list
	}
	is(anna, bert)
	w.Do(w.first, func(ctx context.Context) error {
		require.ErrorIs(t, cup.Create(ctx, 0), ai.CodeExists)
		require.ErrorIs(t, cup.Add(ctx, do.ID{}), ai.CodeDenied)
		require.NoError(t, errors.Join(cup.Add(ctx, carl), cup.Remove(ctx, bert), cup.Remove(ctx, bert), cup.Renew(ctx, time.Minute)))
		for account, want := range map[do.ID]bool{bert: false, carl: true} {
			has, err := cup.Has(ctx, account)
			require.NoError(t, err)
			require.Equal(t, want, has)
		}
		for _, name := range []string{"", "\t", "\xff", strings.Repeat("x", 201)} {
			require.ErrorIs(t, groups.Named(w.first, name).Create(ctx, 0), groups.ErrName)
			require.ErrorIs(t, groups.Named(w.first, name).Add(ctx, anna), ai.CodeNoObject)
		}
		return nil
	})
	w.Advance(59 * time.Second)
	is(anna, carl)
	require.Equal(t, []groups.Group{cup}, of(carl))

	w.Advance(2 * time.Second)
	require.Empty(t, of(carl))
	w.Do(w.first, func(ctx context.Context) error {
		for _, err := range []error{cup.Renew(ctx, time.Hour), cup.Delete(ctx), cup.Remove(ctx, anna)} {
			require.ErrorIs(t, err, ai.CodeNoObject)
		}
		return cup.Create(ctx, 0)
	})
	is()
}

// Two processes create, fill and delete groups at the same time.
func TestGroupsLeaveNoRowsBehind(t *testing.T) {
	for seed := range uint64(10) {
		w := newRealm(t, otpdtest.Seed(seed+1))
		created := 0
		for i, r := range []*ai.Repository{w.first, w.second} {
			for n := range 30 {
				r.After(time.Duration(n/10)*time.Second, func(ctx context.Context) error {
					g := groups.Named(r, fmt.Sprint("g", n/10))
					if err := g.Create(ctx, 500*time.Millisecond); err == nil {
						created++
					} else {
						require.ErrorIs(t, err, ai.CodeExists)
					}
					err := g.Add(ctx, do.NewID(1, int64(i), uint64(n)))
					if n == 5 && i == 0 {
						err = g.Delete(ctx)
					}
					if errors.Is(err, ai.CodeNoObject) {
						return nil
					}
					return err
				})
			}
		}
		w.Advance(4 * time.Second)
		require.GreaterOrEqual(t, created, 3)
		w.Do(w.first, func(ctx context.Context) error {
			last := groups.Named(w.first, "last")
			require.NoError(t, last.Create(ctx, 0))
			for range 20 {
				require.NoError(t, last.Add(ctx, do.WellKnown(1)))
			}
			all, err := ai.Select[groups.AccountGroup](ctx, w.first, ai.Order{}, nil, 0)
			require.NoError(t, err)
			require.Len(t, all, 1, "seed %d", seed+1)
			members, err := ai.Select[groups.GroupMember](ctx, w.first, ai.Order{}, nil, 0)
			require.Len(t, members, 1, "seed %d", seed+1)
			return err
		})
	}
}

func TestMemberOfAGroupThatIsGoneIsRemoved(t *testing.T) {
	w := newRealm(t)
	w.Do(w.first, func(ctx context.Context) error {
		_, err := w.first.CreateStored(ctx, &groups.GroupMember{Key: "left", GroupID: do.NewID(1, 1, 1), Account: do.WellKnown(1)}, ai.Place{})
		require.NoError(t, err)
		list, err := groups.Of(ctx, w.first, do.WellKnown(1))
		require.NoError(t, err)
		require.Empty(t, list)
		members, err := ai.Select[groups.GroupMember](ctx, w.first, ai.Order{}, nil, 0)
		require.Empty(t, members)
		return err
	})
}

func TestGroupOfSeveralPages(t *testing.T) {
	w := newRealm(t)
	g := groups.Named(w.first, "all")
	w.Do(w.first, func(ctx context.Context) error {
		require.NoError(t, g.Create(ctx, 0))
		for n := range uint64(1001) {
			require.NoError(t, g.Add(ctx, do.WellKnown(n+1)))
		}
		members, err := g.Members(ctx)
		require.Len(t, members, 1001)
		return err
	})
}
