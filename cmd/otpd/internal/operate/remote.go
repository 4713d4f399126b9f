package operate

import (
	"context"
	"encoding/hex"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/link"
)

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
		c.transport.TLSClientConfig = link.Pinned([32]byte(sum))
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
