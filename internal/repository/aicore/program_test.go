package aicore

import (
	"runtime/debug"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestBuildOf(t *testing.T) {
	const revision = "0123456789abcdef0123456789abcdef01234567"
	for _, test := range [][4]string{
		{"(devel)", "", "", ""},
		{"v1.2.0", "", "", "v1.2.0"},
		{"v1.2.0", revision, "false", "v1.2.0 0123456789ab"},
		{"v0.0.0-20260101000000-0123456789ab+dirty", revision, "true", "0123456789ab modified"},
	} {
		name, _ := buildOf(&debug.BuildInfo{
			Main: debug.Module{Version: test[0]}, Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: test[1]}, {Key: "vcs.modified", Value: test[2]}},
		})
		require.Equal(t, test[3], name)
	}
}

func TestRankOf(t *testing.T) {
	rank := func(body string, committed time.Time) string {
		s, err := do.ParseSchema([]byte("dclass A {\n" + body + "\n}"))
		require.NoError(t, err)
		return rankOf(s, committed)
	}
	unknown, monday, friday := time.Time{}, time.Unix(1e9, 0), time.Unix(1e9+4*86400, 0)
	for _, test := range [][2]string{
		{"int64 X ram;", "int64(0-9223372036854775807) X ram;"},
		{"int64(-5-1000) X ram;", "int64(-5-999) X ram;"},
		{"string(0-200) X ram;", "string(0-199) X ram;"},
		{"Say(int8) clsend;", "Say(int8) clsend; //! rate=5"},
		{"Say(int8) clsend; //! rate=5", "Say(int8) clsend; //! rate=4"},
	} {
		looser, tighter := test[0], test[1]
		require.Less(t, rank(looser, unknown), rank(tighter, unknown), tighter)
		require.Less(t, rank(tighter, monday), rank(looser, friday), "the commit says in which direction a limit has changed")
		require.Less(t, rank(tighter, friday), rank(looser+"\nint8 Y ram;", monday), "a fix of the release before has the older schema")
		require.Less(t, rank(tighter, friday), rank("//! gone;", monday))
	}
}
