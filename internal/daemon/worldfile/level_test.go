package worldfile

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestFileOfAHigherLevelIsNotDecoded(t *testing.T) {
	_, err := Decode(Encode(replica(1, 3), wire.NewestLevel+1))
	require.ErrorIs(t, err, ErrLevel)
}

// Damage must not pass for a higher level, which would refuse every start.
func FuzzCheckLevel(f *testing.F) {
	f.Add(Encode(replica(1, 3), wire.NewestLevel))
	f.Add(Encode(replica(1, 3), wire.NewestLevel+1))
	f.Add(bytes.Replace(Encode(replica(1, 3), 6), []byte(":6}"), []byte(":9}"), 1))
	f.Add([]byte(magic))

	f.Fuzz(func(t *testing.T, file []byte) {
		if _, err := Decode(file); errors.Is(err, ErrLevel) {
			require.ErrorIs(t, CheckLevel(bytes.NewReader(file), wire.NewestLevel), ErrLevel)
		} else {
			require.NoError(t, CheckLevel(bytes.NewReader(file), wire.NewestLevel))
		}
	})
}
