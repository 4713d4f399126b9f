package database

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/stored/unicode15"
)

func TestAllCasesOfALetterHaveOneKey(t *testing.T) {
	for r := range unicode.MaxRune + 1 {
		if other := unicode.SimpleFold(r); other != r && unicode15.Has(r) && unicode15.Has(other) {
			require.Equal(t, Fold(string(r)), Fold(string(other)), "%U and %U", r, other)
		}
	}
}

// Keys are stored. The sum is that of 0.7.0, built with the tables of Unicode 15.0.
func TestKeysStayWhenUnicodeGrows(t *testing.T) {
	sum := sha256.New()
	for _, span := range [][2]rune{{0, 0x20000}, {0xE0000, 0xE1000}} {
		for r := span[0]; r < span[1]; r++ {
			text := "A" + string(r) + "\u0323"
			fmt.Fprintln(sum, key(text, false), key(text, true))
		}
	}
	require.Equal(t, "394a1d31ebb16b95", fmt.Sprintf("%.8x", sum.Sum(nil)))
}
