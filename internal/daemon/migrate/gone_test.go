package migrate

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
)

// The release that runs may still use the field, and the next one may never get its role.
func TestUpRetiresNoField(t *testing.T) {
	c := &Command{Data: t.TempDir(), Out: io.Discard, Notices: io.Discard}
	up := func(text string) (hero *do.Class) {
		var err error
		c.Schema, err = do.ParseSchema([]byte(text))
		require.NoError(t, err)
		require.NoError(t, c.Up(t.Context()))
		require.NoError(t, c.with(t.Context(), false, func(s *session) error {
			require.False(t, s.state.NewVersion)
			have, err := do.ParseSchema(s.record.Text)
			hero = have.Class("Hero")
			return err
		}))
		return hero
	}
	up("dclass Hero { int8 Gold db; string Motto db ownsend; };")
	hero := up("dclass Hero { int8 Gold db; //! gone;\n int8 Level db; };")
	require.False(t, evolve.Retired(hero.FieldByName("Motto")))
	require.NotNil(t, hero.FieldByName("Level"))
}
