package chaos

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var realmActions = Actions[Hero]{
	"found":   func(ctx context.Context, _ *Player, me *Hero) error { return Call(ctx, &me.Found, none{}) },
	"descend": func(ctx context.Context, _ *Player, me *Hero) error { return Call(ctx, &me.Descend, none{}) },
	"slay":    func(ctx context.Context, _ *Player, me *Hero) error { return Call(ctx, &me.Slay, none{}) },
	"act":     func(ctx context.Context, p *Player, me *Hero) error { return Call(ctx, &me.Act, p.Rand.Int64()) },
	"donate": func(ctx context.Context, p *Player, me *Hero) error {
		return Call(ctx, &me.Donate, Pick[Guild](p).ID())
	},
	"disband": func(ctx context.Context, p *Player, me *Hero) error {
		return Call(ctx, &me.Disband, Pick[Guild](p).ID())
	},
}

// test returns a small test of the realm with some of its actions.
func (r realm) test(actions ...string) Test[Hero] {
	test := Test[Hero]{Game: r.game, Login: Guest[Hero], Actions: Actions[Hero]{}, Check: audit, Players: 2, Steps: 60}
	for _, name := range actions {
		test.Actions[name] = realmActions[name]
	}
	return test
}

func audit(t testing.TB, s *Snapshot) {
	s = s.WithDeleted()

	var surplus int64
	for _, h := range All[Hero](s) {
		surplus += h.Gold - startGold - h.Kills
	}
	for _, g := range All[Guild](s) {
		surplus += g.Gold
	}
	for _, m := range append(Waiting[int64](s, "Hero.Gain"), Waiting[int64](s, "Guild.Pledge")...) {
		surplus += m.Arg
	}
	for _, m := range Waiting[Baton](s, "Hero.Relay") {
		surplus += m.Arg.Gold
	}
	require.Zero(t, surplus, "the gold does not add up")

	if draws := len(Waiting[none](s, "Lottery.Draw")); draws != 1 {
		t.Errorf("%d draws an hour", draws)
	}
}

func textOf(f *failure) string {
	if f == nil {
		return ""
	}
	return f.text
}

// reportOf returns the text with which Run fails, or "".
func reportOf(t *testing.T, test Test[Hero]) string {
	outer := &trial{TB: t}
	outer.run(func() { Run(outer, test) })
	return textOf(outer.failure)
}

func configOf(t *testing.T, test Test[Hero]) *config {
	cfg, err := newConfig(test)
	require.NoError(t, err)
	return cfg
}

// failureOf plays some steps, and returns why that fails, or "".
func failureOf(t *testing.T, test Test[Hero], steps ...step) string {
	return textOf(play(t, configOf(t, test), 1, steps).failure)
}

// act is a call of Hero.Act by the first player.
var act = step{Event: &event{action: "act"}, Pause: time.Second}

// cause is a fault of the first player, or of the map's role.
func cause(f fault, length time.Duration) step { return step{Event: &event{fault: f, length: length}} }
