package api

import (
	"encoding/json"
	"time"

	"github.com/otpd/otpd/do"
)

// In these routes, {account} is the name or the id of an account. The status is 404 if there is no such account, 501 if the game has no
// accounts or is built with an otpd that lacks the call, and 503 if no AI process serves Auth. Reading needs no AI.

// AccountList answers GET /api/v1/accounts.
//
//	search  a part of the name of an account or of its character. A page may be short or empty although Next is
//	        set, and a later page may repeat an account that has several matches
//	after   Next of the page before
//	limit   default 100, at most 1000
type AccountList struct {
	Accounts []Account `json:"accounts"` // by name
	Next     string    `json:"next"`     // empty on the last page
	// Skipped has the classes of characters that were not searched, because the operator may not see whose they are.
	Skipped []string `json:"skipped,omitempty"`
}

// Account answers GET /api/v1/accounts/{account}, and the routes that change one. It has no secrets.
type Account struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	Created  time.Time `json:"created"`
	Roles    []string  `json:"roles"`    // without banned
	Password bool      `json:"password"` // it has one
	Devices  []Device  `json:"devices"`  // that have a valid token; none for viewers
	Ban      *Ban      `json:"ban,omitempty"`
	Sessions int       `json:"sessions"` // how many it has now
	Mute     *Mute     `json:"mute,omitempty"`
	// Character is the name of the character by which the account was found, if it was.
	Character string `json:"character,omitempty"`

	// Logins are its external logins, if the game has the Logins UberDOG. Lists leave them out, and viewers get none.
	Logins []ExternalLogin `json:"logins,omitempty"`

	Warning string `json:"warning,omitempty"` // the name that was asked for also leads to another player
}

// Device is the public part of a login token.
type Device struct {
	Name    string    `json:"name"`
	Expires time.Time `json:"expires"` // a guest's token works beyond it
}

// Ban keeps an account from logging in.
type Ban struct {
	Reason string     `json:"reason"`
	Until  *time.Time `json:"until,omitempty"` // nil: it does not end
}

// NewBan is the body of PUT /api/v1/accounts/{account}/ban, which also ends the account's sessions. DELETE lifts the ban.
type NewBan struct {
	Reason string `json:"reason"` // the player is told; 1 to 200 bytes
	For    string `json:"for"`    // such as 30m, 12h or 7d; or forever
}

// NewAccount is the body of POST /api/v1/accounts.
type NewAccount struct {
	Name     string   `json:"name"`
	Password string   `json:"password"`
	Roles    []string `json:"roles,omitempty"`
}

// RoleChange is the body of PATCH /api/v1/accounts/{account}/roles.
type RoleChange struct {
	Add    []string `json:"add,omitempty"`
	Remove []string `json:"remove,omitempty"`
}

// NewName is the body of PUT /api/v1/accounts/{account}/name.
type NewName struct {
	Name string `json:"name"`
}

// NewPassword is the body of PUT /api/v1/accounts/{account}/password, which also revokes the account's tokens and ends its sessions.
type NewPassword struct {
	Password string `json:"password"`
}

// AccountExport answers GET /api/v1/accounts/{account}/export: all that deleting the account would remove, without secrets.
type AccountExport struct {
	Exported time.Time        `json:"exported"`
	Account  Account          `json:"account"`
	Objects  []ExportedObject `json:"objects"`

	Messages []Message `json:"messages,omitempty"` // to the objects, and those that the player has caused

	Receipts []ExportedObject `json:"receipts,omitempty"` // of the player's payments; a restore ignores them

	Scores []Score `json:"scores,omitempty"` // on leaderboards; a restore ignores them

	SetAside []json.RawMessage `json:"set_aside,omitempty"` // each has object, class, field, why and value
	Ledger   []json.RawMessage `json:"ledger,omitempty"`    // each has time, kind, object, class and what has changed
	Stored   *StoredForm       `json:"stored,omitempty"`    // with ?stored=true
}

// ExportedObject is an object that belongs to an account.
type ExportedObject struct {
	ID     string                     `json:"id"`
	Class  string                     `json:"class"`
	Fields map[string]json.RawMessage `json:"fields"`

	Location string `json:"location,omitempty"` // PARENT/ZONE, if it is persistent

	Generated []do.Zone `json:"generated,omitempty"` // its zones for which OnZoneGenerate has run
}

// AccountDeletion answers DELETE /api/v1/accounts/{account}. With ?dry_run=true nothing is deleted. After an error the request can be
// repeated: the account is banned first, and deleted last.
type AccountDeletion struct {
	Account Account `json:"account"`
	Objects []Seen  `json:"objects"`
	Deleted bool    `json:"deleted"`

	Messages []Message `json:"messages,omitempty"` // to the objects. They are removed

	Scores int `json:"scores,omitempty"` // how many they have on leaderboards. These are removed

	Spared     []SparedObject `json:"spared"`
	References []Reference    `json:"references"` // only in a dry run
	Unsearched []string       `json:"unsearched"` // the classes that may have more references, and why

	KeptTexts []KeptText        `json:"kept_texts,omitempty"` // only in a dry run
	Progress  *DeletionProgress `json:"progress,omitempty"`

	// Seen is only in a dry run. With ?seen= and this code, the deletion is refused if the belongings are others.
	Seen string `json:"seen,omitempty"`
}

// AccountObjects answers GET /api/v1/accounts/{account}/objects: the account's belongings, also while its player is offline.
type AccountObjects struct {
	Objects []Seen `json:"objects"`
}

// Operator is a person or program that uses the API. It answers GET /me, POST /operators and PATCH /operators/{name}.
type Operator struct {
	Name    string    `json:"name"` // "(key)" with the data directory's key, "(link)" with the printed link's token
	Role    Role      `json:"role"`
	Created time.Time `json:"created,omitzero"`
}

// Operators answers GET /operators.
type Operators struct {
	Operators []Operator `json:"operators"`
}

// OperatorChange is the body of POST /operators, which needs all members, and of PATCH /operators/{name}, which keeps what is empty.
type OperatorChange struct {
	Name     string `json:"name,omitempty"`
	Role     Role   `json:"role,omitempty"`
	Password string `json:"password,omitempty"`
}

// Login is the body of POST /login.
type Login struct {
	Name     string `json:"name"`
	Password string `json:"password"`
}

// LoggedIn answers POST /login. Send the token as "Authorization: Bearer TOKEN" to any daemon. POST /logout ends it.
type LoggedIn struct {
	Token    string    `json:"token"`
	Expires  time.Time `json:"expires"`
	Operator Operator  `json:"operator"`
}

// AuditEntry is one change by an operator.
type AuditEntry struct {
	ID       do.ID           `json:"id"`
	Time     time.Time       `json:"time"`
	Operator string          `json:"operator"`
	Address  string          `json:"address"`       // where the request came from
	Action   string          `json:"action"`        // the words of the command: "object set", "account ban"
	Target   string          `json:"target"`        // an object's id, or an account's or operator's name
	Old      json.RawMessage `json:"old,omitempty"` // without secrets
	New      json.RawMessage `json:"new,omitempty"`
	Outcome  Outcome         `json:"outcome"`
	Error    string          `json:"error,omitempty"`

	Name string `json:"name,omitempty"` // with ?partial=true, the present name of a stored object that is the target
}

// Outcome says how a change ended.
type Outcome string

// The outcomes.
const (
	OutcomeDone    Outcome = "done"
	OutcomeRefused Outcome = "refused" // nothing was changed
	OutcomeUnknown Outcome = "unknown" // it is running, has failed halfway or got no answer, or the daemon died
)

// AuditLog answers GET /audit?operator=&action=&target=&after=&limit=, the newest entry first.
// With partial=true the first three match parts, in any case, and a page may be short or empty although Next is set.
type AuditLog struct {
	Entries []AuditEntry `json:"entries"`
	Next    string       `json:"next,omitempty"` // the value of after for the next page
}
