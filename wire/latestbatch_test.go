package wire

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/fields"
)

func TestLatestValuesComeOutOfABatchAsTheyWentIn(t *testing.T) {
	var w LatestWriter
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) ClientLatest {
			return ClientLatest{
				Alias: rapid.Uint32().Draw(t, "alias"), Serial: rapid.Uint16().Draw(t, "serial"), Field: fields.Number(rapid.IntRange(0, 1).Draw(t, "field")),
				Value: fields.AppendBin(nil, make([]byte, rapid.SampledFrom([]int{0, 9, 300, batchMost}).Draw(t, "size"))),
			}
		}), 1, 40).Draw(t, "values")
		w.Reset()
		for _, v := range want {
			w.Add(v)
		}
		var got []ClientLatest
		b, frames := w.Frames()
		for ; len(b) > 0; frames-- {
			f, n, err := NextFrame(b)
			require.NoError(t, err)
			if batch, ok := f.(*ClientLatestBatch); ok {
				require.Equal(t, b[:n], AppendFrame(nil, f))
				r := batch.Reader()
				for r.Next() {
					got = append(got, r.Latest)
				}
				require.NoError(t, r.Err())
			} else {
				got = append(got, *f.(*ClientLatest))
			}
			b = b[n:]
		}
		require.Equal(t, want, got)
		require.Zero(t, frames)
	})
}

func TestALatestBatchHasStepsOfAliasAndSerial(t *testing.T) {
	var w LatestWriter
	w.Add(ClientLatest{Alias: 300, Serial: 65535, Field: 2, Value: []byte{7}})
	w.Add(ClientLatest{Alias: 299, Serial: 1, Field: 2, Value: []byte{8}})
	b, _ := w.Frames()
	require.Equal(t, []byte{0x93, 119, 2, 0xc4, 8, 0xcd, 1, 44, 0xff, 7, 0xff, 2, 8}, b)
}

func TestALatestBatchThatIsCutShortIsMalformed(t *testing.T) {
	for _, values := range [][]byte{{1}, {1, 1}, {1, 1, 0x92, 1}, {0xc0, 1, 1}} {
		r := (&ClientLatestBatch{Values: values}).Reader()
		require.False(t, r.Next())
		require.ErrorIs(t, r.Err(), ErrMalformed)
		require.NotErrorIs(t, r.Err(), fields.ErrShort, "the frame is whole")
	}
}
