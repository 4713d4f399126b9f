package accountrow

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestABanLastsUntilItsEnd(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := time.Unix(2e9, 0).UTC()
		roles := rapid.SliceOfDistinct(rapid.SampledFrom([]string{"admin", Banned, "banned-words"}), rapid.ID).Draw(t, "roles")
		ban := Ban{Reason: rapid.String().Draw(t, "reason")}
		if rapid.Bool().Draw(t, "ends") {
			ban.Until = now.Add(time.Duration(rapid.IntRange(-2, 2).Draw(t, "seconds")) * time.Second)
		}
		gotRoles, got := ReadRoles(WriteRoles(roles, ban), now)
		if !slices.Contains(roles, Banned) || !ban.Until.IsZero() && !ban.Until.After(now) {
			roles, ban = slices.DeleteFunc(roles, func(r string) bool { return r == Banned }), Ban{}
		}
		require.True(t, slices.Equal(roles, gotRoles), "%q, not %q", gotRoles, roles)
		require.Equal(t, ban, got)
	})
}
