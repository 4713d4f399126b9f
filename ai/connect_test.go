package ai

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/messagedirector/natsserver"
	"github.com/otpd/otpd/wire"
)

// An AI that is started before its daemon joins when that is there.
func TestConnectWaitsForADaemon(t *testing.T) {
	path := filepath.Join(t.TempDir(), "join.url")
	require.NoError(t, os.WriteFile(path, []byte("nats://old@127.0.0.1:1"), 0o600)) // of a daemon that was killed
	var log bytes.Buffer
	type result struct {
		r   *Repository
		err error
	}
	joined := make(chan result, 1)
	go func() {
		r, err := Connect(t.Context(), Config{Registry: registry(t), URL: "file:" + path, Log: slog.New(slog.NewTextHandler(&log, nil))})
		joined <- result{r, err}
	}()
	select {
	case early := <-joined:
		require.Fail(t, "it did not wait", "%v", early.err)
	case <-time.After(300 * time.Millisecond): // it has tried, and tries again
	}
	c := newCluster(t, accept)
	n, err := c.director.Serve(t.Context(), messagedirector.BusConfig{StartServer: natsserver.Start})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close(context.Background())) }()
	require.NoError(t, os.WriteFile(path, []byte(n.URL()+"\n"), 0o600))
	got := <-joined
	require.NoError(t, got.err)
	got.r.Close()
	require.Contains(t, log.String(), "there is no daemon yet; waiting for it")
}

// What waiting cannot mend is told at once, and waiting has an end.
func TestConnectDoesNotWaitForWhatIsWrong(t *testing.T) {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	n, err := d.Serve(t.Context(), messagedirector.BusConfig{StartServer: natsserver.Start, Token: "right"})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close(context.Background())) }()
	quiet := slog.New(slog.DiscardHandler)
	wrong := "nats://wrong" + n.URL()[len("nats://right"):]
	for url, wait := range map[string]time.Duration{wrong: time.Hour, "http://x": time.Hour, "otpd-data/join.url": time.Hour, "nats://x@127.0.0.1:1": -1} {
		_, err := Connect(t.Context(), Config{Registry: registry(t), URL: url, Wait: wait, Log: quiet})
		require.Error(t, err, url)
	}
	_, err = Connect(t.Context(), Config{Registry: registry(t), URL: "file:" + filepath.Join(t.TempDir(), "x"), Wait: 150 * time.Millisecond, Log: quiet})
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestConnectNamesAWrongJoinFile(t *testing.T) {
	folder := t.TempDir()
	notes := filepath.Join(folder, "notes.txt")
	require.NoError(t, os.WriteFile(notes, []byte("buy milk"), 0o600))

	for _, path := range []string{folder, notes} {
		_, err := Connect(t.Context(), Config{Registry: registry(t), URL: "file:" + path, Wait: time.Hour})
		require.ErrorContains(t, err, path)
	}
}

func TestConnectDoesNotWaitForAnotherRelease(t *testing.T) {
	l := &link{url: "file:join.url"}
	require.False(t, l.mayPass(fmt.Errorf("join: %w", messagedirector.ErrProtocol)))
	require.True(t, l.mayPass(os.ErrNotExist))
}

// ThingAI fails in the beginning.
type ThingAI struct{ Thing }

func (*ThingAI) OnGenerate() error { return errors.New("no shop") }

// A line about a handler says whose it is, and its level whether somebody has to do something.
func TestLogOfHandlers(t *testing.T) {
	c := newCluster(t, accept)
	var log bytes.Buffer
	cfg := c.config(t)
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	require.NoError(t, cfg.Registry.Behave(func() *ThingAI { return &ThingAI{} }))
	r, err := Connect(t.Context(), cfg)
	require.NoError(t, err)
	defer r.Close()
	run := func(task func(context.Context) error) string {
		t.Helper()
		log.Reset()
		require.NoError(t, r.Do(task))
		require.NoError(t, r.Poll())
		return log.String()
	}
	const failed = `level=ERROR msg="ai: a handler failed, and its changes were rolled back" `
	require.Regexp(t, failed+`handler=\S*TestLogOfHandlers\S* err="no gold"`, run(func(context.Context) error { return errors.New("no gold") }))
	var scores map[string]int
	score := func() { scores["ann"]++ }
	const frame = `\S*TestLogOfHandlers\S* \([^)]*connect_test.go:\d+\)`
	require.Regexp(t, `err="handler panicked: assignment to entry in nil map, in `+frame+`, called by `+frame+`"`,
		run(func(context.Context) error { score(); return nil }))
	require.Contains(t, run(func(context.Context) error { return wire.CodeAway.Err("") }), "level=WARN")
	require.Empty(t, run(func(context.Context) error { return wire.CodeLinkLost.Err("") }), "the link is told of, once")
	require.Regexp(t, failed+`handler=OnGenerate class=Thing do=\S+ err="no shop"`, run(func(context.Context) error {
		return r.Create(do.New[ThingAI](), do.Location{Parent: do.WellKnown(1), Zone: 1})
	}))
}
