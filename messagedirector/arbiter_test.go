package messagedirector

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/wire"
)

// memoryArbiter decides as a database does.
type memoryArbiter struct {
	mu   sync.Mutex
	term uint64
	held time.Time
}

func (a *memoryArbiter) Claim(_ context.Context, patience time.Duration, isNew bool) (uint64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.held) < patience || isNew && a.term > 0 {
		return 0, nil
	}
	a.term++
	a.held = time.Now()
	return a.term, nil
}

func (a *memoryArbiter) Hold(_ context.Context, term uint64) (bool, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.term != term {
		return false, nil
	}
	a.held = time.Now()
	return true, nil
}

// wayTo is how one daemon reaches the arbiter.
type wayTo struct {
	*memoryArbiter
	cut atomic.Bool
}

func (w *wayTo) Claim(ctx context.Context, patience time.Duration, isNew bool) (uint64, error) {
	if w.cut.Load() {
		return 0, context.DeadlineExceeded
	}
	return w.memoryArbiter.Claim(ctx, patience, isNew)
}

func (w *wayTo) Hold(ctx context.Context, term uint64) (bool, error) {
	if w.cut.Load() {
		return false, context.DeadlineExceeded
	}
	return w.memoryArbiter.Hold(ctx, term)
}

// daemons starts several daemons of one cluster.
func daemons(t testing.TB, count int) []*Node {
	t.Helper()
	all, _ := cuttable(t, time.Second, count)
	return all
}

// reloadable is what cuttable needs of the NATS server.
type reloadable interface {
	Options() *server.Options
	ReloadOptions(*server.Options) error
	NumRoutes() int
}

// cuttable is daemons with a function that cuts one off from all others and from the arbiter. Processes still reach it.
func cuttable(t testing.TB, lease time.Duration, count int) (all []*Node, cut func(*Node)) {
	t.Helper()
	arbiter := &memoryArbiter{}
	a, err := authority.New(time.Now())
	require.NoError(t, err)
	var routes []string
	for i := range count {
		d := newLoggingDirector(t, "daemon "+string(rune('A'+i)))
		cert, err := a.Issue(time.Now(), 0)
		require.NoError(t, err)
		c := BusConfig{
			StartServer: StartNATS,
			NodeConfig:  NodeConfig{Name: "daemon", Cluster: "otpd", Lease: lease}, Host: "127.0.0.1", Token: "token",
			Certificate: &cert, Arbiter: &wayTo{memoryArbiter: arbiter}, Routes: routes,
		}
		n, err := d.Serve(t.Context(), c)
		require.NoError(t, err)
		t.Cleanup(func() { _ = n.Close(context.Background()) }) // the test may have killed it
		routes = append(slices.Clone(routes), n.RouteAddr())
		all = append(all, n)
	}
	return all, func(n *Node) {
		n.arbiter.(*wayTo).cut.Store(true)
		isolate(t, n.serves.(reloadable))
	}
}

// isolate closes the routes of a server for good. Under another cluster's name, it refuses new ones in both directions,
// and turning compression on or off closes every route that has finished its handshake. A new password would not do:
// NATS has a data race where it closes a busy route whose password is no longer right.
func isolate(t testing.TB, s reloadable) {
	modes := []string{server.CompressionS2Fast, server.CompressionOff}
	for round, begun := 0, time.Now(); round == 0 || s.NumRoutes() > 0; round++ {
		require.Less(t, time.Since(begun), time.Minute, "a route outlives the cut")
		options := s.Options()
		options.Cluster.Name, options.Cluster.Compression.Mode = "alone", modes[round%2]
		require.NoError(t, s.ReloadOptions(options))
		time.Sleep(10 * time.Millisecond) // routes close in the background
	}
}

// kill takes a daemon away from all others, as the death of its process does.
func kill(n *Node) { n.serves.Shutdown() }

// The daemon with the registry is cut off from the others and from the database. It waits, and does not believe that all others are dead:
// when the link is back, it would take away what they have.
func TestLeaderThatIsCutOffWaits(t *testing.T) {
	tier.Integration(t)
	all, cut := cuttable(t, time.Second, 3)
	require.NotZero(t, all[0].Leads())
	cut(all[0])
	require.Eventually(t, func() bool { return all[0].Down() > 4*time.Second }, time.Minute, 10*time.Millisecond)
	require.True(t, all[0].Cut())
	require.NoError(t, all[0].Err())
	known, _ := all[0].Daemons()
	require.Len(t, known, 3)
}

func TestDaemonsShareABus(t *testing.T) {
	all := daemons(t, 3)
	var heard []*Participant
	for _, n := range all {
		p := n.director.Join("p")
		hosting(p)
		settled(t, p, zone20)
		heard = append(heard, p)
	}
	_, m := connect(t, all[2], "game")
	q := m.director.Join("q")
	q.Route([]wire.Message{digest(7, zone20)})
	for _, p := range heard {
		require.Equal(t, []int{7}, numbers(next(t, p, 1)))
	}
	require.False(t, all[2].Cut())
	kill(all[2])
	require.Eventually(t, all[2].Cut, time.Minute, 10*time.Millisecond)
	require.False(t, all[0].Cut() || all[1].Cut())
}

// When the daemon with the registry dies, another one takes it over. A process that was connected by way of the dead one goes on.
func TestRegistrySurvivesItsDaemon(t *testing.T) {
	tier.Integration(t)
	all := daemons(t, 3)
	require.NotZero(t, all[0].Leads())
	_, m := connect(t, all[0], "game")
	q, p := m.director.Join("q"), all[1].director.Join("p")
	hosting(all[0].director.Join("o"))
	settled(t, q, zone20)
	for _, n := range []*Node{all[1], m} { // know what is lost with it
		require.Eventually(t, func() bool {
			known, complete := n.Daemons()
			return complete && slices.ContainsFunc(known, func(d DaemonInfo) bool { return d.ID == all[0].id && len(d.Hosts) == 1 })
		}, time.Minute, time.Millisecond)
	}
	kill(all[0])
	until(t, p, linkLost(all[0], true))
	until(t, q, linkLost(all[0], true))
	p.Route([]wire.Message{digest(7, zone20)})
	require.Equal(t, []int{7}, numbers(next(t, q, 1)))
	require.NoError(t, m.Err())
	require.True(t, (all[1].Leads() == 0) != (all[2].Leads() == 0), "one of them has it")

	_, late := connect(t, all[2], "late")
	require.Greater(t, late.Epoch(), m.Epoch())
}

// A process whose daemon is cut off from the others, and dies then, joins again by way of one of them.
func TestProcessRemembersTheOtherDaemons(t *testing.T) {
	tier.Integration(t)
	all, cut := cuttable(t, time.Second, 2)
	p := all[1].director.Join("p")
	settled(t, p, zone20)
	_, m := connect(t, all[0], "game")
	require.Eventually(t, func() bool { return strings.Contains(m.Elsewhere(m.URL()), all[1].to.hosts) }, time.Minute, time.Millisecond)
	cut(all[0])
	require.Eventually(t, func() bool { known, _ := all[1].Daemons(); return len(known) == 1 }, time.Minute, time.Millisecond)
	kill(all[0])
	m.Abandon()
	again, err := m.director.Connect(t.Context(), m.Elsewhere(m.URL()), NodeConfig{Name: "game", Lease: time.Second, After: m.ID()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, again.Close(context.Background())) })
	m.director.Join("q").Route([]wire.Message{digest(7, zone20)})
	until(t, p, func(m wire.Message) bool { b, ok := m.Body.(*wire.Tick); return ok && b.Unix == 7 })
}

// A bus with a certificate is entered with the pin in its URL, and only its own daemons get a route.
func TestEncryptedBus(t *testing.T) {
	n := daemons(t, 1)[0]
	connect(t, n, "game")
	d := newDirector(t)
	whole := n.URL()
	bare := whole[:strings.LastIndexByte(whole, '/')]
	for url, why := range map[string]string{
		bare: "the URL has no pin",
		strings.Replace(bare, "tls:", "nats:", 1):   "the URL has no pin",
		bare + "/" + strings.Repeat("0", 64):        "belongs to another cluster",
		strings.Replace(whole, "token", "wrong", 1): ErrCredential.Error(),
		whole + "0":          ErrURL.Error(),
		whole[:len(whole)-1]: ErrURL.Error(),
		whole + "," + bare:   ErrURL.Error(),
	} {
		_, err := d.Connect(t.Context(), url, NodeConfig{})
		require.ErrorContains(t, err, why, url)
		require.NotContains(t, err.Error(), "token")
	}
	_, open := serve(t, time.Second)
	_, err := d.Connect(t.Context(), open.URL()+whole[len(bare):], NodeConfig{})
	require.ErrorContains(t, err, "secure connection not available", "nothing is sent in the clear")
}
