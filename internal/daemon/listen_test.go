package daemon

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/link"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/uberdog"
)

// streetGame is the game of TestAWholeWorldInOneProcess.
func streetGame(t *testing.T) Hosted {
	door := &DoorUD{}
	classes := registry(t, func() *AvatarAI { return &AvatarAI{} }, func() *DoorUD { return door })
	return Hosted{AIs: []HostedAI{{Run: func(ctx context.Context, director *messagedirector.Director, ready func(ai.Measured)) (err error) {
		if door.repo, err = ai.Connect(ctx, ai.Config{Director: director, Registry: classes}); err != nil {
			return err
		}
		if err := uberdog.Serve(door.repo, do.WellKnown(4670), door); err != nil {
			return err
		}
		if err := door.repo.CreateAs(do.New[Street](), ai.Place{ID: do.WellKnown(1000)}); err != nil {
			return err
		}
		if err := door.repo.Do(func(ctx context.Context) error {
			defer ready(door.repo)
			_, err := door.repo.IsActive(ctx, do.WellKnown(1000)) // all of the above is sent only when the loop runs
			return err
		}); err != nil {
			return err
		}
		return door.repo.Run(ctx)
	}}}}
}

func startStreet(t *testing.T, listen string, change func(*Config)) *Daemon {
	cfg := Config{Listen: listen, Data: t.TempDir(), Dev: true, Partitions: 16, Shards: 1, Agents: 1, Heartbeat: time.Minute, Linger: time.Minute}
	cfg.Interests = "any"
	if change != nil {
		change(&cfg)
	}
	d, err := StartWith(t.Context(), cfg, slog.New(slog.DiscardHandler), streetGame(t))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.Stop()) })
	require.Eventually(t, func() bool { return d.Ready() == nil }, time.Minute, time.Millisecond)
	return d
}

// typist is somebody with nc.
type typist struct {
	t  *testing.T
	c  net.Conn
	in *bufio.Reader
}

func newTypist(t *testing.T, d *Daemon, endpoint int) *typist {
	at := d.Endpoints()[endpoint]
	at.Query = ""
	c, err := link.Dial(t.Context(), at.String(), link.Pinned(d.Pin()))
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.CloseWithError(1, "") })
	require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
	return &typist{t, c, bufio.NewReader(c)}
}

func (p *typist) says(text string) *typist {
	_, err := io.WriteString(p.c, text)
	require.NoError(p.t, err)
	return p
}

// hears returns the next line with a text in it.
func (p *typist) hears(text string) string {
	p.t.Helper()
	for heard := ""; ; {
		line, err := p.in.ReadString('\n')
		require.NoError(p.t, err, "no %s in:\n%s", text, heard)
		if heard += line; strings.Contains(line, text) {
			return line
		}
	}
}

func (p *typist) ends() {
	p.t.Helper()
	rest, err := io.ReadAll(p.in)
	require.NoError(p.t, err)
	require.Empty(p.t, string(rest))
}

// L3, L15: clients at all addresses of listen are in one world.
func TestListenTakesAList(t *testing.T) {
	d := startStreet(t, "127.0.0.1:0, 127.0.0.1:0,tcp://127.0.0.1:0,tls://127.0.0.1:0", nil)
	require.Len(t, d.Addrs(), 1)
	watcher, speaker := newTypist(t, d, 2), newTypist(t, d, 3)
	watcher.hears(`{"method":"Welcome"`)
	watcher.says(`{"method":"Door.Knock",`).says(`"message":"Ann","id":1}` + "\r\n\n").hears(`"id":1,"message":"`)
	watcher.says(`{"method":"AddInterest","message":{"parent":"#1000","zones":[7]}}` + "\n").hears(`{"method":"AddInterest"}`)
	speaker.says(`{"method":"Door.Knock","message":"Bob","id":1}` + "\n").hears(`"id":1,"message":"`) // now Bob goes with the session
	speaker.says("oops\n" + `{"method":"Avatar.Say","message":"two\nlines"}` + "\n").hears(`"code":25`)
	watcher.hears(`"Say":"two\nlines"`)

	for i, carrier := range []client.Carrier{client.QUIC, client.WebSocket, client.QUIC, client.WebSocket} {
		c, err := client.Dial(t.Context(), d.Endpoints()[i/2].String(), client.Config{Registry: registry(t), TLS: client.Pinned(d.Pin()), Carrier: carrier})
		require.NoError(t, err)
		c.Close()
	}

	require.NoError(t, speaker.c.Close())
	watcher.hears(`{"method":"Leave"`)
	require.NoError(t, d.Stop())
	watcher.hears(`{"method":"Eject","message":{"reason":155`)
	watcher.ends()
}

func TestJSONLinesSayWhyTheyEnd(t *testing.T) {
	d := startStreet(t, "127.0.0.1:0,tcp://127.0.0.1:0", nil)
	for text, why := range map[string]string{
		strings.Repeat(" ", 64<<10+1): `"reason":106,"text":"a line of more than 65536 bytes"`,
		strings.Repeat("\n", 5000):    `"reason":347`,
		"POST / HTTP/1.1\r\n\r\n" + `{"method":"Door.Knock","message":"page"}` + "\n": "this port takes JSON lines, not HTTP",
	} {
		p := newTypist(t, d, 1).says(text)
		p.hears(why)
		rest, _ := io.ReadAll(p.in)
		require.Empty(t, string(rest))
	}
	require.Zero(t, d.agents[0].Stats().Calls)
}

// Nobody types heartbeats.
func TestSilentJSONLinesStay(t *testing.T) {
	d := startStreet(t, "127.0.0.1:0,tls://127.0.0.1:0", func(c *Config) { c.Heartbeat = 900 * time.Millisecond })
	p := newTypist(t, d, 1)
	p.hears("Welcome")
	time.Sleep(1500 * time.Millisecond) // the silence is what is tested
	p.says(`{"method":"Ping","id":1}` + "\n").hears(`{"method":"Pong","id":1`)
}

func TestJSONLinesResume(t *testing.T) {
	d := startStreet(t, "127.0.0.1:0,tcp://127.0.0.1:0?resume", func(c *Config) { c.Version = "1.2" })
	first := newTypist(t, d, 1).says(`{"method":"Hello","message":{"version":"1.2"}}` + "\n")
	var got struct {
		Message struct{ Session, Token string }
	}
	for _, method := range []string{"Welcome", "Token"} {
		require.NoError(t, json.Unmarshal([]byte(first.hears(method)), &got))
	}
	first.says(`{"method":"Door.Knock","message":"Ann"}` + "\n").hears("EnterOwner")
	require.NoError(t, first.c.Close())
	newTypist(t, d, 1).says(fmt.Sprintf(`{"method":"Return","message":{"session":%q,"token":%q}}`+"\n", got.Message.Session, got.Message.Token)).hears(`"Name":"Ann"`)
}

// E4.
func TestRouteTagCanBeChanged(t *testing.T) {
	d := startStreet(t, "127.0.0.1:0,tcp://127.0.0.1:0?tag=type", nil)
	p := newTypist(t, d, 1)
	p.hears(`{"type":"Welcome"`)
	p.says(`{"id":{"type":"mine"},"message":"type", "type":"Door.Knock"}` + "\n").hears(`{"type":"Door.Knock","id":{"type":"mine"},"message":"`)
	p.says(`{"type":"Door.Kick"}` + "\n").hears(`{"type":"Door.Kick","error":`)

	dial := func(tag string) *websocket.Conn {
		ws, _, err := websocket.Dial(t.Context(), "ws://"+d.Addrs()[0].String()+"/json?tag="+tag, nil)
		require.NoError(t, err)
		t.Cleanup(func() { _ = ws.CloseNow() })
		return ws
	}
	ws := dial("op")
	require.NoError(t, ws.Write(t.Context(), websocket.MessageText, []byte(`{"op":"Ping"}`)))
	for _, want := range []string{`{"op":"Welcome"`, `{"op":"Pong"`} {
		_, text, err := ws.Read(t.Context())
		require.NoError(t, err)
		require.Contains(t, string(text), want)
	}
	_, _, err := dial("id").Read(t.Context())
	require.ErrorContains(t, err, "not id, message or error")
}

func TestWrongListsOfListen(t *testing.T) {
	for listen, want := range map[string]string{
		"tcp://:7200":                "put a host:port before it",
		":7198,udp://:7200":          "is not a host:port, tcp://host:port or tls://host:port",
		":7300,tcp://:7200?reusme":   `no option "reusme"`,
		":7300,tcp://:7200?tag=a-b":  "want up to 32 letters",
		":7300,tls://:7200":          "add ?resume",
		":7300,tcp://:7301?resume":   "port 7301 is also used by agent 1 at tcp://:7301?resume",
		":7300,tcp://:7179?resume":   "port 7180 is also used by admin",
		":7300,tcp://:65535?resume":  "each listens on the next port, up to 65536",
		"127.0.0.1:7300,[::1]:7300,": "",
	} {
		c := Config{Listen: listen, Admin: "127.0.0.1:7180", Data: "d", Dev: true, Partitions: 1, Shards: 1, Agents: 2, Version: "1"}
		if err := c.Validate(); want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, want, listen)
		}
	}
	require.True(t, (&Config{Listen: "127.0.0.1:1,tcp://localhost:2"}).OnlyLocal())
	require.False(t, (&Config{Listen: "127.0.0.1:1,tcp://:2"}).OnlyLocal())
}
