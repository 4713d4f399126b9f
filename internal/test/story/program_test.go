package story

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rig/cluster"
	"github.com/otpd/otpd/wire"
)

// program is an AI process or a game's client.
type program struct {
	w      *world
	name   string
	id     do.ID // of its session or process
	ai     *aicore.State
	part   *cluster.Part
	client *clientcore.Client
	conn   *cluster.Conn

	interests map[string]repository.Interest
}

var errHungUp = errors.New("the connection ended")

func (w *world) newProgram(name string) *program {
	p := &program{w: w, name: name, interests: map[string]repository.Interest{}}
	w.programs[name] = p
	w.order = append(w.order, p)
	return p
}

func (p *program) config() aicore.Config {
	return aicore.Config{
		Registry: p.w.game, Side: do.SideAI, Random: p.w.random, Timeout: 5 * time.Second,
		Report: func(err error) { p.say("reports: %v", err) },
	}
}

func (p *program) say(format string, args ...any) { p.w.say(p.name+": "+format, args...) }

// startAI starts an AI process. The first one also runs the Gate.
func (w *world) startAI(name string) {
	p := w.newProgram(name)
	p.id = w.names.ID(name)
	p.ai = aicore.New(p.config(), aicore.AIConfig{Instance: p.id})
	p.part = w.Join(name, func(m wire.Message) []wire.Message {
		p.on(func() { p.ai.Step(m, w.Now()) })
		return p.ai.TakeOutput()
	})
	p.run(func() { p.ai.Start(w.Now()) })
	first := len(w.order) == 1
	p.ai.OnReady(func() {
		require.NoError(w.t, p.ai.Err())
		if first {
			require.NoError(w.t, p.ai.Serve(gateID, &gateUD{p: p}))
		}
	})
}

// startClient connects a client.
func (w *world) startClient(name string) *program {
	p := w.newProgram(name)
	p.id = do.NewID(0, w.Now()/int64(time.Millisecond), w.random())
	w.names.Printer.Names[p.id] = name + "'s session"
	cfg := p.config()
	p.client = clientcore.NewClient(clientcore.Config{
		Registry: cfg.Registry, Timeout: cfg.Timeout, Report: cfg.Report, Datagrams: true,
	})
	p.conn = w.Connect(name, p.id, p)
	p.run(func() { p.client.Start(w.Now()) })
	return p
}

// on runs f with this program as the running one.
func (p *program) on(f func()) {
	before := p.w.running
	p.w.running = p
	f()
	p.w.running = before
}

// run runs f on the loop of the program and sends its output.
func (p *program) run(f func()) {
	p.on(f)
	if p.ai != nil {
		p.w.Route(p.part, p.ai.TakeOutput())
	}
}

// engine is what an AI and a client can both do.
type engine interface {
	binding.Link
	loop.Driver
	Find(do.ID) any
	View() []repository.ObjectView
}

func (p *program) state() engine {
	if p.ai != nil {
		return p.ai
	}
	return p.client
}

// task runs f as a handler, and reports its result when it has ended.
func (p *program) task(f func(ctx context.Context) error) {
	p.run(func() {
		p.state().Do(context.Background(), f, func(err error) {
			if err != nil {
				p.say("error: %v", err)
			}
		})
	})
}

// Receive handles output of the agent.
func (p *program) Receive(stream []byte, datagrams [][]byte) {
	p.on(func() {
		if len(stream) > 0 {
			if err := p.client.Receive(stream, false, p.w.Now()); err != nil {
				p.say("%v", err)
			}
		}
		for _, d := range datagrams {
			_ = p.client.Receive(d, true, p.w.Now())
		}
	})
}

// Output returns the output of the client.
func (p *program) Output() (stream []byte, datagrams [][]byte) {
	out := p.client.TakeOutput()
	return out.Stream, out.Datagrams
}

// Ended ends a client whose connection has ended.
func (p *program) Ended(wire.Reason, string) {
	p.on(func() { p.client.Lost(errHungUp, p.w.Now()) })
	p.end()
}

// end removes the program from the story.
func (p *program) end() {
	p.on(func() { p.state().Close() })
	delete(p.w.programs, p.name)
	p.w.order = slices.DeleteFunc(p.w.order, func(q *program) bool { return q == p })
}

// kill ends the process like a crash.
func (p *program) kill() {
	p.end()
	if p.ai != nil {
		p.w.Leave(p.part)
		return
	}
	p.w.Cut(p.conn, errHungUp.Error())
}

func (p *program) tick() {
	p.run(func() {
		if p.ai != nil {
			p.ai.Tick(p.w.Now())
		} else {
			p.client.Tick(p.w.Now())
		}
	})
}
