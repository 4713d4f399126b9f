package messagedirector

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every token that is accepted lets processes join by the URL that has it.
func TestTokenIsPartOfAURL(t *testing.T) {
	var all strings.Builder
	for c := byte('!'); c < 0x7f; c++ {
		if CheckToken(string(c)) == nil {
			all.WriteByte(c)
		}
	}
	require.Greater(t, all.Len(), 80)
	for _, token := range []string{all.String() + "é✓", "$2a$", "$2a$11", "$2", "%41"} {
		d := newLoggingDirector(t, "daemon")
		n, err := d.Serve(t.Context(), BusConfig{StartServer: StartNATS, Token: token})
		require.NoError(t, err, "%q", token)
		m, err := newLoggingDirector(t, "ai").Connect(t.Context(), n.URL(), NodeConfig{})
		require.NoError(t, err, "%q", token)
		require.NoError(t, m.Close(t.Context()))
		require.NoError(t, n.Close(t.Context()))
	}
}

func TestTokensThatNobodyCouldJoinWith(t *testing.T) {
	for token, why := range map[string]string{
		"one,two":      `it has ',' in it, and it is part of a URL`,
		"a b":          `it has ' ' in it`,
		"user:pass":    `it has ':' in it`,
		"$2a$11$abcde": "it is the bcrypt hash of a token",
		"$2y$10$":      "it is the bcrypt hash of a token",
	} {
		d := newLoggingDirector(t, "daemon")
		_, err := d.Serve(t.Context(), BusConfig{StartServer: StartNATS, Token: token})
		require.ErrorContains(t, err, why)
		require.NotContains(t, err.Error(), token, "it is a secret")
	}
}
