package stateserver

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/wire"
)

// Config says what a State is. The zero value of each duration and limit means its default.
type Config struct {
	// Instance names this State among all: it is the id in its control channel.
	Instance do.ID
	// Partitions are those whose objects this State holds. Two States of a cluster never share one.
	Partitions []do.Partition
	// Epoch is the epoch of the partitions in the database. It only grows, and the database refuses writes with an older one. It
	// must be above 0.
	Epoch uint32
	// Schema is the initial schema. If it is nil, the State asks the database for one.
	Schema *do.Schema `json:"-"`
	// NoDatabase is set if there is no database role. Then objects that are not in memory do not exist, and Activate fails.
	NoDatabase bool

	// WriteInterval is the longest time for which changes of db fields are collected before they are written; default 10 ms.
	WriteInterval time.Duration
	// AnswerTimeout is how long the State waits for the database before it treats a request as lost; default 5 s.
	AnswerTimeout time.Duration
	// CallTimeout applies to calls without a deadline; default 30 s.
	CallTimeout time.Duration
	// ProbeTimeout is how long a move waits for other States to check the chain of its new parents; default 5 s.
	ProbeTimeout time.Duration
	// LastWord is how long requests for the row of an unloaded object wait for its AI to save its last changes; default 6 s,
	// which is a second more than OnDelete may take. If it is negative, nothing waits.
	LastWord time.Duration
	// IdleUnload unloads an object after this time without a message for it, if it has a row, no children, and no session as its
	// owner; 0: never.
	IdleUnload time.Duration
	// MaxCommits limits the answers that wait for the database. Further commits are refused without any effect. Changes that
	// were already accepted are always written. Default 65536.
	MaxCommits int
	// MaxParked limits the messages that wait for one object. Further ones are refused. Default 4096.
	MaxParked int
	// ReportInterval is how often an AI tells the State of an object whose steps go straight to the agents. It is kept
	// between 100 ms, which is the default, and 1 s.
	ReportInterval time.Duration `json:",omitempty"`
}

// ErrConfig is wrapped by errors about an invalid Config.
var ErrConfig = errors.New("wrong configuration")

func (c Config) validate() error {
	switch {
	case c.Instance.IsZero():
		return fmt.Errorf("stateserver: instance is empty: %w", ErrConfig)
	case len(c.Partitions) == 0:
		return fmt.Errorf("stateserver: no partitions: %w", ErrConfig)
	case c.Epoch == 0:
		return fmt.Errorf("stateserver: epoch is 0: %w", ErrConfig)
	}
	return nil
}

// withDefaults replaces zero values by their defaults.
func (c Config) withDefaults() Config {
	for _, d := range []struct {
		value *time.Duration
		zero  time.Duration
	}{
		{&c.WriteInterval, 10 * time.Millisecond},
		{&c.AnswerTimeout, 5 * time.Second},
		{&c.CallTimeout, 30 * time.Second},
		{&c.ProbeTimeout, 5 * time.Second},
	} {
		if *d.value <= 0 {
			*d.value = d.zero
		}
	}
	c.LastWord = cmp.Or(c.LastWord, 6*time.Second)
	c.ReportInterval = min(max(c.ReportInterval, bypass.MinReportInterval), bypass.MaxReportInterval)
	if c.MaxCommits <= 0 {
		c.MaxCommits = 1 << 16
	}
	if c.MaxParked <= 0 {
		c.MaxParked = 4096
	}
	return c
}

// configText is the form of Config in a recording. It embeds Config, so that it has every member.
type configText struct {
	Config
	Schema string `json:",omitempty"`
	// What recordings of format 1 call the durations.
	Write, Answer, Call, Probe, Idle, Word time.Duration `json:",omitempty"`
}

// Text returns the Config in the form that ParseConfig reads. It is the header of a recording, so that a replay uses the same
// Config.
func (c Config) Text() string {
	t := configText{Config: c}
	if c.Schema != nil {
		t.Schema = string(c.Schema.Text())
	}
	text, err := json.Marshal(t)
	if err != nil {
		panic(fmt.Sprintf("stateserver: text of a config: %v", err)) // JSON can encode all of its fields
	}
	return string(text)
}

// ParseConfig parses the result of Text.
func ParseConfig(text string) (Config, error) {
	var t configText
	if err := json.Unmarshal([]byte(text), &t); err != nil {
		return Config{}, fmt.Errorf("stateserver: parse config: %w", err)
	}
	c := t.Config
	c.WriteInterval, c.AnswerTimeout = cmp.Or(c.WriteInterval, t.Write), cmp.Or(c.AnswerTimeout, t.Answer)
	c.CallTimeout, c.ProbeTimeout = cmp.Or(c.CallTimeout, t.Call), cmp.Or(c.ProbeTimeout, t.Probe)
	c.IdleUnload, c.LastWord = cmp.Or(c.IdleUnload, t.Idle), cmp.Or(c.LastWord, t.Word)
	if t.Schema != "" {
		schema, err := do.ParseSchema([]byte(t.Schema))
		if err != nil {
			return Config{}, fmt.Errorf("stateserver: parse config: %w", err)
		}
		c.Schema = schema
	}
	return c, nil
}

// env is shared by the parts of a State: its identity, its clock, and how it answers.
type env struct {
	// Set by New, then read-only.
	cfg  Config
	self do.Channel // the State's own channel: the sender of what is no object's, and where the database answers

	now      int64      // the time of the last Tick
	level    wire.Level // of the world: the State writes nothing newer
	contexts uint32
	counters Counters
	refusals refusals
	causes   causes
	mail     mail
	kept     keptImages
	resting  map[do.Channel]*rest    // the AIs between two processes
	turns    map[do.Channel]uint64   // turns of the newest processes of roles that have asked for their objects
	backlogs map[do.Channel]*backlog // by AI
	fresh    map[do.ID]struct{}      // objects that came back to life in this Step: their AI has their entries
	changed  *changes                // the cursor of Images.Follow, for the world file; nil: there is none
	unlogged *changes                // the cursor of the log; nil: there is no standby
	loose    loose                   // objects whose latest fields may be ahead of the standbys
	withheld map[do.ID]*withheld     // objects whose values and entries wait for a withdrawal
	deposed  bool                    // the partitions have a newer owner: see depose
	reading  *zoneReads              // see touch
	observer Observer                // nil: none
	channels []do.Channel            // slab of recipients for messages to several audiences
	relieve  func()                  // sends the outbox in the middle of a Step that sends very much; may be nil
}

// newContext is for a question of this State. It is never 0, which means that there is no question.
func (e *env) newContext() uint32 {
	if e.contexts++; e.contexts == 0 {
		e.contexts = 1
	}
	return e.contexts
}

// request is what the answer to a message needs to know of it.
type request = wire.Asker

func requestOf(m *wire.Message) request { return wire.AskerOf(m) }

// Refusal says why a message was refused.
type Refusal = wire.Refusal

// role is how errors call this one.
const role = "stateserver"

// fail answers that the request is refused and returns the error for the log.
func (e *env) fail(r request, code wire.Code, text string, out *wire.Outbox) error {
	return e.failWith(r, &wire.Failed{Code: code, Text: text}, out)
}

// failWith is fail with an answer that says more. It may name another object than the one that was spoken to.
func (e *env) failWith(r request, f *wire.Failed, out *wire.Outbox) error {
	e.counters.Refused++
	if r.From.Kind == do.KindAI && r.Context != 0 && !r.DO.IsZero() && isWrite(r.Of) {
		e.note(e.refusals.add(refusedWrite{r.From, wire.Earlier{DO: r.DO, Context: r.Context}}))
	}
	return r.Refuse(f, role, e.speaker(r.DO), out)
}

// done answers that the request was done, if the asker wants to know. The object may be nil.
func (e *env) done(r request, o *object, out *wire.Outbox) { e.doneWith(r, o, nil, out) }

// doneWith is done for a bundle, with the other objects that it has changed.
func (e *env) doneWith(r request, o *object, others []wire.Applied, out *wire.Outbox) {
	d := r.Done(e.speaker(r.DO), out)
	d.Others = others
	if o != nil {
		d.Version, d.Now = o.version(), o.serial
	}
}

// speaker is the sender of an answer about id.
func (e *env) speaker(id do.ID) do.Channel {
	if id.IsZero() {
		return e.self
	}
	return do.ObjectChannel(id)
}

// audience gives a recipient list for a message to several: the channels that are not zero, each once.
func (e *env) audience(list ...do.Channel) []do.Channel {
	if cap(e.channels)-len(e.channels) < len(list) {
		e.channels = make([]do.Channel, 0, max(64, len(list)))
	}
	from := len(e.channels)
next:
	for _, c := range list {
		if c.IsZero() {
			continue
		}
		for _, had := range e.channels[from:] {
			if had == c {
				continue next
			}
		}
		e.channels = append(e.channels, c)
	}
	to := len(e.channels)
	return e.channels[from:to:to]
}
