package repl

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/coder/websocket"
)

// carrier exchanges the messages of the JSON protocol. One goroutine may send while another one receives.
type carrier interface {
	send(ctx context.Context, text []byte) error
	receive(ctx context.Context) ([]byte, error)
	close()
}

// Server says where players connect.
type Server struct {
	Addr    string      // host:port, which means TLS, or an http, https, ws or wss URL
	TLS     *tls.Config // nil: the system's roots
	Version string      // of the game, if the daemon requires one
}

// url returns the address of a page of the server.
func (s Server) url(page string) string {
	base := s.Addr
	if !strings.Contains(base, "://") {
		base = "https://" + base
	} else if rest, ok := strings.CutPrefix(base, "ws"); ok {
		base = "http" + rest
	}
	return strings.TrimSuffix(base, "/") + "/" + page
}

func (s Server) client() *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: s.TLS, Proxy: http.ProxyFromEnvironment}}
}

func (s Server) schema(ctx context.Context) (*schema, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url("schema.json"), nil)
	if err != nil {
		return nil, err
	}
	r.Close = true
	answer, err := s.client().Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusServiceUnavailable {
		return nil, fmt.Errorf("%s has no classes yet: start the game", s.Addr)
	}
	all := new(schema)
	if err := json.NewDecoder(answer.Body).Decode(all); err != nil || len(all.Classes) == 0 {
		return nil, fmt.Errorf("%s is not a port of otpd for clients: /schema.json answers %s", s.Addr, answer.Status)
	}
	return all, nil
}

// player is a client's connection.
type player struct{ ws *websocket.Conn }

// maxMessage is above the JSON form of the largest frame.
const maxMessage = 128 << 20

func (s Server) dial(ctx context.Context) (carrier, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, s.url("json?version="+url.QueryEscape(s.Version)), &websocket.DialOptions{HTTPClient: s.client()})
	if err != nil {
		return nil, err
	}
	ws.SetReadLimit(maxMessage)
	return player{ws}, nil
}

// The library closes the connection when a context ends, which would keep the session from saying goodbye.
func (p player) send(ctx context.Context, text []byte) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), defaultTimeout)
	defer cancel()
	return p.ws.Write(ctx, websocket.MessageText, text)
}

func (p player) receive(ctx context.Context) ([]byte, error) {
	_, text, err := p.ws.Read(ctx)
	return text, err
}

func (p player) close() {
	_ = p.send(context.Background(), []byte(`{"method":"Disconnect"}`)) // the session may be over
	_ = p.ws.Close(websocket.StatusNormalClosure, "")
}
