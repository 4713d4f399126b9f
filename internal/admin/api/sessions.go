package api

import "time"

// Wherever a route takes a player, that is the name of an account, the id of an account, or the id of a session.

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
