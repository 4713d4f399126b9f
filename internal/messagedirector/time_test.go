package messagedirector

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimeFollowsTheWallClock(t *testing.T) {
	const start = int64(1e18)
	var k timekeeper
	at := func(wall, ran time.Duration) time.Duration {
		return time.Duration(k.at(start+int64(wall), ran) - start)
	}
	require.Equal(t, time.Duration(0), at(0, 0))
	require.Equal(t, time.Second, at(time.Second, time.Second))
	require.Equal(t, time.Hour, at(time.Hour, 2*time.Second), "set forward, or suspended")
	require.Equal(t, time.Hour+time.Second, at(time.Hour+time.Second, 3*time.Second))
}

// What waits for a time must not wait for hours because somebody set the clock.
func TestTimeGoesOnWhenTheClockIsSetBack(t *testing.T) {
	const start = int64(1e18)
	var k timekeeper
	at := func(wall, ran time.Duration) time.Duration {
		return time.Duration(k.at(start+int64(wall), ran) - start)
	}
	require.Equal(t, time.Hour, at(time.Hour, 0))
	require.Equal(t, time.Hour, at(0, 0), "set back by an hour")
	require.Equal(t, time.Hour+30*time.Second, at(time.Minute, time.Minute))
	require.Equal(t, time.Hour+30*time.Minute, at(time.Hour, time.Hour))
	require.Equal(t, time.Hour+30*time.Minute, at(time.Hour-time.Second, time.Hour-time.Second), "who asked before")
	require.Equal(t, 2*time.Hour, at(2*time.Hour, 2*time.Hour), "caught up")
	require.Equal(t, 3*time.Hour, at(3*time.Hour, 3*time.Hour))
}

func TestNowIsTheTime(t *testing.T) {
	d := newDirector(t)
	for range 3 {
		before := time.Now()
		now := d.Now()
		require.False(t, now.Before(before.Round(0)), "%v, %v", now, before)
		require.False(t, now.After(time.Now().Round(0)))
	}
}

// logged is a log that is read while it is written.
type logged struct {
	mu  sync.Mutex
	buf bytes.Buffer // Guarded by mu.
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

func (l *logged) says(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.buf.String(), text)
}

// A process whose clock is another one fails its calls, and nothing but this would tell why.
func TestClocksThatDifferAreTold(t *testing.T) {
	log := &logged{}
	d, err := New(Config{Log: slog.New(slog.NewTextHandler(log, nil))})
	require.NoError(t, err)
	n, err := d.Serve(t.Context(), BusConfig{NodeConfig: NodeConfig{Name: "daemon"}})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close(context.Background())) }()
	_, same := connect(t, n, "same")
	require.NoError(t, same.Close(context.Background()))
	require.True(t, log.says("name=same"))
	require.False(t, log.says("clocks differ"))

	later := newDirector(t)
	later.time.at(time.Now().Add(time.Hour).UnixNano(), 0)
	m, err := later.Connect(t.Context(), n.URL(), NodeConfig{Name: "later"})
	require.NoError(t, err)
	defer func() { require.NoError(t, m.Close(context.Background())) }()
	require.Eventually(t, func() bool { return log.says("clocks differ") && log.says("ahead=") }, time.Minute, time.Millisecond)
	require.True(t, log.says("name=later"))
}
