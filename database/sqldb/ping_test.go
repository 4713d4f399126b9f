package sqldb

import (
	"context"
	"net"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// tripCounter counts how often the clients of a listener speak after they were answered.
type tripCounter struct {
	net.Listener
	answered atomic.Bool
	trips    atomic.Int64
}

type tripConn struct {
	net.Conn
	counter *tripCounter
}

func (l *tripCounter) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return tripConn{conn, l}, err
}

func (c tripConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && c.counter.answered.Swap(false) {
		c.counter.trips.Add(1)
	}
	return n, err
}

func (c tripConn) Write(b []byte) (int, error) {
	c.counter.answered.Store(true)
	return c.Conn.Write(b)
}

// overRelay opens a database by one connection, which leads through a relay.
func overRelay(t *testing.T, address string) (*Backend, *linktest.Relay, *tripCounter) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	db, err := url.Parse(address)
	require.NoError(t, err)
	counter := &tripCounter{Listener: l}
	relay := linktest.NewTCPRelay(t, counter, filepath.Join(db.Query().Get("host"), ".s.PGSQL.5432"))
	db.User, db.Host, db.RawQuery = url.User("postgres"), relay.Addr(), "sslmode=disable&pool_max_conns=1"
	return opened(t, db.String()), relay, counter
}

// A daemon that is far from the database has to get through in the time that elections and takeovers have, with no statement prepared.
func TestClusterNeedsFewRoundTrips(t *testing.T) {
	ctx, address := t.Context(), testpg.URL(t)
	b, _, counter := overRelay(t, address)
	owner, standby := entered(t, opened(t, address), 1, 1), entered(t, b, 2, 1)
	var partitions []do.Partition
	for p := range do.Partition(17) {
		partitions = append(partitions, p)
	}
	epoch, _ := claimShard(t, owner, partitions...)
	takes := func(most int64, what string, f func() error) {
		t.Helper()
		counter.trips.Store(0)
		require.NoError(t, f())
		require.Positive(t, counter.trips.Load())
		if trips := counter.trips.Load(); trips > most {
			t.Errorf("%s takes %d round trips, not %d", what, trips, most)
		}
	}
	var term uint64
	for _, most := range []int64{2, 1} {
		takes(most, "a beat", func() error { _, err := standby.Beat(ctx); return err })
		takes(most, "a claim", func() (err error) { term, err = standby.Claim(ctx, time.Second, false); return err })
		takes(most, "a hold", func() error { _, err := standby.Hold(ctx, term); return err })
	}
	require.EqualValues(t, 2, term)
	takes(14, "a takeover", func() error {
		_, err := standby.TakeOver(ctx, partitions, ShardRow{Epoch: epoch, Version: 1})
		return err
	})
}

// A claim that wins without hearing so keeps all other daemons from the lead, and they take themselves for cut off.
func TestClaimIsNotSentIfConnectingHasTakenItsTime(t *testing.T) {
	t.Parallel()
	address := testpg.URL(t)
	b, relay, _ := overRelay(t, address)
	far, near := entered(t, b, 1, 1), entered(t, opened(t, address), 2, 1)
	const roundTrip = 300 * time.Millisecond
	relay.Set(linktest.Fault{Delay: roundTrip / 2})
	for range 3 {
		require.NoError(t, far.Ping(t.Context(), false))
	}
	far.server().pool.Reset()

	ctx, cancel := context.WithTimeout(t.Context(), roundTrip*7/2) // two to connect, and the transaction needs two more
	defer cancel()
	_, err := far.Claim(ctx, time.Minute, false)
	require.ErrorIs(t, err, database.ErrUnavailable)
	require.NoError(t, far.Ping(t.Context(), false)) // by now, whatever it sent has arrived
	term, err := near.Claim(t.Context(), time.Minute, false)
	require.NoError(t, err)
	require.EqualValues(t, 1, term)
}

func TestRoundTripIsMeasuredByPingsAndTransactions(t *testing.T) {
	b, relay, _ := overRelay(t, testpg.URL(t))
	ds := entered(t, b, 1, 1)
	relay.Set(linktest.Fault{Delay: 15 * time.Millisecond})
	require.NoError(t, ds.Ping(t.Context(), false))
	require.NoError(t, ds.Ping(t.Context(), true))
	require.NoError(t, b.Probe(t.Context()))
	require.GreaterOrEqual(t, b.RoundTrip(), 30*time.Millisecond)
	relay.Set(linktest.Fault{})
	require.Eventually(t, func() bool { return ds.Ping(t.Context(), false) == nil && b.RoundTrip() < 30*time.Millisecond }, time.Minute, time.Millisecond)
}
