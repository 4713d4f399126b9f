package repl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/wire"
)

// defaultTimeout is how long a command waits, until a script says otherwise.
const defaultTimeout = 10 * time.Second

// message is one of the JSON protocol.
type message struct {
	Method  string          `json:"method"`
	ID      json.RawMessage `json:"id,omitempty"`
	Message json.RawMessage `json:"message,omitempty"`
	Error   *refusal        `json:"error,omitempty"`
}

// refusal is the error of an answer.
type refusal struct {
	Code wire.Code `json:"code"`
	Text string    `json:"text"`
}

func (r *refusal) Error() string { return fmt.Sprintf("%s (code %d)", r.Text, r.Code) }

// errEnded is wrapped by the errors of a session whose connection is gone.
var errEnded = errors.New("the session has ended")

// object is what a session knows of an object.
type object struct {
	id, location          string
	class                 *class
	values                map[string]json.RawMessage
	seen, owned, declared bool
	arrived               int // orders the objects
}

// session is one connection and its view. One goroutine runs commands, and another one receives.
type session struct {
	carrier carrier
	schema  *schema
	isAI    bool
	print   func(line string) // for any goroutine
	done    chan struct{}     // closed when the receiver has returned
	cancel  context.CancelFunc

	// Owned by the goroutine of the commands.
	number  int // $n
	timeout time.Duration
	result  json.RawMessage // of the last call
	asked   int
	handles int
	inputs  map[string]*inputs // by object and field

	mu sync.Mutex
	// Guarded by mu.
	objects  map[string]*object
	arrivals int
	names    map[string]string // ids by the names that the script gave
	answers  map[string]*message
	watch    string // "": nothing, "*": everything, or an id
	err      error
	changed  chan struct{} // closed and set to nil by any change; nil: nobody waits
}

func newSession(c carrier, s *schema, print func(string)) *session {
	ctx, cancel := context.WithCancel(context.Background())
	_, isAI := c.(*process)
	ses := &session{
		carrier: c, schema: s, isAI: isAI, print: print, done: make(chan struct{}), cancel: cancel, number: 1, timeout: defaultTimeout,
		inputs: map[string]*inputs{}, objects: map[string]*object{}, names: map[string]string{}, answers: map[string]*message{},
	}
	go ses.receive(ctx)
	return ses
}

func (s *session) close() {
	s.carrier.close()
	s.cancel()
	<-s.done
}

func (s *session) receive(ctx context.Context) {
	defer close(s.done)
	for ended := false; !ended; {
		var m message
		text, err := s.carrier.receive(ctx)
		if err == nil {
			err = json.Unmarshal(text, &m)
		}
		var shown []string
		s.mu.Lock()
		if err != nil {
			s.err = fmt.Errorf("%w: the connection was lost (%w)", errEnded, err)
		} else {
			shown = s.hear(&m)
		}
		if s.changed != nil {
			close(s.changed)
			s.changed = nil
		}
		ended = s.err != nil
		s.mu.Unlock()
		for _, line := range shown {
			s.print(line)
		}
		if strings.Contains(m.Method, ".") && len(m.ID) > 0 && m.ID[0] != '"' { // a call to the owner
			m.Message, m.Error = nil, &refusal{wire.CodeHandler, "a script answers no calls"}
			answer, _ := json.Marshal(m)    // it was decoded
			_ = s.carrier.send(ctx, answer) // the next receive fails, too
		}
	}
}

// hear takes in a message, and returns what watch shows of it. Its caller holds mu.
func (s *session) hear(m *message) (shown []string) {
	if _, awaited := s.answers[string(m.ID)]; awaited {
		s.answers[string(m.ID)] = m
		return nil
	}
	var b struct {
		DO, Class, Location, Text string
		Reason                    json.RawMessage
		Fields                    map[string]json.RawMessage
	}
	if strings.Contains(m.Method, ".") || json.Unmarshal(m.Message, &b) != nil {
		return nil
	}
	if m.Method == "Eject" {
		s.err = fmt.Errorf("%w: %s (reason %s)", errEnded, b.Text, b.Reason)
	}
	o := s.objects[b.DO]
	if c := s.schema.class(b.Class); o == nil && c != nil {
		s.arrivals++
		o = &object{id: b.DO, class: c, values: map[string]json.RawMessage{}, arrived: s.arrivals}
		s.objects[b.DO] = o
	}
	watched := s.watch == "*" || s.watch != "" && s.watch == b.DO
	if o == nil {
		if c := s.schema.UberDOGs[b.DO]; c != "" && watched {
			return changes(c, b.Fields)
		}
		return nil
	}
	if m.Method == "Enter" && !o.owned || m.Method == "EnterOwner" {
		clear(o.values)
	}
	for name, value := range b.Fields {
		if f, err := o.class.field(name); err == nil && f.Kind != "event" {
			if bytes.Equal(o.values[name], value) { // an owned object's values come again when it returns into view
				delete(b.Fields, name)
			}
			o.values[name] = value
		}
	}
	if b.Location != "" {
		o.location = b.Location
	}
	switch m.Method {
	case "Enter", "Leave":
		o.seen = m.Method == "Enter"
	case "EnterOwner", "LeaveOwner":
		o.owned = m.Method == "EnterOwner"
	case "Declare", "Undeclare":
		o.declared = m.Method == "Declare"
	}
	if !o.seen && !o.owned && !o.declared {
		delete(s.objects, o.id)
	}
	switch {
	case !watched:
		return nil
	case m.Method == "Updates":
		return changes(s.nameOf(o), b.Fields)
	}
	return []string{strings.TrimSpace(fmt.Sprintf("%s %s %s %s", strings.ToLower(m.Method), o.class.Name, s.nameOf(o), b.Location))}
}

func changes(who string, values map[string]json.RawMessage) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		lines = append(lines, fmt.Sprintf("%s.%s %s", who, name, values[name]))
	}
	return lines
}

// nameOf returns the script's name of an object, or its id. Its caller holds mu.
func (s *session) nameOf(o *object) string {
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		if s.names[name] == o.id {
			return name
		}
	}
	return o.id
}

// inView returns the objects of a class, or of any for "", the oldest first. Its caller holds mu.
func (s *session) inView(class string) (all []*object) {
	for _, o := range s.objects {
		if class == "" || slices.Contains(o.class.Is, class) {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b *object) int { return a.arrived - b.arrived })
	return all
}

func (s *session) send(ctx context.Context, m message) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if err = s.carrier.send(ctx, text); err != nil && !s.isAI {
		return s.await(ctx, func() error { return err }) // the receiver learns why
	}
	return err
}

// await waits until check, which runs with mu held, returns nil. When the time is over, it returns the last error of check.
func (s *session) await(ctx context.Context, check func() error) error {
	limit := time.NewTimer(s.timeout)
	defer limit.Stop()
	for {
		s.mu.Lock()
		missing, ended := check(), s.err
		if s.changed == nil {
			s.changed = make(chan struct{})
		}
		changed := s.changed
		s.mu.Unlock()
		switch {
		case missing == nil:
			return nil
		case ended != nil:
			return ended
		}
		select {
		case <-changed:
		case <-limit.C:
			return fmt.Errorf("after %v: %w", s.timeout, missing)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

var errNoAnswer = errors.New("no answer")

// ask sends a request and returns its result. body is JSON, or a value to be encoded.
func (s *session) ask(ctx context.Context, method string, body any) (json.RawMessage, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	s.asked++
	id := strconv.Quote(strconv.Itoa(s.asked)) // the server's own ids are numbers
	s.mu.Lock()
	s.answers[id] = nil
	s.mu.Unlock()
	var answer *message
	if err = s.send(ctx, message{Method: method, ID: json.RawMessage(id), Message: text}); err == nil {
		err = s.await(ctx, func() error {
			if answer = s.answers[id]; answer == nil {
				return errNoAnswer
			}
			return nil
		})
	}
	s.mu.Lock()
	delete(s.answers, id)
	s.mu.Unlock()
	switch {
	case err != nil:
		return nil, err
	case answer.Error != nil:
		return nil, answer.Error
	}
	return answer.Message, nil
}

// sleep waits for a while, unless the session ends.
func (s *session) sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-s.done:
		return s.err // nobody writes it any more
	case <-ctx.Done():
		return ctx.Err()
	}
}
