package predict

import (
	"reflect"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
)

// A prediction that differed from the server's value in what the game does not know would be corrected all the time.
func TestPredictionsKeepTheRestOfALongerType(t *testing.T) {
	type body struct{ X int8 }
	own, err := fields.ParseType("{X int8}")
	require.NoError(t, err)
	server, err := fields.ParseType("{X int8, Stamina int8}")
	require.NoError(t, err)
	truth := []byte{0x92, 1, 7}
	c, err := codecOf(reflect.TypeFor[body](), own, server, &truth)
	require.NoError(t, err)

	b := decode[body](c, truth)
	b.X++
	require.Equal(t, "{X:2 Stamina:7}", server.Text(c.Append(nil, unsafe.Pointer(&b))))
}
