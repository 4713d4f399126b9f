package database

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// logbook is a log without times.
type logbook struct {
	mu    sync.Mutex
	lines []string
}

func (l *logbook) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, string(line))
	return len(line), nil
}

func (l *logbook) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines, "")
}

func (l *logbook) logger(level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}

// has checks that the lines since the last call begin as wanted.
func (l *logbook) has(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	l.mu.Lock()
	lines := l.lines
	l.lines = nil
	l.mu.Unlock()
	for i := range min(len(lines), len(want)) {
		lines[i] = lines[i][:min(len(lines[i]), len(want[i]))]
	}
	require.Equal(t, want, lines)
}

// serving runs a test on a server that has read the schema record. wrap may be nil.
func serving(t *testing.T, cfg ServerConfig, wrap func(*Memory) Backend, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, cfg)
		if wrap != nil {
			c.server.backend = wrap(c.mem)
		}
		c.run()
		defer func() { require.NoError(t, c.end()) }()
		c.heard()
		test(t, c)
	})
}

func TestNewServerRefusesAWrongConfig(t *testing.T) {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	_, err = NewServer(d, NewMemory(), ServerConfig{})
	require.ErrorIs(t, err, ErrConfig)
}

// silent is a backend that never answers a batch.
type silent struct{ *Memory }

func (silent) Do(ctx context.Context, _ *do.Schema, _ []Op) ([]Result, error) {
	<-ctx.Done()
	return nil, ErrUnavailable
}

func TestServerEndsAtOnceWhenTheDirectorDropsIt(t *testing.T) {
	for _, starting := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, ServerConfig{})
			if starting {
				c.server.backend = silent{c.mem}
			}
			c.run()
			synctest.Wait()
			if c.server.part.Leave(); starting { // it takes no message before it knows the schema, so it finds out at its end
				c.stop()
			}
			synctest.Wait()
			require.Len(t, c.ended, 1)
			require.ErrorIs(t, c.end(), messagedirector.ErrLeft)
		})
	}
}

// tracer is an Observer that keeps the types of messages.
type tracer struct{ received, sent []wire.Type }

func (o *tracer) Received(m wire.Message) { o.received = append(o.received, m.Body.Type()) }

func (o *tracer) Sent(messages []wire.Message) {
	for _, m := range messages {
		o.sent = append(o.sent, m.Body.Type())
	}
}

func TestObserverSeesRequestsAnswersAndTracedCommits(t *testing.T) {
	var o tracer
	var log logbook
	serving(t, ServerConfig{Observer: &o, Log: log.logger(slog.LevelDebug)}, nil, func(t *testing.T, c *cluster) {
		c.asker.Route([]wire.Message{{To: []do.Channel{wire.TraceChannel()}, From: asker, Body: &wire.TraceCommit{DO: avatarID}}})
		c.ask(c.create())
		log.has(t) // the State would not expect a TraceCommit
		require.Subset(t, o.received, []wire.Type{new(wire.TraceCommit).Type(), c.create().Type()})
		require.Contains(t, o.sent, new(wire.Done).Type())
	})
}

// After a crash the recording should lack no more than a second.
func TestRecordingIsWrittenEverySecond(t *testing.T) {
	var file bytes.Buffer
	recorder, err := wire.NewRecorder(&file, wire.RecordingHeader{Kind: "database"})
	require.NoError(t, err)
	serving(t, ServerConfig{Recorder: recorder}, nil, func(t *testing.T, c *cluster) {
		c.ask(c.create())
		later(time.Second)
		rec, err := wire.ReadRecording(bytes.NewReader(file.Bytes()))
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(rec.Messages, func(m wire.Message) bool { return m.Body.Type() == c.create().Type() }))
	})
}

func TestOutageIsLoggedWhenItBeginsAndEnds(t *testing.T) {
	var log logbook
	serving(t, ServerConfig{Log: log.logger(slog.LevelDebug)}, nil, func(t *testing.T, c *cluster) {
		const failed = `level=DEBUG msg="database: backend failed" err="database: memory: database is not available"`
		c.mem.Fail(ErrUnavailable)
		c.ask(c.create())
		log.has(t, failed, `level=WARN msg="database: away" err="database: memory: database is not available"`)
		c.mem.Fail(nil)
		later(50 * time.Millisecond) // the first question comes that soon
		log.has(t, `level=INFO msg="database: back"`)
	})
}

func TestDamagedRowsAreLoggedEveryTenSeconds(t *testing.T) {
	var log logbook
	serving(t, ServerConfig{Log: log.logger(slog.LevelInfo)}, nil, func(t *testing.T, c *cluster) {
		c.mem.Constrain(func(*do.Field, []byte) error { return fmt.Errorf("%w: bad page", ErrFailed) })
		line := `level=ERROR msg="database: some objects cannot be read or written; others can" times=%d err="create ` + avatarID.String() + `: bad page"`
		c.ask(c.create())
		log.has(t, fmt.Sprintf(line, 1))
		c.ask(c.create(), c.create())
		later(9 * time.Second)
		log.has(t)
		later(time.Minute)
		log.has(t, fmt.Sprintf(line, 2))
	})
}

func TestFailoverIsAnErrorOnlyIfItCannotBeRepaired(t *testing.T) {
	var log logbook
	serving(t, ServerConfig{Log: log.logger(slog.LevelInfo)}, nil, func(t *testing.T, c *cluster) {
		replica := c.mem.Snapshot()
		c.ask(c.create())
		synctest.Wait()
		c.mem.Restore(replica)
		later(time.Second)
		log.has(t, `level=WARN msg="database: has gone back, and missing transactions were written again" to=1970-01-01T00:00:00.000Z transactions=1`)
		later(logAge + time.Second)
		c.mem.Restore(replica)
		later(time.Second)
		log.has(t, `level=ERROR msg="database: has gone back further than can be repaired.`)
	})
}

func TestSchemaThatMeetsALockIsLogged(t *testing.T) {
	var log logbook
	serving(t, ServerConfig{Log: log.logger(slog.LevelInfo)}, nil, func(t *testing.T, c *cluster) {
		c.mem.Refuse(ErrLocked)
		c.ask(&wire.SchemaSet{Context: 1, Text: []byte(schemaTexts["hero"])})
		log.has(t, `level=WARN msg="database: a new schema has to wait until the tables can be changed"`)
	})
}

// forgiving is a Replacer whose tables fit no new schema.
type forgiving struct{ *Memory }

func (forgiving) SetSchema(context.Context, uint64, *do.Schema) (uint64, error) {
	return 0, ErrDestructive
}

func (b forgiving) Replace(ctx context.Context, s *do.Schema) ([]string, error) {
	_, err := b.Memory.SetSchema(ctx, 1, s)
	return []string{"Hero.Gold", "Hero.XP"}, err
}

func TestValuesAreSetAsideOnlyInDevelopment(t *testing.T) {
	for replace, answer := range map[bool]string{false: "Failed SchemaSet Schema", true: "SchemaRecord version=2"} {
		var log logbook
		cfg := ServerConfig{State: Config{Replace: replace}, Log: log.logger(slog.LevelInfo)}
		serving(t, cfg, func(mem *Memory) Backend { return forgiving{mem} }, func(t *testing.T, c *cluster) {
			c.ask(&wire.SchemaSet{Context: 1, Text: []byte(schemaTexts["hero"])})
			require.Contains(t, c.heard()[0], answer)
			if replace {
				log.has(t, `level=WARN msg="set aside: Hero.Gold; Hero.XP"`)
			}
			log.has(t)
		})
	}
}

func TestWorldIsToldOnceToStartOver(t *testing.T) {
	var told []*Replacement
	cfg := ServerConfig{State: Config{Replace: true}, Replace: func(r *Replacement) { told = append(told, r) }}
	serving(t, cfg, nil, func(t *testing.T, c *cluster) {
		wrong := schemaNamed(t, "wrong")
		c.ask(&wire.SchemaSet{Context: 1, Text: wrong.Text()})
		later(3 * time.Second)
		require.Empty(t, c.heard())
		require.Len(t, told, 1)
		require.Equal(t, wrong.Text(), told[0].Schema.Text())
	})
}

// distant is a backend that notes how much time its last write had.
type distant struct {
	*Memory
	trip, had time.Duration
}

func (b *distant) RoundTrip() time.Duration { return b.trip }

func (b *distant) Do(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error) {
	if deadline, _ := ctx.Deadline(); writes(ops) {
		b.had = time.Until(deadline)
	}
	return b.Memory.Do(ctx, s, ops)
}

func TestBatchGetsMoreTimeIfItIsFarOrHasRunOutOfIt(t *testing.T) {
	for _, want := range []struct {
		trip   time.Duration
		longer uint8
		has    time.Duration
	}{
		{0, 0, 4 * time.Second},
		{20 * time.Millisecond, 0, 6 * time.Second},
		{0, 2, 16 * time.Second},
		{0, 200, 128 * time.Second},
	} {
		b := &distant{trip: want.trip}
		serving(t, ServerConfig{}, func(mem *Memory) Backend { b.Memory = mem; return b }, func(t *testing.T, c *cluster) {
			c.ask(&wire.DBWriteAll{Longer: want.longer, Writes: []wire.DBWrite{{Kind: wire.DBWritePut, DO: avatarID, Class: c.create().Class}}})
			synctest.Wait()
			require.Equal(t, want.has, b.had)
		})
	}
}

// gradual is a Completer that notes its calls, and whose Complete returns some errors first.
type gradual struct {
	slow
	errs      chan error
	completes chan struct{}
}

func (b gradual) BeginSchema(ctx context.Context, expect uint64, s *do.Schema) (uint64, error) {
	return b.Memory.SetSchema(ctx, expect, s)
}

func (b gradual) Complete(context.Context) error {
	b.completes <- struct{}{}
	select {
	case err := <-b.errs:
		return err
	default:
		return nil
	}
}

func TestTablesAreCompletedBesideOtherWorkUntilThatSucceeds(t *testing.T) {
	var log logbook
	b := gradual{errs: make(chan error, 2), completes: make(chan struct{}, 100)}
	serving(t, ServerConfig{Log: log.logger(slog.LevelInfo)}, func(mem *Memory) Backend { b.Memory = mem; return b }, func(t *testing.T, c *cluster) {
		later(2 * completeAgain)
		require.Len(t, b.completes, 1, "for the schema that it has read")

		b.errs <- ErrUnavailable
		b.errs <- ErrDenied
		c.ask(&wire.SchemaSet{Context: 1, Text: []byte(schemaTexts["hero"])})
		require.Contains(t, c.heard()[0], "SchemaRecord version=2")
		require.Len(t, b.completes, 2)
		log.has(t)
		later(completeAgain)
		log.has(t, `level=WARN msg="database: some queries are slow until the tables are complete`)
		later(3 * completeAgain)
		require.Len(t, b.completes, 4)
		log.has(t)
	})
}
