package clientagent

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// The simple version keeps all values.
func TestPastValuesKeepTheirBytesWhileTheyGrow(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 1))
		var past pastValues
		var all [][]byte

		for n := range 400 {
			if r.IntN(150) == 0 {
				past.forget()
			}
			all = append(all, bytes.Repeat([]byte{byte(n)}, min(1+r.IntN(n+1), wire.MaxSmallValue)))
			past.add(&feedValue{number: uint64(n)}, all[n])
			require.Equal(t, all[n], past.value(past.at(0)))

			wanted := max(0, n-r.IntN(maxPast))
			if v := past.find(uint64(wanted), 0); v != nil {
				require.Equal(t, all[wanted], past.value(v))
			}
		}
	}
}
