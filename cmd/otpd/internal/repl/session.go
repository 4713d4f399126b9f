package repl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// defaultTimeout is how long a command waits, until a script says otherwise.
const defaultTimeout = 10 * time.Second

// message is one of the JSON protocol.
type message struct {
	Method  string
	ID      int // of a request, from 1
	Message json.RawMessage
	Error   *refusal
}

// refusal is the error of an answer.
type refusal struct {
	Code wire.Code `json:"code"`
	Text string    `json:"text"`
}

func (r *refusal) Error() string { return fmt.Sprintf("%s (code %d)", r.Text, r.Code) }

// errEnded is wrapped by the errors of a session whose connection is gone.
var errEnded = errors.New("the session has ended")

// session is one connection and its view. One goroutine runs commands, and another one receives.
type session struct {
	carrier   carrier
	schema    *do.Schema
	uberdogs  map[string]*object // by id
	isAI      bool
	datagrams bool                       // the carrier has them
	confirmed func(waited time.Duration) // is told of each input that the AI has used
	print     func(line string)          // for any goroutine
	done      chan struct{}              // closed when the receiver has returned
	cancel    context.CancelFunc

	// Owned by the goroutine of the commands.
	number  int // $n
	timeout time.Duration
	result  json.RawMessage // of the last call
	asked   int
	handles int
	made    int // inputs

	mu sync.Mutex
	// Guarded by mu.
	json     wire.JSON
	objects  map[string]*object
	aliases  map[uint32]*object // with the UberDOGs
	inputs   map[string]*inputs // by object
	shown    []string           // what watch is about to print
	arrivals int
	names    map[string]string // ids by the names that the script gave
	answer   message           // to the newest request that has one
	watch    string            // "": nothing, "*": everything, or an id
	err      error
	changed  chan struct{} // closed and set to nil by any change; nil: nobody waits
}

func newSession(c carrier, s *do.Schema, print func(string)) *session {
	ctx, cancel := context.WithCancel(context.Background())
	p, isPlayer := c.(*player)
	ses := &session{
		carrier: c, schema: s, isAI: !isPlayer, datagrams: isPlayer && p.conn.Datagrams(), print: print, confirmed: func(time.Duration) {},
		done: make(chan struct{}), cancel: cancel, number: 1, timeout: defaultTimeout, json: wire.JSON{Schema: s, NoRelocate: !isPlayer || p.noRelocate()},
		uberdogs: map[string]*object{}, objects: map[string]*object{}, aliases: map[uint32]*object{},
		inputs: map[string]*inputs{}, names: map[string]string{},
	}
	for _, u := range s.UberDOGs() {
		o := newObject(u.ID, s.Class(u.Class))
		ses.uberdogs[o.id], ses.aliases[wire.UberDOGAlias(u.ID)] = o, o
	}
	go func() {
		defer close(ses.done)
		err := c.listen(ctx, func(f wire.Frame) { ses.change(func() { ses.hear(f) }) })
		if !errors.Is(err, errEnded) {
			err = fmt.Errorf("%w: the connection was lost (%w)", errEnded, err)
		}
		ses.change(func() { ses.err = cmp.Or(ses.err, err) })
	}()
	return ses
}

func (s *session) close() {
	s.carrier.close()
	s.cancel()
	<-s.done
}

// change runs a function with mu held, wakes the command that waits, and prints what watch shows.
func (s *session) change(apply func()) {
	s.mu.Lock()
	apply()
	if s.changed != nil {
		close(s.changed)
	}
	shown := s.shown
	s.changed, s.shown = nil, nil
	s.mu.Unlock()
	slices.Sort(shown)
	for _, line := range shown {
		s.print(line)
	}
}

// nameOf returns the class of an UberDOG, the script's name of an object, or its id. Its caller holds mu.
func (s *session) nameOf(o *object) string {
	if s.uberdogs[o.id] != nil {
		return o.class.Name()
	}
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
		if class == "" || o.class.IsA(s.schema.Class(class)) {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b *object) int { return a.arrived - b.arrived })
	return all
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

// ask sends a request and returns its result. body is a value to be encoded as JSON.
func (s *session) ask(ctx context.Context, method string, body any) (json.RawMessage, error) {
	s.asked++
	text, err := json.Marshal(map[string]any{"method": method, "id": s.asked, "message": body})
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	frame, mistake := s.json.Parse(text)
	s.mu.Unlock()
	if mistake != nil {
		s.change(func() { s.hearJSON(mistake) })
	} else if err = s.carrier.send(frame); err != nil && s.isAI { // a player's receiver learns why
		return nil, err
	}
	var answer message
	err = s.await(ctx, func() error {
		if answer = s.answer; answer.ID != s.asked {
			return errors.New("no answer")
		}
		return nil
	})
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
