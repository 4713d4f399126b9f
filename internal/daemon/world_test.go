package daemon

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
)

// otpd migrate up --replace raises the epoch, as a daemon does that is killed later.
func TestWorldAfterAReplacedSchemaNamesTheCause(t *testing.T) {
	const before = "dclass Lamp {\n  uint8 Light required broadcast;\n};\n"
	var c worldfile.Content
	c.Epoch, c.Ended, c.Schema = 1, true, before
	for text, want := range map[string]string{
		before: "migrate up --replace",
		"dclass Lamp {\n  string Light required broadcast;\n};\n": "a class has changed",
	} {
		schema, err := do.ParseSchema([]byte(text))
		require.NoError(t, err)
		require.Contains(t, (&world{epoch: 3, served: 2}).unfit(&c, schema), want)
	}
}
