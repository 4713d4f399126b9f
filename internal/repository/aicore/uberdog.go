package aicore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/fnv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Serve makes this repository serve an UberDOG by a Go object of a registered type, which handles the events and calls to
// its id (rule 171).
func (s *State) Serve(id do.ID, target any) error {
	in, b, class, err := s.creatable(target)
	if err != nil {
		return fmt.Errorf("repository: serve %s: %w", id, err)
	}
	if s.Objects[id] != nil {
		return fmt.Errorf("repository: serve %s: %w", id, &wire.Error{Code: wire.CodeExists})
	}
	if err = s.mistakes.refuseOverlooked(b, do.SideUberDOG); err == nil {
		if err = s.mistakes.checkBinding(id, class); err != nil && !s.Config.Dev {
			s.Report(fmt.Errorf("repository: serve %s: %w", id, err))
			err = nil
		}
	}
	if err == nil {
		err = s.CompleteTarget(b, in)
	}
	if err != nil {
		return fmt.Errorf("repository: serve %s: %w", id, err)
	}
	o := s.NewObject(id, class)
	o.UberDOG = true
	o.Attach(in, b)
	s.Objects[id] = o
	s.listen(id, o)
	s.mistakes.reportOverlooked(o)
	o.Generate()
	s.Scheduler.Drain()
	return nil
}

// listen subscribes to what is sent to an UberDOG at an id.
func (s *State) listen(id do.ID, o *Object) {
	s.uberdogs[id] = o
	s.control(&wire.AddChannels{Channels: []do.Channel{do.UberDOG(id)}})
	s.role.serve(id)
}

// UberDOG returns the Go object of an UberDOG: the one that is served here, or one to send and call through.
func (s *State) UberDOG(id do.ID) (any, error) {
	o, err := s.UberDOGRecord(id, do.SideAny)
	if err != nil {
		return nil, err
	}
	return o.Instance.Target(), nil
}

// A process that serves an UberDOG under a name also serves an id that is derived from both. The director treats that like any UberDOG: it
// chooses among several processes, refuses calls if there is none, and has them kept for the next process of a role.

// route chooses the process for each call to an UberDOG.
type route struct {
	name   string // of this process
	choose func(ctx context.Context, call Invocation) (name string, err error)
}

// namedID returns the id at which the processes with a name serve an UberDOG.
func namedID(id do.ID, name string) do.ID {
	h := fnv.New64a()
	_, _ = h.Write(append(id[:], name...)) // never fails
	return do.NewID(0, 0, h.Sum64())
}

// Route gives this process a name among those that serve an UberDOG, and has choose decide which of them gets each call.
func (s *State) Route(id do.ID, name string, choose func(context.Context, Invocation) (string, error)) error {
	o := s.uberdogs[id]
	switch {
	case o == nil:
		return fmt.Errorf("repository: route %s: this process does not serve it: call Serve first: %w", id, repository.ErrNoObject)
	case s.routes[id] != nil:
		return fmt.Errorf("repository: route %s: %w", id, &wire.Error{Code: wire.CodeExists})
	case name == "" || choose == nil:
		return fmt.Errorf("repository: route %s: it needs a name and a function", id)
	}
	s.routes[id] = &route{name: name, choose: choose}
	s.listen(namedID(id, name), o)
	return nil
}

// errChosen ends a call's handling before its method.
var errChosen = errors.New("a process was chosen")

// routeCall has the game choose the process for a call that none has chosen yet. It returns false if the call is to be handled here at once.
// The choice is a handler of its own, so that its waits do not keep the call's handler from running again after a conflict.
func (s *State) routeCall(m wire.Message, b *wire.Call) bool {
	r, o := s.routes[b.DO], s.uberdogs[b.DO]
	if r == nil || len(m.To) != 1 || m.To[0] != do.UberDOG(b.DO) {
		return false
	}
	if code, _ := s.Answerable(o, b.Field, b.Args, b.Deadline); code != wire.CodeOK {
		return false
	}
	if o.Exceeds(b.Field, b.Args, b.Caller) { // the game's choice must not see it either
		return false
	}
	call, f, name := *b, o.Class.Field(b.Field), ""
	call.Args = bytes.Clone(b.Args)
	choose := Middleware(func(ctx context.Context, in Invocation, _ Next) (_ any, err error) {
		if name, err = r.choose(ctx, in); err == nil {
			err = errChosen
		}
		return nil, err
	})
	s.Spawn(&Handler{
		What: "route of " + f.Name, From: Caller{Channel: b.Caller, Account: b.Account},
		Task: func(ctx context.Context) error {
			if _, err := o.Behaviour.HandleThrough(ctx, o.Instance, f.Number, call.Args, choose.Around(o, f)); !errors.Is(err, errChosen) {
				return err
			}
			return nil
		},
		After: func(err error) {
			switch {
			case err != nil:
				s.refuseRouted(&call, f, err)
			case name == "" || name == r.name:
				s.receiveCall(&call)
			default: // in the caller's name, so that it hears if no process has that name
				s.out.SendTo(do.UberDOG(namedID(call.DO, name)), call.Caller, &call)
			}
		},
	})
	return true
}

// refuseRouted answers a call for which the game has chosen no process.
func (s *State) refuseRouted(b *wire.Call, f *do.Field, err error) {
	in := &Incoming{Context: b.Context, Caller: b.Caller, ID: b.DO, Field: b.Field}
	reply, concealed := PublicReply(in, err)
	if concealed || errors.Is(err, repository.ErrPanic) {
		s.Report(fmt.Errorf("repository: route %s: %w", f, err))
	}
	s.AnswerCall(in, reply)
}

// receiveReply ends the wait for a call. A director that has nobody for a routed call may answer this process in place of the caller.
func (s *State) receiveReply(m wire.Message, b *wire.CallReply) {
	if s.routes != nil && len(m.To) == 1 && m.To[0] != s.channel {
		s.send(m.To[0], b)
		return
	}
	s.Answer(b.Context, bytes.Clone(b.Result), ReplyError(b))
}
