package sqldb

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
)

func TestMalformedURLsDoNotRevealThePassword(t *testing.T) {
	for _, address := range []string{
		"postgres://u:p@127.0.0.2/w#CANARY@127.0.0.1:1/x",
		"postgres://u:p@127.0.0.2?CANARY=a@127.0.0.1:1/x",
		"postgres://u:p@127.0.0.2:CANARY@127.0.0.1:1/x",
		"postgres://127.0.0.2:1/CANARY@127.0.0.1:1/x",
		"postgres://127.0.0.1:1?password=a@127.0.0.2/CANARY",
		"postgres://127.0.0.1:1/x?password=a&CANARY",
		"postgres://127.0.0.1:1/x?password=a&CANARY=b=c",
		"postgres://u:CANARY%@127.0.0.1:1/x",
	} {
		_, err := Open(t.Context(), address)
		require.ErrorIs(t, err, database.ErrAddress, address)
		require.ErrorContains(t, err, "percent-encode", address)
		require.NotContains(t, err.Error(), "CANARY")
	}
	_, err := parseAddress("postgres://127.0.0.1:1/x?password=a&CANARY=b&sslmode=banana")
	require.ErrorContains(t, err, "sslmode")
	require.NotContains(t, err.Error(), "CANARY")
}

func TestUnambiguousURLsAreAccepted(t *testing.T) {
	for address, password := range map[string]string{
		"postgres://u:p%40ss%2Fw#rd@127.0.0.1:1/x":          "p@ss/w#rd",
		"postgres://u:a?b=c:d@127.0.0.1:1/x":                "a?b=c:d",
		"postgres://127.0.0.1:1/x?user=u@site&password=a@b": "a@b",
		"postgres://u@127.0.0.1/x@y?password=a":             "a",
	} {
		config, err := parseAddress(address)
		require.NoError(t, err, address)
		require.Equal(t, password, config.ConnConfig.Password)
	}
}

// Any password can be written by percent-encoding it.
func FuzzAmbiguous(f *testing.F) {
	f.Add("p@ss/w#rd?user=a&b")
	f.Fuzz(func(t *testing.T, password string) {
		ambiguous("postgres://" + password)
		require.False(t, ambiguous("postgres://u:"+url.QueryEscape(password)+"@127.0.0.1:1/x"))
	})
}
