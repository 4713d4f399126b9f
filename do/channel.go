package do

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Kind says what a Channel addresses. Channels are ordered by kind first.
type Kind uint32

// The kinds of channels. The older OTP servers used arithmetic on 64-bit numbers for these.
const (
	KindNone       Kind = iota // the invalid channel: nothing is ever sent there
	KindControl                // a role's service: Zone is the Role; ID is an instance or partition if there are several
	KindObject                 // an object: its State subscribes
	KindUberDOG                // an UberDOG: the processes that serve it subscribe
	KindLocation               // a zone (Zone) below a parent (ID): its watchers subscribe
	KindChildren               // the children of a parent (ID): the States of its children subscribe
	KindSession                // a client session: its agent subscribes
	KindAccount                // an account: the agents of its sessions subscribe
	KindAI                     // the repository of an AI process
	KindRecord                 // database changes of an object
	KindGroup                  // an ad-hoc audience
	KindAllClients             // every client session
	kinds
)

var kindNames = [kinds]string{"none", "control", "object", "uberdog", "location", "children", "session", "account", "ai", "record", "group", "clients"}

func (k Kind) String() string {
	if k < kinds {
		return kindNames[k]
	}
	return "kind(" + strconv.FormatUint(uint64(k), 10) + ")"
}

// Role is the number of a server role in a control channel.
type Role = Zone

// The roles. RoleDirector is the message director itself: a message with no other recipient is a control message.
const (
	RoleDirector    Role = 1
	RoleStateServer Role = 2 // all state servers
	RoleDatabase    Role = 3
	RoleClientAgent Role = 4 // all client agents
)

// Channel is an address. It is comparable and ordered, and there is no arithmetic on it. It has no padding, so that it can be
// hashed as 24 plain bytes.
type Channel struct {
	ID   ID
	Zone Zone
	Kind Kind
}

// Control returns the channel of a role's service.
func Control(r Role) Channel { return Channel{Kind: KindControl, Zone: r} }

// ControlOf returns the channel of one instance of a role: an agent or State with a random id.
func ControlOf(r Role, instance ID) Channel { return Channel{Kind: KindControl, Zone: r, ID: instance} }

// ObjectChannel is the channel of an object.
func ObjectChannel(id ID) Channel { return Channel{Kind: KindObject, ID: id} }

// UberDOG is the channel of a game global.
func UberDOG(id ID) Channel { return Channel{Kind: KindUberDOG, ID: id} }

// At returns the channel of a location, which is invalid if l has no parent.
func At(l Location) Channel {
	if l.Parent.IsZero() {
		return Channel{}
	}
	return Channel{Kind: KindLocation, ID: l.Parent, Zone: l.Zone}
}

// Children returns the channel on which a parent reaches the States of its children.
func Children(parent ID) Channel { return Channel{Kind: KindChildren, ID: parent} }

// Session is the channel of a client session.
func Session(id ID) Channel { return Channel{Kind: KindSession, ID: id} }

// Account returns the channel of all sessions of an account.
func Account(id ID) Channel { return Channel{Kind: KindAccount, ID: id} }

// AI returns the channel of an AI process's repository.
func AI(id ID) Channel { return Channel{Kind: KindAI, ID: id} }

// Record is the channel of database changes of an object.
func Record(id ID) Channel { return Channel{Kind: KindRecord, ID: id} }

// Group returns the channel of an ad-hoc audience.
func Group(id ID) Channel { return Channel{Kind: KindGroup, ID: id} }

// AllClients returns the channel of all client sessions. Event.SendTo reaches all players with it.
func AllClients() Channel { return Channel{Kind: KindAllClients} }

// IsZero reports whether c is the invalid channel.
func (c Channel) IsZero() bool { return c.Kind == KindNone }

// Location returns the location of a location channel, and the zero Location for other channels.
func (c Channel) Location() Location {
	if c.Kind != KindLocation {
		return Location{}
	}
	return Location{Parent: c.ID, Zone: c.Zone}
}

// Compare orders channels by kind, id, zone.
func (c Channel) Compare(o Channel) int {
	switch {
	case c.Kind < o.Kind:
		return -1
	case c.Kind > o.Kind:
		return 1
	}
	if r := c.ID.Compare(o.ID); r != 0 {
		return r
	}
	switch {
	case c.Zone < o.Zone:
		return -1
	case c.Zone > o.Zone:
		return 1
	}
	return 0
}

// String returns "object 0001…", "location #1/20", "control database", ...; ParseChannel parses it.
func (c Channel) String() string {
	switch c.Kind {
	case KindNone, KindAllClients:
		return c.Kind.String()
	case KindControl:
		s := "control " + roleName(c.Zone)
		if !c.ID.IsZero() {
			s += " " + c.ID.String()
		}
		return s
	case KindLocation:
		return "location " + c.Location().String()
	}
	return c.Kind.String() + " " + c.ID.String()
}

var roleNames = [...]string{RoleDirector: "director", RoleStateServer: "stateserver", RoleDatabase: "database", RoleClientAgent: "clientagent"}

func roleName(r Role) string {
	if int(r) < len(roleNames) && roleNames[r] != "" {
		return roleNames[r]
	}
	return strconv.FormatUint(uint64(r), 10)
}

// ErrChannel is wrapped by errors about malformed channels.
var ErrChannel = errors.New("not a channel")

// ParseChannel parses the result of String, with roles by name or number. Errors wrap ErrChannel.
func ParseChannel(s string) (Channel, error) {
	word, rest, _ := strings.Cut(s, " ")
	kind := Kind(slices.Index(kindNames[:], word)) // above all kinds if there is none
	c := Channel{Kind: kind}
	var err error
	switch {
	case kind >= kinds:
		err = errors.New("no such kind")
	case kind == KindNone || kind == KindAllClients:
		if s != word {
			err = errors.New("nothing may follow")
		}
	case kind == KindControl:
		name, instance, one := strings.Cut(rest, " ")
		if c.Zone, err = parseRole(name); err == nil && one {
			c.ID, err = ParseID(instance)
		}
	case kind == KindLocation:
		var l Location
		if l, err = ParseLocation(rest); err == nil && l.IsZero() {
			err = errors.New("the empty location has no channel")
		}
		c = At(l)
	default:
		c.ID, err = ParseID(rest)
	}
	if err != nil {
		return Channel{}, fmt.Errorf("do: parse %q: %w: %w", s, ErrChannel, err)
	}
	return c, nil
}

// parseRole reads the name or number of a role.
func parseRole(s string) (Role, error) {
	if i := slices.Index(roleNames[:], s); i > 0 {
		return Role(i), nil
	}
	n, err := strconv.ParseUint(s, 10, 32)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("no role %q", s)
	}
	return Role(n), nil
}

// Range is all channels of one kind from Lo to Hi, both included.
type Range struct{ Lo, Hi Channel }

// PartitionChannel addresses the state server that hosts a partition, and none of its objects.
func PartitionChannel(p Partition) Channel {
	return ObjectChannel(PartitionRange(KindObject, p).Hi.ID)
}

// PartitionRange returns the range of all channels of kind k with an id in partition p.
func PartitionRange(k Kind, p Partition) Range {
	lo, hi := ID{0: byte(p >> 8), 1: byte(p)}, ID{0: byte(p >> 8), 1: byte(p)}
	for i := 2; i < len(hi); i++ {
		hi[i] = 0xff
	}
	return Range{Lo: Channel{Kind: k, ID: lo}, Hi: Channel{Kind: k, ID: hi, Zone: ^Zone(0)}}
}

// Contains reports whether c is in r.
func (r Range) Contains(c Channel) bool { return r.Lo.Compare(c) <= 0 && c.Compare(r.Hi) <= 0 }

func (r Range) String() string { return r.Lo.String() + " to " + r.Hi.String() }
