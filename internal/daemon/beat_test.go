package daemon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSettingOfTheBeat(t *testing.T) {
	for text, want := range map[string]struct {
		above  int
		period time.Duration
	}{"": {2000, 0}, "auto": {2000, 0}, "off": {}, "67ms": {2000, 67 * time.Millisecond}} {
		above, period, err := parseBeat(text)
		require.NoError(t, err)
		require.Equal(t, want.above, above, text)
		require.Equal(t, want.period, period, text)
	}

	for _, text := range []string{"30", "0", "on", "4ms", "101ms", "-20ms"} {
		_, _, err := parseBeat(text)
		require.ErrorContains(t, err, "is not auto, off, or a time between 5ms and 100ms", text)
	}
}
