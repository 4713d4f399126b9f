package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/internal/authority"
	"github.com/otpd/otpd/internal/link"
)

// issues reports whether clients see certificates that the cluster's own authority has issued. Without clients, cert is not read.
func (c *Config) issues() bool { return c.Cluster && (!c.trusted() || !c.has(roleAgent)) }

// openAuthority reads the cluster's authority from the database, where the first daemon puts it. Only those with the cluster's bus_token
// can open it, so that one database does not get two clusters.
func (d *Daemon) openAuthority(ctx context.Context) error {
	tokens := d.cfg.tokens()
	sealed, err := d.backend.Authority(ctx, func() (string, error) {
		a, err := authority.New(time.Now())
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
	bus, err := d.authority.Issue(time.Now(), 0)
	return &bus, err
}

// issue makes a certificate for clients.
func (d *Daemon) issue(cfg Config) (*certified, error) {
	cert, err := d.authority.Issue(time.Now(), link.DevLifetime, hosts(cfg)...)
	if err != nil {
		return nil, err
	}
	return &certified{cert, cert.Leaf.NotAfter}, nil
}
