package manual

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

// secrets.md: a handler withdraws rights before its other changes are sent.

// Casino has closed zones, unless Public lists them.
type Casino struct {
	do.Object
	Public []do.Zone `do:"required,broadcast,open"`
}

// Gambler stands for players, for their hands of cards, and for the tables that carry these.
type Gambler struct {
	do.Object
	Hidden  bool      `do:"required,hidden"`
	Team    uint32    `do:"required,broadcast,partyid"`
	Top     []do.Zone `do:"required,broadcast,auto"`
	Friends []do.ID   `do:"required,ownrecv,watch"`
	Sight   []do.ID   `do:"required,ownrecv,watch,seehidden"`
	Opened  do.ID     `do:"required,ownrecv,watch,seewatched"`

	Open    string `do:"required,broadcast"`
	Closed  string `do:"required,watched"`
	ForTeam string `do:"required,party"`
	Own     string `do:"required,ownrecv"`
	Tell    string `do:"required,broadcast,latest,max=20"`

	Shown do.Event[string] `do:"broadcast"`
}

// StoredGambler is for Transact.
type StoredGambler struct {
	do.Object
	Opened do.ID  `do:"required,db,ownrecv,watch,seewatched"`
	Cards  string `do:"required,db,watched"`
}

const (
	lobbyZone do.Zone = 1 + iota
	tableZone
	backZone
)

// cardGame has a spectator who follows an avatar in the lobby, and a hand of cards on a table in another zone.
type cardGame struct {
	*otpdtest.World
	t      *testing.T
	repo   *ai.Repository
	client *client.Repository

	casino                         *Casino
	avatar, lens, bag, table, hand *Gambler
}

func newCardGame(t *testing.T, shards int, seed uint64) *cardGame {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Casino{}), classes.Class(Gambler{}), classes.Class(StoredGambler{})))
	g := &cardGame{World: otpdtest.New(t, classes, otpdtest.Shards(shards), otpdtest.Seed(seed)), t: t}
	g.repo = g.AI("game")
	g.client = g.Client("spectator", g.LetIn)

	g.casino = new(Casino)
	g.Do(g.repo, func(ctx context.Context) error { return g.repo.CreateWait(ctx, g.casino, ai.Place{Partition: 4}) })
	g.avatar = g.create(g.in(lobbyZone), g.session().Channel(), 1)
	g.lens = g.create(do.Location{}, g.session().Channel(), 1)
	g.bag = g.create(g.in(backZone), do.Channel{}, 1)
	g.table = g.create(g.in(tableZone), do.Channel{}, 3)
	g.hand = g.create(g.in(tableZone), do.Channel{}, 2)
	g.Do(g.repo, func(ctx context.Context) error { return g.session().Follow(ctx, 1, g.avatar.ID(), 0) })
	return g
}

func (g *cardGame) in(zone do.Zone) do.Location {
	return do.Location{Parent: g.casino.ID(), Zone: zone}
}

func (g *cardGame) session() ai.Session { return g.repo.Session(g.client.Session().Channel()) }

func (g *cardGame) create(at do.Location, owner do.Channel, partition do.Partition) *Gambler {
	x := new(Gambler)
	g.Do(g.repo, func(ctx context.Context) error {
		return g.repo.CreateWait(ctx, x, ai.Place{At: at, Owner: owner, Partition: partition})
	})
	return x
}

// cardStep is a part of a handler.
type cardStep func(ctx context.Context, g *cardGame) error

func assign(f func(g *cardGame)) cardStep {
	return func(_ context.Context, g *cardGame) error { f(g); return nil }
}

// run runs steps as one handler or tick, which has found the hand first.
func (g *cardGame) run(inTick bool, steps ...cardStep) {
	all := func(ctx context.Context) error {
		for _, x := range []*Gambler{g.hand, g.table, g.avatar, g.lens, g.bag} {
			ai.Find[Gambler](g.repo, x.ID())
		}
		ai.Find[Casino](g.repo, g.casino.ID())

		for _, step := range steps {
			if err := step(ctx, g); err != nil {
				return err
			}
		}
		return nil
	}

	if inTick {
		timer := g.repo.Tick(100*time.Millisecond, func(ctx context.Context, _ time.Duration) error { return all(ctx) })
		g.Advance(150 * time.Millisecond)
		g.repo.Stop(timer)
	} else {
		g.Do(g.repo, all)
	}
	g.Advance(200 * time.Millisecond)
}

func (g *cardGame) openTable() {
	_, err := g.client.AddInterest(g.casino.ID(), tableZone)
	require.NoError(g.t, err)
	g.Settle()
}

func sitDown(_ context.Context, g *cardGame) error { return g.avatar.Move(g.in(tableZone)) }

func eject(_ context.Context, g *cardGame) error { return g.session().Eject(500, "dismissed") }

func putOnTable(_ context.Context, g *cardGame) error {
	g.table.Top = []do.Zone{1}
	return errors.Join(g.hand.Move(do.Location{Parent: g.table.ID(), Zone: 1}), g.avatar.Move(g.in(tableZone)))
}

// cardRight is one way in which the spectator sees a field of the hand.
type cardRight struct {
	field           func(*Gambler) *string
	grant, withdraw cardStep
	opens           bool // the client has to open the table's zone itself
	waits           bool // withdraw is a request
}

func openField(x *Gambler) *string { return &x.Open }

var cardRights = map[string]cardRight{
	"watch": {
		field:    openField,
		grant:    assign(func(g *cardGame) { g.lens.Friends = []do.ID{g.hand.ID()} }),
		withdraw: assign(func(g *cardGame) { g.lens.Friends = []do.ID{g.table.ID()} }),
	},
	"seewatched": {
		field:    func(x *Gambler) *string { return &x.Closed },
		grant:    assign(func(g *cardGame) { g.lens.Opened, g.lens.Friends = g.hand.ID(), []do.ID{g.hand.ID()} }),
		withdraw: assign(func(g *cardGame) { g.lens.Opened = do.ID{} }),
	},
	"seehidden": {
		field:    openField,
		grant:    assign(func(g *cardGame) { g.hand.Hidden, g.lens.Sight = true, []do.ID{g.hand.ID()} }),
		withdraw: assign(func(g *cardGame) { g.lens.Sight = nil }),
	},
	"party": {
		field: func(x *Gambler) *string { return &x.ForTeam },
		grant: assign(func(g *cardGame) {
			g.hand.Team, g.lens.Team, g.lens.Friends = 7, 7, []do.ID{g.hand.ID()}
		}),
		withdraw: assign(func(g *cardGame) { g.lens.Team = 8 }),
	},
	"hidden parent": {
		field: openField, grant: putOnTable, withdraw: assign(func(g *cardGame) { g.table.Hidden = true }),
	},
	"auto zone": {
		field: openField, grant: putOnTable, withdraw: assign(func(g *cardGame) { g.table.Top = nil }),
	},
	"the parent moves": {
		field: openField, grant: putOnTable,
		withdraw: func(_ context.Context, g *cardGame) error { return g.table.Move(g.in(backZone)) },
	},
	"the hand moves": {
		field: openField, grant: sitDown,
		withdraw: func(_ context.Context, g *cardGame) error { return g.hand.Move(g.in(backZone)) },
	},
	"the avatar moves": {
		field: openField, grant: sitDown,
		withdraw: func(_ context.Context, g *cardGame) error { return g.avatar.Move(g.in(lobbyZone)) },
	},
	"the avatar is deleted": {
		field: openField, grant: sitDown,
		withdraw: func(_ context.Context, g *cardGame) error { return g.avatar.Delete() },
	},
	"the list is deleted": {
		field:    openField,
		grant:    assign(func(g *cardGame) { g.lens.Friends = []do.ID{g.hand.ID()} }),
		withdraw: func(_ context.Context, g *cardGame) error { return g.lens.Delete() },
	},
	"the list's parent is deleted": {
		field: openField,
		grant: func(_ context.Context, g *cardGame) error {
			g.lens.Friends = []do.ID{g.hand.ID()}
			return g.lens.Move(do.Location{Parent: g.bag.ID(), Zone: 1})
		},
		withdraw: func(_ context.Context, g *cardGame) error { return g.bag.Delete() },
	},
	"open": {
		field: openField, opens: true,
		grant:    assign(func(g *cardGame) { g.casino.Public = []do.Zone{tableZone} }),
		withdraw: assign(func(g *cardGame) { g.casino.Public = []do.Zone{backZone} }),
	},
	"two shards withdraw": {
		field: openField,
		grant: assign(func(g *cardGame) {
			g.hand.Team, g.lens.Friends = 7, []do.ID{g.hand.ID()}
		}),
		withdraw: assign(func(g *cardGame) { g.hand.Team, g.lens.Friends = 0, nil }),
	},
	"PermitInterest": {
		field: openField, opens: true, waits: true,
		grant: func(ctx context.Context, g *cardGame) error {
			return g.session().PermitInterest(ctx, g.casino.ID(), tableZone)
		},
		withdraw: func(ctx context.Context, g *cardGame) error {
			return g.session().PermitInterest(ctx, g.casino.ID())
		},
	},
	"RemoveInterest": {
		field: openField, waits: true,
		grant: func(ctx context.Context, g *cardGame) error {
			return g.session().Interest(ctx, 2, g.casino.ID(), tableZone)
		},
		withdraw: func(ctx context.Context, g *cardGame) error { return g.session().RemoveInterest(ctx, 2) },
	},
	"SetState": {
		field: openField, waits: true, grant: sitDown,
		withdraw: func(ctx context.Context, g *cardGame) error {
			return g.session().SetState(ctx, wire.StateAnonymous)
		},
	},
	"Eject": {field: openField, grant: sitDown, withdraw: eject},
	"Eject, a latest field": {
		field: func(x *Gambler) *string { return &x.Tell }, grant: sitDown, withdraw: eject,
	},
	"Eject, an owned object": {
		field: func(x *Gambler) *string { return &x.Own }, withdraw: eject,
		grant: func(ctx context.Context, g *cardGame) error {
			return g.repo.SetOwner(ctx, g.hand.ID(), g.session().Channel())
		},
	},
	"Eject an account": {
		field: openField,
		grant: func(ctx context.Context, g *cardGame) error {
			return errors.Join(g.session().SetClientID(ctx, do.WellKnown(99)), sitDown(ctx, g))
		},
		withdraw: func(_ context.Context, g *cardGame) error {
			return g.repo.Session(do.Account(do.WellKnown(99))).Eject(500, "dismissed")
		},
	},
	"Drop": {
		field: openField, grant: sitDown,
		withdraw: func(_ context.Context, g *cardGame) error { return g.session().Drop() },
	},
	"SetOwner": {
		field: func(x *Gambler) *string { return &x.Own }, waits: true,
		grant: func(ctx context.Context, g *cardGame) error {
			return g.repo.SetOwner(ctx, g.hand.ID(), g.session().Channel())
		},
		withdraw: func(ctx context.Context, g *cardGame) error {
			return g.repo.SetOwner(ctx, g.hand.ID(), do.Account(do.WellKnown(99)))
		},
	},
}

// eachCardGame runs a test with one shard, and with several whose messages overtake each other.
func eachCardGame(t *testing.T, name string, test func(t *testing.T, g *cardGame)) {
	t.Run(name, func(t *testing.T) {
		test(t, newCardGame(t, 1, 0))
		for seed := range uint64(8) {
			test(t, newCardGame(t, 5, seed))
		}
	})
}

// show grants a right, and checks that the spectator sees the old cards.
func (g *cardGame) show(right cardRight) {
	g.run(false, assign(func(g *cardGame) { *right.field(g.hand) = "old cards" }), right.grant)
	if right.opens {
		g.openTable()
	}
	require.Contains(g.t, g.Saw("spectator"), "old cards")
}

func TestAHandlerWithdrawsRightsFirst(t *testing.T) {
	for name, right := range cardRights {
		deal := assign(func(g *cardGame) { *right.field(g.hand) = "four aces" })
		scripts := map[string][]cardStep{
			"deal first": {deal, func(_ context.Context, g *cardGame) error { return g.hand.Save() }, right.withdraw},
			"deal last":  {right.withdraw, deal},
		}

		for order, script := range scripts {
			for _, inTick := range []bool{false, true} {
				if inTick && right.waits {
					continue
				}

				eachCardGame(t, fmt.Sprintf("%s/%s/tick %v", name, order, inTick), func(t *testing.T, g *cardGame) {
					g.show(right)
					g.run(inTick, script...)
					require.NotContains(t, g.Saw("spectator"), "four aces")
					require.Equal(t, "four aces", *right.field(g.hand))
				})
			}
		}
	}
}

func TestAWithdrawalPrecedesLaterEventsAndEarlierCreations(t *testing.T) {
	shout := func(_ context.Context, g *cardGame) error { return g.hand.Shown.Send("four aces") }
	create := func(_ context.Context, g *cardGame) error {
		return g.repo.CreateAs(&Gambler{Open: "four aces"}, ai.Place{At: g.hand.Location(), Partition: 2})
	}

	names := []string{"watch", "seehidden", "auto zone", "the avatar moves", "open", "two shards withdraw", "Eject"}
	for _, name := range names {
		right := cardRights[name]
		for _, inTick := range []bool{false, true} {
			eachCardGame(t, fmt.Sprintf("%s/tick %v", name, inTick), func(t *testing.T, g *cardGame) {
				g.show(right)
				g.run(inTick, create, right.withdraw, shout)
				require.NotContains(t, g.Saw("spectator"), "four aces")
			})
		}
	}
}

func TestAWithdrawalPrecedesEventsAmongManyObjects(t *testing.T) {
	g := newCardGame(t, 1, 0)
	g.show(cardRights["watch"])
	g.run(false, func(context.Context, *cardGame) error {
		for range 2 * 64 {
			if err := g.repo.Create(new(Gambler), g.in(backZone)); err != nil {
				return err
			}
		}
		return nil
	})

	g.run(false, func(ctx context.Context, g *cardGame) error {
		for _, x := range ai.FindAll[Gambler](g.repo) {
			if err := x.Shown.Send("good evening"); err != nil {
				return err
			}
		}
		g.lens.Friends = nil
		return g.hand.Shown.Send("four aces")
	})
	require.NotContains(t, g.Saw("spectator"), "four aces")
}

func TestTransactWithdrawsRightsFirst(t *testing.T) {
	eachCardGame(t, "", func(t *testing.T, g *cardGame) {
		activate := func(owner do.Channel, partition do.Partition) (x *StoredGambler) {
			g.Do(g.repo, func(ctx context.Context) error {
				id, err := g.repo.CreateStored(ctx, &StoredGambler{Cards: "old cards"}, ai.Place{Partition: partition})
				if err == nil {
					x, err = ai.Activate[StoredGambler](ctx, g.repo, id, ai.Place{At: g.in(backZone), Owner: owner})
				}
				return err
			})
			return x
		}
		hand, lens := activate(do.Channel{}, 2), activate(g.session().Channel(), 1)
		g.run(false, assign(func(g *cardGame) { ai.Find[StoredGambler](g.repo, lens.ID()).Opened = hand.ID() }))
		require.Contains(t, g.Saw("spectator"), "old cards")

		g.run(false, func(ctx context.Context, g *cardGame) error {
			return g.repo.Transact(ctx, func() error {
				hand.Cards, lens.Opened = "four aces", do.ID{}
				return nil
			}, &hand.Object, &lens.Object)
		})
		require.NotContains(t, g.Saw("spectator"), "four aces")
		require.Equal(t, "four aces", hand.Cards)
	})
}

func TestANewViewerDoesNotSeeTheOldCards(t *testing.T) {
	deal := assign(func(g *cardGame) { g.hand.Open = "four aces" })
	for name, pass := range map[string]cardStep{
		"the hand moves":   func(_ context.Context, g *cardGame) error { return g.hand.Move(g.in(lobbyZone)) },
		"the avatar moves": sitDown,
		"the list changes": assign(func(g *cardGame) { g.lens.Friends = []do.ID{g.hand.ID()} }),
	} {
		eachCardGame(t, name, func(t *testing.T, g *cardGame) {
			g.run(false, assign(func(g *cardGame) {
				g.hand.Open, g.lens.Friends = "old cards", []do.ID{g.table.ID()}
			}))
			g.run(false, pass, deal)

			saw := g.Saw("spectator")
			require.NotContains(t, saw, "old cards")
			require.Equal(t, 1, strings.Count(saw, "four aces"), saw)
		})
	}
}

func TestLastValuesPrecedeTheDeletionOfAParent(t *testing.T) {
	g := newCardGame(t, 1, 0)
	g.run(false, putOnTable, func(_ context.Context, g *cardGame) error {
		return g.lens.Move(do.Location{Parent: g.table.ID(), Zone: 1})
	})

	g.run(false, func(_ context.Context, g *cardGame) error {
		g.hand.Open = "four aces"
		return errors.Join(g.hand.Save(), g.table.Delete())
	})
	require.Contains(t, g.Saw("spectator"), "four aces")
}

func TestAnEventBetweenTwoMovesArrivesOnce(t *testing.T) {
	g := newCardGame(t, 1, 0)
	g.run(false, assign(func(g *cardGame) { g.casino.Public = []do.Zone{tableZone} }))
	g.openTable()

	g.run(false, func(_ context.Context, g *cardGame) error {
		return errors.Join(g.bag.Move(g.in(lobbyZone)), g.bag.Shown.Send("four aces"), g.bag.Move(g.in(tableZone)))
	})
	require.Equal(t, 1, strings.Count(g.Saw("spectator"), "four aces"))
}
