package accounts

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
)

func (s *Service) loginSubject() admin.Subject {
	const staff = " An account with roles needs a developer."
	return admin.Subject{Title: "Players' logins", Routes: []admin.Route{
		{
			Method: "POST", Path: "/accounts/{account}/reset", Role: api.RoleSupport, Handle: s.issueResetCode,
			Summary: "Makes a code that sets a new password once." + staff,
		},
		{
			Method: "POST", Path: "/accounts/{account}/logins", Role: api.RoleSupport, Handle: s.linkLogin,
			Summary: "Links an external login." + staff,
		},
		{
			Method: "DELETE", Path: "/accounts/{account}/logins", Role: api.RoleSupport, Handle: s.unlinkLogin,
			Summary: "Unlinks the login with `issuer` and `subject`. Takes `seen`." + staff,
		},
	}}
}

var errLoginsOff = admin.Errorf(http.StatusNotImplemented,
	"the game has neither linked logins nor reset codes: it needs auth.RegisterLogins and accounts.Config.Logins")

// callLogins makes a call of the game's Logins UberDOG.
func callLogins[Reply, Args any](r *admin.Request, name string, args Args) (reply Reply, err error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return reply, err
	}
	class := admin.LoginsClass(schema)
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

	result, err := callAccounts(r, auth.LoginsID(), class, name, in.Append(nil, unsafe.Pointer(&args)))
	if err != nil {
		return reply, err
	}
	_, err = out.Decode(unsafe.Pointer(&reply), result)
	return reply, err
}

// loginsOf returns the external logins of an account, oldest first. It is nil in a game without the Logins UberDOG.
func (s *Service) loginsOf(ctx context.Context, a admin.Account) ([]api.ExternalLogin, error) {
	rows, enabled, err := s.FindLogins(ctx, "Account", fields.AppendBin(nil, a.DoID[:]))
	if err != nil || !enabled {
		return nil, err
	}

	logins := []api.ExternalLogin{}
	for _, row := range rows {
		logins = append(logins, row.ExternalLogin)
	}

	// The first login has no row until it is used again.
	if issuer, subject, ok := accountrow.FirstLogin(a.Key, a.Name); ok && a.Name != a.Key {
		owner, err := s.LinkedAccount(ctx, a.Key)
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
func (s *Service) withLogins(r *admin.Request, a admin.Account) (api.Account, error) {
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
func mayOpen(r *admin.Request, a admin.Account) (staff bool, err error) {
	staff = r.Operator.Role.Includes(api.RoleDeveloper)
	if roles := accountrow.Privileges(a.Roles); len(roles) > 0 && !staff {
		return false, admin.Errorf(http.StatusForbidden,
			"%s has roles in the game (%s), so this needs the role developer",
			a.Name, strings.Join(roles, ", "))
	}
	return staff, nil
}

func (s *Service) issueResetCode(r *admin.Request) (any, error) {
	var asked api.NewResetCode
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}

	var life time.Duration
	if asked.For != "" {
		var err error
		life, err = when.Duration(asked.For)
		if err != nil || life <= 0 {
			return nil, admin.Errorf(http.StatusBadRequest,
				"%.60q is not how long a code lasts: write 30m or 2d", asked.For)
		}
	}

	a, err := r.Account(r.Param("account"))
	if err != nil {
		return nil, err
	}

	var code auth.ResetCode
	err = r.Audit(admin.Change{Action: "account reset", Target: a.Name}.Of(a.DoID), func(c *admin.Change) error {
		staff, err := mayOpen(r, a)
		if err != nil {
			return err
		}

		code, err = callLogins[auth.ResetCode](r, "IssueCode", auth.CodeRequest{
			Account: a.DoID, For: life, Staff: staff,
		})
		if err != nil {
			return err
		}
		c.New = map[string]time.Time{"expires": code.Expires.Truncate(time.Second)}
		return nil
	})
	return api.ResetCode{Name: a.Name, Code: code.Code, Expires: code.Expires}, err
}

func (s *Service) linkLogin(r *admin.Request) (any, error) {
	var login api.ExternalLogin
	if err := r.Decode(&login); err != nil {
		return nil, err
	}

	// A space that was pasted along would make a login that nobody has.
	login = api.ExternalLogin{Issuer: strings.TrimSpace(login.Issuer), Subject: strings.TrimSpace(login.Subject)}
	for _, text := range []string{login.Issuer, login.Subject} {
		if text == "" || len(text) > 255 || strings.ContainsFunc(text, unicode.IsControl) {
			return nil, admin.Errorf(http.StatusBadRequest, "issuer and subject have 1 to 255 bytes of text each")
		}
	}

	change := admin.Change{Action: "account link", New: login}
	return s.changeLogin(r, "Attach", login, change, func(a admin.Account) error {
		other, err := s.FindAccount(r.Context(), accountrow.SubjectKey(login.Issuer, login.Subject))
		if err == nil && other.DoID != a.DoID { // the game refuses this, too, but names nobody
			return admin.Errorf(http.StatusConflict, "this login belongs to %s (%s): unlink it there first",
				other.Name, other.ID)
		}
		return nil
	})
}

func (s *Service) unlinkLogin(r *admin.Request) (any, error) {
	login := api.ExternalLogin{Issuer: r.Param("issuer"), Subject: r.Param("subject")}

	change := admin.Change{Action: "account unlink", Old: login}
	return s.changeLogin(r, "Detach", login, change, func(a admin.Account) error {
		logins, err := s.loginsOf(r.Context(), a)
		if err != nil {
			return err
		}
		if logins == nil {
			return errLoginsOff
		}

		for _, l := range logins {
			if l.Issuer == login.Issuer && l.Subject == login.Subject {
				// The operator may have counted on another login, which is gone by now.
				return admin.CheckSeen(r.Param("seen"), strconv.Itoa(len(logins)), "the logins of "+a.Name)
			}
		}
		return admin.Errorf(http.StatusNotFound, "%s has no login %.60q of %.60q", a.Name, login.Subject, login.Issuer)
	})
}

// changeLogin logs and makes a call for the request's account if check succeeds, and returns the account afterwards.
func (s *Service) changeLogin(
	r *admin.Request, call string, login api.ExternalLogin, change admin.Change, check func(admin.Account) error,
) (any, error) {
	a, err := r.Account(r.Param("account"))
	if err != nil {
		return nil, err
	}

	change.Target = a.Name
	err = r.Audit(change.Of(a.DoID), func(c *admin.Change) error {
		staff, err := mayOpen(r, a)
		if err != nil {
			return err
		}
		if err := check(a); err != nil {
			return err
		}

		if c.Old != nil && a.Key == accountrow.SubjectKey(login.Issuer, login.Subject) {
			c.New = map[string]string{"id": a.ID} // the account loses its name with this login
			if err := s.Database.Records().Adopt(r.Context(), a.AuditEntries()); err != nil {
				return err
			}
		}
		args := auth.LoginChange{Account: a.DoID, Issuer: login.Issuer, Subject: login.Subject, Staff: staff}
		_, err = callLogins[auth.LoginList](r, call, args)
		return err
	})
	if err != nil {
		return nil, err
	}

	a, err = s.LoadAccount(r.Context(), a.DoID)
	if err != nil {
		return nil, fmt.Errorf("the change was made, but its result cannot be shown: %w", err)
	}
	s.NoteName(a.ID, a.Name)
	return s.withLogins(r, a)
}
