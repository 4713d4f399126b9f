package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// LoginsConfig says how the Logins UberDOG is served. The zero value issues nonces, and honors the links that exist.
type LoginsConfig struct {
	// Linking lets players and operators link and unlink external logins. An account that was created by a ticket can
	// then also get a name and a password, by SignUp.
	Linking bool

	// Conflict decides whether a login moves to the caller's account from another one. It runs as a handler and may
	// wait. It can run again for the same call, and the move may still fail. Its error is passed to the player.
	// nil: logins never move.
	Conflict func(ctx context.Context, c Conflict) (move bool, err error)

	// ResetCodes enables codes that replace a forgotten password.
	ResetCodes bool
	CodeLife   time.Duration // how long a code is valid, up to 7 days; 0: 1 hour

	// SendCode delivers the code that a player has asked for, to an address that the game has verified. It runs as a
	// handler of its own: use Offload to talk to a mail server. Its error is logged. nil: ForgotPassword is refused.
	SendCode func(ctx context.Context, to auth.Identity, code auth.ResetCode) error
}

// Conflict is a player's attempt to link a login that another account has. The player has proved to own both accounts.
type Conflict struct {
	Login   Subject
	Account auth.Identity // of the calling session
	Other   auth.Identity // has the login now. It keeps its objects, its tokens and its other logins
	Choice  string        // from the request, such as the player's answer to a question
}

func (c *LoginsConfig) validate(noPasswords bool) error {
	var fault string
	switch {
	case c == nil:
		return nil
	case c.Conflict != nil && !c.Linking:
		fault = "Logins.Conflict needs Logins.Linking"
	case c.SendCode != nil && !c.ResetCodes:
		fault = "Logins.SendCode needs Logins.ResetCodes"
	case c.ResetCodes && noPasswords:
		fault = "Logins.ResetCodes cannot be combined with NoPasswords"
	case c.CodeLife < 0 || c.CodeLife > maxCodeLife:
		fault = fmt.Sprintf("Logins.CodeLife is %v, and must be between 0 and 7 days", c.CodeLife)
	default:
		return nil
	}
	return fmt.Errorf("accounts: %w: %s", ErrConfig, fault)
}

// loginsUD answers the calls of the Logins UberDOG. Its owner is the repository's loop.
type loginsUD struct {
	auth.Logins
	cfg      LoginsConfig // with defaults
	accounts *service
	rows     *loginRows
	repo     *ai.Repository
}

// RegisterLogins registers the behavior that serves Logins. Its classes are registered by auth.RegisterLogins.
func RegisterLogins(r *do.Registry) error { return r.Behave(func() *loginsUD { return &loginsUD{} }) }

// serveLogins serves the Logins UberDOG, if the configuration asks for it.
func (s *service) serveLogins(r *ai.Repository) error {
	if s.cfg.Logins == nil {
		return nil
	}

	s.logins = &loginsUD{cfg: *s.cfg.Logins, accounts: s, rows: &loginRows{repo: r, accounts: s}, repo: r}
	s.logins.cfg.CodeLife = cmp.Or(s.logins.cfg.CodeLife, time.Hour)

	if err := uberdog.Serve(r, auth.LoginsID(), s.logins); err != nil {
		return fmt.Errorf("accounts: Config.Logins needs auth.RegisterLogins and accounts.RegisterLogins: %w", err)
	}
	return nil
}

// checkStaff refuses an account with roles, unless the request allows one. Whoever can change the logins of an account
// can use its roles.
func checkStaff(a *account, allowed bool) error {
	if !allowed && len(accountrow.Privileges(a.roles)) > 0 {
		return refused(wire.CodeDenied, "the account has roles, and the request does not set Staff")
	}
	return nil
}

// isMissing reports whether an account could not be loaded because there is none with that id or name.
func isMissing(err error) bool {
	return errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeNoClass)
}
