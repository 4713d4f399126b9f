package ai

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/internal/sys/userfile"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// The times of a lost link.
const (
	watchEvery = 250 * time.Millisecond // while there is a connection
	lookEvery  = 20 * time.Millisecond  // for a new address, while there is none
	againFirst = 100 * time.Millisecond // first pause between two attempts to join; it doubles
	againMost  = 250 * time.Millisecond
	sayEvery   = time.Minute // between two messages that joining fails
	firstMost  = time.Second // longest pause before the first join
)

// link connects an AI process to a cluster of other processes. It is unused in the director's own process.
type link struct {
	// Set by open, then read-only.
	url  string
	self messagedirector.NodeConfig

	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup

	node *messagedirector.Node // of the last connection, while the process is cut off
	at   string                // the cluster's address then

	joins atomic.Uint64 // successful joins after the first
	up    atomic.Bool
	fails atomic.Uint64 // failed attempts to join again
}

var errAddress = errors.New("join URL: want nats://TOKEN@HOST:PORT as in the daemon's join.url, or file:PATH of that file")

// address returns the cluster's address.
func (l *link) address() (string, error) {
	path, file := strings.CutPrefix(l.url, "file:")
	switch {
	case !file && !strings.Contains(l.url, "://"):
		return "", errAddress
	case !file:
		return l.url, nil
	}

	b, err := userfile.Read(path, userfile.Join) // not package textfile, with which every game would link x/text
	if err != nil {
		return "", fmt.Errorf("join URL: %w", err)
	}
	if userfile.IsUTF16(b) {
		return "", fmt.Errorf("join URL: %w: %s is in UTF-16: save it as UTF-8", userfile.ErrWrongFile, path)
	}
	return strings.TrimSpace(strings.TrimPrefix(string(b), "\ufeff")), nil
}

// overlap reports whether two lists of join URLs have one in common. A cluster's list changes as its daemons come and go.
func overlap(a, b string) bool {
	return slices.ContainsFunc(strings.Split(a, ","), func(url string) bool { return slices.Contains(strings.Split(b, ","), url) })
}

// credential returns the part of a join URL that ends with its token.
func credential(url string) string {
	before, _, _ := strings.Cut(url, "@")
	return before
}

// open joins for the first time, and waits for a daemon that is not up yet.
func (l *link) open(ctx context.Context, r *Repository, cfg *Config) (err error) {
	l.url = cfg.URL
	l.self = messagedirector.NodeConfig{
		Name: r.name, Replaceable: cfg.Role != "", Role: cfg.soleRole(), Program: r.program,
	}
	if r.director, err = messagedirector.New(messagedirector.Config{Log: r.log}); err != nil {
		return err
	}
	began := time.Now()
	pauses := backoff.Doubling{First: againFirst, Max: firstMost}
	for pause := pauses.First; ; pause = pauses.Next(pause) {
		address, err := l.address()
		if err == nil {
			l.at = address
			l.node, err = r.director.Connect(ctx, address, l.self)
		}
		if err == nil {
			l.ctx, l.cancel = context.WithCancel(context.Background())
			return nil
		}
		if errors.Is(err, messagedirector.ErrURL) && strings.HasPrefix(l.url, "file:") {
			return fmt.Errorf("%s: %w", l.url, err)
		}
		if !l.mayPass(err) || time.Since(began)+pause > cfg.Wait {
			return err
		}
		if pause == againFirst {
			r.log.Info("ai: there is no daemon yet; waiting for it", "most", cfg.Wait, "err", err)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
	}
}

// mayPass distinguishes a daemon that is not there yet from a wrong address or release.
// A file may still have the credential of an earlier daemon.
func (l *link) mayPass(err error) bool {
	if errors.Is(err, messagedirector.ErrCredential) || errors.Is(err, messagedirector.ErrNoPin) {
		return strings.HasPrefix(l.url, "file:")
	}
	return !errors.Is(err, errAddress) && !errors.Is(err, messagedirector.ErrURL) &&
		!errors.Is(err, userfile.ErrWrongFile) && !errors.Is(err, messagedirector.ErrProtocol)
}

// watch abandons the node if it has no connection and the cluster has a new address, and follows a change of the token. It is called on the loop.
func (l *link) watch(r *Repository) {
	l.up.Store(true)
	node, at := l.node, l.at
	l.work.Go(func() {
		look := time.NewTimer(watchEvery)
		defer look.Stop()
		for {
			select {
			case <-look.C:
			case <-node.Done():
				return
			case <-l.ctx.Done():
				return
			}
			down := node.Down()
			l.up.Store(down == 0)
			address, err := l.address()
			if err == nil && credential(address) != credential(at) && node.Adopt(address) {
				r.log.Info("ai: the join URL has a new token, which this process uses from now on")
				at = address
			}
			if down > 0 && err == nil && !overlap(address, node.Elsewhere(at)) {
				r.log.Info("ai: the join URL has changed", "no connection for", down.Round(time.Millisecond))
				node.Abandon()
				return
			}
			if down > 0 {
				look.Reset(lookEvery)
			} else {
				look.Reset(watchEvery)
			}
		}
	})
}

// cutOff handles, on the loop, that the process has been removed from the cluster. Open requests fail, and the process joins
// again, however long that takes.
func (l *link) cutOff(r *Repository, cause error) {
	l.up.Store(false)
	if _, clean := errors.AsType[messagedirector.DaemonStopped](cause); clean {
		r.log.Info("ai: the daemon has shut down; rejoining as soon as it is back")
	} else {
		r.log.Warn("ai: the link to the daemon is gone; rejoining as soon as it is back", "err", cause)
	}
	r.member = nil
	r.core.Away(r.loop.Now())
	before := l.node
	l.work.Go(func() {
		<-before.Done()
		if node, at := l.joinAgain(r, before); node != nil && !r.loop.Post(func() { l.rejoined(r, node, at) }) {
			l.leave(r, node)
		}
	})
}

// rejoined handles, on the loop, that the process has joined again.
func (l *link) rejoined(r *Repository, node *messagedirector.Node, at string) {
	l.node, l.at = node, at
	r.join()
	l.joins.Add(1)
	r.log.Info("ai: rejoined the cluster", "self", node.ID(), "epoch", node.Epoch())
	l.watch(r)
	r.core.Rejoin(r.loop.Now())
}

// joinAgain tries to join until it succeeds, by way of any daemon, or returns nil when the repository has ended.
func (l *link) joinAgain(r *Repository, before *messagedirector.Node) (node *messagedirector.Node, at string) {
	var said throttle.Limiter
	began := time.Now()
	pauses := backoff.Doubling{First: againFirst, Max: againMost}
	for wait := pauses.First; ; wait = pauses.Next(wait) {
		address, err := l.address()
		if err == nil {
			cfg := l.self
			cfg.After = before.ID()
			if node, err = r.director.Connect(l.ctx, before.Elsewhere(address), cfg); err == nil {
				return node, address
			}
		}
		if l.ctx.Err() != nil {
			return nil, ""
		}
		if errors.Is(err, messagedirector.ErrAhead) {
			r.loop.Post(func() { r.core.Lost(err, r.loop.Now()) })
			return nil, ""
		}
		l.fails.Add(1)
		restarts := time.Since(began) < sayEvery && l.mayPass(err)
		if !restarts && said.Allow(time.Now(), sayEvery) {
			r.log.Error("ai: cannot rejoin: start the daemon, or restart this process with the daemon's join URL", "err", err)
		}
		select {
		case <-time.After(wait):
		case <-l.ctx.Done():
			return nil, ""
		}
	}
}

// close leaves the cluster.
func (l *link) close(r *Repository) {
	if r.member != nil {
		r.member.Leave()
	}
	if l.node == nil {
		return
	}
	l.cancel()
	if r.member != nil {
		l.leave(r, l.node)
	}
	l.work.Wait()
}

// leave says goodbye to the other nodes.
func (l *link) leave(r *Repository, node *messagedirector.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), goodbyeTime)
	defer cancel()
	if err := node.Close(ctx); err != nil && !errors.Is(err, context.Canceled) {
		r.log.Warn("ai: could not leave the cluster cleanly", "err", err)
	}
}

// Metrics returns the numbers of the link to the cluster, of ticks, of steps, of retries, and of messages.
func (r *Repository) Metrics() []Metric {
	up := 0.0
	if r.link.url == "" || r.link.up.Load() {
		up = 1
	}
	all := []Metric{
		{Name: "otpd_ai_connected", Help: "1 while this AI process is connected to the cluster.", Value: up},
		{Name: "otpd_ai_rejoins_total", Help: "Times that this AI process rejoined the cluster.", Counter: true, Value: float64(r.link.joins.Load())},
		{Name: "otpd_ai_join_failures_total", Help: "Failed attempts to rejoin the cluster.", Counter: true, Value: float64(r.link.fails.Load())},
		{Name: "otpd_ai_objects_lost_total", Help: "Objects of this AI process that were lost with a daemon, or while the process was cut off.", Counter: true, Value: float64(r.core.ObjectsLost.Load())},
		{Name: "otpd_ai_blocked_seconds", Help: "For how long handlers have been blocking the loop of this AI process; 0 while it is idle.", Value: r.loop.Blocked().Seconds()},
		{Name: "otpd_ai_ticks_total", Help: "Game loop ticks that have run.", Counter: true, Value: float64(r.core.TickCounts.Ticks.Load())},
		{Name: "otpd_ai_ticks_late_total", Help: "Ticks that started at least one period late.", Counter: true, Value: float64(r.core.TickCounts.Late.Load())},
		{
			Name:  "otpd_ai_parents_loading",
			Help:  "Parents that are not paged, and whose stored children are being loaded.",
			Value: float64(r.core.Zones.ParentsLoading.Load()),
		},
		{
			Name:    "otpd_ai_steps_total",
			Help:    "Plain steps: inputs and ticks that changed only one latest, broadcast field of an object.",
			Counter: true,
			Value:   float64(r.core.StepCounts().All.Load()),
		},
		{
			Name:    "otpd_ai_steps_bypassed_total",
			Help:    "Plain steps that went straight to the agents, and not through a state server.",
			Counter: true,
			Value:   float64(r.core.StepCounts().Bypassed.Load()),
		},
	}

	for _, retries := range r.core.Retries() {
		all = append(all, Metric{
			Name:    "otpd_ai_handler_retries_total",
			Help:    "Times that a handler was undone and ran again.",
			Counter: true,
			Labels:  []string{"cause", retries.Cause},
			Value:   float64(retries.Count),
		})
	}
	return append(all, r.messageMetrics()...)
}

// participant is a repository's place at a director.
type participant struct{ *messagedirector.Participant }

var _ repository.Member = participant{}

func (p participant) Take(batch *[]wire.Message) (bool, error) { return p.Inbox().Take(batch) }
func (p participant) Worked()                                  { p.Inbox().Worked() }
func (p participant) Wake() <-chan struct{}                    { return p.Inbox().Wake() }

// join makes the repository a member of the cluster.
func (r *Repository) join() {
	channels := []do.Channel{wire.SchemaChannel()}
	if r.host != nil {
		r.member = r.host.Join(r.loop, r.Close)
	} else {
		p := r.director.Join(r.name)
		p.ReadSteps()
		r.member, channels = participant{p}, append(channels, wire.StartingChannel(), wire.HealthChannel())
		r.watchdog.seat.Store(&seat{p, r.link.node})
	}
	r.member.Route([]wire.Message{{
		To: []do.Channel{do.Control(do.RoleDirector)}, From: r.core.Channel(), Body: &wire.AddChannels{Channels: channels},
	}})
	r.serveRoutes()
}

// tellHealth answers an AskHealth.
func (r *Repository) tellHealth(to do.Channel, now int64) {
	r.core.Advance(now)
	h := r.core.Health()
	h.Name, h.Program = strings.ToValidUTF8(r.name, "?"), r.core.Program()
	r.member.Route([]wire.Message{{To: []do.Channel{to}, From: r.core.Channel(), Body: h}})
}

// logDifference logs where the cluster differs from what the game declares. That is usual after an update, so it is no warning.
func (r *Repository) logDifference(text string) {
	r.log.Info("ai: the cluster's schema differs from this program's", "difference", text)
}

// logRefusals logs what clients have sent beyond the game's limits since the last entry for the field.
func (r *Repository) logRefusals(f *do.Field, count int, err error) {
	r.log.Info("ai: refused what a client sent beyond this program's limits", "field", f.String(), "times", count, "err", err)
}

const (
	// answerEvery is how long answers may wait for the rest of a batch, in nanoseconds.
	answerEvery = int64(20 * time.Millisecond)
	// clockEvery is for how many messages other than calls the clock is read once.
	clockEvery = 16
)

// handleBatch handles the messages that pull has taken. Under overload they are a backlog of seconds, so it keeps an eye on the clock.
func (r *Repository) handleBatch() {
	if len(r.batch) == 0 {
		r.behind = 0
		return
	}
	began := r.loop.Now()
	now, flushed := began, began
	for i, m := range r.batch {
		if _, ok := m.Body.(*wire.AskHealth); ok && r.member != nil {
			r.tellHealth(m.From, now)
			continue
		}
		call, isCall := m.Body.(*wire.Call)
		if isCall || i%clockEvery == clockEvery-1 {
			now = r.loop.Now()
		}
		if now-flushed >= answerEvery {
			r.flush()
			r.loop.NotBlocked()
			flushed = now
		}
		if isCall && call.Deadline != 0 && r.core.TooLate(call.Deadline, now, now-began, r.behind) {
			late := *call
			late.Deadline, m.Body = now, &late
		}
		r.core.Step(m, now)
	}
	r.behind = now - began
	r.member.Worked()
}
