package messagedirector

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/otpd/otpd/internal/authority"
)

// ErrCredential says that a URL's credential is not the cluster's.
var ErrCredential = errors.New("the credential in the URL is refused")

// ErrURL says that a join URL is malformed.
var ErrURL = errors.New("the URL must look like nats://TOKEN@127.0.0.1:4222, or tls://TOKEN@10.0.0.1:4222/PIN; several with commas between them")

var (
	errStranger = errors.New("the daemon at this address belongs to another cluster: use the current join URL")
	errNoPin    = errors.New("the bus is encrypted, and the URL has no pin: use the whole join URL")
)

// joinURL returns the URL with which processes join. With a certificate, it ends with the pin of the authority that has issued it.
func joinURL(host, token string, cert *tls.Certificate) string {
	u := url.URL{Scheme: "nats", User: url.User(token), Host: host}
	if cert != nil {
		pin := authority.Root(*cert)
		u.Scheme, u.Path = "tls", "/"+hex.EncodeToString(pin[:])
	}
	return u.String()
}

// address is what a join URL says, or several separated by commas.
type address struct {
	hosts   string // without the credential
	servers string // as NATS takes them
	pinned  bool
	pin     [sha256.Size]byte // of the authority that has signed the certificates of all of them
}

// parseURL checks a join URL. Errors do not show the credential.
func parseURL(s string) (to address, err error) {
	var hosts, servers []string
	for i, one := range strings.Split(s, ",") {
		u, err := url.Parse(one)
		if err != nil || u.Host == "" || u.Scheme != "nats" && u.Scheme != "tls" {
			return to, fmt.Errorf("messagedirector: join: %w", ErrURL)
		}
		var pin [sha256.Size]byte
		text := strings.Trim(u.Path, "/")
		n, err := hex.Decode(pin[:], []byte(text[:min(len(text), 2*len(pin))]))
		if err != nil || text != "" && (n != len(pin) || len(text) != 2*n) || i > 0 && pin != to.pin {
			return to, fmt.Errorf("messagedirector: join: %w", ErrURL)
		}
		to.pinned, to.pin, u.Path = text != "", pin, ""
		if to.pinned {
			u.Scheme = "nats" // the other one stands for the roots of the system
		}
		hosts, servers = append(hosts, u.Host), append(servers, u.String())
	}
	to.hosts, to.servers = strings.Join(hosts, ","), strings.Join(servers, ",")
	return to, nil
}

// whatToDo replaces errors of NATS that do not say it.
func whatToDo(err error) error {
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return ErrCredential
	case errors.Is(err, authority.ErrPin):
		return errStranger
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: %w", errNoPin, err)
	}
	return err
}
