package tracing_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/observe"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/tracing"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/wire"
)

// voucher is a price at which the client calls Redeem instead.
const voucher = -1

// playAtDaemon has a client buy at some prices from a game in the daemon's process, or from one that joins it by the bus. Then all end.
func playAtDaemon(t *testing.T, joins bool, prices ...int64) {
	classes := func(r *do.Registry) error {
		return errors.Join(r.Class(Purse{}), r.UberDOG(shopID, Shop{}, true), r.Behave(func() *ShopUD { return &ShopUD{} }))
	}
	shop, open := &ShopUD{}, make(chan struct{})
	game := server.Game{
		Name: "tavern", Classes: classes,
		Start: func(repo *ai.Repository) error {
			shop.repo = repo
			return errors.Join(tracing.Start(repo), uberdog.Serve(repo, shopID, shop))
		},
		Restore: func(ctx context.Context, repo *ai.Repository) (err error) {
			purse := do.New[Purse]()
			purse.Gold = 1000
			if shop.purse, err = repo.CreateStored(ctx, purse, ai.Place{}); err == nil {
				_, err = ai.Activate[Purse](ctx, repo, shop.purse, ai.Place{})
			}
			close(open)
			return err
		},
	}
	hosted := game
	if joins {
		hosted = server.Game{}
	}
	s, err := server.Start(t.Context(), hosted, "--dev", "--data", t.TempDir(), "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=", "--log-level=error")
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Stop()) }()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 2)
	run := func(f func() error) (stop func()) {
		go func() { ended <- f() }()
		return func() { cancel(); <-ended }
	}
	if joins {
		defer run(func() error { return game.Run(ctx, ai.Config{URL: s.JoinURL(), Log: slog.New(slog.DiscardHandler)}) })()
	}
	<-open
	registry := do.NewRegistry()
	require.NoError(t, classes(registry))
	var player *client.Repository
	require.Eventually(t, func() bool { // until the agent has the schema
		player, err = client.Dial(ctx, s.Addr(), client.Config{Registry: registry, TLS: client.Pinned(s.Pin()), Timeout: time.Minute})
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	defer run(func() error { return player.Run(ctx) })()
	for _, price := range prices {
		err := player.DoWait(ctx, func(ctx context.Context) error {
			s, err := client.UberDOG[Shop](player, shopID)
			if err == nil && price == voucher {
				_, err = s.Redeem.Call(ctx, "4711")
			} else if err == nil {
				_, err = s.Buy.Call(ctx, price)
			}
			return err
		})
		require.Equal(t, price <= 0, err != nil, "%d: %v", price, err)
	}
}

// T28.
func TestOneTraceLeadsFromTheAgentToTheDatabase(t *testing.T) {
	for _, joins := range []bool{false, true} {
		t.Run(fmt.Sprint("joins=", joins), func(t *testing.T) {
			c := newCollector(t)
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.url)
			playAtDaemon(t, joins, 3, 0)
			paths := c.paths()
			require.Len(t, paths, 7)
			require.Equal(t, []string{
				"call Shop.Buy",
				"call Shop.Buy > Shop.Buy",
				"call Shop.Buy > Shop.Buy > pay",
				"call Shop.Buy > Shop.Buy > pay > commit",
				"call Shop.Buy > Shop.Buy > pay > commit > write",
				"call Shop.Buy > Shop.Buy: nothing is free ?",
			}, paths[:6])
			require.Regexp(t, "^call Shop.Buy: .", paths[6])
			named := map[string]*otlp.Span{}
			for _, s := range c.spans {
				named[s.GetName()] = s
			}
			commit, write := named["commit"], named["write"]
			require.Contains(t, write.String(), "sqlite")
			require.Less(t, write.GetStartTimeUnixNano(), write.GetEndTimeUnixNano())
			require.Less(t, commit.GetStartTimeUnixNano(), write.GetEndTimeUnixNano())
			require.Less(t, write.GetEndTimeUnixNano(), commit.GetEndTimeUnixNano())
		})
	}
}

// The daemon and the game never tell each other what they sample.
func TestSampledTracesAreWhole(t *testing.T) {
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.url)
	t.Setenv("OTEL_TRACES_SAMPLER", "parentbased_traceidratio")
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", "0.5")
	prices := make([]int64, 40)
	for i := range prices {
		prices[i] = 1
	}
	playAtDaemon(t, true, prices...)
	counts := map[string]int{}
	for _, path := range c.paths() {
		require.True(t, strings.HasPrefix(path, "call Shop.Buy"), "%s has no root", path)
		counts[path]++
	}
	sampled := counts["call Shop.Buy"]
	require.True(t, 0 < sampled && sampled < len(prices), sampled)
	require.Len(t, counts, 5)
	for path, n := range counts {
		require.Equal(t, sampled, n, path)
	}
}

func TestDaemonIsNotObservedWhenOff(t *testing.T) {
	newCollector(t)
	d, err := observe.Start("alpha", nil)
	require.NoError(t, err)
	require.Nil(t, d)
}

func TestCallWithoutReplyEndsAfterItsDeadline(t *testing.T) {
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.url)
	d, err := observe.Start("alpha", slog.Default())
	require.NoError(t, err)
	agent, second := d.Agent(func(do.ID) *do.Class { return nil }), int64(time.Second)
	session := do.Session(do.NewID(0, 1, 1))
	agent.Sent([]wire.Message{
		{Body: &wire.Call{Caller: session, Context: 1, Deadline: 10 * second}},
		{Body: &wire.Call{Caller: session, Context: 2, Deadline: 20 * second}},
	})
	agent.Received(wire.Message{Body: &wire.Tick{Unix: 12 * second}})
	d.Close()
	require.Len(t, c.paths(), 1)
	require.Regexp(t, "^call: .*no reply has reached this agent", c.paths()[0])
	require.Regexp(t, `"otpd".*"alpha"|"alpha".*"otpd"`, c.resource)
}

func TestNoSpanHasTheErrorOfASecretCall(t *testing.T) {
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.url)
	playAtDaemon(t, false, voucher)
	const hidden = ": the details are hidden, because the field is secret"
	require.Equal(t, []string{"call Shop.Redeem > Shop.Redeem" + hidden, "call Shop.Redeem" + hidden}, c.paths())
}
