package dev

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"sync"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/repl"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/daemon"
)

// How long a game may take to exit before it is killed.
const (
	replaceTimeout = time.Second // players wait meanwhile
	exitTimeout    = 5 * time.Second
)

// session is one run of otpd dev.
type session struct {
	// Set before run, then read-only.
	Config
	data         string // the data directory
	url          string
	lan          netip.AddrPort // where other devices play; zero: none may
	gameLogLevel string
	page         *page
	watcher      *watcher

	// Owned by loop.
	daemon   *daemon.Daemon
	ended    <-chan error // of daemon
	builds   int
	building bool
	stale    bool // the source has changed since the last build began

	game     *child // nil: none is running
	current  *build // of game
	live     bool   // game has joined
	fallback *build // the last build that worked in this world; nil: none
	newWorld bool   // pages and bots start afresh when the game is live

	shown       pageSource
	viteStarted bool
	stopBots    context.CancelFunc // nil: there are none
	background  sync.WaitGroup     // the compiler, Vite and bots
}

func (s *session) say(format string, args ...any) { fmt.Fprintf(s.Out, format+"\n", args...) }

// report shows a problem in the terminal and on the page.
func (s *session) report(source, text string) {
	s.page.setProblem(source, text)
	s.say("\n%s\n", text)
}

// run ends the daemon last, so that it stores the game's last changes.
func (s *session) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	err := s.loop(ctx)
	cancel()
	s.background.Wait()
	if s.game != nil {
		s.game.stop(exitTimeout)
	}
	if stopped := s.daemon.Stop(); err == nil && !errors.As(stopped, new(daemon.StartOver)) {
		err = stopped
	}
	return err
}

func (s *session) loop(ctx context.Context) error {
	s.stale, s.newWorld = true, true
	s.say("Compiling the game for %s. The first time can take a few minutes.", s.url)
	built := make(chan *build, 1)
	s.ended = ended(s.daemon)
	for {
		if s.stale && !s.building {
			s.stale, s.building = false, true
			s.builds++
			number := s.builds
			s.background.Go(func() { built <- compile(ctx, s.Package, number, s.Debug) })
		}
		var joined, exited <-chan struct{}
		if s.game != nil {
			if exited = s.game.done; !s.live {
				joined = s.game.ready
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case c := <-s.watcher.changes:
			s.changed(ctx, c)
		case b := <-built:
			if s.building = false; ctx.Err() != nil {
				return nil
			}
			if err := s.compiled(ctx, b); err != nil {
				return err
			}
		case <-joined:
			s.joined(ctx)
		case <-exited:
			s.exited()
		case err := <-s.ended:
			if err := s.startOver(ctx, err); err != nil {
				return err
			}
		}
	}
}

func ended(d *daemon.Daemon) <-chan error {
	c := make(chan error, 1)
	go func() { c <- d.Wait() }()
	return c
}

func (s *session) changed(ctx context.Context, c change) {
	s.stale = s.stale || c&changedSource != 0
	if c&changedPage != 0 {
		s.page.reload()
		if s.live {
			s.page.checkEmbedding(s.current.embedded, s.shown)
		}
	}
	if c&changedConfig != 0 {
		s.say("%s has changed: restart otpd dev to apply it.", configFile)
	}
	if c&changedBots != 0 && s.live {
		s.restartBots(ctx)
	}
}

func (s *session) compiled(ctx context.Context, b *build) error {
	s.watcher.setEmbedded(withoutAll(b.embedded))
	if b.err != nil {
		text := b.err.Error()
		if s.game != nil {
			text += "\n\nThe previous version keeps running."
		}
		s.report(fromGame, text)
		return nil
	}
	s.page.setProblem(fromGame, "")
	if s.game != nil {
		s.page.game.Suspend()
		// The state servers hold the role's objects, calls and events until the next process joins.
		s.game.stop(replaceTimeout)
		if s.live {
			s.fallback = s.current
		}
	}
	removeBuilds(b, s.fallback)
	ok, err := s.runSteps(ctx, b)
	if ok && err == nil {
		s.start(b)
	}
	return err
}

func (s *session) start(b *build) {
	join := "file:" + filepath.Join(s.data, daemon.JoinFile)
	args := append([]string{"--join", join, "--dev", "--log-format=text", "--log-level=" + s.gameLogLevel}, s.Args...)
	s.page.setProblem(fromHandler, "")
	out := &gameLog{out: s.Out, page: s.page, debug: s.gameLogLevel == "debug", now: time.Now, travels: !s.Now.IsZero()}
	cmd := command(context.Background(), b.program, args...)
	cmd.Env = append(cmd.Environ(), s.page.game.Prepare())
	s.game, s.current, s.live = startChild(cmd, out, " INF ready game="), b, false
}

func (s *session) joined(ctx context.Context) {
	s.live = true
	b := s.current
	s.showPage(b.page)
	s.page.game.Resume()
	s.page.checkEmbedding(b.embedded, s.shown)
	if s.Debug {
		s.say("To debug the game: dlv attach %d", s.game.Cmd.Process.Pid)
	}
	if b == s.fallback {
		return
	}
	s.say("The new code is live: %v to compile, %v to start.", b.took.Round(time.Millisecond), time.Since(b.finished).Round(time.Millisecond))
	if err := writeTypes(".", b.schema, s.TypeScript); err != nil {
		s.report(fromGame, "The page's types could not be written: "+err.Error())
	}
	if err := writeGodot(".", b.schema, s.GDScript); err != nil {
		s.report(fromGame, "The files for Godot could not be written: "+err.Error())
	}
	if err := s.writeUnity(".", b.schema, s.Out); err != nil {
		s.report(fromGame, "The classes for Unity could not be written: "+err.Error())
	}
	if !s.viteStarted && usesVite() {
		s.viteStarted = true
		s.page.setFiles(nil)
		s.background.Go(func() {
			if err := runVite(ctx, s.page, s.Out, s.LAN.On); ctx.Err() == nil {
				s.report(fromVite, err.Error()+"\n\nFix that, and restart otpd dev.")
			}
		})
	}
	if s.newWorld {
		s.newWorld = false
		s.page.setLive(true)
		s.restartBots(ctx)
		var phones string
		if s.LAN.On {
			phones = fmt.Sprintf("\n    On a phone, open http://%s, or connect a build to ws://%[1]s", s.lan)
		}
		s.say("\n    Play at %s%s\n    Console at %s\n", s.url, phones, s.daemon.ConsoleLink())
	}
}

// exited handles a game that has ended by itself. Its output is in the terminal already.
func (s *session) exited() {
	s.page.game.Suspend()
	output, text := s.game.output(), fmt.Sprintf("The game has exited (%v).", s.game.status())
	if s.current == s.fallback {
		s.fallback = nil
	}
	s.game, s.live = nil, false
	if s.fallback != nil {
		text += " The previous version is running again."
		s.start(s.fallback)
	} else {
		text += " It starts again when you save a Go file."
		s.newWorld = true
		s.page.setLive(false)
	}
	s.page.setProblem(fromGame, text+"\n\n"+output)
	s.say("\n%s\n", text)
}

// startOver restarts a daemon that has ended because the game's classes contradict the stored ones. Any other reason is returned.
func (s *session) startOver(ctx context.Context, reason error) error {
	over, ok := errors.AsType[daemon.StartOver](reason)
	if !ok {
		return fmt.Errorf("the daemon has stopped: %w", reason)
	}
	s.say("The world starts over, and keeps the stored values that still fit: %s", over.Difference)
	if s.live { // another program has brought the classes, so this one is outdated
		s.game.stop(replaceTimeout)
	}
	s.fallback, s.newWorld = nil, true
	s.page.setLive(false)
	return s.again(ctx, over)
}

// again starts the next daemon, at the addresses of the one that has ended.
func (s *session) again(ctx context.Context, over daemon.StartOver) error {
	next, err := s.daemon.Again(context.WithoutCancel(ctx), over)
	if err == nil {
		s.daemon, s.ended = next, ended(next)
	}
	return err
}

// restartBots replaces the bots by new ones that run the present script. They connect to the daemon itself, without latency and loss.
func (s *session) restartBots(ctx context.Context) {
	if s.Bots == 0 {
		return
	}
	if s.stopBots != nil {
		s.stopBots()
	}
	ctx, s.stopBots = context.WithCancel(ctx)
	at := repl.Server{Addr: s.daemon.Addrs()[0].String(), TLS: client.Pinned(s.daemon.Pin())}
	cfg := repl.BotsConfig{Server: at, Script: botsFile, Count: s.Bots, Again: true, Out: s.Out}
	s.background.Go(func() {
		if err := repl.Bots(ctx, cfg); err != nil && ctx.Err() == nil {
			s.say("The bots have stopped: %v\nThey start again when you save %s.", err, botsFile)
		}
	})
}

// runSteps has a build convert the stored data, if it has steps that have not run. Only the game has their code, and it needs the database
// for itself, so the world starts over. ok is false if the build cannot run. An error is the daemon's.
func (s *session) runSteps(ctx context.Context, b *build) (ok bool, err error) {
	if pending, err := s.daemon.LacksSteps(context.WithoutCancel(ctx), b.schema); err != nil || !pending {
		return err == nil, err
	}
	s.say("The world starts over, because the game has new steps.")
	s.game, s.live, s.fallback, s.newWorld = nil, false, nil, true
	s.page.setLive(false)
	if err := s.daemon.Stop(); err != nil {
		return false, err
	}
	out, failed := command(ctx, b.program, "migrate", "up", "--replace", "--data", s.data).CombinedOutput()
	if failed != nil {
		s.report(fromGame, fmt.Sprintf("%v\n\nThe game starts again when you save a Go file.", failure("The stored data was not converted", out, failed)))
	} else {
		s.say("%s", bytes.TrimSpace(out))
	}
	return failed == nil, s.again(ctx, daemon.StartOver{Replacement: &database.Replacement{}})
}
