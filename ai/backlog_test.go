package ai

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

type Counter struct {
	do.Object
	Serve do.Call[bool, bool] `do:"clsend"`
}

type CounterUD struct {
	Counter
	late int // handlers that started after their deadline
}

func (c *CounterUD) OnServe(ctx context.Context, _ bool) (bool, error) {
	if deadline, _ := ctx.Deadline(); !time.Now().Before(deadline) {
		c.late++
	}
	time.Sleep(20 * time.Millisecond) // the clock is synctest's
	return true, nil
}

// outcome is what became of one call of a flood.
type outcome struct {
	ok         bool
	sent, took time.Duration
}

// flood makes a call every 10 ms, twice as many as the process can handle, and returns the answers.
func flood(t *testing.T, calls int, timeout time.Duration) (all []outcome) {
	c, id, counter := newCluster(t, accept), do.WellKnown(20), do.New[CounterUD]()
	cfg := c.config(t)
	require.NoError(t, cfg.Registry.UberDOG(id, Counter{}, true))
	require.NoError(t, cfg.Registry.Behave(func() *CounterUD { return new(CounterUD) }))
	r, err := Connect(t.Context(), cfg)
	require.NoError(t, err)
	require.NoError(t, r.Serve(id, counter))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	synctest.Wait()

	began, caller := time.Now(), c.director.Join("caller")
	sent := func(n uint32) time.Duration { return time.Duration(n-1) * 10 * time.Millisecond }
	go func() {
		defer caller.Leave()
		me, field := do.Control(do.RoleStateServer), counter.Class().FieldByName("Serve").Number
		for n := uint32(1); int(n) <= calls; n++ {
			caller.Route([]wire.Message{{To: []do.Channel{do.UberDOG(id)}, From: me, Body: &wire.Call{
				Context: n, Caller: me, DO: id, Field: field, Args: []byte{0xc3}, Deadline: began.Add(sent(n) + timeout).UnixNano(),
			}}})
			time.Sleep(10 * time.Millisecond) // the clock is synctest's
		}
	}()
	for len(all) < calls {
		if reply, ok := (<-c.heard).Body.(*wire.CallReply); ok {
			require.Less(t, r.loop.Blocked(), 100*time.Millisecond, "a backlog is not a blocked loop")
			all = append(all, outcome{reply.Code == wire.CodeOK, sent(reply.Context), time.Since(began) - sent(reply.Context)})
		}
	}
	stop()
	require.NoError(t, <-ended)
	require.Zero(t, counter.late)
	return all
}

func TestAnOverloadedProcessStillAnswersInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 2 * time.Second
		inTime := 0
		for _, a := range flood(t, 2000, timeout) {
			require.Less(t, a.sent+a.took, 20*time.Second+timeout+time.Second, "the backlog ends with the last deadline")
			if a.ok && a.took < timeout {
				inTime++
			}
		}
		require.Greater(t, inTime, 950, "of the 1,000 that it has time for")
	})
}

func TestLastingOverloadKeepsTheBacklogShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		served := 0
		for _, a := range flood(t, 6000, 10*time.Second) {
			require.True(t, a.ok || a.sent > 5*time.Second, "a burst that can be worked off is not refused")
			if a.sent >= 30*time.Second {
				require.Less(t, a.took, 1500*time.Millisecond)
				if a.ok {
					served++
				}
			}
		}
		require.Greater(t, served, 1400, "of the 1,500 that it has time for")
	})
}
