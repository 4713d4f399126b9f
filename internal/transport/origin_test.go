package transport

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOriginsMatchAsBrowsersSpellThem(t *testing.T) {
	for _, c := range []struct {
		pattern, origin string
		allowed         bool
	}{
		{"https://a.example:443", "https://a.example", true},
		{"http://*.example:80", "http://a.example", true},
		{"a.example:443", "https://a.example", true},
		{"https://Bücher.example", "https://xn--bcher-kva.example", true},
		{"https://*.straße.example:8443", "https://a.xn--strae-oqa.example:8443", true},
		{"http://[2001:db8::1]:8000", "http://[2001:db8::1]:8000", true},
		{"capacitor://localhost", "capacitor://localhost", true},
		{"https://a.example:443", "https://a.example:8443", false},
		{"https://a.example:80", "https://a.example", false},
		{"a.example:443", "http://a.example", false},
		{"https://bücher.example", "https://bucher.example", false},
	} {
		require.NoError(t, CheckOrigin(c.pattern))
		web := WebConfig{Origins: []string{c.pattern}}
		require.Equal(t, c.allowed, web.allows(c.origin, "server.test"), "%+v", c)
	}
	for _, never := range []string{"null", "file://", "wss://a.example", "https://a.example:https", "https://a.example;https://b.example", "https://*ü.example", "$SITE", "https://$HOST", "%SITE%"} {
		require.ErrorContains(t, CheckOrigin(never), never)
	}
}
