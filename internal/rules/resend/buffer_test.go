package resend

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/wire"
)

// Whatever was acknowledged, all behind it can be sent again, and what is kept does not grow beyond it.
func TestBufferAgainstAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b Buffer
		var frames [][]byte // since the beginning
		acked := 0
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				var out []byte
				for range rapid.IntRange(0, 5).Draw(t, "frames") {
					f := wire.AppendFrame(nil, &wire.ClientEject{Text: string(make([]byte, rapid.IntRange(0, 700).Draw(t, "size")))})
					frames = append(frames, f)
					out = append(out, f...)
				}
				b.Add(out, uint64(len(frames)))
			},
			"ack": func(t *rapid.T) {
				n := rapid.IntRange(0, len(frames)).Draw(t, "acknowledged")
				b.Ack(uint64(n))
				acked = max(acked, n)
			},
			"": func(t *rapid.T) {
				size := 0
				for n := len(frames); n >= acked; n-- {
					var want []byte
					for _, f := range frames[n:] {
						want = append(want, f...)
					}
					got, err := b.After(uint64(n))
					require.NoError(t, err)
					require.Equal(t, want, append([]byte(nil), got...))
					size = len(want)
				}
				require.LessOrEqual(t, b.Len(), 2*size+2*pieceSize+4*800)
				_, err := b.After(uint64(len(frames) + 1))
				require.ErrorIs(t, err, ErrForgotten)
				if acked > 0 && acked < len(frames) {
					_, err = b.After(uint64(acked - 1))
					require.ErrorIs(t, err, ErrForgotten)
				}
			},
		})
	})
}
