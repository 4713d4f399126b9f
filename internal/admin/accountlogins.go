package admin

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func loginSubject() Subject {
	const staff = " An account with roles needs a developer."
	return Subject{Title: "Players' logins", Routes: []Route{
		{
			"POST", "/accounts/{account}/reset", api.RoleSupport,
			"Makes a code that sets a new password once." + staff, (*Server).issueResetCode,
		},
		{
			"POST", "/accounts/{account}/logins", api.RoleSupport,
			"Links an external login." + staff, (*Server).linkLogin,
		},
		{
			"DELETE", "/accounts/{account}/logins", api.RoleSupport,
			"Unlinks the login with `issuer` and `subject`." + staff, (*Server).unlinkLogin,
		},
	}}
}

var errLoginsOff = Errorf(http.StatusNotImplemented,
	"the game has neither linked logins nor reset codes: it needs auth.RegisterLogins and accounts.Config.Logins")

// loginsClass returns the class of the Logins UberDOG, or nil.
func loginsClass(schema *do.Schema) *do.Class {
	for _, b := range schema.UberDOGs() {
		if b.ID == auth.LoginsID() && b.Class == "Logins" {
			return schema.Class(b.Class)
		}
	}
	return nil
}

// callLogins makes a call of the game's Logins UberDOG.
func callLogins[Reply, Args any](r *Request, name string, args Args) (reply Reply, err error) {
	schema, err := r.server.Schema(r.Context())
	if err != nil {
		return reply, err
	}
	class := loginsClass(schema)
	if class == nil || class.FieldByName(name) == nil {
		return reply, errLoginsOff
	}

	f := class.FieldByName(name)
	in, err := fields.CodecOf(reflect.TypeFor[Args](), f.Type)
	if err != nil {
		return reply, err
	}
	out, err := fields.CodecOf(reflect.TypeFor[Reply](), f.Reply)
	if err != nil {
		return reply, err
	}

	result, err := r.callAccounts(auth.LoginsID(), class, name, in.Append(nil, unsafe.Pointer(&args)))
	if err != nil {
		return reply, err
	}
	_, err = out.Decode(unsafe.Pointer(&reply), result)
	return reply, err
}

// storedLogin is a row of the class AccountLogin.
type storedLogin struct {
	api.ExternalLogin
	account do.ID
}

// findLogins returns the rows with a value in a field. enabled is false in a game without such rows.
func (s *Server) findLogins(
	ctx context.Context, field string, value []byte,
) (all []storedLogin, enabled bool, err error) {
	schema, err := s.Schema(ctx)
	if err != nil {
		return nil, false, err
	}
	class := schema.Class("AccountLogin")
	if loginsClass(schema) == nil || class == nil || class.FieldByName(field) == nil {
		return nil, false, nil
	}

	answer, err := s.Bus.Ask(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBFind{Context: c, Class: class.Number(), Field: class.FieldByName(field).Number, Value: value}
	})
	if err != nil {
		return nil, true, fmt.Errorf("read logins: %w", unquoted(err))
	}

	if found, ok := answer.(*wire.DBFound); ok {
		for _, row := range found.Objects {
			login := api.ExternalLogin{
				Issuer:  column[string](class, &row, "Issuer"),
				Subject: column[string](class, &row, "Subject"),
				Linked:  column[time.Time](class, &row, "Linked"),
			}
			all = append(all, storedLogin{login, column[do.ID](class, &row, "Account")})
		}
	}
	return all, true, nil
}

// linkedAccount returns the account to which the login with a key is linked, or zero. That counts before an account
// which is named by the key.
func (s *Server) linkedAccount(ctx context.Context, key string) (do.ID, error) {
	if !strings.HasPrefix(key, "~") {
		return do.ID{}, nil
	}

	rows, _, err := s.findLogins(ctx, "Key", fields.AppendString(nil, key))
	if err != nil || len(rows) == 0 {
		return do.ID{}, err
	}
	return rows[0].account, nil
}

// loginsOf returns the external logins of an account, oldest first. It is nil in a game without the Logins UberDOG.
func (s *Server) loginsOf(ctx context.Context, a account) ([]api.ExternalLogin, error) {
	rows, enabled, err := s.findLogins(ctx, "Account", fields.AppendBin(nil, a.id[:]))
	if err != nil || !enabled {
		return nil, err
	}

	logins := []api.ExternalLogin{}
	for _, row := range rows {
		logins = append(logins, row.ExternalLogin)
	}

	// The first login has no row until it is used again.
	if issuer, subject, ok := accountrow.FirstLogin(a.key, a.Name); ok && a.Name != a.key {
		owner, err := s.linkedAccount(ctx, a.key)
		if err != nil {
			return nil, err
		}
		if owner.IsZero() {
			logins = append(logins, api.ExternalLogin{Issuer: issuer, Subject: subject, Linked: a.Created})
		}
	}

	slices.SortStableFunc(logins, func(x, y api.ExternalLogin) int { return x.Linked.Compare(y.Linked) })
	return logins, nil
}

// withLogins completes an account. Like its devices, its logins are hidden from viewers.
func (s *Server) withLogins(r *Request, a account) (api.Account, error) {
	shown := s.countSessions(r, a)
	if !r.Operator.Role.Includes(api.RoleModerator) {
		return shown, nil
	}

	var err error
	shown.Logins, err = s.loginsOf(r.Context(), a)
	return shown, err
}

// mayOpen checks that the operator may let somebody into an account. That hands out the account's roles, which only
// developers may give. The game checks staff again, since the roles may change meanwhile.
func (r *Request) mayOpen(a account) (staff bool, err error) {
	staff = r.Operator.Role.Includes(api.RoleDeveloper)
	if roles := accountrow.Privileges(a.Roles); len(roles) > 0 && !staff {
		return false, Errorf(http.StatusForbidden, "%s has roles in the game (%s), so this needs the role developer",
			a.Name, strings.Join(roles, ", "))
	}
	return staff, nil
}

func (s *Server) issueResetCode(r *Request) (any, error) {
	var asked api.NewResetCode
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}

	var life time.Duration
	if asked.For != "" {
		var err error
		life, err = when.Duration(asked.For)
		if err != nil || life <= 0 {
			return nil, Errorf(http.StatusBadRequest, "%.60q is not how long a code lasts: write 30m or 2d", asked.For)
		}
	}

	a, err := r.account(r.Param("account"))
	if err != nil {
		return nil, err
	}

	var code auth.ResetCode
	err = r.Audit(Change{Action: "account reset", Target: a.Name}.of(a.id), func(c *Change) error {
		staff, err := r.mayOpen(a)
		if err != nil {
			return err
		}

		code, err = callLogins[auth.ResetCode](r, "IssueCode", auth.CodeRequest{Account: a.id, For: life, Staff: staff})
		if err != nil {
			return err
		}
		c.New = map[string]time.Time{"expires": code.Expires.Truncate(time.Second)}
		return nil
	})
	return api.ResetCode{Name: a.Name, Code: code.Code, Expires: code.Expires}, err
}

func (s *Server) linkLogin(r *Request) (any, error) {
	var login api.ExternalLogin
	if err := r.Decode(&login); err != nil {
		return nil, err
	}

	// A space that was pasted along would make a login that nobody has.
	login = api.ExternalLogin{Issuer: strings.TrimSpace(login.Issuer), Subject: strings.TrimSpace(login.Subject)}
	for _, text := range []string{login.Issuer, login.Subject} {
		if text == "" || len(text) > 255 || strings.ContainsFunc(text, unicode.IsControl) {
			return nil, Errorf(http.StatusBadRequest, "issuer and subject have 1 to 255 bytes of text each")
		}
	}

	return s.changeLogin(r, "Attach", login, Change{Action: "account link", New: login}, func(a account) error {
		other, err := s.findAccount(r.Context(), accountrow.SubjectKey(login.Issuer, login.Subject))
		if err == nil && other.id != a.id { // the game refuses this, too, but names nobody
			return Errorf(http.StatusConflict, "this login belongs to %s (%s): unlink it there first",
				other.Name, other.ID)
		}
		return nil
	})
}

func (s *Server) unlinkLogin(r *Request) (any, error) {
	login := api.ExternalLogin{Issuer: r.Param("issuer"), Subject: r.Param("subject")}

	return s.changeLogin(r, "Detach", login, Change{Action: "account unlink", Old: login}, func(a account) error {
		logins, err := s.loginsOf(r.Context(), a)
		if err != nil {
			return err
		}
		if logins == nil {
			return errLoginsOff
		}

		for _, l := range logins {
			if l.Issuer == login.Issuer && l.Subject == login.Subject {
				return nil
			}
		}
		return Errorf(http.StatusNotFound, "%s has no login %.60q of %.60q", a.Name, login.Subject, login.Issuer)
	})
}

// changeLogin logs and makes a call for the request's account if check succeeds, and returns the account afterwards.
func (s *Server) changeLogin(
	r *Request, call string, login api.ExternalLogin, change Change, check func(account) error,
) (any, error) {
	a, err := r.account(r.Param("account"))
	if err != nil {
		return nil, err
	}

	change.Target = a.Name
	err = r.Audit(change.of(a.id), func(c *Change) error {
		staff, err := r.mayOpen(a)
		if err != nil {
			return err
		}
		if err := check(a); err != nil {
			return err
		}

		if c.Old != nil && a.key == accountrow.SubjectKey(login.Issuer, login.Subject) {
			c.New = map[string]string{"id": a.ID} // the account loses its name with this login
			if err := s.Database.Records().Adopt(r.Context(), a.entries()); err != nil {
				return err
			}
		}
		args := auth.LoginChange{Account: a.id, Issuer: login.Issuer, Subject: login.Subject, Staff: staff}
		_, err = callLogins[auth.LoginList](r, call, args)
		return err
	})
	if err != nil {
		return nil, err
	}

	a, err = s.loadAccount(r.Context(), a.id)
	if err != nil {
		return nil, fmt.Errorf("the change was made, but its result cannot be shown: %w", err)
	}
	s.names.put(a.ID, a.Name)
	return s.withLogins(r, a)
}
