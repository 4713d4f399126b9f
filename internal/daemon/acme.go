package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"
	"golang.org/x/net/idna"
)

// acmeFolder, in the data directory, has the account's key and the certificates.
const acmeFolder = "acme"

// acmeRetryMost is the longest pause after a failed order. Let's Encrypt allows five failed validations in an hour.
const acmeRetryMost = 30 * time.Minute

// trusted reports whether clients can verify the daemon's certificate without a pin.
func (c *Config) trusted() bool { return c.Cert != "" || c.Domain != "" }

// checkACME checks the settings for a certificate by ACME. It returns the key of the wrong one.
func (c *Config) checkACME() (key string, err error) {
	if c.Domain == "" {
		return "", nil
	}
	if u, err := url.Parse(c.ACMEURL); err != nil || u.Scheme != "https" || u.Host == "" {
		return "acme_url", fmt.Errorf("%q is not an https:// URL", c.ACMEURL)
	}
	_, err = idna.Lookup.ToASCII(c.Domain)
	switch {
	case c.Cert != "":
		return "domain", errors.New("set either domain, for an automatic certificate, or cert and key")
	case err != nil || net.ParseIP(c.Domain) != nil || !strings.Contains(strings.Trim(c.Domain, "."), "."):
		return "domain", fmt.Errorf("%q is not a name such as play.example.com: write it without scheme, port or wildcard", c.Domain)
	}
	return "", nil
}

// acmeManager orders and renews the certificate of the domain.
type acmeManager struct {
	autocert.Manager
	trouble *acmeTrouble
}

// newACME returns nil if there is no domain.
func newACME(cfg Config, log *slog.Logger) *acmeManager {
	if cfg.Domain == "" {
		return nil
	}
	ca, _ := url.Parse(cfg.ACMEURL) // Validate has seen it
	t := &acmeTrouble{
		// A folder for each CA, or a certificate of a staging CA would outlive the switch to the real one.
		DirCache: autocert.DirCache(filepath.Join(cfg.Data, acmeFolder, ca.Hostname())),
		log:      log.With("domain", cfg.Domain), failed: make(chan struct{}, 1),
	}
	return &acmeManager{trouble: t, Manager: autocert.Manager{
		Prompt: autocert.AcceptTOS, Email: cfg.ACMEEmail, Cache: t,
		Client: &acme.Client{DirectoryURL: cfg.ACMEURL, HTTPClient: &http.Client{Transport: t}},
	}}
}

// renewalOverdue says what is known of a certificate that should have been renewed by now. It is empty if all is well.
func (d *Daemon) renewalOverdue() string {
	if d.acme == nil {
		return ""
	}
	return d.acme.trouble.overdue()
}

// challenge answers the CA's check (TLS-ALPN-01), and leaves all other handshakes alone. No client can start an order by it.
func (d *Daemon) challenge(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if d.acme == nil || !slices.Equal(hello.SupportedProtos, []string{acme.ALPNProto}) {
		return nil, nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{acme.ALPNProto}, GetCertificate: d.acme.GetCertificate}, nil
}

// followACME shows clients the newest certificate of the domain. Until the first has come, they see a self-signed one.
func (d *Daemon) followACME(ctx context.Context) error {
	for retry := lookEvery; ; {
		var failed <-chan struct{} // not after an error, or each failed order would start the next
		pause := lookEvery
		if err := d.lookACME(ctx); err == nil {
			retry, failed = lookEvery, d.acme.trouble.failed
		} else if ctx.Err() == nil {
			retry = min(2*retry, acmeRetryMost)
			pause = retry
			d.log.Error("no certificate: check that the domain's DNS points here, and that its TCP port 443 leads to listen",
				"domain", d.cfg.Domain, "listen", d.cfg.Listen, "retry in", pause, "err", err)
		}
		select {
		case <-time.After(pause):
		case <-failed:
		case <-ctx.Done():
			return nil
		}
	}
}

// lookACME takes the certificate from the manager, which orders the first one and renews it by itself.
func (d *Daemon) lookACME(ctx context.Context) error {
	var cert *tls.Certificate
	done := make(chan error, 1)
	go func() { // the manager takes no context, and gives up after five minutes
		var err error
		cert, err = d.acme.GetCertificate(&tls.ClientHelloInfo{
			ServerName: d.cfg.Domain, CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}, // asks for an ECDSA key
		})
		done <- err
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-done:
		if err != nil {
			return err
		}
	}
	d.acme.trouble.check(time.Now(), cert.Leaf)
	fresh := &certified{*cert, cert.Leaf.NotAfter}
	if fresh.same(d.cert.Load()) {
		return fresh.expired()
	}
	return d.show(fresh)
}
