package daemon

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

func TestOutageIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	c := &cluster{d: &Daemon{log: slog.New(slog.NewTextHandler(&log, nil))}}
	away, locked := database.ErrUnavailable, errors.New("canceling statement due to statement timeout")
	for _, err := range []error{nil, away, away, away, nil, nil, locked, locked, nil, locked, away} {
		c.tell(t.Context(), func(context.Context) error { return err })
	}
	if strings.Count(log.String(), "is away") != 2 || strings.Count(log.String(), "answers, but") != 2 || strings.Count(log.String(), "is back") != 2 {
		t.Errorf("an outage, a lock, and a lock that turns into an outage:\n%s", &log)
	}
}

// leavingAgent moves one session at a time.
type leavingAgent struct {
	sessions int
	moved    func(addr string)
	refuses  func(addr string) bool // may be nil
}

func (a *leavingAgent) Stats() clientagent.Stats { return clientagent.Stats{} }

func (a *leavingAgent) Move(_ context.Context, _ do.ID, addr string, _ int) (int, error) {
	if a.sessions == 0 {
		return 0, nil
	}
	if a.refuses != nil && a.refuses(addr) {
		return 0, errors.New("it is gone")
	}
	a.sessions--
	a.moved(addr)
	return 1, nil
}

func TestSessionsThatOneDaemonDoesNotTakeGoToAnother(t *testing.T) {
	var log strings.Builder
	var got []string
	tries := 0
	a := &leavingAgent{
		sessions: 2, moved: func(addr string) { got = append(got, addr) },
		refuses: func(addr string) bool { tries++; return addr == "beta" || tries == 2 }, // gamma only at first
	}
	to := spreadSessions(t.Context(), slog.New(slog.NewTextHandler(&log, nil)), []*leavingAgent{a},
		func(context.Context) []Agent { return []Agent{{Address: "beta"}, {Address: "gamma", Sessions: 9}} }, func() int { return 3 })
	if !slices.Equal(got, []string{"gamma", "gamma"}) || to != "gamma" {
		t.Errorf("sessions went to %v, and other players are sent to %q", got, to)
	}
	if text := log.String(); strings.Count(text, "to=beta") != 1 || strings.Contains(text, `have moved" to=beta`) {
		t.Errorf("want one warning about beta:\n%s", text)
	}
}

func TestNoSessionsGoToADaemonThatHasEnded(t *testing.T) {
	others := []Agent{{Address: "beta"}, {Address: "gamma", Sessions: 9}}
	var got []string
	a := &leavingAgent{sessions: 4, moved: func(addr string) { // each of the others ends after it has got one
		got = append(got, addr)
		others = slices.DeleteFunc(others, func(o Agent) bool { return o.Address == addr })
	}}
	to := spreadSessions(t.Context(), slog.New(slog.DiscardHandler), []*leavingAgent{a},
		func(context.Context) []Agent { return slices.Clone(others) }, func() int { return len(others) + 1 })
	if !slices.Equal(got, []string{"beta", "gamma"}) || to != "" {
		t.Errorf("sessions went to %v, and other players are sent to %q", got, to)
	}
}
