package daemon

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/messagedirector"
)

// Drain says how a daemon ends without throwing its players out.
type Drain struct {
	For time.Duration // for how long players may stay
	To  string        // where they can go on; empty: here, later
	// Told has the daemon wait only for players whose games were told, and make use of the time: see client.Config.Draining.
	Told bool
}

// draining is a Drain that was begun.
type draining struct {
	Drain
	until time.Time
}

const (
	// lookLeft is the time between two looks whether players are left.
	lookLeft = 50 * time.Millisecond
	// sayLeft is the time between two lines of the log about them.
	sayLeft = 10 * time.Second
)

// Draining is what Drain answers in the configuration.
func (c *Config) Draining() Drain { return Drain{For: c.Drain, To: c.DrainTo} }

// Drain lets nobody in any more, tells the players, and ends the daemon when they have left or the time is over. A later one takes
// its place.
func (d *Daemon) Drain(o Drain) {
	d.drainOrder.Lock()
	defer d.drainOrder.Unlock()
	s := &draining{o, d.director.Now().Add(o.For)}
	d.draining.Store(s) // from now on no other daemon sends sessions here
	moves := d.cluster != nil && s.To == ""
	if moves {
		s.To = d.cluster.moveSessions(context.Background())
	}
	for _, a := range d.workers() {
		a.Drain(s.until, s.To)
	}
	if moves { // who has come meanwhile
		d.cluster.moveSessions(context.Background())
	}
	if left := d.left(s); left > 0 {
		d.log.Info("no longer accepting new players", "players", left, "until", s.until.UTC().Format(time.DateTime), "to", s.To)
	}
	go d.endEmpty(s)
}

// Undrain lets players in again. It reports whether that was necessary.
func (d *Daemon) Undrain() bool {
	d.drainOrder.Lock()
	defer d.drainOrder.Unlock()
	if d.draining.Swap(nil) == nil {
		return false
	}
	for _, a := range d.workers() {
		a.Drain(time.Time{}, "")
	}
	d.log.Info("accepting new players again")
	return true
}

// endEmpty ends the daemon when those for whom s waits have left, or its time is over.
func (d *Daemon) endEmpty(s *draining) {
	look := time.Tick(lookLeft)
	for said := time.Now(); d.draining.Load() == s; {
		left := d.left(s)
		if left == 0 || !d.director.Now().Before(s.until) {
			if left > 0 {
				d.log.Info("drain timed out: disconnecting the remaining players", "players", left)
			}
			d.end()
			return
		}
		if time.Since(said) >= sayLeft {
			said = time.Now()
			d.log.Info("draining", "players", left)
		}
		select {
		case <-look:
		case <-d.ended:
			return
		}
	}
}

// noteStop sets the deadline of a daemon that begins to stop. One that has failed waits for no handler.
func (d *Daemon) noteStop(reason error) {
	if d.director == nil {
		return
	}

	deadline := d.director.Now()
	if s := d.draining.Load(); reason == nil && s != nil {
		deadline = s.until
	} else if reason == nil {
		deadline = deadline.Add(d.cfg.Drain)
	}
	d.stopBy.Store(&deadline)
}

// awaitPlayersHandlers lets the waiting handlers of players finish before a daemon that stops ends their sessions.
func (d *Daemon) awaitPlayersHandlers() {
	if !d.up.Load() || d.gameBlocked() != nil {
		return
	}
	if d.draining.Load() != nil && d.left(new(draining)) == 0 { // all players have moved or left
		return
	}

	left := d.leaveDeadline().Sub(d.director.Now())
	ctx, cancel := context.WithTimeout(context.Background(), min(left, aicore.MoveTime))
	defer cancel()
	var games sync.WaitGroup
	for _, a := range d.ais {
		if a.metrics.Load() != nil {
			games.Go(func() { a.mover.AwaitPlayersHandlers(ctx) })
		}
	}
	games.Wait()

	if end, _ := ctx.Deadline(); !time.Now().Before(end) { // a handler that is stuck does not get its time twice
		d.stopBy.Store(new(d.director.Now()))
	}
}

// leaveDeadline is the aicore.LeaveDeadline of the games here. Their handlers get what players have left of the drain.
func (d *Daemon) leaveDeadline() time.Time {
	if deadline := d.stopBy.Load(); deadline != nil {
		return *deadline
	}
	return time.Time{}
}

// cutLooks is for how many looks in a row a daemon is cut off, on top of its lease, before its players are sent away.
const cutLooks = int(messagedirector.DefaultLease / lookLeft)

// turnAway sends players away while this daemon is cut off from the others. It waits with its memory, and they can play elsewhere.
func (d *Daemon) turnAway(ctx context.Context) error {
	look := time.Tick(lookLeft)
	for looks := 0; ; {
		select {
		case <-look:
		case <-ctx.Done():
			return nil
		}
		was := looks >= cutLooks
		if looks++; !d.node.Cut() {
			looks = 0
		}
		if is := looks >= cutLooks; is != was {
			d.cutOff(is)
		}
	}
}

func (d *Daemon) cutOff(is bool) {
	d.drainOrder.Lock()
	defer d.drainOrder.Unlock()
	var until time.Time
	if is {
		until = d.director.Now()
		d.log.Error("this daemon is cut off from the others: it disconnects its players and waits. Check the network and the database")
	} else {
		d.log.Info("this daemon is no longer cut off")
	}
	for _, a := range d.workers() {
		if d.draining.Load() == nil {
			a.Drain(until, "")
		}
		a.CutOff(is)
	}
}

// left is how many players s waits for.
func (d *Daemon) left(s *draining) (n int) {
	for _, a := range d.agents {
		if left := a.Stats().Left; s.Told {
			n += left.Told
		} else {
			n += left.All
		}
	}
	return n
}

// DrainStatus is /drain on the admin port.
type DrainStatus struct {
	Players int       `json:"players"` // for whom the daemon waits
	Until   time.Time `json:"until"`
}

// serveDrain is /drain: GET says how it stands, PUT begins it, DELETE calls it off. The latter two need the key in the data directory,
// since others may reach the admin port, too.
func (d *Daemon) serveDrain(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && !d.mayCommand(w, r) {
		return
	}
	switch r.Method {
	case http.MethodPut:
		o, err := d.cfg.Draining().with(r.URL.Query())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		d.Drain(o)
	case http.MethodDelete:
		d.Undrain()
	}
	s := d.draining.Load()
	if s == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	WriteJSON(w, DrainStatus{d.left(s), s.until})
}

// with changes what a request says.
func (o Drain) with(q url.Values) (Drain, error) {
	if text := q.Get("for"); text != "" {
		var err error
		if o.For, err = when.Duration(text); err != nil || o.For < 0 {
			return o, fmt.Errorf("for=%s is not a valid duration", text)
		}
	}
	if q.Has("to") {
		o.To = q.Get("to")
	}
	return o, nil
}

// sameSignal is how long further signals count as the first one. A terminal signals all processes of a command, and the parent
// process (timeout, npm, an IDE) often passes the signal on.
const sameSignal = time.Second

// UntilSignal returns a context that ends with SIGINT or SIGTERM. A second signal, a moment later, ends the process at once. The
// signals stay caught until the process ends, so that it is not killed during an orderly exit.
func UntilSignal() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(sameSignal, stop) })
	return ctx
}

// OutliveLogReader keeps the process running when the program that reads its output has exited. It catches SIGPIPE instead of ignoring
// it, which child processes would inherit.
func OutliveLogReader() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// UntilTerminated returns two contexts for a daemon. One ends with SIGINT or SIGTERM. The other ends when the daemon is to wait for
// nobody: with SIGINT, or with a second signal, a moment after SIGTERM. The next one ends the process at once.
func UntilTerminated() (told, hurried context.Context) {
	told, tell := context.WithCancel(context.Background())
	hurried, hurry := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		// On Windows, SIGTERM means that the console is closing or the system is shutting down. The process is killed
		// about 5 s later, so it must save the world instead of waiting for players.
		first := <-signals
		if first == syscall.SIGTERM && runtime.GOOS != "windows" {
			tell()
			same := time.Now().Add(sameSignal)
			for s := <-signals; s == syscall.SIGTERM && time.Now().Before(same); s = <-signals {
			}
		}
		hurry()
		tell()
		time.AfterFunc(sameSignal, func() { signal.Stop(signals) })
	}()
	return told, hurried
}
