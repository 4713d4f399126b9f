package daemon

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
	"github.com/otpd/otpd/internal/transport"
)

// certified is a certificate with the times between which clients accept it.
type certified struct {
	tls.Certificate
	from, until time.Time
}

const certificateExpired = "clients cannot connect: renew or replace the certificate"

// lasts reports whether the certificate is valid from now on for some time. One that was made while the clock was ahead
// is not valid yet.
func (c *certified) lasts(now time.Time, span time.Duration) bool {
	return !now.Before(c.from) && c.until.Sub(now) > span
}

// certificate loads the configured certificate. In dev mode without one, it makes a self-signed one for loopback and the listen
// address.
func certificate(cfg Config, now time.Time) (*certified, error) {
	var cert tls.Certificate
	var err error
	if cfg.Cert != "" {
		if cert, err = readCertificate(cfg.Cert, cfg.Key); err != nil {
			return nil, fmt.Errorf("cert %s, key %s: %w", cfg.Cert, cfg.Key, err)
		}
	} else {
		if cert, err = transport.DevCertificate(now, hosts(cfg)...); err != nil {
			return nil, err
		}
	}
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		return nil, fmt.Errorf("cert: %w", err)
	}
	return &certified{cert, leaf.NotBefore, leaf.NotAfter}, nil
}

// ownCertificate loads the certificate that clients see, or makes it. before is that of the daemon before this one, or nil.
func (d *Daemon) ownCertificate(before *certified) (err error) {
	if before == nil {
		if before, err = certificate(d.cfg, d.realNow()); err != nil {
			return err
		}
	}
	d.cert.Store(before)
	if err := before.expired(d.realNow()); err != nil {
		d.log.Error(certificateExpired, "err", err)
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
func sameAsBefore(data string, fresh *certified, now time.Time) (*certified, error) {
	path := filepath.Join(data, devCertFile)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if cert, err := tls.X509KeyPair(text, text); err == nil {
		if leaf, err := x509.ParseCertificate(cert.Certificate[0]); err == nil {
			if kept := (&certified{cert, leaf.NotBefore, leaf.NotAfter}); kept.lasts(now, lastDay) {
				return kept, nil
			}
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
	cert, err := textfile.Read(certPath, userfile.Certificate)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(keyPath, userfile.Certificate)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// expired returns an error if no client accepts the certificate any more.
func (c *certified) expired(now time.Time) error {
	if now.After(c.until) {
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
	shown, now := d.cert.Load(), d.realNow()
	switch {
	case cfg.issues() && shown.lasts(now, lastDay):
		return nil, nil
	case cfg.issues():
		return d.issue(cfg)
	case d.acme != nil: // see followACME
		return nil, nil
	case cfg.Cert == "" && shown.lasts(now, 2*lookEvery):
		return nil, nil
	}
	fresh, err := certificate(cfg, now)
	if err != nil || fresh.same(shown) {
		return nil, err
	}
	if cfg.Cert == "" {
		saved, err := sameAsBefore(d.cfg.Data, fresh, now)
		if err == nil {
			return saved, nil
		}
		d.log.Warn("could not save the renewed certificate: its pin will change again at the next start", "err", err)
	}
	return fresh, fresh.expired(now)
}

// show uses a renewed certificate for new clients. Connected clients stay.
func (d *Daemon) show(fresh *certified) error {
	d.cert.Store(fresh)
	d.log.Info("serving the renewed certificate", "until", fresh.until.UTC().Format(time.DateTime))
	return d.writeFile(PinFile, d.pinText())
}

// issues reports whether clients see certificates that the cluster's own authority has issued. Without clients, cert is not read.
func (c *Config) issues() bool { return c.Cluster && (!c.trusted() || !c.has(roleAgent)) }

// openAuthority reads the cluster's authority from the database, where the first daemon puts it. Only those with the cluster's bus_token
// can open it, so that one database does not get two clusters.
func (d *Daemon) openAuthority(ctx context.Context) error {
	tokens := d.cfg.tokens()
	sealed, err := d.backend.Authority(ctx, func() (string, error) {
		a, err := authority.New(d.realNow())
		if err != nil {
			return "", err
		}
		return a.Seal(tokens[0])
	})
	if err != nil {
		return err
	}
	for i, token := range tokens {
		if d.authority, err = authority.Open(sealed, token); !errors.Is(err, authority.ErrSecret) {
			d.resealing = i > 0
			break
		}
	}
	if errors.Is(err, authority.ErrSecret) {
		return fmt.Errorf("bus_token: the cluster on this database has a different token: use its token, or another database: %w", ErrConfig)
	}
	if err != nil {
		return fmt.Errorf("db: otpd_authority: %w", err)
	}
	return nil
}

// reseal stores the authority under the first token, if another one has opened it. Its key stays, and so does the pin. It is called
// when the other daemons have accepted that token, so that none of them is locked out of the database.
func (d *Daemon) reseal(ctx context.Context) error {
	if !d.resealing {
		return nil
	}
	sealed, err := d.authority.Seal(d.cfg.tokens()[0])
	if err == nil {
		err = d.backend.ReplaceAuthority(ctx, sealed)
	}
	if err == nil {
		d.log.Info("cluster: the database now requires the first token of bus_token")
	}
	return err
}

// tokenAdvice explains why a daemon with a new first token may be unable to join; nil if it has none.
func (d *Daemon) tokenAdvice() error {
	if !d.resealing {
		return nil
	}
	return errors.New("bus_token: its first token is new to this cluster: restart all daemons with it as their second token first")
}

// certify gives this daemon its certificates. That for the bus, which it returns, lives as long as the cluster.
func (d *Daemon) certify(ctx context.Context) (*tls.Certificate, error) {
	if err := d.openAuthority(ctx); err != nil {
		return nil, err
	}
	if d.cfg.issues() {
		seen, err := d.issue(d.cfg)
		if err != nil {
			return nil, err
		}
		d.cert.Store(seen)
	}
	bus, err := d.authority.Issue(d.realNow(), 0)
	return &bus, err
}

// recertify replaces the certificate for clients if certify has dated it by a clock that the cluster does not share.
func (d *Daemon) recertify() error {
	if !d.cfg.issues() {
		return nil
	}

	fresh, err := d.renewed(d.cfg)
	if fresh != nil {
		d.cert.Store(fresh)
	}
	return err
}

// issue makes a certificate for clients.
func (d *Daemon) issue(cfg Config) (*certified, error) {
	cert, err := d.authority.Issue(d.realNow(), transport.DevLifetime, hosts(cfg)...)
	if err != nil {
		return nil, err
	}
	return &certified{cert, cert.Leaf.NotBefore, cert.Leaf.NotAfter}, nil
}

// lookEvery is how often the certificate's files are checked. A failure is reported only after several checks, because the files
// are replaced one after the other.
const (
	lookEvery   = time.Minute
	looksFailed = 2
)

// change is a request to apply a configuration, with a channel for the answer.
type change struct {
	cfg    Config
	given  Sources
	answer chan error
}

// Reload applies those settings of cfg that can change while the daemon runs, and reads their files again. Other differences from
// the configuration at the start are logged. After an error nothing has changed.
func (d *Daemon) Reload(ctx context.Context, cfg Config, given Sources) error {
	c := change{cfg, given, make(chan error, 1)}
	select {
	case d.changes <- c:
	case <-d.ended:
		return errors.New("the daemon has ended")
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-c.answer:
		return err
	case <-d.ended:
		return errors.New("the daemon has ended")
	}
}

// keep is the goroutine that applies changes: on request, and when the certificate was renewed.
func (d *Daemon) keep(ctx context.Context, look <-chan time.Time) error {
	now, failed, cause := d.given, 0, ""
	for {
		select {
		case <-ctx.Done():
			return nil
		case c := <-d.changes:
			err := d.change(ctx, c.cfg, c.given)
			if err == nil {
				now = c.cfg
			}
			c.answer <- err
		case <-look:
			fresh, err := d.renewed(now)
			if err == nil && fresh != nil {
				err = d.show(fresh)
			}
			if err == nil {
				failed = 0
				continue
			}
			if err.Error() != cause {
				failed, cause = 0, err.Error()
			}
			if failed++; failed == looksFailed {
				d.log.Error("cannot use the renewed certificate, still serving the previous one: fix its files",
					"until", d.cert.Load().until.UTC().Format(time.DateTime), "err", err)
			}
		}
	}
}

// change checks everything before it changes anything.
func (d *Daemon) change(ctx context.Context, cfg Config, given Sources) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	restrained := cfg
	if _, err := restrained.inherit(d.inherited, given); err != nil {
		return err
	}
	fresh, err := d.renewed(cfg)
	if err != nil {
		return err
	}
	if cfg.Schema != "" {
		schema, err := d.readSchema(cfg.Schema)
		if err != nil {
			return err
		}
		if err := d.offerSchema(ctx, cfg.Schema, schema); err != nil {
			return err
		}
	}
	for _, a := range d.agents {
		a.SetPerAddress(restrained.PerAddress)
	}
	d.recordProduction(ctx, cfg.PerAddress)
	for _, key := range fixed(d.given, cfg) {
		d.log.Warn("this setting has changed, and needs a restart", "key", key)
	}
	if fresh == nil {
		return nil
	}
	return d.show(fresh)
}

// fixed returns the keys in which two configurations differ and that cannot change while the daemon runs.
func fixed(one, other Config) (keys []string) {
	a, b := reflect.ValueOf(one), reflect.ValueOf(other)
	for i := range a.NumField() {
		tag := a.Type().Field(i).Tag
		if _, live := tag.Lookup("live"); !live && !a.Field(i).Equal(b.Field(i)) {
			keys = append(keys, tag.Get("yaml"))
		}
	}
	return keys
}
