package api

import "time"

// Wherever a route takes a player, that is the name or id of an account or a character, or the id of a session.

// SessionList answers GET /api/v1/sessions.
//
//	search  a part of an account's name, an address, a daemon's name, or an id of a session, an account or an owned object
//	player  only the sessions of this player
//	sort    name, age (the default: newest first), out, in, backlog, rtt or sees; numbers descend
//	limit   at most so many; default 100, at most 10000
//	offset  skips so many
type SessionList struct {
	Online   int       `json:"online"`  // sessions of all daemons that answered
	Matched  int       `json:"matched"` // those that fit the search, before limit and offset
	Sessions []Session `json:"sessions"`
	Silent   []Silent  `json:"silent"` // daemons that did not answer
}

// Session is one client.
type Session struct {
	ID      string    `json:"id"`
	Account string    `json:"account"` // id; empty before the login
	Name    string    `json:"name"`    // of the account; empty if it has none, or the database does not answer
	Daemon  string    `json:"daemon"`
	State   string    `json:"state"`   // new, anonymous, playing, paused (the client does not read) or away (it has no connection)
	Carrier string    `json:"carrier"` // quic, webtransport, websocket, tcp or tls
	Address string    `json:"address"` // host:port
	Since   time.Time `json:"since"`   // when it came to this daemon

	RTT       float64 `json:"rtt_ms"`    // round trip of the connection; 0: unknown
	Silent    float64 `json:"silent_ms"` // since the client last sent anything
	Backlog   int     `json:"backlog"`   // bytes that wait to be written
	BytesIn   int64   `json:"bytes_in"`
	BytesOut  int64   `json:"bytes_out"`
	InRate    float64 `json:"in_rate"`  // bytes per second: of the last seconds if the list is polled, else since the session began
	OutRate   float64 `json:"out_rate"` // the same
	Missed    int64   `json:"missed"`   // events that it did not get while it was paused
	Sees      int     `json:"sees"`     // objects that it sees or owns
	Zones     int     `json:"zones"`    // that its interests cover
	OldSchema bool    `json:"old_schema"`

	Budget       int     `json:"budget"`        // bytes per second beyond which latest values wait; 0: no limit
	SlowLink     bool    `json:"slow_link"`     // the budget is what its link carries
	ReducedZones int     `json:"reduced_zones"` // that are sent less often because of their distance
	WaitingZones int     `json:"waiting_zones"` // whose newest latest values it has not been sent
	Lag          float64 `json:"lag_ms"`        // how long the oldest of these has waited

	Owns      []Seen `json:"owns"` // the first 8, in the order in which it got them
	OwnsCount int    `json:"owns_count"`
}

// Seen is an object as an agent knows it.
type Seen struct {
	ID     string `json:"id"`
	Class  string `json:"class"`
	Name   string `json:"name,omitempty"` // its field Name, if the route looks that up
	Parent string `json:"parent"`         // empty: it has no location
	Zone   uint32 `json:"zone"`
}

// SessionEnds answers GET /api/v1/sessions/ended, with the parameters player and limit. Each agent remembers its last 1024.
type SessionEnds struct {
	Ends   []SessionEnd `json:"ends"` // newest first
	Silent []Silent     `json:"silent"`
}

// SessionEnd says how a session ended.
type SessionEnd struct {
	ID      string    `json:"id"`
	Account string    `json:"account"`
	Name    string    `json:"name"`
	Daemon  string    `json:"daemon"`
	Carrier string    `json:"carrier"`
	Address string    `json:"address"`
	Since   time.Time `json:"since"`
	At      time.Time `json:"at"`
	Reason  int       `json:"reason"` // what the client was told; 0: it left, or its connection was lost
	Cause   string    `json:"cause"`  // the reason in one word, such as Kicked; Left for 0
	Text    string    `json:"text"`
}

// Say is the body of POST /api/v1/say, which sends the event Notice. The answer is Reached.
type Say struct {
	Player string `json:"player,omitempty"` // empty: all who are connected
	Text   string `json:"text"`
}

// Kick is the body of POST /api/v1/kick, which ends a player's sessions with reason 154. The answer is Reached.
type Kick struct {
	Player string `json:"player"`
	Text   string `json:"text,omitempty"` // shown to the player
}

// Reached says whom Say or Kick has reached.
type Reached struct {
	Sessions int      `json:"sessions"`
	Event    string   `json:"event,omitempty"` // for Say: the event that was sent, such as Auth.Notice
	Silent   []Silent `json:"silent"`
}

// Eyes answers GET /api/v1/sessions/{player}/eyes: the world as one session sees it. Of several sessions it takes the newest.
// The status is 404 if the player is not online.
type Eyes struct {
	Session   Session    `json:"session"`
	Interests []Interest `json:"interests"`
	Zones     []OpenZone `json:"zones"`
	Objects   []Sighted  `json:"objects"`
}

// Interest is a reason why a session sees zones.
type Interest struct {
	Handle  int      `json:"handle"`
	Kind    string   `json:"kind"`              // zones, follow (around an owned object) or auto (the auto zones of an object in view)
	By      string   `json:"by"`                // client or server
	Parent  string   `json:"parent,omitempty"`  // for zones and auto
	Zones   []uint32 `json:"zones,omitempty"`   // the same
	Follows string   `json:"follows,omitempty"` // for follow: the object
	Opening bool     `json:"opening"`           // it is not done yet
	Text    string   `json:"text"`              // all this in words
}

// OpenZone is a location that a session's interests cover.
type OpenZone struct {
	Parent    string `json:"parent"`
	Zone      uint32 `json:"zone"`
	Interests []int  `json:"interests"` // handles
	State     string `json:"state"`     // open, opening, late (the opening timed out) or absent (the parent does not exist)
}

// Sighted is an object that a client has.
type Sighted struct {
	Seen
	InView   bool `json:"in_view"`
	Owned    bool `json:"owned,omitempty"`
	Watched  bool `json:"watched,omitempty"`  // a watch field of an owned object names it
	Declared bool `json:"declared,omitempty"` // an AI has declared it: the client has its id and class
}

// Viewers answers GET /api/v1/objects/{id}/viewers: who sees an object. The parameter limit is as for SessionList.
type Viewers struct {
	Count   int      `json:"count"`
	Viewers []Viewer `json:"viewers"` // the owner first, then by name
	Silent  []Silent `json:"silent"`
}

// Viewer is a session that sees or owns an object.
type Viewer struct {
	Session   string     `json:"session"`
	Account   string     `json:"account"`
	Name      string     `json:"name"`
	Daemon    string     `json:"daemon"`
	Owned     bool       `json:"owned"`
	Watched   bool       `json:"watched"`
	Interests []Interest `json:"interests"` // those that cover the object's location
	Text      string     `json:"text"`      // why it sees the object, in a few words
}

// Why answers GET /api/v1/why?player=PLAYER&object=ID: why a player sees an object, or does not. A player who is offline and an object that
// does not exist are answers, not errors.
type Why struct {
	Sees    bool   `json:"sees"`
	Cause   string `json:"cause"`   // one word for programs, such as no_interest; docs/operations/console.md lists them
	Verdict string `json:"verdict"` // one sentence
	// Because has the facts that lead to the verdict, and Fix what a programmer can do about it. Each entry is a sentence.
	Because []string `json:"because"`
	Fix     []string `json:"fix"`

	Object    *Seen      `json:"object,omitempty"`  // nil if there is none
	Session   *Session   `json:"session,omitempty"` // nil if the player is offline. Of several sessions, one that sees the object
	Interests []Interest `json:"interests"`         // all of the session
	Fields    []WhyField `json:"fields"`            // if the player sees the object
	Silent    []Silent   `json:"silent"`
}

// WhyField says what a client gets of one field.
type WhyField struct {
	Name     string `json:"name"`
	Keywords string `json:"keywords"`
	Gets     string `json:"gets"`          // all, first (the value when the object enters, but no changes), changes (but no value then) or nothing
	Why      string `json:"why,omitempty"` // unless it gets all
}
