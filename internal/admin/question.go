package admin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector"
)

// AnswerTime is how long a daemon may take to answer a Question before it counts as silent.
const AnswerTime = 5 * time.Second

// Daemon is a living daemon. A single daemon has the zero ID, and no Hosts.
type Daemon = messagedirector.DaemonInfo

// Cluster is how a daemon reaches the others.
type Cluster interface {
	// Daemons returns the living daemons, this one first.
	Daemons() []Daemon
	// Ask passes a request to the Server.Answer of another daemon, and returns the result.
	Ask(ctx context.Context, daemon do.ID, request []byte) ([]byte, error)
}

// Question is something that each daemon answers from what it has itself. Q and A travel as JSON, unless the daemon
// asks itself. A Subject must list the result of AnsweredBy.
type Question[Q, A any] struct {
	Name string // the same in all releases
}

// Answerer is a Question of any types, together with the function that answers it.
type Answerer interface {
	name() string
	answer(ctx context.Context, role api.Role, q json.RawMessage) (any, error)
}

// AnsweredBy names the function that runs on the daemon that is asked. role is that of the operator. An error keeps
// its status on the way.
func (q Question[Q, A]) AnsweredBy(f func(ctx context.Context, role api.Role, asked Q) (A, error)) Answerer {
	return answerer[Q, A]{q, f}
}

type answerer[Q, A any] struct {
	Question[Q, A]
	run func(context.Context, api.Role, Q) (A, error)
}

func (a answerer[Q, A]) name() string { return a.Name }

func (a answerer[Q, A]) answer(ctx context.Context, role api.Role, text json.RawMessage) (any, error) {
	var asked Q
	if err := json.Unmarshal(text, &asked); err != nil {
		return nil, fmt.Errorf("question %s: %w", a.Name, err)
	}
	return a.run(ctx, role, asked)
}

// Answer is what one daemon has answered.
type Answer[A any] struct {
	Daemon Daemon
	Value  A
}

// Daemons returns the living daemons, this one first.
func (s *Server) Daemons() []Daemon {
	if s.Cluster == nil {
		return []Daemon{{Name: s.Name}}
	}
	return s.Cluster.Daemons()
}

// Background returns a Request by the daemon itself, with which work in the background can ask Questions.
func (s *Server) Background(ctx context.Context) *Request {
	return &Request{
		Request: new(http.Request).WithContext(ctx), Operator: api.Operator{Name: "(daemon)", Role: api.RoleDeveloper},
		Server: s,
	}
}

// AskAll asks all daemons at once. Those that fail, or take longer than AnswerTime, are silent.
func (q Question[Q, A]) AskAll(r *Request, asked Q) (answers []Answer[A], silent []api.Silent) {
	daemons := r.Server.Daemons()
	values, errs := make([]A, len(daemons)), make([]error, len(daemons))
	var all sync.WaitGroup
	for i, d := range daemons {
		all.Go(func() { values[i], errs[i] = q.Ask(r, d.ID, asked) })
	}
	all.Wait()
	for i, d := range daemons {
		if errs[i] != nil {
			silent = append(silent, api.Silent{ID: d.ID, Name: d.Name, Reason: errs[i].Error()})
		} else {
			answers = append(answers, Answer[A]{d, values[i]})
		}
	}
	return answers, silent
}

// AskHost asks the daemon that hosts the partition of an object. Its Answer gets the state server from Server.StateOf. While the
// partition moves, the question is repeated.
func (q Question[Q, A]) AskHost(r *Request, object do.ID, asked Q) (a A, err error) {
	const pause = 50 * time.Millisecond
	if object.Partition() > do.Partition(r.Server.Partitions) {
		return a, errNoObject(object)
	}
	for end := time.Now().Add(AnswerTime); ; {
		daemons := r.Server.Daemons()
		// If no daemon has it, this one says so.
		i := max(0, slices.IndexFunc(daemons, func(d Daemon) bool { return slices.Contains(d.Hosts, object.Partition()) }))
		a, err = q.Ask(r, daemons[i].ID, asked)
		moving := err != nil && r.Server.Cluster != nil && ErrorOf(err).Status == http.StatusServiceUnavailable
		if !moving || time.Now().After(end) {
			return a, err
		}

		if !sleep.For(r.Context(), pause) {
			return a, err
		}
	}
}

// Ask asks one daemon, which may be this one.
func (q Question[Q, A]) Ask(r *Request, daemon do.ID, asked Q) (a A, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), AnswerTime)
	defer cancel()
	s := r.Server
	if daemon == s.Daemons()[0].ID {
		own, ok := s.questions[q.Name].(answerer[Q, A])
		if !ok {
			return a, fmt.Errorf("question %s: no subject lists it", q.Name)
		}
		return own.run(ctx, r.Operator.Role, asked)
	}
	text, err := json.Marshal(asked)
	if err == nil {
		text, err = s.askOther(ctx, daemon, inquiry{Question: q.Name, Role: r.Operator.Role, Body: text})
	}
	if err == nil {
		err = json.Unmarshal(text, &a)
	}
	return a, err
}

// StateOf returns the state server of this daemon that has the partition of an object.
func (s *Server) StateOf(object do.ID) (State, error) {
	for _, state := range s.States() {
		if slices.Contains(state.Partitions, object.Partition()) {
			return state, nil
		}
	}
	return State{}, Errorf(http.StatusServiceUnavailable, "no daemon hosts partition %d at the moment", object.Partition())
}

func errNoObject(id do.ID) error { return Errorf(http.StatusNotFound, "there is no object %s", id) }

// maxPart is the most bytes of an answer in one message. NATS carries 1 MiB, and base64 adds a third.
const maxPart = 512 << 10

// inquiry is a Question on its way to another daemon, or a request for the next part of its answer.
type inquiry struct {
	Question string          `json:"question,omitempty"`
	Role     api.Role        `json:"role,omitempty"`
	Body     json.RawMessage `json:"body,omitempty"`
	Rest     string          `json:"rest,omitempty"`
}

// reply is a part of an answer.
type reply struct {
	Part  []byte `json:"part,omitempty"`
	Rest  string `json:"rest,omitempty"` // the name under which the rest waits
	Error *Error `json:"error,omitempty"`
}

// askOther returns the JSON of another daemon's answer.
func (s *Server) askOther(ctx context.Context, daemon do.ID, q inquiry) (answer []byte, err error) {
	if s.Cluster == nil {
		return nil, Errorf(http.StatusNotFound, "there is no daemon %s", daemon)
	}
	for {
		text, err := json.Marshal(q)
		if err != nil {
			return nil, err
		}
		if text, err = s.Cluster.Ask(ctx, daemon, text); err != nil && ctx.Err() != nil { // it may have done what it was asked
			return nil, Errorf(http.StatusGatewayTimeout, "a daemon has not answered within %v", AnswerTime)
		} else if err != nil {
			return nil, Errorf(http.StatusServiceUnavailable, "a daemon does not answer: %v", err)
		}
		var r reply
		if err := json.Unmarshal(text, &r); err != nil {
			return nil, fmt.Errorf("the answer of daemon %s: %w", daemon, err)
		}
		if r.Error != nil {
			return nil, r.Error
		}
		if answer = append(answer, r.Part...); r.Rest == "" {
			return answer, nil
		}
		q = inquiry{Rest: r.Rest}
	}
}

// Answer answers what another daemon has passed to Cluster.Ask.
func (s *Server) Answer(request []byte) []byte {
	var r reply
	switch text, err := s.answer(request); {
	case err != nil:
		r.Error = ErrorOf(err)
	case len(text) > maxPart:
		r.Part, r.Rest = text[:maxPart], s.parts.keep(text[maxPart:])
	default:
		r.Part = text
	}
	text, _ := json.Marshal(r) // cannot fail
	return text
}

func (s *Server) answer(request []byte) ([]byte, error) {
	var in inquiry
	if err := json.Unmarshal(request, &in); err != nil {
		return nil, err
	}
	if in.Rest != "" {
		return s.parts.take(in.Rest)
	}
	q := s.questions[in.Question]
	if q == nil {
		return nil, Errorf(http.StatusNotImplemented, "the release of daemon %s cannot answer this yet", s.Name)
	}
	ctx, cancel := context.WithTimeout(s.ctx, AnswerTime)
	defer cancel()
	a, err := q.answer(ctx, in.Role, in.Body)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// parts keeps the rest of long answers, for AnswerTime.
type parts struct{ rest sync.Map }

func (p *parts) keep(rest []byte) (name string) {
	name = rand.Text()
	p.rest.Store(name, rest)
	time.AfterFunc(AnswerTime, func() { p.rest.Delete(name) })
	return name
}

func (p *parts) take(name string) ([]byte, error) {
	rest, ok := p.rest.LoadAndDelete(name)
	if !ok {
		return nil, Errorf(http.StatusGatewayTimeout, "a long answer was fetched too slowly")
	}
	return rest.([]byte), nil
}
