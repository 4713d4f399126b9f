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

// For 20 s, twice as many calls arrive as the process can handle.
func TestAnOverloadedProcessStillAnswersInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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

		const calls, timeout = 2000, 2 * time.Second
		began, caller := time.Now(), c.director.Join("caller")
		deadline := func(n uint32) time.Time { return began.Add(time.Duration(n-1)*10*time.Millisecond + timeout) }
		go func() {
			defer caller.Leave()
			me, field := do.Control(do.RoleStateServer), counter.Class().FieldByName("Serve").Number
			for n := uint32(1); n <= calls; n++ {
				caller.Route([]wire.Message{{To: []do.Channel{do.UberDOG(id)}, From: me, Body: &wire.Call{
					Context: n, Caller: me, DO: id, Field: field, Args: []byte{0xc3}, Deadline: deadline(n).UnixNano(),
				}}})
				time.Sleep(10 * time.Millisecond)
			}
		}()
		inTime := 0
		for answers := 0; answers < calls; {
			if reply, ok := (<-c.heard).Body.(*wire.CallReply); ok {
				require.Less(t, r.loop.Blocked(), 100*time.Millisecond, "a backlog is not a blocked loop")
				if answers++; reply.Code == wire.CodeOK && time.Now().Before(deadline(reply.Context)) {
					inTime++
				}
			}
		}
		require.Less(t, time.Since(began), 20*time.Second+timeout+time.Second, "the backlog ends with the last deadline")
		require.Greater(t, inTime, 950, "of the 1,000 that it has time for")
		stop()
		require.NoError(t, <-ended)
		require.Zero(t, counter.late)
	})
}
