package dc

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// TestPanda3DReadsTheExport in cmd/otpd gives such texts to Panda3D itself.
func TestPandaTextIsTheSameSchema(t *testing.T) {
	source, err := os.ReadFile("testdata/beyond_panda.dc")
	require.NoError(t, err)
	schema, err := do.ParseSchema(source)
	require.NoError(t, err)
	text, err := PandaText(schema)
	require.NoError(t, err)
	require.Equal(t, `dclass Base {
  Speed(float64) ram broadcast; //! default="1.5" type="float32"
  HP(int16(0-100) = 100) ram broadcast;
  //! gone;
};
dclass Thing : Base {
  string(0-65535) Short = "a; //! b" ram;
  string Long = "x" ram; //! type="string(max 65536)"
  blob[] Blobs ram; //! type="[]bytes(max 70000)"
  float64[] Path ram broadcast; //! latest type="[]float32"
  float64 Share ram; //! type="float32(0..1)"
  int64 Gold = 7 required db; //! type="int64(0..)"
  int64 Debt ram; //! type="int64(..5)" default="-9223372036854775808"
  uint64 Serial = 1 ram; //! type="uint64(1..)"
  int64(0-9007199254740992) Exact ram;
  Both : Speed, HP;
  Wave() broadcast;
  Shout(string) broadcast clsend; //! rate=5 type="string(min 1, max 100000)"
  Ask(float64) clsend /*2 timeout="30s" */; //! reply="string" type="float32"
};
`, string(text))
	file, err := Read(Source{Name: "panda.dc", Text: text})
	require.NoError(t, err)
	again, notices, err := file.Schema()
	require.NoError(t, err)
	require.Empty(t, notices)
	require.Equal(t, string(schema.Text()), string(again.Text()))
	_, err = file.PandaHash()
	require.NoError(t, err)
}

func TestNoPandaHashForRangesThatPandaCannotHold(t *testing.T) {
	for _, field := range []string{"string(0-65536) A;", "int64(0-9223372036854775807) A;", "int64(-9223372036854775808-5)[] A;"} {
		file, err := Read(Source{Name: "game.dc", Text: []byte("dclass Thing {" + field + "};")})
		require.NoError(t, err)
		_, err = file.PandaHash()
		require.ErrorContains(t, err, "Panda3D cannot hold this range", field)
	}
}
