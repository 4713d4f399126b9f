package repl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// defaultTimeout is how long a command waits, until a script says otherwise.
const defaultTimeout = 10 * time.Second

var (
	// errEnded is wrapped by the errors of a session that is gone for good.
	errEnded = errors.New("the session has ended")
	// errOnlyPlayers is the error of a command that an AI does not have.
	errOnlyPlayers = errors.New("only a player can do that")
)

// refusal is an error with a code of the protocol.
type refusal struct {
	Code wire.Code
	Text string
}

func (r *refusal) Error() string {
	return fmt.Sprintf("%s (code %d)", cmp.Or(r.Text, r.Code.String()), r.Code)
}

// A peer connects a session to the world: a [player] does so through an agent, and a [process] as an AI on the bus.
type peer interface {
	// run calls f with exclusive access to the view, and returns after f. It also works after the session has ended.
	run(f func())

	// The requests are started within run.
	write(r request, o *object, f *do.Field, value []byte) // a set, an event or a call
	move(r request, o *object, to do.Location)
	open(r request, parent do.ID, zones []do.Zone)

	// hasInterest reports whether an interest of the script is open. It is called within run.
	hasInterest() bool

	// wait returns when the session has ended. The error wraps errEnded.
	wait() error
	// close ends the session, after which wait returns.
	close()
}

// request is a command's wait for an answer.
type request struct {
	ctx    context.Context                // ends when the command gives up
	answer func(result []byte, err error) // is called at most once, and does not block
}

// finish answers a request that has no result.
func (r request) finish(err error) { r.answer(nil, err) }

// session runs the commands of one player or AI, all on one goroutine.
type session struct {
	// Set by newSession, then read-only.
	*view
	peer    peer
	schema  *do.Schema
	auditor Auditor       // may be nil
	done    chan struct{} // closed when the session has ended
	err     error         // why it has ended; set before done is closed

	// Owned by the goroutine of the commands.
	number  int // $n
	timeout time.Duration
	result  json.RawMessage // of the last call
}

func newSession(p peer, v *view, schema *do.Schema) *session {
	s := &session{view: v, peer: p, schema: schema, done: make(chan struct{}), number: 1, timeout: defaultTimeout}
	go func() {
		defer close(s.done)
		s.err = p.wait()
	}()
	return s
}

func (s *session) close() {
	s.peer.close()
	<-s.done
}

// isAI reports whether the session is that of an AI, and not of a player.
func (s *session) isAI() bool {
	_, is := s.peer.(*process)
	return is
}

// withView runs f with exclusive access to the view.
func (s *session) withView(f func() error) (err error) {
	s.peer.run(func() { err = f() })
	return err
}

// await waits until check, which may use the view, returns nil. After the timeout it returns the last error of check.
func (s *session) await(ctx context.Context, check func() error) error {
	limit := time.NewTimer(s.timeout)
	defer limit.Stop()

	for ended := false; ; {
		var changed <-chan struct{}
		missing := s.withView(func() error {
			changed = s.nextChange()
			return check()
		})
		switch {
		case missing == nil:
			return nil
		case ended:
			return s.err
		}

		select {
		case <-changed:
		case <-s.done:
			ended = true // the last change may have met the condition
		case <-limit.C:
			return fmt.Errorf("after %v: %w", s.timeout, missing)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// requestGrace is how much longer a request lasts than its command, so that the script's timeout is what gets reported.
const requestGrace = time.Second

// ask starts a request of the peer, and waits for the answer.
func (s *session) ask(ctx context.Context, start func(request)) ([]byte, error) {
	limit := time.NewTimer(s.timeout)
	defer limit.Stop()
	lasts, cancel := context.WithDeadline(context.Background(), time.Now().Add(s.timeout).Add(requestGrace))
	defer cancel()

	var (
		result   []byte
		err      error
		answered = make(chan struct{})
	)
	r := request{ctx: lasts, answer: func(value []byte, failure error) {
		result, err = value, failure
		close(answered)
	}}
	s.peer.run(func() { start(r) })

	var gaveUp error
	select {
	case <-answered:
	case <-s.done:
		gaveUp = s.err
	case <-limit.C:
		gaveUp = fmt.Errorf("after %v: no answer", s.timeout)
	case <-ctx.Done():
		gaveUp = ctx.Err()
	}

	select {
	case <-answered: // an answer counts even if the session has ended right after it
		return result, err
	default:
		return nil, gaveUp
	}
}

// sleep waits for a while, unless the session ends.
func (s *session) sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-s.done:
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}
