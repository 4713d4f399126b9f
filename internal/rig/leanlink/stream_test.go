package leanlink

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func TestAStreamIsCutAnywhereAndDatagramsComeBetween(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfN(rapid.Uint64(), 1, 20).Draw(t, "frames")
		var b []byte
		for _, n := range want {
			b = wire.AppendFrame(b, &wire.ServerHeartbeat{Frames: n})
		}
		var s Stream
		var got []uint64
		frame := func(b []byte) (int, error) {
			f, n, err := wire.NextFrame(b)
			if beat, ok := f.(*wire.ServerHeartbeat); ok && err == nil {
				got = append(got, beat.Frames)
			}
			return n, err
		}
		datagram := wire.AppendClientLatestDone(nil, 1, 2, 3)
		for len(b) > 0 {
			n := rapid.IntRange(1, len(b)).Draw(t, "cut")
			require.NoError(t, s.Take(b[:n], false, frame))
			require.NoError(t, s.Take(datagram, true, frame))
			require.ErrorIs(t, s.Take(datagram[:2], true, frame), fields.ErrShort)
			b = b[n:]
		}
		require.Equal(t, want, got)
		require.EqualValues(t, len(want), s.Frames)
	})
}
