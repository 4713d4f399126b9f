package player

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

const (
	// maxOpen limits the commands that wait, and the requests that the server has not answered.
	maxOpen = 4096
	// maxCommand is in bytes. The largest value that a client may send fits, with every byte escaped.
	maxCommand = 1 << 20
)

// command is any message of the game. Values are as fields.ParseJSON leaves them.
type command struct {
	Do    string `json:"do"`
	N     int64  `json:"n"`     // 0: only an error is reported
	Login int64  `json:"login"` // of which it is a part; 0: none

	ID       string         `json:"id"`
	Class    string         `json:"class"`
	Field    string         `json:"field"`
	Value    any            `json:"value"`
	Values   map[string]any `json:"values"`
	Error    *failure       `json:"error"`
	Timeout  uint32         `json:"timeout"` // in milliseconds
	Call     int64          `json:"call"`
	Request  int64          `json:"request"`
	Interest string         `json:"interest"`
	Parent   string         `json:"parent"`
	Zone     do.Zone        `json:"zone"`
	Zones    []do.Zone      `json:"zones"`
	Outer    int            `json:"outer"`

	Rate   float64  `json:"rate"`
	Still  bool     `json:"still"`
	Launch []launch `json:"launch"`
}

// verb is one kind of command. It has either now or waits.
type verb struct {
	members string // that it may have beside do, n and login
	sends   bool   // it adds a request to the server

	now   func(p *player, c *command) (result any, err error)
	waits func(p *player, ctx context.Context, c *command) (result any, err error)
}

var verbs = map[string]verb{
	"ready":      {members: "error", now: (*player).ready},
	"disconnect": {now: (*player).disconnect},
	"cancel":     {members: "request", now: (*player).cancel},
	"session":    {now: (*player).session},

	"own":    {members: "class timeout", waits: (*player).own},
	"set":    {members: "id values", sends: true, now: (*player).set},
	"move":   {members: "id parent zone values", sends: true, now: (*player).move},
	"send":   {members: "id field value", sends: true, now: (*player).send},
	"allow":  {members: "id field", now: (*player).allow},
	"call":   {members: "id field value timeout", sends: true, waits: (*player).call},
	"answer": {members: "call value error", now: (*player).answerCall},

	"open":   {members: "interest parent zones timeout", sends: true, waits: (*player).open},
	"alter":  {members: "interest parent zones timeout", sends: true, waits: (*player).alter},
	"follow": {members: "interest id outer timeout", sends: true, waits: (*player).follow},
	"close":  {members: "interest timeout", sends: true, waits: (*player).close},

	"predict": {members: "id rate", now: (*player).predict},
	"due":     {members: "id", now: (*player).due},
	"input":   {members: "id value launch", now: (*player).input},
	"draw":    {members: "still", now: (*player).draw},
	"later":   {waits: (*player).later},
}

// parseCommand returns a command even with an error, so that the answer has its number if that could be read.
func parseCommand(text []byte) (*command, error) {
	c := new(command)
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return c, malformed(err)
	}
	_ = json.Unmarshal(members["n"], &c.N) // a mistake in these three is reported below
	_ = json.Unmarshal(members["login"], &c.Login)
	_ = json.Unmarshal(members["do"], &c.Do)

	v, known := verbs[c.Do]
	switch {
	case len(text) > maxCommand:
		return c, refuse(wire.CodeMalformed, "the command has %d bytes, at most %d", len(text), maxCommand)
	case !utf8.Valid(text):
		return c, refuse(wire.CodeMalformed, "the command is not valid UTF-8")
	case !known:
		all := strings.Join(slices.Sorted(maps.Keys(verbs)), ", ")
		return c, refuse(wire.CodeMalformed, "do is %.40q: want one of %s", c.Do, all)
	}

	allowed := strings.Fields("do n login " + v.members)
	for name := range members {
		if !slices.Contains(allowed, name) {
			all := strings.Join(allowed, ", ")
			return c, refuse(wire.CodeMalformed, "%s has no member %.40q: there are %s", c.Do, name, all)
		}
	}

	if err := fields.ParseJSON(text, c); err != nil {
		return c, malformed(err)
	}
	return c, nil
}

// malformed explains a mistake in a command without quoting the command, which may hold a password.
func malformed(err error) error {
	if wrong, ok := errors.AsType[*json.SyntaxError](err); ok {
		return refuse(wire.CodeMalformed, "the command is not valid JSON at byte %d: %v", wrong.Offset, err)
	}

	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case !ok:
		return refuse(wire.CodeMalformed, "%v", err)
	case wrong.Field == "":
		return refuse(wire.CodeMalformed, "a command is a JSON object")
	}
	return refuse(wire.CodeMalformed, "%s: got the JSON %.40s, want %s", wrong.Field, wrong.Value, wrong.Type.Kind())
}

// handle starts a command, or answers with the error of parsing it.
func (p *player) handle(c *command, err error) {
	p.core.Scheduler.Drain() // the first Login has waited for the loop
	p.noteCarrier()
	v := verbs[c.Do]
	if err == nil {
		err = p.admit(c, v)
	}

	switch {
	case err != nil:
		p.answer(c, nil, err)
	case v.waits != nil:
		p.await(c, v)
	default:
		result, err := v.now(p, c)
		p.core.Scheduler.Drain()
		p.answer(c, result, err)
	}
}

func (p *player) admit(c *command, v verb) error {
	switch {
	case p.core.Err() != nil:
		return p.core.Err()
	case c.Login != 0 && !p.loggingIn(c.Login):
		return refuse(wire.CodeLinkLost, "login %d is over", c.Login)
	case v.sends && len(p.core.Requests.Open) >= maxOpen, v.waits != nil && len(p.waiting) >= maxOpen:
		return refuse(wire.CodeOverload, "%d requests are unanswered", maxOpen)
	}
	return nil
}

// await runs a command as a handler, so that it holds up no other.
func (p *player) await(c *command, v verb) {
	parent, cancel := context.WithCancel(context.Background())
	p.waiting[c] = cancel

	p.core.Do(parent, func(ctx context.Context) error {
		defer delete(p.waiting, c)
		defer cancel()
		if c.Timeout > 0 {
			var stop context.CancelFunc
			ctx, stop = context.WithTimeout(ctx, time.Duration(c.Timeout)*time.Millisecond)
			defer stop()
		}

		result, err := v.waits(p, ctx, c)
		p.answer(c, result, err)
		return nil
	}, nil)
}

// forever is the timeout of a wait that only the game ends.
const forever = 100 * 365 * 24 * time.Hour

// awaitGame lets a handler wait without a limit, until the function that start is given has been called.
func (p *player) awaitGame(ctx context.Context, what string, start func(done func(error))) error {
	ctx, cancel := context.WithTimeout(ctx, forever)
	defer cancel()
	return p.core.AwaitElsewhere(ctx, what, start)
}

func (p *player) answer(c *command, result any, err error) {
	if c.N == 0 {
		if err != nil {
			p.say(message{"saw": "error", "error": describe(err)})
		}
		return
	}

	answer := message{"n": c.N, "ok": result}
	if err != nil {
		answer = message{"n": c.N, "error": describe(err)}
	}
	if c.Login != 0 {
		answer["login"] = c.Login
	}
	p.say(answer)
}

func (p *player) cancel(c *command) (any, error) {
	for waiting, cancel := range p.waiting {
		if c.Request != 0 && waiting.N == c.Request {
			cancel()
		}
	}
	return nil, nil
}

func (p *player) disconnect(*command) (any, error) {
	p.core.Goodbye()
	return nil, nil
}

func (p *player) session(*command) (any, error) {
	result := message{"id": p.core.Session(), "account": p.core.Account()}
	if roundTrip, ok := p.repo.RoundTrip(); ok {
		result["now"] = p.serverTime().UTC()
		result["roundTrip"] = float64(roundTrip) / float64(time.Millisecond)
	}
	return result, nil
}

// serverTime is the local time until the server has told its own.
func (p *player) serverTime() time.Time {
	clock := p.core.Clock()
	now, _, _ := clock.Time(p.loop.Now())
	return time.Unix(0, now)
}
