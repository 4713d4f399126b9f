package daemon

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/internal/textfile"
)

// certified is a certificate with the time until which clients accept it.
type certified struct {
	tls.Certificate
	until time.Time
}

// certificate loads the configured certificate. In dev mode without one, it makes a self-signed one for loopback and the listen
// address.
func certificate(cfg Config) (*certified, error) {
	var cert tls.Certificate
	var err error
	if cfg.Cert != "" {
		if cert, err = readCertificate(cfg.Cert, cfg.Key); err != nil {
			return nil, fmt.Errorf("cert %s, key %s: %w", cfg.Cert, cfg.Key, err)
		}
	} else {
		if cert, err = link.DevCertificate(time.Now(), hosts(cfg)...); err != nil {
			return nil, err
		}
	}
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		return nil, fmt.Errorf("cert: %w", err)
	}
	return &certified{cert, leaf.NotAfter}, nil
}

// ownCertificate loads the certificate that clients see, or makes it. before is that of the daemon before this one, or nil.
func (d *Daemon) ownCertificate(before *certified) (err error) {
	if before == nil {
		if before, err = certificate(d.cfg); err != nil {
			return err
		}
	}
	d.cert.Store(before)
	if err := before.expired(); err != nil {
		d.log.Error("clients cannot connect: renew or replace the certificate", "err", err)
	}
	return nil
}

// hosts are the names of a certificate that the daemon makes itself.
func hosts(cfg Config) []string {
	all := []string{"localhost", "127.0.0.1", "::1"}
	for _, e := range cfg.endpoints(0) {
		if e.Host != "" {
			all = append(all, e.Host)
		}
	}
	return all
}

// lastDay is when a certificate is replaced that the daemon has made itself.
const lastDay = 24 * time.Hour

// devCertFile has the self-signed certificate with its key. It stays, so that players who have its pin come back when the daemon is
// started anew.
const devCertFile = "dev.pem"

// sameAsBefore returns the certificate in the data directory, or keeps fresh there if that one is missing or expires within a day.
func sameAsBefore(data string, fresh *certified) (*certified, error) {
	path := filepath.Join(data, devCertFile)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if cert, err := tls.X509KeyPair(text, text); err == nil {
		if leaf, err := x509.ParseCertificate(cert.Certificate[0]); err == nil && time.Until(leaf.NotAfter) > lastDay {
			return &certified{cert, leaf.NotAfter}, nil
		}
	}
	key, err := x509.MarshalPKCS8PrivateKey(fresh.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("certificate: %w", err)
	}
	text = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: fresh.Certificate.Certificate[0]})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	return fresh, nil
}

func readCertificate(certPath, keyPath string) (tls.Certificate, error) {
	cert, err := textfile.Read(certPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// expired returns an error if no client accepts the certificate any more.
func (c *certified) expired() error {
	if time.Now().After(c.until) {
		return fmt.Errorf("the certificate expired on %s", c.until.UTC().Format(time.DateTime))
	}
	return nil
}

// same reports whether two certificates have the same chain.
func (c *certified) same(o *certified) bool {
	return len(c.Certificate.Certificate) == len(o.Certificate.Certificate) &&
		bytes.Equal(bytes.Join(c.Certificate.Certificate, nil), bytes.Join(o.Certificate.Certificate, nil))
}

// serving returns the TLS configuration of the agents, with the present certificate for each new client.
func (d *Daemon) serving() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: d.challenge, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		return &d.cert.Load().Certificate, nil
	}}
}

// renewed returns the new certificate, nil if it has not changed. The self-signed one of dev mode is kept until just before it expires,
// because clients have its pin.
func (d *Daemon) renewed(cfg Config) (*certified, error) {
	now := d.cert.Load()
	switch {
	case cfg.issues() && time.Until(now.until) > lastDay:
		return nil, nil
	case cfg.issues():
		return d.issue(cfg)
	case d.acme != nil: // see followACME
		return nil, nil
	case cfg.Cert == "" && time.Until(now.until) > 2*lookEvery:
		return nil, nil
	}
	fresh, err := certificate(cfg)
	if err != nil || fresh.same(now) {
		return nil, err
	}
	if cfg.Cert == "" {
		saved, err := sameAsBefore(d.cfg.Data, fresh)
		if err == nil {
			return saved, nil
		}
		d.log.Warn("could not save the renewed certificate: its pin will change again at the next start", "err", err)
	}
	return fresh, fresh.expired()
}

// show uses a renewed certificate for new clients. Connected clients stay.
func (d *Daemon) show(fresh *certified) error {
	d.cert.Store(fresh)
	d.log.Info("serving the renewed certificate", "until", fresh.until.UTC().Format(time.DateTime))
	return d.writeFile(PinFile, d.pinText())
}
