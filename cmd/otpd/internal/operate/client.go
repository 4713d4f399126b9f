package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/daemon"
)

// answerTime is longer than a daemon works on a request.
const answerTime = 30 * time.Second

// Local names a daemon on this machine.
type Local struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"The daemon's YAML file, as for run; only data is read."`
	Data       string `default:"otpd-data" env:"OTPD_DATA" path:"" help:"The data directory of a daemon on this machine."`
}

// Flags say which daemon a command asks, and how it prints. A command's own flags must not have the name of a setting, or the
// configuration file would set them.
type Flags struct {
	Local
	URL      string `name:"url" env:"OTPD_URL" help:"Instead of --data: the admin port of any daemon, such as https://admin.example.com:7180. Needs --operator."`
	Operator string `env:"OTPD_OPERATOR" placeholder:"NAME" help:"Log in as this operator. The password is read from OTPD_PASSWORD, or asked for."`
	Pin      string `env:"OTPD_PIN" placeholder:"HEX" help:"With --url: the SHA-256 in client.pin, if the daemon's certificate is its own or its cluster's."`
	JSON     bool   `help:"Print JSON."`
}

// With connects to the daemon and calls run. The context ends with SIGINT or SIGTERM.
func (f *Flags) With(run func(ctx context.Context, daemon *Client) error) error {
	find := f.local
	if f.URL != "" {
		find = f.remote
	}
	c, err := find()
	if err != nil {
		return err
	}
	ctx := daemon.UntilSignal()
	if f.Operator != "" {
		logout, err := c.login(ctx, f.Operator)
		if err != nil {
			return err
		}
		defer logout()
	}
	return run(ctx, c)
}

// local returns a client with the key of the data directory.
func (f *Local) local() (*Client, error) {
	addr, key, err := FindAdmin(f.Data)
	return &Client{url: "http://" + addr, token: key, transport: &http.Transport{}}, err // without a proxy
}

// FindAdmin returns the address and the key of the admin port of the daemon that uses a data directory.
func FindAdmin(data string) (addr, key string, err error) {
	for name, to := range map[string]*string{daemon.AdminFile: &addr, daemon.AdminKeyFile: &key} {
		text, err := os.ReadFile(filepath.Join(data, name))
		if errors.Is(err, os.ErrNotExist) {
			return "", "", fmt.Errorf("no daemon with an admin port runs on %s: start it, or name the data directory of one with --data", data)
		}
		if err != nil {
			return "", "", err
		}
		*to = strings.TrimSpace(string(text))
	}
	return addr, key, nil
}

// Client asks the admin API of a daemon.
type Client struct {
	url, token string
	transport  *http.Transport
}

// Refusal is an error that the daemon has answered with.
type Refusal struct {
	Status int
	Text   string
}

func (r *Refusal) Error() string { return r.Text }

// Path joins the parts of a path, and escapes each.
func Path(parts ...string) (path string) {
	for _, p := range parts {
		path += "/" + strings.ReplaceAll(url.PathEscape(p), ".", "%2E")
	}
	return path
}

// Get asks for a path below api.Prefix. Empty parameters are left out.
func (c *Client) Get(ctx context.Context, path string, params map[string]string, answer any) error {
	query := url.Values{}
	for name, value := range params {
		if value != "" {
			query.Set(name, value)
		}
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	return c.Do(ctx, http.MethodGet, path, nil, answer)
}

// Do sends body as JSON, and reads the answer into answer. Both may be nil.
func (c *Client) Do(ctx context.Context, method, path string, body, answer any) (err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.url+api.Prefix+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.transport.RoundTrip(req) // a redirect must not take the credentials elsewhere
	if err != nil {
		return fmt.Errorf("cannot reach the daemon at %s: %w", c.url, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if text, err = io.ReadAll(resp.Body); err != nil {
		return err
	}
	if resp.StatusCode/100 != 2 {
		var e api.Error
		if json.Unmarshal(text, &e) != nil || e.Error == "" {
			e.Error = fmt.Sprintf("%s answers with %s: it is no admin port, or that of an older release", c.url, resp.Status)
		}
		return &Refusal{resp.StatusCode, e.Error}
	}
	if answer == nil || resp.StatusCode == http.StatusNoContent {
		return nil
	}
	return json.Unmarshal(text, answer)
}
