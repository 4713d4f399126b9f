package api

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
	Cause   string `json:"cause"`   // one word for programs, such as no_interest; docs/operations/players.md lists them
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
