package belongings

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDigitsThatNoDatabaseKeepsAreNoChange(t *testing.T) {
	class := emptyWorld(t).Schema.Class("Odd")
	at := func(seconds string) *Row {
		return newRow(t, class, 1, map[string]string{"When": `["2027-01-02T06:58:` + seconds + `Z"]`})
	}

	require.Empty(t, Differing(at("29.981675694"), at("29.981675")))
	require.Len(t, Differing(at("29.981676"), at("29.981675")), 1)
}
