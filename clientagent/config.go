package clientagent

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// InterestPolicy says which interests clients may open themselves.
type InterestPolicy uint8

// Interest policies.
const (
	// InterestPermitted, the default, allows zones that their parent declares open or an AI permits, and the
	// surroundings of owned objects. It also limits where clients move these objects.
	InterestPermitted InterestPolicy = iota
	InterestAny                      // below any parent
	InterestVisible                  // below parents that the client knows, and below well-known roots
	InterestDisabled                 // only the cluster opens interests
)

// policyNames are indexed by policy.
var policyNames = []string{"permitted", "any", "visible", "disabled"}

// String returns the name that MarshalText writes and UnmarshalText reads.
func (p InterestPolicy) String() string {
	if int(p) < len(policyNames) {
		return policyNames[p]
	}
	return fmt.Sprintf("policy %d", uint8(p))
}

// MarshalText returns the policy's name.
func (p InterestPolicy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText reads a policy's name. An empty one means permitted.
func (p *InterestPolicy) UnmarshalText(text []byte) error {
	i := slices.Index(policyNames, string(text))
	if i < 0 && len(text) > 0 {
		return fmt.Errorf("clientagent: %q is no interest policy: permitted, any, visible or disabled", text)
	}
	*p = InterestPolicy(max(i, 0))
	return nil
}

// Config configures how an agent treats its clients. Only Instance is required.
type Config struct {
	// Instance identifies this agent in the cluster. Each start needs a new one.
	Instance do.ID
	// Address is where clients reach this agent, as host:port. Agents that have one send a client that asks for a session to the agent
	// which has it: the session may have moved while its client was away. Empty: a session is only found where it is.
	Address string
	// Daemon is the node of this agent, if that is one of several daemons. With it and Address, the agents of other daemons adopt this
	// agent's sessions when it dies. Zero: sessions end with the agent.
	Daemon do.ID `json:",omitzero"`
	// Workers is how many States share Address and MaxSessions, and Worker is the index of this one. 0 means one.
	Worker, Workers int `json:",omitzero"`
	// Version is the game version that clients must have (reason 124). Empty means any.
	Version string
	// Interests says which interests clients may open.
	Interests InterestPolicy
	// NoRelocate forbids clients to move objects that they own.
	NoRelocate bool
	// Dev has the refusal of an interest or a move say what would allow it. See State.TakeHints.
	Dev bool `json:",omitempty"`

	// Heartbeat is how long a client may be silent before its session ends. Default 90 s; negative means
	// forever. It is long because a game may be silent while it loads a level. A lost connection is noticed without it.
	Heartbeat time.Duration
	// HelloTimeout is how long a new connection may take to say Hello. Default 10 s.
	HelloTimeout time.Duration
	// Linger is how long a session goes on after its connection was lost, so that its client can come back. Default 30 s;
	// negative means not at all.
	Linger time.Duration
	// OpeningTimeout is how long an opening waits for partitions that do not answer. Default 3 s.
	OpeningTimeout time.Duration
	// History is how long a client may do what it was allowed to do before. Such frames are ignored or
	// refused without ending the session. Default 10 s.
	History time.Duration
	// Repeat is how long a latest value sent in a datagram may stand before it is repeated on the stream. Default 200
	// ms.
	Repeat time.Duration
	// AliasRest is how long an alias rests before it is reused. Default 5 s.
	AliasRest time.Duration
	// RequestTimeout is how long a set or move waits for its reply. After that the client is told that the outcome is
	// unknown. Default 30 s.
	RequestTimeout time.Duration
	// CallTimeout is the longest timeout of a call without timeout= in its tag, and the default one. Default 60 s.
	CallTimeout time.Duration
	// WriteStall is how long output may wait without progress before the session ends. Default 90 s.
	WriteStall time.Duration

	// BeatAbove is the number of packets with inputs per second above which the agent works in beats. 0 means never.
	// Each worker has its share of it. Whoever drives such a State must follow State.Ticked.
	BeatAbove int `json:",omitempty"`
	// Beat is the longest time between two beats. Default: the period of the fastest input, and 50 ms at most.
	Beat time.Duration `json:",omitempty"`

	// Budget is the bytes a second for each session, beyond which its latest values come less often. 0 means no limit.
	Budget int `json:",omitempty"`
	// FindBudgets gives a lower budget to a session whose link is slower than its traffic.
	FindBudgets bool `json:",omitempty"`

	// Superseded has the schemas whose clients are refused. It may be nil.
	Superseded *Superseded `json:",omitempty"`

	// MaxSessions limits the sessions of all workers together (reason 1). Default 10,000.
	MaxSessions int
	// MaxFrame limits the size of a client's frame in bytes (reason 106). Default wire.MaxClientFrame.
	MaxFrame int
	// MaxHandles and MaxZones limit the interests that a client opens and the zones in all of them. Defaults 64 and
	// 4,096.
	MaxHandles, MaxZones int
	// MaxRequests limits the unanswered sets, moves and calls of a client. Default 512.
	MaxRequests int
	// Frames and Bytes limit what a client may send per second. It may save up two seconds' worth (reason 347).
	// Defaults 1,000 and 256 KiB.
	Frames, Bytes int
	// Backlog is how many bytes may wait for a client that does not read. Large frames and entries of new interests do
	// not count. Above the limit the session is paused, and is shown the present state of its view when the client
	// reads again. Default 1 MiB.
	Backlog int
	// Behind is the backlog above which latest values wait. Default 8 KiB, which is some tens of milliseconds in a full
	// zone.
	Behind int
}

// maxFrame returns MaxFrame or its default.
func (c *Config) maxFrame() int {
	if c.MaxFrame == 0 {
		return wire.MaxClientFrame
	}
	return c.MaxFrame
}

// validate checks c and sets the defaults.
func (c *Config) validate() error {
	if c.Instance.IsZero() {
		return fmt.Errorf("clientagent: config: %w", errors.New("no instance id"))
	}
	if int(c.Interests) >= len(policyNames) {
		return fmt.Errorf("clientagent: config: no interest policy %d", c.Interests)
	}
	if c.Budget != 0 && c.Budget < wire.MinBudget {
		return fmt.Errorf("clientagent: config: Budget is %d, and the least is %d", c.Budget, wire.MinBudget)
	}
	if c.Beat != 0 && (c.Beat < MinBeat || c.Beat > MaxBeat) {
		return fmt.Errorf("clientagent: config: Beat is %v, and not between %v and %v", c.Beat, MinBeat, MaxBeat)
	}
	for _, d := range []struct {
		name  string
		value *time.Duration
		or    time.Duration
	}{
		{"Heartbeat", &c.Heartbeat, 90 * time.Second},
		{"HelloTimeout", &c.HelloTimeout, 10 * time.Second},
		{"Linger", &c.Linger, 30 * time.Second},
		{"OpeningTimeout", &c.OpeningTimeout, 3 * time.Second},
		{"History", &c.History, 10 * time.Second},
		{"Repeat", &c.Repeat, 200 * time.Millisecond},
		{"AliasRest", &c.AliasRest, 5 * time.Second},
		{"RequestTimeout", &c.RequestTimeout, 30 * time.Second},
		{"CallTimeout", &c.CallTimeout, 60 * time.Second},
		{"WriteStall", &c.WriteStall, 90 * time.Second},
	} {
		*d.value = cmp.Or(*d.value, d.or)
		if *d.value < 0 && d.value != &c.Heartbeat && d.value != &c.Linger {
			return fmt.Errorf("clientagent: config: %s is %v", d.name, *d.value)
		}
	}
	for _, n := range []struct {
		name  string
		value *int
		or    int
	}{
		{"MaxSessions", &c.MaxSessions, 10_000},
		{"MaxFrame", &c.MaxFrame, wire.MaxClientFrame},
		{"MaxHandles", &c.MaxHandles, 64},
		{"MaxZones", &c.MaxZones, 4096},
		{"MaxRequests", &c.MaxRequests, 512},
		{"Frames", &c.Frames, 1000},
		{"Bytes", &c.Bytes, 256 << 10},
		{"Backlog", &c.Backlog, 1 << 20},
		{"Behind", &c.Behind, 8 << 10},
		{"BeatAbove", &c.BeatAbove, 0},
	} {
		*n.value = cmp.Or(*n.value, n.or)
		if *n.value < 0 {
			return fmt.Errorf("clientagent: config: %s is %d", n.name, *n.value)
		}
	}

	if limit := min(maxWorkers, c.MaxSessions); c.Workers > limit {
		return fmt.Errorf("clientagent: config: %d workers, and the limit is %d", c.Workers, limit)
	}
	return nil
}

// Text returns c as it stands in the header of a recording.
func (c Config) Text() string {
	// Marshaling ids, strings and numbers cannot fail.
	b, _ := json.Marshal(c)
	return string(b)
}

// ParseConfig parses the result of Text.
func ParseConfig(text string) (Config, error) {
	var c Config
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return Config{}, fmt.Errorf("clientagent: parse configuration: %w", err)
	}
	return c, nil
}
