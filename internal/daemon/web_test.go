package daemon

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// A page learns from the daemon how to reach it, and does by WebSocket.
func TestBrowsersFindTheirWay(t *testing.T) {
	cfg := Config{Listen: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Partitions: 4, Shards: 1, Agents: 1, Heartbeat: time.Minute}
	d, err := Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer func() { require.NoError(t, d.Stop()) }()
	addr := d.Addrs()[0].String()
	web := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := web.Get("http://" + addr + "/client.json")
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, "*", resp.Header.Get("Access-Control-Allow-Origin"))
	var info ClientInfo
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&info))
	require.Equal(t, ClientInfo{Addr: addr, Pin: d.pinText()}, info)

	c, err := transport.DialWebSocket(t.Context(), "ws://"+info.Addr, nil)
	require.NoError(t, err)
	_, err = c.Write(wire.AppendFrame(nil, &wire.ClientHello{}))
	require.NoError(t, err)
	b, err := transport.NewReader(c, wire.MaxFrame).Next()
	require.NoError(t, err)
	f, _, err := wire.NextFrame(b)
	require.NoError(t, err)
	require.Equal(t, wire.ReasonNotReady, f.(*wire.ClientEject).Reason) // a world without a schema
	require.NoError(t, c.Close(0, ""))
}

// The admin port was always allowed to have the number of the agents' port, which was in UDP only.
func TestAdminPortMayHaveTheNumberOfTheAgents(t *testing.T) {
	addr := linktest.FreeAddr(t)
	cfg := Config{Listen: addr, Admin: addr, Data: t.TempDir(), Dev: true, Partitions: 4, Shards: 1, Agents: 1, Heartbeat: time.Minute}
	d, err := Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	require.NoError(t, d.Stop())
}

func TestPagesAreCompressedAndCached(t *testing.T) {
	parse := func(text string) *do.Schema {
		s, err := do.ParseSchema([]byte(text))
		require.NoError(t, err)
		return s
	}
	schema := parse("dclass Room {\n};\n")
	pages := Pages(nil, func() *do.Schema { return schema })
	get := func(path, encoding, tag string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.Header.Set("Accept-Encoding", encoding)
		r.Header.Set("If-None-Match", tag)
		pages.ServeHTTP(w, r)
		require.Equal(t, "*", w.Header().Get("Access-Control-Allow-Origin"))
		return w
	}
	for _, path := range []string{"/otpd.js", "/otpd-predict.js", "/otpd-tiles.js", "/otpd-tiled.js", "/schema.json"} {
		plain, zipped := get(path, "br, gzip;q=0", ""), get(path, "br, gzip", "")
		require.Empty(t, plain.Header().Get("Content-Encoding"))
		require.Equal(t, "gzip", zipped.Header().Get("Content-Encoding"))
		r, err := gzip.NewReader(zipped.Body)
		require.NoError(t, err)
		text, err := io.ReadAll(r)
		require.NoError(t, err)
		require.Equal(t, plain.Body.String(), string(text))
		require.Equal(t, http.StatusNotModified, get(path, "gzip", zipped.Header().Get("ETag")).Code)
	}
	tag := get("/schema.json", "", "").Header().Get("ETag")
	schema = parse("dclass Hall {\n};\n")
	require.Contains(t, get("/schema.json", "", tag).Body.String(), "Hall")
}

func TestAgentRedirectsToAnAddressThatWorks(t *testing.T) {
	for _, c := range []struct {
		cfg             Config
		agent, by, want string
	}{
		{Config{Agents: 1}, "0.0.0.0:7198", "", "./"}, // the port outside may be another one
		{Config{Agents: 2}, "0.0.0.0:7199", "", "http://example.com:7199/"},
		{Config{Agents: 2}, "127.0.0.1:7199", "192.0.2.7", "./"},
		{Config{Public: "a:1", Cert: "cert.pem"}, "b:2", "", "https://b:2/"},
		{Config{Public: "a:1", Proxies: "10.0.0.1"}, "b:2", "192.0.2.7", "//b:2/"},
		{Config{}, "https://example.com/two/", "192.0.2.7", "https://example.com/two/"},
	} {
		r := httptest.NewRequest(http.MethodGet, "/agent", nil)
		r.Header.Set("X-Forwarded-For", c.by)
		require.Equal(t, c.want, (&Daemon{cfg: c.cfg}).wayTo(c.agent, r))
	}
}

func TestSettingsOfTheEdge(t *testing.T) {
	for want, cfg := range map[string]Config{
		"is neither an address nor a network": {PlainFrom: "docker"},
		"is not a URL":                        {Public: "ftp://example.com/"},
		"only a scheme, a host and a path":    {Public: "https://ann:secret@example.com/"},
		"leads to one agent":                  {Public: "https://example.com/", Agents: 2},
	} {
		_, err := cfg.checkEdge()
		require.ErrorContains(t, err, want)
	}
}
