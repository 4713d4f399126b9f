package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Number is the well-known id of the Auth UberDOG.
const Number = 4670

// ID is where the Auth UberDOG is.
func ID() do.ID { return do.WellKnown(Number) }

// Register registers the Auth UberDOG and the class of accounts. Clients register both, too, so that their schema equals the
// cluster's, which saves a round trip when they connect.
func Register(r *do.Registry) error {
	if err := r.Class(Account{}); err != nil {
		return err
	}
	return r.UberDOG(ID(), Auth{}, true)
}

// Account is a player's account. It exists only in the database: it is never activated, and no client sees it.
type Account struct {
	do.Object
	Name    string    `do:"required,db,unique,max=24"` // in lower case, if that is a to z, 0 to 9, - and _; else a key made of it
	Hash    string    `do:"required,db,max=255"`       // of the password, in PHC form; empty: no password
	Created time.Time `do:"required,db"`
	Roles   []string  `do:"db,max=32"` // see RoleModerator; a game may add its own. One more entry has the end and reason of a ban

	Holder  do.ID         `do:"db"`         // the session that is logged in, zero for none
	Tokens  []StoredToken `do:"db,max=32"`  // for Resume and Guest
	Outside string        `do:"db,max=255"` // the name to show where Name is a key; for accounts of tickets with the issuer
}

// StoredToken is the part of a token that is stored. It cannot be used to log in.
type StoredToken struct {
	Sum     []byte `do:"maxlen=32"` // SHA-256 of its secret part
	Expires time.Time
	Device  string // its owner's name for it
}

// Roles that Auth itself knows. A game may use others.
const (
	RoleModerator = "moderator" // may kick players
	RoleAdmin     = "admin"     // may give and take roles, and kick anybody
	RoleBanned    = "banned"    // cannot log in; Ban gives it, and also ends the sessions
)

// Auth logs sessions in to accounts. Passwords are never stored, sent back or logged.
//
// A name has 2 to 24 letters and digits of any script, - and _, and begins with a letter. Case does not matter, nor how a
// keyboard composes letters (RFC 8265, UsernameCaseMapped). A name that looks like that of another account (UTS #39) is taken.
//
// Codes of errors, beyond those of every call: Value, the name is not allowed; Unique, the name is taken; Exists, the account is
// logged in elsewhere, and the newer login is refused; Denied, the name, password, token or ticket is wrong, or the session may
// not do this; Rate, too many attempts for this name or from this address; Overload, too many logins at once; Gone, the session
// has ended; Away, the issuer of the tickets cannot be reached. For Rate and Overload, and for NoAI, when no process serves Auth,
// [RetryAfter] returns when to try again. So it does for NotReady, if a login did not get its turn in time.
type Auth struct {
	do.Object
	// Register and Login are SignUp and SignIn for names of a to z, digits, - and _.
	Register do.Call[Credentials, Identity] `do:"clsend,rate=5"`
	Login    do.Call[Credentials, Identity] `do:"clsend,rate=5"`
	// ChangePassword changes the password of the session's account, and ends its tokens.
	ChangePassword do.Call[PasswordChange, Identity] `do:"clsend,rate=5"`

	// Waiting tells a session the place of its login in the queue.
	Waiting do.Event[Place] `do:"broadcast"`
	// Token makes a token for the session's account, with which another session can log in.
	Token do.Call[TokenRequest, Token] `do:"clsend,rate=1"`
	// Resume is Login by token. It costs no hash.
	Resume do.Call[Resumption, Identity] `do:"clsend,rate=5"`
	// Enter is Login by a ticket of another system. The first login makes the account.
	Enter do.Call[Ticket, Identity] `do:"clsend,rate=5"`
	// SetRoles replaces the roles of an account. Admins may, and processes of the cluster. An account that is
	// banned keeps the role banned: only Unban lifts a ban. If the call would change nothing else, a client gets
	// Conflict, and for a process a warning is logged.
	SetRoles do.Call[RoleChange, Identity] `do:"clsend,rate=5"`
	// Kick ends the sessions of an account, with reason 154. Moderators may, and processes of the cluster.
	Kick do.Call[KickRequest, Identity] `do:"clsend,rate=5"`
	// Revoke ends tokens of the session's account.
	Revoke do.Call[Revocation, Identity] `do:"clsend,rate=5"`

	// SignUp makes an account and logs in. In a guest's session it gives the guest's account a name and a password.
	// If its answer was lost, it can be repeated with the same name and password.
	SignUp do.Call[Login, Identity] `do:"clsend,rate=5"`
	// SignIn logs in. By default an account has one session: a login ends the older one, with reason 100.
	SignIn do.Call[Login, Identity] `do:"clsend,rate=5"`

	// Guest logs in without a name or a password. With a token it logs in to that token's account. It makes a new guest
	// account for the secret "", and for a token whose account is gone. Any other secret is refused with Denied. The
	// client keeps the token of the answer for its next login.
	Guest do.Call[Resumption, GuestLogin] `do:"clsend,rate=5"`

	// Notice is a message from an operator to one player or to all: see otpd say.
	Notice do.Event[string] `do:"broadcast,max=1000"`
	// Ban keeps an account from logging in, and ends its sessions with reason 154. The player is told why, and until when. It replaces an
	// earlier ban, unless that ends later: then a client gets Conflict, and for a process a warning is logged.
	// Moderators may call it, and processes of the cluster.
	Ban do.Call[BanRequest, Identity] `do:"clsend,rate=5"`
	// Unban lifts the ban of the account with that name, if it has one.
	Unban do.Call[string, Identity] `do:"clsend,rate=5,max=255"`

	// The remaining calls are only for processes of the cluster.

	// CreateAccount makes an account without logging in.
	CreateAccount do.Call[NewAccount, Identity] `do:"ai"`
	// SetPassword replaces an account's password without asking for the old one. It ends the account's tokens and sessions.
	SetPassword do.Call[Login, Identity] `do:"ai"`
	// Belongings returns the stored objects that DeleteAccount would delete with the account of that id.
	Belongings do.Call[do.ID, []do.ID] `do:"ai"`
	// DeleteAccount ends the sessions of the account with that id, and deletes its belongings and then the account. If it fails halfway,
	// the account is banned, and the call can be repeated. NotReady says that an OnBeforeErase has not run yet: the
	// deletion then goes on by itself, within an hour.
	DeleteAccount do.Call[do.ID, Identity] `do:"ai,timeout=1m"`
}

// BanRequest bans an account.
type BanRequest struct {
	Name   string        `do:"max=255"`
	Reason string        `do:"max=200"` // shown to the player
	For    time.Duration // 0: forever
}

// NewAccount is the argument of CreateAccount.
type NewAccount struct {
	Login Login
	Roles []string `do:"maxlen=16,pattern='[a-z][a-z0-9_-]{0,31}'"`
}

// GuestLogin is the answer of Guest.
type GuestLogin struct {
	Identity Identity
	Token    Token
}

// IsNew reports whether the account was made for this login, given the secret that was sent. Only then the answer has another one.
func (l GuestLogin) IsNew(sent string) bool { return l.Token.Secret != sent }

// GuestPrefix begins the name of every guest, as in guest#k3x9qa. No name that a player chooses can have it.
const GuestPrefix = "guest#"

// Login is the argument of SignUp and SignIn.
type Login struct {
	Name     string `do:"max=255"`
	Password string `do:"minlen=8,maxlen=128"` // bytes
}

// Credentials are the argument of Register and Login.
type Credentials struct {
	Name     string `do:"pattern='[A-Za-z][A-Za-z0-9_-]{2,23}'"`
	Password string `do:"minlen=8,maxlen=128"` // bytes
}

// PasswordChange asks for another password.
type PasswordChange struct {
	Old string `do:"maxlen=128"`
	New string `do:"minlen=8,maxlen=128"`
}

// Identity describes the account of a session.
type Identity struct {
	Account do.ID
	Name    string // in lower case
	Roles   []string
	Created time.Time
}

// Has reports whether the account has a role.
func (i Identity) Has(role string) bool { return slices.Contains(i.Roles, role) }

// IsGuest reports whether the account was made by Guest, and has not signed up yet.
func (i Identity) IsGuest() bool { return strings.HasPrefix(i.Name, GuestPrefix) }

// Place is a login's place in the queue.
type Place struct {
	Ahead uint32        // logins that are served first
	Wait  time.Duration // estimate of how long that takes
}

// TokenRequest asks for a token.
type TokenRequest struct {
	Device string `do:"max=64"` // a name for it, for its owner
}

// Token logs in without a password. Keep it as secret as a password.
type Token struct {
	Secret  string
	Expires time.Time // a guest's token works beyond it, for as long as the account is a guest
}

// Resumption is the argument of Resume and Guest.
type Resumption struct {
	Secret string `do:"max=128"`
}

// Revocation is the argument of Revoke.
type Revocation struct {
	Device string `do:"max=64"` // of the tokens to end; empty: all
}

// Ticket is another system's proof of who a client is: a platform's session ticket, or a signed token.
type Ticket struct {
	Issuer string `do:"max=32"` // the system that issued it, if a game uses several
	Text   string `do:"max=16384"`
}

// RoleChange replaces the roles of an account.
type RoleChange struct {
	Name  string   `do:"max=24"` // or the account's key, if the name is longer than 24 bytes: see Account
	Roles []string `do:"maxlen=16,pattern='[a-z][a-z0-9_-]{0,31}'"`
}

// KickRequest ends the sessions of an account.
type KickRequest struct {
	Name string `do:"max=24"`  // or the account's key, as for RoleChange
	Text string `do:"max=200"` // shown to the player
}

// retryText precedes the waiting time in the text of an error.
const retryText = "retry in "

// Busy refuses an attempt that may be repeated after wait, which clients get from RetryAfter.
func Busy(code wire.Code, why string, wait time.Duration) error {
	seconds := max(1, int64((wait+time.Second-1)/time.Second))
	return &wire.Error{Code: code, Text: fmt.Sprintf("%s, %s%ds", why, retryText, seconds)}
}

// RetryAfter returns how long to wait before repeating the attempt that err refused. ok is false for other errors.
func RetryAfter(err error) (wait time.Duration, ok bool) {
	var e *wire.Error
	if !errors.As(err, &e) {
		return 0, false
	}
	switch e.Code {
	case wire.CodeNoAI: // no process serves logins at the moment
		return time.Second, true
	case wire.CodeOverload, wire.CodeRate:
	case wire.CodeNotReady: // only a login that did not get its turn says when to try again
		if !strings.Contains(e.Text, retryText) {
			return 0, false
		}
	default:
		return 0, false
	}
	_, after, found := strings.Cut(e.Text, retryText)
	if !found {
		// This is the agent's own limit of calls, which allows more within a second.
		return time.Second, true
	}
	wait, err = time.ParseDuration(after)
	return wait, err == nil && wait > 0
}
