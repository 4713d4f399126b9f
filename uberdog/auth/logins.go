package auth

import (
	"time"

	"github.com/otpd/otpd/do"
)

// LoginsNumber is the well-known id of the Logins UberDOG.
const LoginsNumber = 4668

// LoginsID is where the Logins UberDOG is.
func LoginsID() do.ID { return do.WellKnown(LoginsNumber) }

// RegisterLogins registers the Logins UberDOG and the class AccountLogin, in addition to [Register]. The class has a
// table, so a game that is already deployed needs a migration.
func RegisterLogins(r *do.Registry) error {
	if err := r.Class(AccountLogin{}); err != nil {
		return err
	}
	return r.UberDOG(LoginsID(), Logins{}, true)
}

// AccountLogin is the row that leads from an external login to its account. It is never activated.
type AccountLogin struct {
	do.Object
	Key     string    `do:"required,db,unique,max=24"` // a digest of issuer and subject
	Account do.ID     `do:"required,db,index"`
	Issuer  string    `do:"required,db,max=255"`
	Subject string    `do:"required,db,max=255"`
	Linked  time.Time `do:"required,db"`
}

// Logins manages the ways into an account: external logins, and codes that replace a forgotten password. The login
// itself is always a call of [Auth], whose codes of errors also apply here.
type Logins struct {
	do.Object
	// Nonce gives the session a nonce, which an ID token of OpenID Connect must contain. The empty secret makes a new
	// nonce. With the secret of an earlier answer, a new session gets that nonce again.
	Nonce do.Call[Resumption, Nonce] `do:"clsend,rate=5,secret"`

	// List returns the logins of the session's account.
	List do.Call[struct{}, LoginList] `do:"clsend,rate=5,secret"`
	// Link adds the login of a ticket to the session's account. If another account has that login, the game decides.
	// By default the call then fails with the code Unique.
	Link do.Call[LinkRequest, LoginList] `do:"clsend,rate=5,secret"`
	// Unlink removes a login from the session's account, unless it is the last way in.
	Unlink do.Call[UnlinkRequest, LoginList] `do:"clsend,rate=5,secret"`

	// ForgotPassword has the game send a reset code to the owner of the account with that name. The answer does not
	// tell whether there is such an account.
	ForgotPassword do.Call[string, struct{}] `do:"clsend,rate=5,max=255,secret"`
	// ResetPassword uses up a code, sets the password, and ends the account's tokens and sessions. It does not log in.
	ResetPassword do.Call[PasswordReset, struct{}] `do:"clsend,rate=5,secret"`

	// The remaining calls are only for processes of the cluster.

	// IssueCode returns a reset code, which replaces that of an earlier IssueCode.
	IssueCode do.Call[CodeRequest, ResetCode] `do:"ai,secret"`
	// Attach is Link without a ticket. It fails with the code Unique if another account has the login.
	Attach do.Call[LoginChange, LoginList] `do:"ai,secret"`
	// Detach removes a login, even the last one, and ends the account's sessions and tokens. A guest without another
	// login keeps its tokens.
	Detach do.Call[LoginChange, LoginList] `do:"ai,secret"`
}

// Nonce ties an ID token to the client that has asked for it.
type Nonce struct {
	Value  string // for the provider
	Secret string // stays with the client
}

// LoginList has the ways into an account, apart from its tokens.
type LoginList struct {
	Password bool
	External []ExternalLogin // oldest first
}

// ExternalLogin is a player's identity in another system.
type ExternalLogin struct {
	Issuer  string
	Subject string // the issuer's name for the player
	Linked  time.Time
}

// LinkRequest is the argument of Link.
type LinkRequest struct {
	Ticket   Ticket
	Password string `do:"maxlen=128"` // of the session's account, if it has one
	Choice   string `do:"max=64"`     // for the game, in case of a conflict
}

// UnlinkRequest is the argument of Unlink.
type UnlinkRequest struct {
	Issuer   string `do:"max=255"`
	Subject  string `do:"max=255"`
	Password string `do:"maxlen=128"` // of the session's account, if it has one
}

// LoginChange is the argument of Attach and Detach.
type LoginChange struct {
	Account do.ID
	Issuer  string `do:"max=255"`
	Subject string `do:"max=255"`
	Staff   bool   // the account may be one that has roles
}

// CodeRequest is the argument of IssueCode.
type CodeRequest struct {
	Account do.ID
	For     time.Duration // at most 7 days; 0: the game's default
	Staff   bool          // the account may be one that has roles
}

// ResetCode sets an account's password once. Keep it as secret as a password.
type ResetCode struct {
	Code    string // such as 7K2M-Q9XD-04TB-HWRE
	Expires time.Time
}

// PasswordReset is the argument of ResetPassword.
type PasswordReset struct {
	Name     string `do:"max=255"`
	Code     string `do:"max=128"`             // case, spaces and dashes do not matter
	Password string `do:"minlen=8,maxlen=128"` // the new one
}
