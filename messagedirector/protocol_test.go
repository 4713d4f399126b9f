package messagedirector

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestReleasesThatFollowEachOtherFit(t *testing.T) {
	require.NoError(t, speaks("otpd", "bus", 3, 3))
	require.NoError(t, speaks("otpd", "bus", 2, 3))
	require.NoError(t, speaks("otpd", "bus", 4, 3))
	require.ErrorIs(t, speaks("otpd", "bus", 1, 3), ErrProtocol)
	require.EqualError(t, speaks("otpd", "bus", 5, 3), "the releases are incompatible: otpd speaks version 5 of the bus protocol, "+
		"this process version 3; build both from the same release, or from two that follow each other")
}

// Of two that do not fit the one that came later ends, and says why.
func TestNodeOfAnotherProtocolEnds(t *testing.T) {
	n1, n2, _, _ := pair(t)
	hello := &wire.BusHello{Protocol: wire.BusProtocol + 2}
	for _, n := range []*Node{n1, n2} {
		n.director.mu.Lock()
		n.greeted(n.peers[0], hello)
		n.director.mu.Unlock()
	}
	<-n2.Done()
	require.ErrorIs(t, n2.Err(), ErrProtocol)
	require.NoError(t, n1.Err())
}

// What daemons say among themselves may change without AI processes noticing. Daemons from before levels are refused.
func TestOnlyDaemonsCompareTheirProtocol(t *testing.T) {
	daemon, ai, _, _ := pair(t)
	hello := &wire.BusHello{Name: "older", Protocol: helloProtocol, Daemon: 4}
	ai.director.mu.Lock()
	ai.greeted(ai.peers[0], hello)
	ai.director.mu.Unlock()
	require.NoError(t, ai.Err())

	daemon.director.mu.Lock()
	daemon.greeted(&peer{name: "older"}, hello)
	daemon.director.mu.Unlock()
	<-daemon.Done()
	require.ErrorContains(t, daemon.Err(), fmt.Sprintf("older speaks version %d of the daemon protocol", hello.Daemon))
}

// A process of the first release looks for the registry in JetStream. Its error quotes what it is told.
func TestFirstReleaseIsRefused(t *testing.T) {
	_, n := serve(t, time.Second)
	js, err := jetstream.New(n.leases)
	require.NoError(t, err)
	_, err = js.CreateOrUpdateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "otp_otpd", Storage: jetstream.MemoryStorage})
	require.ErrorContains(t, err, "this process is older than the otpd of its cluster: build it from the same release")
}

// A cluster of the first release has JetStream, and nobody who answers for the registry.
func TestClusterOfTheFirstReleaseIsRefused(t *testing.T) {
	s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true, JetStream: true, StoreDir: t.TempDir()})
	require.NoError(t, err)
	go s.Start()
	defer func() { s.Shutdown(); s.WaitForShutdown() }()
	require.True(t, s.ReadyForConnections(time.Minute))
	_, err = newLoggingDirector(t, "new").Connect(t.Context(), "nats://token@"+s.Addr().String(), NodeConfig{})
	require.ErrorIs(t, err, ErrProtocol)
	require.ErrorContains(t, err, "is older than this process")
}
