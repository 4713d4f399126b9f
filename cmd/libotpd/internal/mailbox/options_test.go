package mailbox

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var somePin = strings.Repeat("aB", 32)

func TestMistakesInOptionsAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		``:                                  "want a JSON object",
		`null`:                              "want a JSON object",
		`{"address" 1}`:                     "at byte 12",
		`{"address":"a:1"}}`:                "text after",
		`{"host":"a:1"}`:                    `unknown field "host"`,
		`{"address":1}`:                     "address: got a JSON number, want a string",
		`{}`:                                `address ""`,
		`{"address":"a"}`:                   "want host:port",
		`{"address":"a:70000"}`:             "want host:port",
		`{"address":"a@localhost:1"}`:       "want host:port",
		`{"address":"ftp://a"}`:             "want host:port",
		`{"address":"a:1,b"}`:               `address "b"`,
		`{"address":"a:1,b:1","link":true}`: "want host:port",
		`{"address":"a:1","pin":"abcd"}`:    "64 hex digits",
		`{"address":"a:1","carrier":"udp"}`: `carrier "udp"`,
		`{"address":"a:1","agents":true}`:   "needs link",
		`{"address":"a:1","link":true,"login":true}`: "cannot be used with link",
	} {
		_, err := ParseOptions(text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestPinMayEndWithANewline(t *testing.T) {
	options, err := ParseOptions(`{"address":"[::1]:1","pin":"` + somePin + `\n"}`)
	require.NoError(t, err)
	require.Equal(t, somePin, options.Pin)
}

func TestOnlyADevelopmentServerIsNotVerified(t *testing.T) {
	for address, unverified := range map[string]bool{
		"127.0.0.1:7198":               true,
		"[::1]:7198":                   true,
		"ws://localhost:7198/":         true,
		"wss://localhost:7198/":        false,
		"192.0.2.1:7198":               false,
		"ws://192.0.2.1:7198/":         false,
		"127.0.0.1.example.com:7198":   false,
		"ws://localhost@example.com/":  false,
		"127.0.0.1:1,example.com:7198": false,
		"":                             false,
	} {
		require.Equal(t, unverified, Options{}.TLS(address).InsecureSkipVerify, address)
		require.NotNil(t, Options{Pin: somePin}.TLS(address).VerifyConnection, address)
	}
}

func TestPinRequiresTLS(t *testing.T) {
	for address, want := range map[string]string{
		"a:1":          "a:1",
		"ws://a:1/b":   "https://a:1/b/",
		" ws://a:1":    "https://a:1/",
		"http://[::1]": "https://[::1]:80/",
	} {
		require.Equal(t, want, Options{Pin: somePin}.Secure(address))
		require.Equal(t, strings.TrimSpace(address), Options{}.Secure(address))
	}
}

func FuzzParseOptions(f *testing.F) {
	f.Add(`{"link":true,"address":"ws://[::1]:1/a","carrier":"quic","pin":"` + somePin + `"}`)
	f.Fuzz(func(t *testing.T, text string) {
		options, err := ParseOptions(text)
		if err != nil || options.Pin == "" {
			return
		}

		if u, err := URL(options.Secure(options.Address)); err == nil {
			require.Equal(t, "https", u.Scheme)
		}
	})
}
