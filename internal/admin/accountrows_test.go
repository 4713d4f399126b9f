package admin

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/wire"
)

func TestASearchForAccountsFindsAllInAnyOrder(t *testing.T) {
	ignoringPunctuation := func(a, b string) int {
		return cmp.Or(cmp.Compare(keyPunctuation.Replace(a), keyPunctuation.Replace(b)), cmp.Compare(a, b))
	}
	rapid.Check(t, func(t *rapid.T) {
		order := rapid.SampledFrom([]func(a, b string) int{strings.Compare, ignoringPunctuation}).Draw(t, "order")
		keys := rapid.SliceOfDistinct(rapid.StringMatching(`[ab=][ab1_-]{1,3}`), rapid.ID).Draw(t, "keys")
		prefix, limit := rapid.StringMatching(`([ab][ab1_-]{0,2})?`).Draw(t, "prefix"), rapid.IntRange(1, 4).Draw(t, "limit")
		slices.SortFunc(keys, order)
		read := func(is wire.Comparison, from string, limit int) (rows []account, _ error) {
			for _, key := range keys {
				if len(rows) < limit && (order(key, from) > 0 || key == from && is == wire.GreaterOrEqual) {
					rows = append(rows, account{key: key})
				}
			}
			return rows, nil
		}
		var found []string
		for after, more := "", true; more; more = after != "" {
			page, next, err := withPrefix(prefix, after, limit, read)
			require.NoError(t, err)
			require.LessOrEqual(t, len(page), limit)
			for _, a := range page {
				found = append(found, a.key)
			}
			after = next
		}
		want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !strings.HasPrefix(key, prefix) })
		require.True(t, slices.Equal(want, found), "%q, not %q", found, want)
	})
}
