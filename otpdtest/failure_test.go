package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// report is a test that may fail, and what it says then.
type report struct {
	testing.TB
	cleanups []func()
	failed   bool
	text     strings.Builder
}

func (r *report) Helper()                      {}
func (r *report) Cleanup(f func())             { r.cleanups = append(r.cleanups, f) }
func (r *report) Failed() bool                 { return r.failed }
func (r *report) Logf(format string, a ...any) { fmt.Fprintf(&r.text, format+"\n", a...) }
func (r *report) Errorf(format string, a ...any) {
	r.failed = true
	fmt.Fprintf(&r.text, format+"\n", a...)
}
func (r *report) FailNow()                       { r.failed = true; runtime.Goexit() }
func (r *report) Fatalf(format string, a ...any) { r.Errorf(format, a...); r.FailNow() }

// failure runs a test and is what it says if it fails.
func failure(t *testing.T, f func(t testing.TB)) string {
	r := &report{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			for i := len(r.cleanups) - 1; i >= 0; i-- {
				r.cleanups[i]()
			}
		}()
		f(r)
	}()
	select {
	case <-done:
	case <-time.After(time.Minute):
		t.Fatal("the test did not end")
	}
	if !r.failed {
		return ""
	}
	return r.text.String()
}

func TestWhatFailsATest(t *testing.T) {
	t.Parallel()
	bark := func(w *World, what string) {
		flippy := w.Client("flippy", climb, look)
		w.Do(flippy, func(context.Context) error { return client.FindAll[Dog](flippy)[0].Bark.Send(what) })
	}
	for _, c := range []struct {
		name string
		test func(t testing.TB)
		says []string // none: it does not fail
	}{
		{"nothing", func(t testing.TB) {
			w := New(t, registry(t))
			w.AI("game", kennel)
			bark(w, "woof")
		}, nil},
		{"a handler", func(t testing.TB) {
			w := New(t, registry(t))
			w.AI("game", kennel)
			bark(w, "meow")
		}, []string{"game: ERROR", "handler=OnBark class=Dog", "does not say meow", "flippy: Dog enters Yard/1"}},
		{"a handler that is expected to", func(t testing.TB) {
			w := New(t, registry(t))
			w.AI("game", kennel)
			w.Expect("does not say meow")
			bark(w, "meow")
		}, nil},
		{"what was expected and did not come", func(t testing.TB) {
			w := New(t, registry(t))
			w.AI("game", kennel)
			w.Expect("does not say meow")
		}, []string{`nobody logged "does not say meow"`}},
		{"a refusal is an answer", func(t testing.TB) {
			w := New(t, registry(t))
			w.AI("game", kennel)
			flippy := w.Client("flippy", climb, look)
			err := flippy.DoWait(t.Context(), func(ctx context.Context) error {
				_, err := client.FindAll[Dog](flippy)[0].Fetch.Call(ctx, "cat")
				return err
			})
			if !errors.Is(err, client.CodeHandler) {
				t.Fatalf("%v", err)
			}
		}, nil},
		{"a setup", func(t testing.TB) {
			New(t, registry(t)).AI("game", func(context.Context, *ai.Repository) error { return errors.New("no wood") })
		}, []string{"AI game: set up: no wood"}},
		{"a check in a handler", func(t testing.TB) {
			w := New(t, registry(t))
			w.Do(w.AI("game", kennel), func(context.Context) error {
				require.Equal(t, 1, 2)
				return nil
			})
			t.Fatalf("the test went on")
		}, []string{"Not equal"}},
		{"a panic in a handler", func(t testing.TB) {
			w := New(t, registry(t))
			game := w.AI("game", kennel)
			game.After(time.Second, func(context.Context) error { panic("at the disco") })
			w.Advance(time.Second)
		}, []string{"at the disco", "failure_test.go"}},
		{"a program", func(t testing.TB) {
			New(t, registry(t)).Start("tool", func(context.Context) error { return errors.New("no oil") })
		}, []string{"tool: ended: no oil"}},
		{"who never comes back", func(t testing.TB) {
			w := New(t, registry(t))
			game := w.AI("game")
			w.Do(game, func(ctx context.Context) error {
				for {
					if err := game.Sleep(ctx, time.Minute); err != nil {
						return err
					}
				}
			})
		}, []string{"waits for something that did not come within 1h"}},
		{"a client without a login", func(t testing.TB) {
			w := New(t, registry(t))
			w.AI("game", kennel)
			w.Client("flippy", look)
		}, []string{"World.LetIn"}},
		{"a client without a game", func(t testing.TB) { New(t, registry(t)).Client("flippy", climb) }, []string{"World.AI"}},
		{"a second world", func(t testing.TB) {
			w := New(t, registry(t))
			w.AI("game", kennel)
			w.AI("game 2", kennel)
		}, []string{"game 2: set up: ", "create Yard", "already exists"}},
		{"a name that nobody has", func(t testing.TB) { New(t, registry(t)).Saw("flipy") }, []string{`nobody is called "flipy"`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := failure(t, c.test)
			for _, s := range c.says {
				require.Contains(t, got, s)
			}
			if len(c.says) == 0 {
				require.Empty(t, got)
			}
		})
	}
}

func TestFailNowInAClientsHandler(t *testing.T) {
	t.Parallel()
	says := failure(t, func(t testing.TB) {
		registry := do.NewRegistry()
		require.NoError(t, registry.Class(Arena{}))
		w := New(t, registry)
		w.AI("game")
		flippy := w.Client("flippy", w.LetIn)
		w.Do(flippy, func(ctx context.Context) error {
			require.NoError(t, flippy.Sleep(ctx, time.Second))
			t.Fatalf("wrong")
			return nil
		})
	})
	require.Contains(t, says, "wrong")
}
