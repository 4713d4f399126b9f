// Package endpoint checks the addresses of login providers.
package endpoint

import (
	"errors"
	"net"
	"net/url"
)

// Check refuses an address at which others could read or forge the provider's answers. Its error does not quote the
// address, which may contain a key.
func Check(address string) error {
	u, err := url.Parse(address)
	if err == nil && u.Host != "" {
		local := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
		if u.Scheme == "https" || (u.Scheme == "http" && local) {
			return nil
		}
	}
	return errors.New("must begin with https://, or with http:// for this machine")
}
