package database

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
)

// Keys are stored. If a new Go or x/text changes the sum, see which letters have changed: new ones do no harm, others need a migration.
func TestAllCasesOfALetterHaveOneKey(t *testing.T) {
	sum := sha256.New()
	for r := range unicode.MaxRune + 1 {
		if other := unicode.SimpleFold(r); other != r {
			key := Fold(string(r))
			require.Equal(t, key, Fold(string(other)), "%U and %U", r, other)
			if r < 0x500 { // Latin, Greek and Cyrillic
				sum.Write([]byte(key))
			}
		}
	}
	require.Equal(t, "64aaaa27bb71da0c", fmt.Sprintf("%.8x", sum.Sum(nil)))
}
