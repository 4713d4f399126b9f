package frozen

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestFormsChangeOnlyWithALevel(t *testing.T) {
	six := Forms{"Move": "[do id]", "table": "a text"}
	for name, c := range map[string]struct {
		now            Forms
		at6, withLevel string // the errors
	}{
		"the same":      {now: six},
		"a new form":    {Forms{"Move": "[do id]", "table": "a text", "Jump": "[]"}, "Jump: new", ""},
		"a last member": {Forms{"Move": "[do id, fast bool]", "table": "a text"}, "Move: was [do id]", ""},
		"a first one":   {Forms{"Move": "[fast bool, do id]", "table": "a text"}, "Move: was", "Move: was"},
		"a column":      {Forms{"Move": "[do id]", "table": "a text, b text"}, "table: was", "table: was"},
		"one is gone":   {Forms{"Move": "[do id]"}, "table: gone", "table: gone"},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			expect := func(level wire.Level, stored Forms, want string) {
				path := fileOf(folder, level, "forms")
				require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
				require.NoError(t, os.WriteFile(path, []byte(stored.String()), 0o600))

				err := check(folder, wire.Levels{Oldest: 6, Newest: level}, "forms", c.now)
				if want == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, want)
				}
			}
			expect(6, six, c.at6)
			expect(7, c.now, c.withLevel)
		})
	}
}
