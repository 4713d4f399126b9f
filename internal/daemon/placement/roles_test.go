package placement

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// rolesAt returns a view with a daemon for each letter of daemons, and a role at each letter of holders.
func rolesAt(daemons, holders string) RoleView {
	v := RoleView{Settled: true}
	for _, name := range daemons {
		v.Daemons = append(v.Daemons, idOf(string(name)))
	}

	for i, name := range holders {
		r := Role{Name: strconv.Itoa(i), Holder: idOf(string(name)), Movable: true}
		r.Takers = slices.DeleteFunc(slices.Clone(v.Daemons), func(id do.ID) bool { return id == r.Holder })
		v.Roles = append(v.Roles, r)
	}
	return v
}

func TestRolesSpreadWithTheFewestMoves(t *testing.T) {
	for name, c := range map[string]struct {
		daemons, before, after string
		change                 func(*RoleView)
	}{
		"a second daemon":      {"ab", "aaaa", "bbaa", nil},
		"three more":           {"abcd", "aaaa", "bcda", nil},
		"from the busiest":     {"abc", "aabbbb", "aaccbb", nil},
		"a gap of one stays":   {"ab", "aab", "aab", nil},
		"not restartable":      {"ab", "aa", "ab", func(v *RoleView) { v.Roles[0].Movable = false }},
		"pinned":               {"ab", "aa", "ab", func(v *RoleView) { v.Roles[0].Takers = nil }},
		"during a failover":    {"ab", "aa", "aa", func(v *RoleView) { v.Settled = false }},
		"while a role is free": {"ab", "aaa", "aaa", func(v *RoleView) { v.Roles[0].Holder = do.ID{} }},
		"one role":             {"abc", "a", "c", func(v *RoleView) { v.Owner = idOf("c") }},
		"and several shards":   {"abc", "a", "a", nil},
	} {
		t.Run(name, func(t *testing.T) {
			var s Spreader
			holders := strings.Split(c.before, "")
			for now := time.Duration(0); now < 5*time.Minute; now += time.Second {
				v := rolesAt(c.daemons, strings.Join(holders, ""))
				if c.change != nil {
					c.change(&v)
				}

				if move, ok := s.Next(now, v); ok {
					i, _ := strconv.Atoi(move.Role)
					require.Equal(t, c.before[i:i+1], holders[i], "no role moves twice")
					holders[i] = daemonNames.Replace(move.To.String())
				}
			}
			require.Equal(t, c.after, strings.Join(holders, ""))
		})
	}
}

func TestRoleThatComesBackRestsLongerEachTime(t *testing.T) {
	var s Spreader
	v := rolesAt("ab", "aa")
	v.Roles[1].Movable = false

	var seconds []int
	for second := range 300 {
		if _, ok := s.Next(time.Duration(second)*time.Second, v); ok {
			seconds = append(seconds, second)
		}
	}
	require.Equal(t, []int{3, 33, 93, 213}, seconds)
}

func TestRolesOfOneDaemonHaveDifferentHeirs(t *testing.T) {
	a, b, c := idOf("a"), idOf("b"), idOf("c")
	want := map[string]do.ID{"0": b, "1": c, "2": a, "3": c, "4": a, "5": b}
	require.Equal(t, want, rolesAt("abc", "aabbcc").Heirs())
	require.Empty(t, rolesAt("abc", "a").Heirs())
}
