package daemon

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/authority"
)

// newcomer is what a daemon that joins tells the others, who say whether they can live with it.
type newcomer struct {
	ID     do.ID     `json:"id"`    // of the row that it has added to its database
	Route  string    `json:"route"` // where they may have to connect with it
	Pin    []byte    `json:"pin"`   // of its certificate
	Clock  time.Time `json:"clock"`
	Shards int       `json:"shards"`
}

const (
	reachTime = 2 * time.Second // for an answer at the address of a daemon
	// clocksMost is how far clocks may differ: calls have 10 s, so that those of players would all fail.
	clocksMost = 10 * time.Second
)

// introduce tells the others that this daemon joins. The error names those who cannot live with it.
func (c *cluster) introduce(ctx context.Context, route string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*reachTime+time.Second)
	defer cancel()
	daemons, _ := c.d.node.Daemons()
	errs := make([]error, len(daemons))
	var asked sync.WaitGroup
	for i, d := range daemons {
		asked.Go(func() {
			var done result
			err := c.d.node.Ask(ctx, d.ID, order{Newcomer: &newcomer{c.d.node.ID(), route, pinOf(c.cert), c.d.director.Now(), c.d.cfg.Shards}}, &done)
			if err == nil && done.Error != "" { // with an error it has ended meanwhile
				errs[i] = fmt.Errorf("cluster: daemon %s refuses this one: %s", d.Name, done.Error)
			}
		})
	}
	asked.Wait()
	return errors.Join(errs...)
}

// accept returns why this daemon cannot live with another one.
func (c *cluster) accept(ctx context.Context, n *newcomer) error {
	if n.Shards != c.d.cfg.Shards { // it has taken the running daemons for dead, after an outage of the database
		return sqldb.ErrShards
	}
	if err := c.reaches(ctx, n); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	if entered, err := c.daemons.Entered(ctx, n.ID); err != nil || entered {
		return err
	}
	return errors.New("they use different databases, one a copy of the other: give all daemons the same db")
}

// reaches checks the clock and the address of another daemon.
func (c *cluster) reaches(ctx context.Context, n *newcomer) error {
	if ahead := n.Clock.Sub(c.d.director.Now()); ahead.Abs() > clocksMost {
		return fmt.Errorf("their clocks are %v apart: synchronize them with NTP", ahead.Abs().Round(time.Second))
	}
	shown, err := reach(ctx, n.Route, c.cert)
	if err == nil && !bytes.Equal(shown, n.Pin) { // on another machine, the same address may be that of another daemon
		err = errors.New("another daemon answers there")
	}
	if err != nil {
		return fmt.Errorf("it cannot reach this one at %s: %w: set bus to an address that the others can reach, and open that port and the next one", n.Route, err)
	}
	return nil
}

// unreached names the daemons that this one cannot connect with.
func (c *cluster) unreached(ctx context.Context, others []sqldb.Daemon) error {
	errs := make([]error, len(others))
	var tried sync.WaitGroup
	for i, o := range others {
		tried.Go(func() {
			shown, err := reach(ctx, o.Route, c.cert)
			if err == nil && bytes.Equal(shown, pinOf(c.cert)) {
				err = errors.New("this daemon answers there itself")
			}
			if err != nil {
				errs[i] = fmt.Errorf("this daemon cannot reach %s at %s: %w", o.Name, o.Route, err)
			}
		})
	}
	tried.Wait()
	return errors.Join(errs...)
}

// reach connects with a daemon of the cluster, and returns the pin of its certificate. own is the certificate of this one.
func reach(ctx context.Context, route string, own *tls.Certificate) (pin []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	c, err := (&tls.Dialer{Config: authority.Mutual(*own)}).DialContext(ctx, "tcp", route)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	sum := sha256.Sum256(c.(*tls.Conn).ConnectionState().PeerCertificates[0].Raw)
	return sum[:], nil
}

func pinOf(cert *tls.Certificate) []byte {
	sum := sha256.Sum256(cert.Certificate[0])
	return sum[:]
}
