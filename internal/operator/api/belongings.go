package api

import (
	"encoding/json"
	"time"
)

// BelongingsTime is how long the export, deletion or restore of an account may take.
const BelongingsTime = 2 * time.Minute

// StoredForm is what an export needs to be restored exactly, and after the game's classes have changed.
type StoredForm struct {
	Step    int                      `json:"step"` // the last migration step that the values have been through
	Account ExportedObject           `json:"account"`
	Classes map[string]ExportedClass `json:"classes"`
	Omitted []OmittedRows            `json:"omitted,omitempty"`
}

// ExportedClass describes the objects of one class in an export.
type ExportedClass struct {
	Was        string                   `json:"was,omitempty"`
	Persistent bool                     `json:"persistent,omitempty"`
	Fields     map[string]ExportedField `json:"fields"`
}

// ExportedField describes the values of one field in an export.
type ExportedField struct {
	Type    string            `json:"type"`
	Was     map[string]string `json:"was,omitempty"`
	Default json.RawMessage   `json:"default,omitempty"` // what an object has whose row lacks a value
}

// OmittedRows are rows in a backup that point to the player. Only the game's code knows whether they are belongings.
type OmittedRows struct {
	Class string `json:"class"`
	Field string `json:"field"`
	Rows  int    `json:"rows"`
}

// SparedObject is inside of an object that is deleted with an account, and is not deleted itself.
type SparedObject struct {
	Object  ObjectRef `json:"object"`
	Account string    `json:"account"` // the name of its owner, or else the id
	To      string    `json:"to"`      // PARENT/ZONE, or empty for no location
}

// Reference names the rows of one class that stay, and point to a deleted player in the same way.
type Reference struct {
	Class   string      `json:"class"`
	Field   string      `json:"field"` // empty if they are located inside of a deleted object
	By      string      `json:"by"`    // "id" or "name"
	Rows    int         `json:"rows"`
	Objects []ObjectRef `json:"objects"` // the first 100
}

// RestoreRequest is the body of POST /api/v1/accounts/{account}/restore. The account need not exist any more.
type RestoreRequest struct {
	RestoreOptions
	From   AccountExport `json:"from"`
	DryRun bool          `json:"dry_run,omitempty"`
	Seen   string        `json:"seen,omitempty"` // of the dry run. The restore is refused if it would do something else
}

// RestoreOptions are the operator's decisions about a restore.
type RestoreOptions struct {
	Reclaim     bool     `json:"reclaim,omitempty"`      // take back the objects that others have now
	RemoveNewer bool     `json:"remove_newer,omitempty"` // delete the belongings that the source does not have
	KeepLogins  bool     `json:"keep_logins,omitempty"`  // leave password, tokens and linked logins as they are
	Force       bool     `json:"force,omitempty"`        // go on in spite of the warnings
	Rename      string   `json:"rename,omitempty"`       // another name for the account
	Skip        []string `json:"skip,omitempty"`         // ids and classes to leave alone
	Set         []string `json:"set,omitempty"`          // ID.FIELD=VALUE, instead of the source's value
}

// Restoration answers a RestoreRequest. Obstacles, and warnings without Force, refuse all but a dry run.
type Restoration struct {
	ID        string           `json:"id"`
	Name      string           `json:"name"`
	Deleted   bool             `json:"deleted"` // the account itself comes back
	Logins    string           `json:"logins"`  // what becomes of its password and tokens
	Objects   []RestoredObject `json:"objects"` // without those that are the same as in the source
	Same      int              `json:"same"`
	Sums      []SumChange      `json:"sums"`
	Notes     []string         `json:"notes"`
	Warnings  []string         `json:"warnings"`
	Obstacles []string         `json:"obstacles"`
	Restored  bool             `json:"restored"`

	Messages []RestoredMessage `json:"messages,omitempty"`
	Seen     string            `json:"seen,omitempty"` // in the dry run for an account: see RestoreRequest
}

// RestoredObject says what a restore does to an object.
type RestoredObject struct {
	Object  ObjectRef       `json:"object"`
	Fate    Fate            `json:"fate"`
	Why     string          `json:"why,omitempty"`
	Changes []RestoredValue `json:"changes,omitempty"` // never of secret fields
}

// RestoredValue is a change of a field, or of the location.
type RestoredValue struct {
	Field string          `json:"field"`
	Old   json.RawMessage `json:"old,omitempty"`
	New   json.RawMessage `json:"new,omitempty"`

	Entries []RestoredEntry `json:"entries,omitempty"` // in which Old and New differ, if they have any
}

// RestoredEntry is a change inside of a map, a list or a struct.
type RestoredEntry struct {
	Path string          `json:"path"` // begins with the field: Bag.sword, Slots[3]
	Old  json.RawMessage `json:"old,omitempty"`
	New  json.RawMessage `json:"new,omitempty"`
}

// SumChange is what a restore adds to one of the setting sums.
type SumChange struct {
	Name  string  `json:"name"`
	Adds  float64 `json:"adds"`
	Error string  `json:"error,omitempty"` // why that is not known
}

// Fate is what a restore does to an object.
type Fate string

// The fates. The last four leave the object as it is.
const (
	FateCreated   Fate = "created"
	FateChanged   Fate = "changed"
	FateReclaimed Fate = "reclaimed"
	FateRemoved   Fate = "removed"
	FateSame      Fate = "same"
	FateElsewhere Fate = "elsewhere" // it is not the player's any more
	FateNewer     Fate = "newer"     // the source does not have it
	FateSkipped   Fate = "skipped"
)
