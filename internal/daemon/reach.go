package daemon

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// newcomer is what a daemon that joins tells the others, who say whether they can live with it.
type newcomer struct {
	ID     do.ID     `json:"id"`    // of the row that it has added to its database
	Route  string    `json:"route"` // where they may have to connect with it
	Pin    []byte    `json:"pin"`   // of its certificate
	Clock  time.Time `json:"clock"`
	Shards int       `json:"shards"`

	// Protocol is the level that it writes. Daemons of version 2 of the protocol leave it out. They would join later
	// ones, because on the bus they accept the neighbours of their own version.
	Protocol wire.Level `json:"protocol"`
	// Keywords are those of that level. An agent that knew fewer than the database role would skip the others.
	Keywords fields.Words `json:"keywords"`
}

const (
	reachTime = 2 * time.Second // for an answer at the address of a daemon
	// clocksMost is how far clocks may differ: calls have 10 s, so that those of players would all fail.
	clocksMost = 10 * time.Second
)

// introduce tells the others that this daemon joins. The error names those who cannot live with it. Those that do not
// reach the database count only if no other one has found this daemon there.
func (c *cluster) introduce(ctx context.Context, route string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*reachTime+time.Second)
	defer cancel()
	daemons, _ := c.d.node.Daemons()
	errs, level := make([]error, len(daemons)), c.d.level()
	unsure := make([]error, len(daemons))
	var found atomic.Bool
	var asked sync.WaitGroup
	for i, d := range daemons {
		asked.Go(func() {
			var done result
			me := &newcomer{
				ID: c.d.node.ID(), Route: route, Pin: pinOf(c.cert), Clock: c.d.director.Now(), Shards: c.d.cfg.Shards,
				Protocol: level, Keywords: level.Keywords(),
			}
			err := c.d.node.Ask(ctx, d.ID, order{Newcomer: me}, &done)
			switch {
			case err != nil: // it has ended meanwhile
			case done.Error == "" && d.ID == me.ID:
			case done.Error == "":
				found.Store(true)
			case done.Unsure && d.ID != me.ID:
				unsure[i] = fmt.Errorf("cluster: daemon %s refuses this one: %s", d.Name, done.Error)
			default:
				errs[i] = fmt.Errorf("cluster: daemon %s refuses this one: %s", d.Name, done.Error)
			}
		})
	}
	asked.Wait()

	if !found.Load() {
		errs = append(errs, unsure...)
	}
	return errors.Join(errs...)
}

// errUnsure says that a daemon has nothing against a newcomer, but could not look for it in the database.
var errUnsure = errors.New("it cannot check that both use the same database")

var errOtherRelease = errors.New("they are of different releases, which cannot share a cluster: " +
	"stop all daemons of one release before you start those of another")

// accept returns why this daemon cannot live with another one.
func (c *cluster) accept(ctx context.Context, n *newcomer) error {
	if !wire.Spoken().Has(n.Protocol) || n.Keywords != n.Protocol.Keywords() {
		return errOtherRelease
	}
	if n.Shards != c.d.cfg.Shards { // it has taken the running daemons for dead, after an outage of the database
		return sqldb.ErrShards
	}
	if err := c.reaches(ctx, n); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	entered, err := c.daemons.Entered(ctx, n.ID)
	if err != nil {
		return fmt.Errorf("%w: %w", errUnsure, err)
	}
	if entered {
		return nil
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

// pingEvery is the pause between two pings of the database.
const pingEvery = placement.DoubtTime / 4

// doubtChannel is subscribed by the daemons that the database does not answer: see placement.Daemon.Doubts. Nothing is sent there.
var doubtChannel = do.ControlOf(do.RoleDatabase, do.WellKnown(1<<16+5063))

// distanceChannel is subscribed by the daemons with that placement.Daemon.Distance, which is 0 by default. Nothing is sent there either.
func distanceChannel(distance int) do.Channel {
	return do.ControlOf(do.RoleDatabase, do.WellKnown(uint64(2+distance)<<16+5063))
}

// pinger finds out whether this daemon of a cluster reaches the database. The beat cannot tell: it also waits for locks, for the disk and for
// a free connection.
type pinger struct {
	latency latency // of the pings on the pool's connections

	mu sync.Mutex
	// Guarded by mu.
	answered time.Time // when the database last did
	err      error     // of a fresh connection since then, unless that has timed out
}

// run pings on the pool's connections, and on fresh ones while those are late.
func (p *pinger) run(ctx context.Context, ping func(ctx context.Context, fresh bool) error) {
	var both sync.WaitGroup
	for _, fresh := range []bool{false, true} {
		both.Go(func() {
			for ctx.Err() == nil {
				if !fresh || p.silence() > 3*pingEvery/2 {
					limited, cancel := context.WithTimeout(ctx, placement.LostTime)
					p.note(ping(limited, fresh), fresh && limited.Err() == nil)
					cancel()
				}
				sleep.For(ctx, pingEvery)
			}
		})
	}
	both.Wait()
}

// note takes the result of a ping. explains says that its error is worth showing.
func (p *pinger) note(err error, explains bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.answered, p.err = time.Now(), nil
	} else if explains {
		p.err = err
	}
}

// silence returns for how long the database has not answered.
func (p *pinger) silence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.answered)
}

// lost returns database.ErrUnavailable if the database has not answered for placement.LostTime, else nil.
func (p *pinger) lost() error {
	if p.silence() >= placement.LostTime {
		return database.ErrUnavailable
	}
	return nil
}

// trouble returns why this daemon does not reach the database, nil if it does.
func (p *pinger) trouble() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if silence := time.Since(p.answered); p.err == nil && silence >= placement.LostTime {
		return fmt.Errorf("it has not answered for %v", silence.Round(time.Second))
	}
	return p.err
}

// ping runs the pinger.
func (c *cluster) ping(ctx context.Context) error {
	c.pinger.run(ctx, func(ctx context.Context, fresh bool) error {
		err := c.daemons.Ping(ctx, fresh)
		if err == nil && !fresh {
			c.pinger.latency.note(c.d.log, c.d.backend.RoundTrip())
		}
		return err
	})
	return nil
}

// arbiter is the database as the registry sees it. It lets a leader that has lost the database step down, since that could declare no
// daemon dead.
type arbiter struct {
	*sqldb.Daemons
	abdicated *atomic.Uint64 // the term of the last placement.Abdicate
	tooFar    *atomic.Bool   // see placement.Core.TooFar
}

func (a arbiter) Claim(ctx context.Context, patience time.Duration, isNew bool) (uint64, error) {
	if a.tooFar.Load() { // it would step down again
		return 0, database.ErrUnavailable
	}
	return a.Daemons.Claim(ctx, patience, isNew)
}

func (a arbiter) Hold(ctx context.Context, term uint64) (bool, error) {
	return a.HoldAgainst(ctx, term, nil)
}

func (a arbiter) HoldAgainst(ctx context.Context, term uint64, daemons []do.ID) (bool, error) {
	if a.abdicated.Load() == term {
		return false, nil
	}
	return a.Daemons.HoldAgainst(ctx, term, daemons)
}

// doubt tells the other daemons whether the database answers this one, and how quickly.
func (p *placer) doubt() {
	if is := p.c.pinger.silence() >= placement.DoubtTime; is != p.doubts {
		p.doubts = is
		p.subscribe(doubtChannel, is)
	}
	if is := placement.Distance(p.c.d.backend.RoundTrip()); is != p.distance {
		p.subscribe(distanceChannel(is), true)
		p.subscribe(distanceChannel(p.distance), false)
		p.distance = is
	}
}

// distances returns what the daemons have said of their distance from the database.
func (p *placer) distances() map[do.ID]int {
	all := map[do.ID]int{p.c.d.node.ID(): p.distance}
	for distance := 1; distance <= placement.MaxDistance; distance++ {
		daemons, _ := p.c.d.director.Subscribers(distanceChannel(distance))
		for _, id := range daemons {
			all[id] = distance
		}
	}
	return all
}

func (p *placer) tellReach(r placement.Reach) {
	daemons, _ := p.c.d.node.Daemons()
	names := map[do.ID]string{}
	for _, d := range daemons {
		names[d.ID] = d.Name
	}
	logReach(p.c.d.log, r, names, p.c.pinger.trouble())
}

// logReach logs which daemons reach the database. own is why this one does not, or nil.
func logReach(log *slog.Logger, r placement.Reach, names map[do.ID]string, own error) {
	named := func(ids []do.ID) (all []string) {
		for _, id := range ids {
			all = append(all, names[id])
		}
		slices.Sort(all)
		return all
	}
	attrs := []any{"unreachable_from", named(r.Lost), "reachable_from", named(r.Reached)}
	if own != nil {
		attrs = append(attrs, "err", own)
	}
	switch {
	case len(r.Lost) == 0:
		log.Info("cluster: all daemons reach the database")
	case len(r.Reached) == 0:
		log.Warn("cluster: no daemon reaches the database", attrs...)
	default:
		log.Warn("cluster: some daemons cannot reach the database: check the network and pg_hba.conf for their "+
			"machines, and max_connections", attrs...)
	}
}

// slowPing is the round trip from which the database counts as slow. A write takes 6, or up to 40 if it is refused.
const slowPing = 25 * time.Millisecond

// latency notices a database that answers all pings late. Load delays some of them, so only the fastest of several seconds counts.
type latency struct {
	// Owned by the caller of note.
	recent [20]time.Duration
	next   int

	slow atomic.Int64 // the fastest of recent, or 0 if that is below slowPing
}

// note takes the time of a ping that was answered, and logs when the database has become slow, or quick again.
func (l *latency) note(log *slog.Logger, took time.Duration) {
	l.recent[l.next], l.next = took, (l.next+1)%len(l.recent)
	fastest := slices.Min(l.recent[:])
	if fastest < slowPing {
		fastest = 0
	}
	switch before := l.slow.Swap(int64(fastest)); {
	case before == 0 && fastest != 0:
		log.Warn("cluster: the database answers this daemon slowly: check the network between them", "round_trip", fastest)
	case before != 0 && fastest == 0:
		log.Info("cluster: the database answers quickly again")
	}
}
