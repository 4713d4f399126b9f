package logging

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

type marshalsTo string

func (m marshalsTo) MarshalText() ([]byte, error) { return []byte(m), nil }

// ownColours matches the codes with which the text handler colours a line.
var ownColours = regexp.MustCompile("\x1b\\[(0|2|92)m")

func TestLogsShowAClientsTextAsText(t *testing.T) {
	for _, text := range []string{"bye\x1b[2J", `bye now\x1b[2J`, "bye\u009b2J", "bye\x9b2J", "bye\r\nforged", "bye\x7f\a", "bye\u202egnirts"} {
		for _, format := range []string{"text", "json"} {
			for _, terminal := range []bool{true, false} {
				var out bytes.Buffer
				log := slog.New(logHandler(&out, slog.LevelInfo, format, terminal)).With("bound", text)
				log.Info(text, "string", text, "err", errors.New(text), "list", []string{text}, "own", marshalsTo(text), slog.Group("group", "msg", text))
				line := ownColours.ReplaceAllString(strings.TrimSuffix(out.String(), "\n"), "")
				require.True(t, utf8.ValidString(line) && !strings.ContainsFunc(line, func(r rune) bool { return !strconv.IsGraphic(r) }), "%q", line)
				require.Equal(t, 7, strings.Count(line, "bye"), line)
				if format == "json" && utf8.ValidString(text) {
					var record struct{ Err string }
					require.NoError(t, json.Unmarshal(out.Bytes(), &record))
					require.Equal(t, text, record.Err)
				}
			}
		}
	}
}

func TestJSONHasTheTextOfAValueBesideIt(t *testing.T) {
	var out bytes.Buffer
	at := netip.MustParseAddrPort("192.0.2.1:7198")
	log := slog.New(logHandler(&out, slog.LevelInfo, "json", false)).With("limit", time.Minute)
	log.Info("m", "took", 132339915*time.Nanosecond, "remote", net.UDPAddrFromAddrPort(at), "none", (*net.TCPAddr)(nil), "text", at,
		"err", errors.New("no"), "n", 1, slog.Group("g", "month", time.May))
	_, line, _ := strings.Cut(out.String(), ",") // the time
	require.JSONEq(t, `{"level": "INFO", "msg": "m", "limit": 60000000000, "limit_text": "1m0s", "took": 132339915, "took_text": "132.339915ms",
		"remote": {"IP": "192.0.2.1", "Port": 7198, "Zone": ""}, "remote_text": "192.0.2.1:7198", "none": null, "none_text": "<nil>",
		"text": "192.0.2.1:7198", "err": "no", "n": 1, "g": {"month": 5, "month_text": "May"}}`, "{"+line)
}
