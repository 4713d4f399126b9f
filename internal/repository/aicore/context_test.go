package aicore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/coretest"
)

// A handler may give its context, or one made from it, to what does not run on the loop: that ends with the call's deadline, and
// when the handler has returned.
func TestContextOfACallEnds(t *testing.T) {
	x := newAITest(t, func(c *Config) { c.Now = func() int64 { return coretest.Second } })
	a := x.made("Flippy", Place{})
	var of, derived context.Context
	x.Buy = func(ctx context.Context, _ *coretest.AvatarAI, _ coretest.Order) (coretest.Receipt, error) {
		var cancel context.CancelFunc
		derived, cancel = context.WithTimeout(ctx, time.Hour)
		t.Cleanup(cancel)
		of = ctx
		return coretest.Receipt{}, x.a.Elsewhere(ctx, "something", func(func(error)) {})
	}
	ends := func(ctx context.Context, why error) {
		t.Helper()
		select {
		case <-ctx.Done():
			require.ErrorIs(t, ctx.Err(), why)
		case <-time.After(10 * time.Second):
			require.Fail(t, "the context does not end")
		}
	}
	c := x.call(a, 1, "tea")
	c.Deadline = x.now + int64(20*time.Millisecond)
	x.step(c)
	ends(derived, context.DeadlineExceeded)
	ends(of, context.DeadlineExceeded)
	x.tick(coretest.Second)

	c = x.call(a, 2, "tea")
	c.Deadline = x.now + 3600*coretest.Second
	x.step(c)
	require.NoError(t, of.Err())
	require.NotNil(t, of.Done())
	x.tick(3601 * coretest.Second)
	ends(derived, context.Canceled)
}
