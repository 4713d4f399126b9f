package belongings

import (
	"strings"
	"testing"
	"time"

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

func TestAnExportListsTheOldTokenOfAGuest(t *testing.T) {
	class := emptyWorld(t).Schema.Class("Account")
	tokens := `[{"Sum": "0x` + strings.Repeat("ab", 32) + `", "Expires": "2020-01-01T00:00:00Z", "Device": "phone"}]`

	for name, devices := range map[string]int{`"guest#ann"`: 1, `"ann"`: 0} {
		account := newRow(t, class, 1, map[string]string{"Name": name, "Tokens": tokens})
		require.Len(t, summary(account, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)).Devices, devices, name)
	}
}
