package history

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAmount(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		value, key string
		want       float64
	}{
		{`-2.5`, "", -2.5},
		{`"9007199254740992"`, "", 1 << 53},
		{`{"cod":3,"eel":4}`, "eel", 4},
		{`{"cod":3}`, "eel", 0},
		{``, "", 0},
		{``, "eel", 0},
		{`"NaN"`, "", 0},
		{`"Infinity"`, "", 0},
	} {
		require.Equal(t, c.want, amount([]byte(c.value), c.key), "%s[%s]", c.value, c.key)
	}
}
