package api

import "github.com/otpd/otpd/do"

// AddRequest asks for an addition to one object, or to those of a class.
type AddRequest struct {
	Once   string   `json:"once"` // the name of the addition. No object gets two with the same name
	Add    []string `json:"add"`  // such as Gold=100 or Bag.crown=1
	DryRun bool     `json:"dry_run,omitempty"`

	// These are only for many objects, and are the parameters of a search.
	Class string `json:"class,omitempty"`
	Zone  string `json:"zone,omitempty"`
	Field string `json:"field,omitempty"`
	Value string `json:"value,omitempty"`
	After string `json:"after,omitempty"`
}

// AddCounts says what an addition has done to how many objects.
type AddCounts struct {
	Added   int `json:"added"`
	Had     int `json:"had"`      // they got it earlier, or from another operator
	AtLimit int `json:"at_limit"` // a field cannot take it
	Failed  int `json:"failed"`   // another attempt may succeed
}

// Count adds other counts to c.
func (c *AddCounts) Count(other AddCounts) {
	c.Added += other.Added
	c.Had += other.Had
	c.AtLimit += other.AtLimit
	c.Failed += other.Failed
}

// AddedToMany is the result of one step of an addition to a class.
type AddedToMany struct {
	AddCounts
	LeftOut []LeftOut `json:"left_out"`       // the objects that are at a limit, or have failed
	Next    string    `json:"next,omitempty"` // After for the next step; empty after the last
	DryRun  bool      `json:"dry_run,omitempty"`
}

// LeftOut is an object that has not got an addition.
type LeftOut struct {
	ObjectRef
	Reason string `json:"reason"`
}

// AddedToOne is the result of an addition to one object.
type AddedToOne struct {
	Object  ObjectRef `json:"object"`
	Had     bool      `json:"had"`     // it got the addition earlier, and is unchanged
	Changes []string  `json:"changes"` // such as "Gold: 10 -> 110"
	DryRun  bool      `json:"dry_run,omitempty"`
}

// ObjectDeletion is an object that is deleted, with what is below it.
type ObjectDeletion struct {
	Object  ObjectRef `json:"object"`
	Owned   bool      `json:"owned"` // a session owns it, and may end with it
	Below   []Below   `json:"below"` // parents come before their children
	More    bool      `json:"more"`  // Below is incomplete
	Deleted bool      `json:"deleted"`
}

// Below is an object at any depth below one that is deleted.
type Below struct {
	ObjectRef
	Parent do.ID `json:"parent"`
	Kept   bool  `json:"kept"` // it only leaves memory, and its row stays
}
