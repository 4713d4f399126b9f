package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/knowledge"
)

// mixed is rolesAt with three daemons, of which a and c know the class Lamp. Only role 0 uses it. b has the given rank.
func mixed(holders, rank string) RoleView {
	v := rolesAt("abc", holders)
	for i := range v.Roles {
		v.Roles[i].Uses = map[string]bool{"Lamp": i == 0}
		v.Roles[i].Releases = []Program{
			{Rank: rank, Daemons: []do.ID{idOf("b")}},
			{Rank: "5", Daemons: []do.ID{idOf("a"), idOf("c")}, Knows: knowledge.Classes{"Lamp": 1}},
		}
	}
	return v
}

func TestFreeRoleGoesToADaemonThatKnowsIt(t *testing.T) {
	for _, rank := range []string{"1", "9"} { // b is older, or from another branch
		var b, c Bidder
		v := mixed("aa", rank)
		winners := func() (names string) {
			b.Observe(idOf("b"), v)
			c.Observe(idOf("c"), v)
			for _, r := range v.Roles {
				if b.Rank(0, r.Name, rank, AtOwner) > c.Rank(0, r.Name, "5", Elsewhere) {
					names += "b"
				} else {
					names += "c"
				}
			}
			return names
		}
		require.True(t, b.Choose(0, "0"))
		require.Equal(t, "cb", winners())

		v.Roles[1].Uses = nil
		require.Equal(t, "cb", winners(), "the holder is stopping")
		v.Roles[1].Holder = do.ID{}
		require.Equal(t, "cb", winners(), "it has ended")
		v.Roles[1].Holder = idOf("d")
		require.Equal(t, "cc", winners(), "the next one may use any class")
	}
}

func TestMovesBetweenReleases(t *testing.T) {
	next := func(v RoleView) string {
		if move, ok := v.bestMove(func(Role) bool { return true }); ok {
			return move.Role + " to " + daemonNames.Replace(move.To.String())
		}
		return "none"
	}
	require.Equal(t, "1 to b", next(mixed("aac", "1")))
	require.Equal(t, "0 to c", next(mixed("ba", "1")), "it is as even, and c knows more")
	require.Equal(t, "none", next(mixed("bac", "1")))

	v := mixed("ab", "1")
	v.Roles[1].Uses = nil
	require.Equal(t, "none", next(v), "the holder has not told its classes")

	v = mixed("aac", "1")
	v.Roles[1].Outsider = "6"
	require.Equal(t, "none", next(v), "the outsider would get it")

	v = mixed("aac", "1")
	v.Wary = []do.ID{idOf("b")}
	require.Equal(t, "none", next(v))
}

func TestStartForgivesFailedMoves(t *testing.T) {
	var b Bidder
	for _, now := range []time.Duration{0, time.Hour} {
		require.True(t, b.Choose(now, "0"))
		b.Failed(now, "0", true)
	}
	require.False(t, b.Choose(2*time.Hour, "0"))
	require.True(t, b.Choose(2*time.Hour, "1"))

	b.Started("0")
	require.True(t, b.Choose(2*time.Hour, "0"))
}
