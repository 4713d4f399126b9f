package accounts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// A reset code has 80 random bits. Its sum is an entry of Account.Tokens, so one compare-and-set uses it up and sets
// the password, and whatever ends all tokens ends the code. The sum is shorter than a token's, so neither can be taken
// for the other.
const (
	codeBytes    = 10
	codeSumBytes = 24
	codeAlphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ" // Crockford's base 32
	maxCodeLife  = 7 * 24 * time.Hour

	// sendInterval is the least time between two codes that are sent to one account.
	sendInterval = 5 * time.Minute
)

// An account has one code of each kind, so a stranger's ForgotPassword cannot cancel what support has handed out.
const (
	issuedCode = "reset code (issued)"
	sentCode   = "reset code (sent)"
)

var errSentRecently = errors.New("a code was sent recently")

func errNoCodes() error {
	return refused(wire.CodeDenied, "reset codes are disabled: the game does not set accounts.LoginsConfig.ResetCodes")
}

func wrongCode() error {
	return refused(wire.CodeDenied, "the name or the code is wrong, or the code was used or has expired")
}

func isCode(t auth.StoredToken) bool { return len(t.Sum) == codeSumBytes }

// codeSum covers the account's roles, too: a code for a player must not open the admin that the player becomes.
func codeSum(a *account, typed string) []byte {
	code := strings.Map(func(r rune) rune {
		switch {
		case r == 'O':
			return '0'
		case r == 'I' || r == 'L':
			return '1'
		case unicode.IsLetter(r) || unicode.IsDigit(r):
			return r
		}
		return -1
	}, strings.ToUpper(typed))

	sum := sha256.Sum256(fmt.Appendf(nil, "reset %s %q %q", a.id, code, distinct(accountrow.Privileges(a.roles))))
	return sum[:codeSumBytes]
}

func (s *service) hasCode(a *account, typed string) bool {
	sum := codeSum(a, typed)
	return slices.ContainsFunc(a.tokens, func(t auth.StoredToken) bool {
		return subtle.ConstantTimeCompare(t.Sum, sum) == 1 && t.Expires.After(s.now())
	})
}

// storeCode replaces an account's code of one kind. check sees the version of the account that is written.
func (s *service) storeCode(
	ctx context.Context, a *account, kind string, life time.Duration, check func() error,
) (auth.ResetCode, error) {
	random, err := s.hasher.bytes(codeBytes)
	if err != nil {
		return auth.ResetCode{}, err
	}
	text := base32.NewEncoding(codeAlphabet).EncodeToString(random)
	code := auth.ResetCode{
		Code:    strings.Join([]string{text[:4], text[4:8], text[8:12], text[12:]}, "-"),
		Expires: s.stamp().Add(life),
	}

	err = s.update(ctx, a, func() error {
		if err := check(); err != nil {
			return err
		}

		a.tokens = slices.DeleteFunc(slices.Clone(a.tokens), func(t auth.StoredToken) bool {
			return isCode(t) && t.Device == kind
		})
		a.tokens = append(a.tokens, auth.StoredToken{Sum: codeSum(a, code.Code), Expires: code.Expires, Device: kind})
		return nil
	})
	if err != nil {
		return auth.ResetCode{}, fmt.Errorf("accounts: reset code for %s: %w", a.id, err)
	}
	return code, nil
}

// OnIssueCode returns a reset code to a process.
func (u *loginsUD) OnIssueCode(ctx context.Context, r auth.CodeRequest) (auth.ResetCode, error) {
	if !u.cfg.ResetCodes {
		return auth.ResetCode{}, errNoCodes()
	}
	if r.For < 0 || r.For > maxCodeLife {
		return auth.ResetCode{}, refused(wire.CodeValue, "a reset code can be valid for up to 7 days")
	}

	a, err := u.accounts.store.byID(ctx, r.Account)
	if err != nil {
		return auth.ResetCode{}, fmt.Errorf("accounts: load %s: %w", r.Account, err)
	}
	if a.hash == "" {
		return auth.ResetCode{}, refused(wire.CodeDenied, "this account has no password: link a login to it instead")
	}

	life := cmp.Or(r.For, u.cfg.CodeLife)
	return u.accounts.storeCode(ctx, a, issuedCode, life, func() error { return checkStaff(a, r.Staff) })
}

// OnForgotPassword answers before it looks for the account, so that not even its speed tells anything.
func (u *loginsUD) OnForgotPassword(ctx context.Context, name string) (struct{}, error) {
	s := u.accounts
	if u.cfg.SendCode == nil {
		return struct{}{}, refused(wire.CodeDenied, "this game sends no reset codes: ask its support")
	}
	if _, err := s.countCaller(ctx); err != nil {
		return struct{}{}, err
	}

	s.afterAnswer(func(ctx context.Context) {
		if err := u.sendCode(ctx, name); err != nil {
			s.log.Warn("accounts: could not send a reset code", "err", err)
		}
	})
	return struct{}{}, nil
}

// countCaller is countAddress for a call that processes can make, too, as for a form on the game's web site.
func (s *service) countCaller(ctx context.Context) (network string, err error) {
	from := s.caller(ctx).Channel
	if from.Kind != do.KindSession {
		return "", nil
	}
	return s.countAddress(ctx, from)
}

func (u *loginsUD) sendCode(ctx context.Context, name string) error {
	s := u.accounts
	a, err := s.accountByName(ctx, name)
	if isMissing(err) {
		return nil
	}
	if err != nil || a.hash == "" {
		return err
	}

	// The row has the time of the last code, so this limit holds for all processes together.
	code, err := s.storeCode(ctx, a, sentCode, u.cfg.CodeLife, func() error {
		for _, t := range a.tokens {
			age := s.now().Sub(t.Expires.Add(-u.cfg.CodeLife))
			if isCode(t) && t.Device == sentCode && age.Abs() < sendInterval {
				return errSentRecently
			}
		}
		return nil
	})
	if errors.Is(err, errSentRecently) {
		return nil
	}
	if err != nil {
		return err
	}

	if err := u.cfg.SendCode(ctx, a.identity(), code); err != nil {
		return fmt.Errorf("account %s: %w", a.id, redact(err, code.Code))
	}
	return nil
}

// OnResetPassword sets a password by a code. Attempts are not limited by name: a code cannot be guessed, and a player
// who has forgotten the password has often used those attempts up.
func (u *loginsUD) OnResetPassword(ctx context.Context, r auth.PasswordReset) (struct{}, error) {
	s := u.accounts
	if !u.cfg.ResetCodes {
		return struct{}{}, errNoCodes()
	}
	network, err := s.countCaller(ctx)
	if err != nil {
		return struct{}{}, err
	}

	a, err := s.accountByName(ctx, r.Name)
	if err != nil && !isMissing(err) {
		return struct{}{}, err
	}
	if err != nil || !s.hasCode(a, r.Code) {
		s.counts.denied.Add(1)
		return struct{}{}, wrongCode()
	}

	caller := s.caller(ctx)
	var hash string
	if err := s.hash(ctx, caller.Channel, r.Password, &hash); err != nil {
		return struct{}{}, err
	}

	err = s.update(ctx, a, func() error {
		if !s.hasCode(a, r.Code) {
			return wrongCode()
		}
		a.hash = hash
		a.tokens = nil
		return nil
	})
	if err != nil {
		return struct{}{}, fmt.Errorf("accounts: reset the password of %s: %w", a.id, err)
	}

	s.names.Reset(a.name)
	s.addresses.GiveBack(network)
	s.log.Info("accounts: a password was reset by a code", "do", a.id)

	if caller.Account != a.id {
		return struct{}{}, s.kick(a, passwordChanged)
	}

	// The caller's own session ends, too, and should get its answer first.
	s.afterAnswer(func(context.Context) {
		if err := s.kick(a, passwordChanged); err != nil {
			s.log.Warn("accounts: could not end the sessions after a reset", "do", a.id, "err", err)
		}
	})
	return struct{}{}, nil
}

// passwordChanged is what the sessions are told that a new password ends.
const passwordChanged = "the account's password was changed"
