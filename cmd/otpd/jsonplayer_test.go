package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/rig/tier"
)

// jsonPlayer knows nothing but WebSockets and JSON.
type jsonPlayer struct {
	t              *testing.T
	web            *http.Client
	conn           *websocket.Conn
	heard          map[string]map[string]any // the newest message of each method on this connection
	session, token any
}

// jsonAnswer is a message from the server.
type jsonAnswer struct {
	Method  string
	Message any
	Error   *struct{ Code int }
}

// dial opens another connection, and sends its first message.
func (p *jsonPlayer) dial(url, method string, message any) {
	p.t.Helper()
	conn, _, err := websocket.Dial(p.t.Context(), url+"json?resume", &websocket.DialOptions{HTTPClient: p.web})
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = conn.CloseNow() })
	p.conn, p.heard = conn, map[string]map[string]any{}
	p.send(method, message)
}

func (p *jsonPlayer) hello(url string) {
	p.t.Helper()
	p.dial(url, "Hello", nil)
	p.session, p.token = p.hears("Welcome")["session"], p.hears("Token")["token"]
}

// returns cuts the connection, and returns to the session at url.
func (p *jsonPlayer) returns(url string) {
	p.t.Helper()
	_ = p.conn.CloseNow() // the server may have closed it
	p.dial(url, "Return", map[string]any{"session": p.session, "token": p.token})
	p.token = p.hears("Returned")["token"]
	require.Equal(p.t, "established", p.hears("State")["state"])
}

func (p *jsonPlayer) send(method string, message any) {
	p.t.Helper()
	text, err := json.Marshal(map[string]any{"method": method, "message": message, "id": 1})
	require.NoError(p.t, err)
	require.NoError(p.t, p.conn.Write(p.t.Context(), websocket.MessageText, text))
}

// next reads up to the next message of a method.
func (p *jsonPlayer) next(method string) jsonAnswer {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	for {
		_, text, err := p.conn.Read(ctx)
		require.NoError(p.t, err, "waiting for %s", method)
		var m jsonAnswer
		require.NoError(p.t, json.Unmarshal(text, &m))
		if p.heard[m.Method], _ = m.Message.(map[string]any); m.Method == method {
			return m
		}
	}
}

// hears returns the newest message of a method, and waits if there has been none.
func (p *jsonPlayer) hears(method string) map[string]any {
	p.t.Helper()
	if p.heard[method] == nil {
		p.next(method)
	}
	return p.heard[method]
}

// ask returns the result of a request that must succeed.
func (p *jsonPlayer) ask(method string, message any) any {
	p.t.Helper()
	p.send(method, message)
	answer := p.next(method)
	require.Nil(p.t, answer.Error, "%s %v", method, message)
	return answer.Message
}

// A JSON client walks from one end of the street to the other, loses its connection, and walks back.
func TestJSONClientWalksAndReturns(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	url := "ws://" + newStreet(t, "--bots=0").info.Addr + "/"
	p := &jsonPlayer{t: t}
	p.hello(url)
	p.ask("Auth.SignUp", map[string]any{"Name": "jason", "Password": "correct horse"})
	me := p.ask("Realm.Enter", map[string]any{"Name": "jason"}).(map[string]any)["Avatar"].(string)
	walk := func(from, step int) {
		t.Helper()
		p.hears("EnterOwner")
		p.ask("Follow", map[string]any{"do": me})
		for x := from; x != -from; x += step {
			p.ask(me+".Pos", map[string]any{"X": x, "Y": 10})
		}
		end, _ := tavern.Ground().ZoneAt(float64(-from), 10)
		require.Equal(t, fmt.Sprintf("%s/%d", tavern.StreetID(), end), p.hears("Location")["location"])
	}
	walk(-99, 3)
	p.send(me+".Pos", map[string]any{"X": 500})
	require.Equal(t, 32, p.next(me+".Pos").Error.Code)
	p.returns(url)
	walk(99, -3)

	p.send("Disconnect", nil)
	_, _, err := p.conn.Read(t.Context())
	for err == nil {
		_, _, err = p.conn.Read(t.Context())
	}
	p.dial(url, "Return", map[string]any{"session": p.session, "token": p.token})
	require.EqualValues(t, 128, p.hears("Eject")["reason"])
}
