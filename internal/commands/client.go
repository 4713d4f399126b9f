package commands

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/internal/transport"
)

// answerTime is longer than a daemon works on a request.
const answerTime = 30 * time.Second

// Local names a daemon on this machine.
type Local struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"The daemon's YAML file; only data is read."`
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

// AfterApply lets --data and -c win over OTPD_URL, and over the login that the environment has for that other world.
func (f *Flags) AfterApply(k *kong.Context) error {
	given := func(name string) bool {
		return slices.ContainsFunc(k.Path, func(e *kong.Path) bool { return e.Flag != nil && e.Flag.Name == name && !e.Resolved })
	}
	if f.URL != "" && !given("url") && (given("data") || given("config")) {
		if f.URL = ""; !given("operator") {
			f.Operator = ""
		}
	}
	return nil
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
	extraTime  time.Duration // for routes that may take longer than answerTime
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

// query has the parameters of a request. Empty ones are left out.
type query map[string]string

func (q query) String() string {
	values := url.Values{}
	for name, value := range q {
		if value != "" {
			values.Set(name, value)
		}
	}
	return strings.TrimSuffix("?"+values.Encode(), "?")
}

// Get asks for a path below api.Prefix.
func (c *Client) Get(ctx context.Context, path string, params query, answer any) error {
	return c.Do(ctx, http.MethodGet, path+params.String(), nil, answer)
}

// request is what a command asks of the admin API. Its body is nil, a value to be sent as JSON, a rawBody or a
// laterBody.
type request struct {
	method, path string
	body         any
}

// rawBody is a body that is sent as it is.
type rawBody []byte

// laterBody makes a body once the daemon is found, and the operator has logged in.
type laterBody func(ctx context.Context, d *Client) (any, error)

func get(path string, params query) request {
	return request{http.MethodGet, path + params.String(), nil}
}

// ask connects, makes one request, and tells the user which daemons are missing from the answer.
func ask[A any](f *Flags, r request) (answer A, err error) {
	err = f.With(func(ctx context.Context, d *Client) (err error) {
		if later, ok := r.body.(laterBody); ok {
			if r.body, err = later(ctx, d); err != nil {
				return err
			}
		}
		if r.method != http.MethodGet {
			Notef("world: %s", cmp.Or(f.URL, f.Data))
		}
		return d.Do(ctx, r.method, r.path, r.body, &answer)
	})
	if v := reflect.ValueOf(answer); v.Kind() == reflect.Struct && v.FieldByName("Silent").IsValid() {
		Warn(v.FieldByName("Silent").Interface().([]api.Silent))
	}
	return answer, err
}

// show asks, and prints the answer.
func show[A any](f *Flags, r request, forPeople func(*Printer, A)) error {
	answer, err := ask[A](f, r)
	if err != nil {
		return err
	}
	return f.Print(answer, func(p *Printer) { forPeople(p, answer) })
}

// Do sends body as JSON, and reads the answer into answer. Both may be nil.
func (c *Client) Do(ctx context.Context, method, path string, body, answer any) (err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime+c.extraTime)
	defer cancel()
	text, raw := body.(rawBody)
	if body != nil && !raw {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	resp, err := c.send(ctx, method, path, text)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if text, err = io.ReadAll(resp.Body); err != nil {
		return err
	}
	if answer == nil || resp.StatusCode == http.StatusNoContent {
		return nil
	}
	return json.Unmarshal(text, answer)
}

// send makes a request, and returns the response unless that is a Refusal. The caller closes its body.
func (c *Client) send(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.url+api.Prefix+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	refuseNamesakes(req)
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/json")

	resp, err := c.transport.RoundTrip(req) // a redirect must not take the credentials elsewhere
	if err != nil {
		return nil, fmt.Errorf("cannot reach the daemon at %s: %w", c.url, err)
	}
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}

	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	var e api.Error
	if json.Unmarshal(text, &e) != nil || e.Error == "" {
		e.Error = fmt.Sprintf("%s answers with %s: it is no admin port, or that of an older release",
			c.url, resp.Status)
	}
	return nil, &Refusal{resp.StatusCode, e.Error}
}

// passwordVariable has the password for scripts. A flag would show it in the list of processes.
const passwordVariable = "OTPD_PASSWORD"

// remote returns a client for the address of --url, which has yet to log in.
func (f *Flags) remote() (*Client, error) {
	u, err := url.Parse(f.URL)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, usageError("--url takes an address such as https://admin.example.com:7180")
	}
	if ip, _ := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && !ip.IsLoopback() && u.Hostname() != "localhost" {
		return nil, usageError("http:// would send your password unencrypted: use https://")
	}
	if f.Operator == "" {
		return nil, usageError("--url needs --operator, the name that you log in with")
	}
	c := &Client{url: strings.TrimSuffix(u.String(), "/"), transport: &http.Transport{}}
	if f.Pin != "" {
		sum, err := hex.DecodeString(f.Pin)
		if err != nil || len(sum) != 32 {
			return nil, usageError("--pin takes 64 hexadecimal digits")
		}
		c.transport.TLSClientConfig = transport.Pinned([32]byte(sum))
	}
	return c, nil
}

// login logs in as an operator, until logout is called.
func (c *Client) login(ctx context.Context, name string) (logout func(), err error) {
	password := os.Getenv(passwordVariable)
	if password == "" {
		if !term.IsTerminal(int(os.Stdin.Fd())) { // a pipe is left to the command, which may read a new password there
			return nil, usageError("the password of %s is missing: set %s, or run this in a terminal", name, passwordVariable)
		}
		if password, err = askPassword(ctx, "Password of "+name+": "); err != nil {
			return nil, err
		}
	}
	var in api.LoggedIn
	c.token = ""
	if err := c.Do(ctx, http.MethodPost, "/login", api.Login{Name: name, Password: password}, &in); err != nil {
		return nil, err
	}
	c.token = in.Token
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
		defer cancel()
		_ = c.Do(ctx, http.MethodPost, "/logout", nil, nil) // otherwise the login expires, and nobody has its token
	}, nil
}

// NewPassword asks twice for a password at the terminal, or reads the first line of standard input. On the command line, a password would be
// in the shell's history and in the list of processes.
func NewPassword(ctx context.Context) (string, error) {
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return interruptible(ctx, firstLine)
	}
	password, err := askPassword(ctx, "New password: ")
	if err != nil {
		return "", err
	}
	again, err := askPassword(ctx, "Again: ")
	if err == nil && again != password {
		err = errors.New("the two passwords differ: nothing was changed")
	}
	return password, err
}

// askPassword reads a password from standard input, which is a terminal.
func askPassword(ctx context.Context, prompt string) (string, error) {
	fd := int(os.Stdin.Fd())
	state, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(fd, state) }() // Ctrl+C must not leave the echo off
	fmt.Fprint(os.Stderr, prompt)
	defer fmt.Fprintln(os.Stderr)
	return interruptible(ctx, func() (string, error) {
		typed, err := term.ReadPassword(fd)
		return string(typed), err
	})
}

// interruptible returns the result of read, unless ctx ends first.
func interruptible(ctx context.Context, read func() (string, error)) (string, error) {
	text, err := sleep.Call(ctx, read)
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted: nothing was changed")
	}
	return text, err
}

func firstLine() (string, error) {
	line, err := bufio.NewReader(io.LimitReader(os.Stdin, 4096)).ReadString('\n')
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if line = strings.TrimRight(line, "\r\n"); line == "" && err == nil {
		err = errors.New("no password: pass it on standard input, or run this in a terminal")
	}
	return line, err
}
