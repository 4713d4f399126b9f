package tracing_test

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/trace"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/tracing"
	"github.com/otpd/otpd/uberdog"
)

type Purse struct {
	do.Object
	Gold int64 `do:"required,db,min=0,default=10"`
}

type Shop struct {
	do.Object
	Buy    do.Call[int64, int64] `do:"clsend"`
	Redeem do.Call[string, bool] `do:"clsend,secret"`
}

var shopID = do.WellKnown(5)

type ShopUD struct {
	Shop
	repo   *ai.Repository
	purse  do.ID
	traced bool
}

func (s *ShopUD) OnBuy(ctx context.Context, price int64) (int64, error) {
	s.traced = trace.SpanContextFromContext(ctx).IsValid()
	if price == 0 {
		return 0, errors.New("nothing is free \xff")
	}
	purse := ai.Find[Purse](s.repo, s.purse)
	if purse.Gold -= price; purse.Gold < 0 {
		return purse.Gold, nil // the constraint refuses it afterwards
	}
	if s.traced {
		var own trace.Span
		ctx, own = otel.Tracer("game").Start(ctx, "pay")
		defer own.End()
	}
	return purse.Gold, purse.Commit(ctx)
}

func (s *ShopUD) OnRedeem(_ context.Context, code string) (bool, error) {
	return false, fmt.Errorf("there is no voucher %s", code)
}

// collector takes OTLP over HTTP.
type collector struct {
	url string

	mu sync.Mutex
	// Guarded by mu.
	spans    []*otlp.Span
	resource string
}

// newCollector starts one, and clears the environment of the settings of whoever runs the test.
func newCollector(t *testing.T) *collector {
	for _, setting := range os.Environ() {
		if name, _, _ := strings.Cut(setting, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	c := &collector{}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "/v1/traces", r.URL.Path)
		body, _ := io.ReadAll(r.Body)
		var data otlp.TracesData // it has the layout of the request
		assert.NoError(t, proto.Unmarshal(body, &data))
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, resource := range data.GetResourceSpans() {
			c.resource = resource.GetResource().String()
			for _, scope := range resource.GetScopeSpans() {
				c.spans = append(c.spans, scope.GetSpans()...)
			}
		}
	}))
	t.Cleanup(server.Close)
	c.url = server.URL
	return c
}

// paths returns each span with its ancestors and its error, sorted.
func (c *collector) paths() (all []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	byID := map[string]*otlp.Span{}
	key := func(s *otlp.Span, id []byte) string {
		return hex.EncodeToString(s.GetTraceId()) + hex.EncodeToString(id)
	}
	for _, s := range c.spans {
		byID[key(s, s.GetSpanId())] = s
	}
	for _, s := range c.spans {
		path := s.GetName()
		for up := byID[key(s, s.GetParentSpanId())]; up != nil; up = byID[key(up, up.GetParentSpanId())] {
			path = up.GetName() + " > " + path
		}
		if s.GetStatus().GetCode() == otlp.Status_STATUS_CODE_ERROR {
			path += ": " + s.GetStatus().GetMessage()
		}
		all = append(all, path)
	}
	slices.Sort(all)
	return all
}

// play has a client buy at some prices, and then ends the game.
func play(t *testing.T, prices ...int64) *ShopUD {
	c := testcluster.New(t)
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(registry.Class(Purse{}), registry.UberDOG(shopID, Shop{}, true), registry.Behave(func() *ShopUD { return &ShopUD{} })))
	repo, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: registry, Log: c.Log})
	require.NoError(t, err)
	require.NoError(t, tracing.Start(repo))
	shop := &ShopUD{repo: repo}
	require.NoError(t, uberdog.Serve(repo, shopID, shop))
	stop := c.Run(repo.Run)
	require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) (err error) {
		if shop.purse, err = repo.CreateStored(ctx, do.New[Purse](), ai.Place{}); err != nil {
			return err
		}
		_, err = ai.Activate[Purse](ctx, repo, shop.purse, ai.Place{})
		return err
	}))
	player := c.Dial(registry)
	c.Run(player.Run)
	for _, price := range prices {
		err := player.DoWait(t.Context(), func(ctx context.Context) error {
			s, err := client.UberDOG[Shop](player, shopID)
			if err == nil {
				_, err = s.Buy.Call(ctx, price)
			}
			return err
		})
		require.Equal(t, price == 3, err == nil, "%d: %v", price, err)
	}
	stop()
	return shop
}

// T28.
func TestTraceOfACallReachesTheDatabase(t *testing.T) {
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.url)
	t.Setenv("OTEL_SERVICE_NAME", "tavern")
	shop := play(t, 3, 0, 100)
	paths := c.paths()
	require.Len(t, paths, 5)
	require.Equal(t, []string{"Shop.Buy", "Shop.Buy > pay", "Shop.Buy > pay > commit", "Shop.Buy: nothing is free ?"}, paths[:4])
	require.Regexp(t, `^Shop.Buy: .*Gold`, paths[4], "the span has the outcome, and not only what the method returned")
	require.Contains(t, c.resource, "tavern")
	require.Contains(t, fmt.Sprint(c.spans), shop.purse.String())
	require.Contains(t, fmt.Sprint(c.spans), "session")
}

func TestSamplerIsSetByTheEnvironment(t *testing.T) {
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", c.url+"/v1/traces")
	t.Setenv("OTEL_TRACES_SAMPLER", "parentbased_always_off")
	require.True(t, play(t, 3).traced)
	require.Empty(t, c.paths())
}

func TestNothingIsAddedWhenOff(t *testing.T) {
	for _, off := range [][2]string{{"OTEL_EXPORTER_OTLP_ENDPOINT", ""}, {"OTEL_SDK_DISABLED", "TRUE"}, {"OTEL_TRACES_EXPORTER", "none"}} {
		t.Run(off[0], func(t *testing.T) {
			c := newCollector(t)
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.url)
			t.Setenv(off[0], off[1])
			require.False(t, play(t, 3).traced)
			require.Empty(t, c.paths())
		})
	}
}

func TestSettingsIgnoreCase(t *testing.T) {
	log := defaultLog(t)
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", strings.ToUpper(c.url))
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "HTTP/Protobuf")
	t.Setenv("OTEL_TRACES_EXPORTER", "NONE ")
	require.NoError(t, tracing.Start(nil))
	require.Empty(t, log.String())
	t.Setenv("OTEL_TRACES_EXPORTER", "console, OTLP")
	play(t, 3)
	require.NotEmpty(t, c.paths())
}

// defaultLog returns what is written to slog's default during the test.
func defaultLog(t *testing.T) *strings.Builder {
	var text strings.Builder
	before := log.Writer()
	log.SetOutput(&text)
	t.Cleanup(func() { log.SetOutput(before) })
	return &text
}

func TestSettingsThatCannotWorkAreWarnings(t *testing.T) {
	for want, wrong := range map[string][2]string{
		"want otlp or none":  {"OTEL_TRACES_EXPORTER", "zipkin"},
		"want http/protobuf": {"OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"},
		"is not a URL":       {"OTEL_EXPORTER_OTLP_ENDPOINT", "127.0.0.1:1"},
	} {
		t.Run(wrong[0], func(t *testing.T) {
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", newCollector(t).url)
			t.Setenv(wrong[0], wrong[1])
			log := defaultLog(t)
			require.NoError(t, tracing.Start(nil))
			require.Regexp(t, "WARN the game sends no traces.*"+want, log.String())
		})
	}
}
