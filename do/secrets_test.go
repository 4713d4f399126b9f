package do_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
)

func secretSchema(members string) (*do.Schema, error) {
	return do.ParseSchema([]byte("dclass A {\n" + members + "\n};\n"))
}

func TestContradictionsOfSecrets(t *testing.T) {
	const (
		hidden  = " required broadcast /*4 hidden */; //! type=\"bool\""
		watched = " broadcast /*4 watched */;"
	)

	for _, c := range []struct{ members, why string }{
		{"int8 H required broadcast /*4 hidden */;", "hidden needs a bool"},
		{"uint8 H" + hidden + " latest", "hidden cannot be latest"},
		{"uint8 H" + hidden + "\nuint8 I" + hidden, "another hidden field"},
		{"uint8 H" + hidden + "\nint8 X required broadcast;\nM : H, X;", "cannot be a part"},
		{"int8 W required /*4 watched */;", "need broadcast"},
		{"int8 W db" + watched, "watched needs required or ram"},
		{"int8 W ram clrecv" + watched, "not with party or clrecv"},
		{"int8 W ram clsend" + watched, "use a call"},
		{"int8 W ram ownsend" + watched, "add ownrecv"},
		{"uint32[] W required" + watched + " //! auto", "it cannot be watched"},
		{"int8 W ram" + watched + "\nint8 X ram broadcast;\nM : X, W;", "all parts have the same keywords"},
		{"int8 S ram ownrecv /*4 seehidden */;", "need watch"},
	} {
		_, err := secretSchema(c.members)
		require.ErrorContains(t, err, c.why, c.members)
	}
}

func TestAFieldStaysWatchedAfterARollback(t *testing.T) {
	before, err := secretSchema("int8 W required broadcast;")
	require.NoError(t, err)
	after, err := secretSchema("int8 W required broadcast /*4 watched */;")
	require.NoError(t, err)

	cluster := before
	for _, release := range []*do.Schema{after, before} {
		cluster, err = evolve.Merge(cluster, release)
		require.NoError(t, err)
		require.Equal(t, string(after.Text()), string(cluster.Text()))
	}
}
