package wire

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/fields"
)

// The example of docs/games/writing-a-client.md.
const (
	smallWholes = "00 03  05 07 0900 9264fe  02 07 0100 920000"
	smallDiffs  = "00 03  05 04 32  02 0c 00 01"
)

func smallBytes(t testing.TB, text string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	require.NoError(t, err)
	return b
}

func TestSmallValuesFindTheirBases(t *testing.T) {
	var d SmallDecoder
	read := func(number uint64, datagram bool, records string) (all string) {
		for d.Begin(&ClientSmall{number, smallBytes(t, records)}, datagram); d.Next(); {
			all += fmt.Sprintf("%d #%d %x;", d.Latest.Alias, d.Latest.Serial, d.Latest.Value)
		}
		require.NoError(t, d.Err())
		return all
	}
	const oneStep = "5 #10 927dfe;7 #2 9200ff;"

	require.Equal(t, "5 #9 9264fe;7 #1 920000;", read(1, false, smallWholes))
	require.Empty(t, read(2, true, smallDiffs), "it has overtaken the stream")
	require.Empty(t, read(0, true, smallDiffs), "it is older than the objects")
	require.Equal(t, oneStep, read(1, true, smallDiffs))
	require.Equal(t, oneStep, read(2, false, smallDiffs), "a datagram makes no base")
	require.Equal(t, oneStep, read(1, true, smallDiffs), "the older base")
	require.Equal(t, "5 #11 92cc96fe;7 #3 9200fe;", read(3, false, smallDiffs))
	require.Empty(t, read(1, true, smallDiffs), "its base is gone")

	d.Forget(5)
	require.Equal(t, "7 #4 9200fd;", read(4, false, smallDiffs))
	d.Reset()
	require.Empty(t, read(5, false, smallDiffs))
}

func TestMalformedSmallValues(t *testing.T) {
	for _, records := range []string{
		"00", "05", "05 04", "05 07 0900 9264", "05 01 0900", "05 05 0900 0101", "8080808010 00", "05 8080808004",
		"05 04 80808080808040", "05 04 8080808080808000", "05 8104 0900 c4fe" + strings.Repeat("00", 254),
	} {
		var d SmallDecoder
		d.Begin(&ClientSmall{Records: smallBytes(t, records)}, false)
		require.False(t, d.Next(), records)
		require.ErrorIs(t, d.Err(), ErrMalformed, records)
	}
}

// drawSmallValue returns an array with a member of each of the kinds.
func drawSmallValue(t *rapid.T, kinds []int) []byte {
	edges := rapid.SampledFrom([]int64{0, relativeFrom, diffLimit, -diffLimit, math.MaxInt64, math.MinInt64})
	b := fields.AppendArrayHeader(nil, len(kinds))
	for _, kind := range kinds {
		n := rapid.Int64().Draw(t, "number")
		switch kind {
		case 0:
			b = fields.AppendInt(b, n)
		case 1:
			b = fields.AppendInt(b, edges.Draw(t, "edge")+n%2)
		case 2:
			b = fields.AppendUint(b, uint64(n))
		case 3:
			b = fields.AppendBool(b, n > 0)
		case 4:
			b = fields.AppendFloat32(b, math.Float32frombits(uint32(n)))
		case 5:
			b = fields.AppendFloat64(b, math.Float64frombits(uint64(n)))
		case 6:
			b = fields.AppendTexts(b, map[string]string{"pose": fmt.Sprint(n > 0)})
		default:
			b = fields.AppendBin(b, bytes.Repeat([]byte{byte(n)}, 3*kind))
		}
	}
	return b
}

func TestSmallValuesArriveExactly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		objects := rapid.SliceOfN(rapid.SliceOfN(rapid.IntRange(0, 9), 0, 6), 1, 5).Draw(t, "objects")
		records := make([]SmallRecord, len(objects))
		var d SmallDecoder

		for range 6 {
			var f ClientSmall
			var before *SmallRecord
			for i, kinds := range objects {
				r := SmallRecord{Alias: uint32(1 + i<<29), Field: fields.Number(i / 3), Value: drawSmallValue(t, kinds)}
				r.Serial = rapid.Uint16().Draw(t, "serial")
				if base := records[i]; base.Value != nil {
					r.Diff, _ = AppendDiff(nil, r.Serial-base.Serial, base.Value, r.Value)
				}
				f.Records = r.Append(f.Records, before)
				records[i], before = r, &r
			}

			d.Begin(&f, false)
			for _, r := range records {
				require.True(t, d.Next(), d.Err())
				require.Equal(t, ClientLatest{r.Alias, r.Serial, r.Field, r.Value}, d.Latest)
			}
			require.False(t, d.Next())
		}
	})
}

// Whatever the records are, the decoder returns valid msgpack, and the difference of two values is exact.
func FuzzSmallDecoder(f *testing.F) {
	f.Add(smallBytes(f, smallWholes), smallBytes(f, smallDiffs), false)
	f.Add(smallBytes(f, "01 1d 0000 94c3ca00000000c403010203a161"), smallBytes(f, "01 3e 0102030405"), true)

	f.Fuzz(func(t *testing.T, first, second []byte, datagram bool) {
		var d SmallDecoder
		base := []byte{0}
		for i, records := range [][]byte{first, second, second} {
			for d.Begin(&ClientSmall{Records: records}, datagram && i == 1); d.Next(); {
				n, err := fields.Skip(d.Latest.Value)
				require.NoError(t, err)
				require.Len(t, d.Latest.Value, n)

				if diff, ok := AppendDiff(nil, 1, base, d.Latest.Value); ok {
					require.Equal(t, appendSum(nil, d.Latest.Value, nil), appendSum(nil, base, diff[1:]))
				}
				base = bytes.Clone(d.Latest.Value)
			}
		}
	})
}
