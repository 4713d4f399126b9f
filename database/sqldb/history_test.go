package sqldb

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func fingerprint(s *do.Schema) string { return fmt.Sprintf("%x", s.Fingerprint()) }

// A schema is superseded for as long as it contradicts the present one, whatever came in between.
func TestSupersededSchemasAreThoseThatContradictThePresentOne(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		superseded := func() map[string]string {
			all, err := b.Superseded(t.Context())
			require.NoError(t, err)
			return all
		}
		require.Empty(t, superseded())
		first := declared(t, "Avatar", "Name db string")
		second := declared(t, "Avatar", "Name db string", "HP db int16")
		third := declared(t, "Avatar", "Name db string", "HP db int16", "Gold db int64")
		for version, s := range []*do.Schema{first, second, third} {
			_, err := b.SetSchema(t.Context(), uint64(version), s)
			require.NoError(t, err)
		}
		require.Empty(t, superseded())

		other := declared(t, "Avatar", "Name db string", "Gold db int64")
		_, err := b.Replace(t.Context(), other)
		require.NoError(t, err)
		const why = "class Avatar: field 1 is int16 HP db; in the old schema and int64 Gold db; in the new"
		require.Equal(t, map[string]string{fingerprint(second): why, fingerprint(third): why}, superseded())

		_, err = b.Replace(t.Context(), third)
		require.NoError(t, err)
		require.Len(t, superseded(), 1)
		require.Contains(t, superseded(), fingerprint(other))
	})
}

func TestSchemaHistoryKeepsTheNewest(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		numbered := func(i int) *do.Schema { return declared(t, "Avatar", fmt.Sprintf("Field%d db int8", i)) }
		_, err := b.SetSchema(t.Context(), 0, numbered(0))
		require.NoError(t, err)
		require.NoError(t, b.change(t.Context(), func(tx transaction) error {
			for i := 1; i <= historySchemas+1; i++ {
				require.NoError(t, b.remember(t.Context(), tx, uint64(i), numbered(i).Text()))
			}
			return nil
		}))
		all, err := b.Superseded(t.Context())
		require.NoError(t, err)
		require.Len(t, all, historySchemas)
		require.NotContains(t, all, fingerprint(numbered(1)))
	})
}
