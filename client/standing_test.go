package client

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// deadAfter is after how much silence accounts.RefuseNew lets a second login take a player's place.
const deadAfter = 2500 * time.Millisecond

func TestGameThatStopsPollingInARestProvesLife(t *testing.T) {
	for name, probed := range map[string]bool{"when the rest is over": false, "soon after a probe": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var a *agent
				r := connect(t, func(far *agent) { a = far })
				defer r.Close()
				for range 5 { // until the first ping is answered
					synctest.Wait()
					require.NoError(t, r.Poll())
				}

				before, began, want := len(a.heartbeats()), time.Now(), 4*time.Second+restSlack
				r.line.Send(repository.Output{Received: 1, Rest: 4 * time.Second})
				if probed {
					a.send(&wire.ClientProbe{})
					want = idleTime
				}

				time.Sleep(time.Minute)
				require.Equal(t, want, a.heartbeats()[before].Sub(began))
			})
		})
	}
}

// TestRule99GameThatDoesNotPollProvesLife: one that loads a level is back in a minute or so; one that hangs is not. The sleeps take no
// time, because the clock is that of synctest.
func TestRule99GameThatDoesNotPollProvesLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a *agent
		r := connect(t, func(far *agent) { a = far })
		began := time.Now()
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		last := began
		for _, at := range a.heartbeats() {
			require.Less(t, at.Sub(last), deadAfter)
			last = at
		}
		require.Less(t, time.Since(last), 5*time.Second)
		time.Sleep(time.Hour)
		synctest.Wait()
		beats := a.heartbeats()
		require.Less(t, beats[len(beats)-1].Sub(began), 10*time.Minute)

		require.NoError(t, r.Poll(), "the session is the agent's to end")
		n := len(a.heartbeats())
		time.Sleep(10 * time.Second)
		synctest.Wait()
		require.Greater(t, len(a.heartbeats()), n, "it has come back")
		r.Close()
	})
}

// TestQuestionFindsOutThatTheAgentDied: what a client sends when it does not hear its agent is large enough that one which has
// started anew at the same address answers with a reset. A heartbeat alone is not.
func TestQuestionFindsOutThatTheAgentDied(t *testing.T) {
	now := time.Now().UnixNano()
	core := clientcore.NewClient(clientcore.Config{Registry: registry(t), Datagrams: true})
	t.Cleanup(core.Close)
	core.Start(now)
	sum := registry(t).Schema().Fingerprint()
	require.NoError(t, core.Receive(wire.AppendFrame(nil, &wire.ClientWelcome{Schema: sum[:], Partitions: 4}), false, now))
	for range 10 { // until its clock is set
		now += int64(time.Second / 5)
		require.NoError(t, core.Receive(wire.AppendFrame(nil, &wire.ClientPong{}), true, now))
	}
	core.TakeOutput()
	core.Tick(now + int64(2*time.Second))
	question := core.TakeOutput().Stream
	require.NotEmpty(t, question)

	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	require.NoError(t, err)
	serve := func() transport.Listener {
		l, err := transport.Listen(transport.ListenConfig{
			Addr: "127.0.0.1:0", TLS: transport.Serving(cert), ResetKey: make([]byte, transport.ResetKeyLen),
		})
		require.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		return l
	}
	first := serve()
	path := linktest.NewRelay(t, first.Addr(), 0)
	conn, err := transport.Dial(t.Context(), path.Addr(), transport.DialConfig{
		TLS: transport.Pinned(transport.Pin(cert)),
	})
	require.NoError(t, err)
	defer conn.Close(0, "")
	_, err = conn.Write(wire.AppendFrame(nil, &wire.ClientHeartbeat{}))
	require.NoError(t, err)
	far, err := first.Accept(t.Context())
	require.NoError(t, err)
	_, err = far.Read(make([]byte, 100))
	require.NoError(t, err)

	path.Lead(serve().Addr().String())
	ended := make(chan error, 1)
	go func() {
		_, err := conn.Read(make([]byte, 1))
		ended <- err
	}()
	for range 30 { // the question or its answer may get lost
		_, _ = conn.Write(question) // it ends with the connection
		select {
		case err := <-ended:
			require.ErrorContains(t, err, "stateless reset")
			return
		case <-time.After(time.Second):
		}
	}
	require.Fail(t, "the client does not hear of it")
}
