package scores

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whatever is stored, each position has a range, and the ranges survive being stored again.
func FuzzCounts(f *testing.F) {
	f.Add(counts{{"", 300}, {"7ff", 1}, {"7ffa", 70000}, {"8", 0}}.encode())
	f.Add([]byte{0, 0, 5, 9, 1, 'a', 5})
	f.Add([]byte{0, 1, 'a', 5})
	f.Add([]byte{0, 0, 5, 0, 1, 'b', 5, 0, 1, 'a', 5})

	f.Fuzz(func(t *testing.T, stored []byte) {
		c := decodeCounts(stored)
		require.Equal(t, c, decodeCounts(c.encode()))
		for _, digit := range []string{"0", "7", "f"} {
			position := strings.Repeat(digit, positionLength)
			require.LessOrEqual(t, c[c.find(position)].start, position)
		}
	})
}

// Databases have this form.
func TestTheStoredFormOfCounts(t *testing.T) {
	c, stored := counts{{"", 300}, {"7ff", 1}, {"7ffa", 2}}, "\x00\x00\xac\x02"+"\x00\x037ff\x01"+"\x03\x01a\x02"
	require.Equal(t, stored, string(c.encode()))
	require.Equal(t, c, decodeCounts([]byte(stored)))
}

func TestRangesWithFewEntriesMerge(t *testing.T) {
	c := counts{{"", 0}, {"1", 200}, {"2", 56}, {"3", 1}, {"4", 400}, {"5", 0}}
	require.Equal(t, counts{{"", 256}, {"3", 1}, {"4", 400}, {"5", 0}}, c.merged())
}
