package mailbox

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/otpd/otpd/internal/transport"
)

// The names of the carriers.
const (
	QUIC      = "quic"
	WebSocket = "websocket"
)

// Options are the argument of otpd_open.
type Options struct {
	Address string `json:"address"` // host:port or a URL; a whole client takes several, with commas
	Pin     string `json:"pin"`     // the SHA-256 of the server's certificate, in hex
	Carrier string `json:"carrier"` // "quic", "websocket", or empty for either

	// Link makes the handle one connection that carries frames, for a client that speaks the protocol itself.
	// Otherwise it is a whole client, which has the options below.
	Link bool `json:"link"`
	// Agents makes a link fetch the addresses of the cluster instead, as its only message.
	Agents bool `json:"agents"`

	Version  string `json:"version"`  // of the game
	Schema   string `json:"schema"`   // the text of the .dc file for which the game was written; may be empty
	Login    bool   `json:"login"`    // the game logs in at the start of each session
	Draining bool   `json:"draining"` // a server that shuts down tells the game, and waits for it
}

// ParseOptions parses and checks the argument of otpd_open.
func ParseOptions(text string) (Options, error) {
	var o Options
	if err := o.decode(text); err != nil {
		return Options{}, fmt.Errorf("options: %w", err)
	}

	o.Pin = strings.TrimSpace(o.Pin) // the daemon's file ends with a newline
	if err := o.validate(); err != nil {
		return Options{}, fmt.Errorf("options: %w", err)
	}
	return o, nil
}

func (o *Options) decode(text string) error {
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		return errors.New(`want a JSON object, such as {"address":"play.example.com:7198"}`)
	}

	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(o)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s: got a JSON %s, want a %s", wrong.Field, wrong.Value, wrong.Type)
	}
	if wrong, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("at byte %d: %w", wrong.Offset, err)
	}
	if err != nil {
		return err
	}

	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("there is text after the JSON object")
	}
	return nil
}

func (o Options) validate() error {
	addresses := []string{o.Address}
	if !o.Link {
		addresses = strings.Split(o.Address, ",")
	}
	for _, address := range addresses {
		if _, err := URL(address); err != nil {
			return err
		}
	}

	pin, err := hex.DecodeString(o.Pin)
	switch {
	case o.Pin != "" && (err != nil || len(pin) != sha256.Size):
		return errors.New("pin: want the 64 hex digits of the daemon's file client.pin")
	case o.Carrier != "" && o.Carrier != QUIC && o.Carrier != WebSocket:
		return fmt.Errorf("carrier %.40q: want %q or %q, or leave it out", o.Carrier, QUIC, WebSocket)
	case o.Link && (o.Version != "" || o.Schema != "" || o.Login || o.Draining):
		return errors.New("version, schema, login and draining cannot be used with link")
	case o.Agents && !o.Link:
		return errors.New("agents needs link")
	}
	return nil
}

// URL returns an address as an http or https URL whose path ends with a slash. A host:port means https.
func URL(address string) (*url.URL, error) {
	invalid := fmt.Errorf("address %.100q: want host:port, or a URL such as wss://example.com/game/", address)

	address = strings.TrimSpace(address)
	if !transport.IsURL(address) {
		if _, _, err := net.SplitHostPort(address); err != nil || strings.ContainsAny(address, "/?#@") {
			return nil, invalid
		}
		address = "https://" + address
	}

	u, err := transport.ParseURL(address)
	if err != nil {
		return nil, invalid
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && err != nil {
		return nil, invalid
	}
	return u, nil
}

// Secure returns what to dial for an address. With a pin, that is never a URL without TLS.
func (o Options) Secure(address string) string {
	address = strings.TrimSpace(address)
	u, err := transport.ParseURL(address)
	if err != nil || o.Pin == "" {
		return address
	}

	if u.Scheme == "http" && u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), "80")
	}
	u.Scheme = "https"
	return u.String()
}

// TLS returns how to check the server at one address. The result must not be used for any other address.
//
// A pin is the only thing that counts if there is one. Otherwise the system's roots do, except for a development
// server on this machine, which clients also reach without any TLS.
func (o Options) TLS(address string) *tls.Config {
	if o.Pin != "" {
		var pin [sha256.Size]byte
		decoded, _ := hex.DecodeString(o.Pin) // an invalid pin matches no certificate
		copy(pin[:], decoded)
		return transport.Pinned(pin)
	}

	// A reverse proxy may have nothing newer than TLS 1.2. QUIC always uses 1.3.
	return &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: Development(address)}
}

// Development reports whether an address is on this machine, and does not ask for TLS by its scheme.
func Development(address string) bool {
	u, err := URL(address)
	if err != nil || (transport.IsURL(address) && u.Scheme == "https") {
		return false
	}

	ip, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero Addr
	return ip.IsLoopback() || u.Hostname() == "localhost"
}
