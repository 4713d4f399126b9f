package accounts

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func (s *Service) accountSubject() admin.Subject {
	return admin.Subject{Title: "Accounts", Routes: []admin.Route{
		{
			Method: "GET", Path: "/accounts", Role: api.RoleViewer, Handle: s.accounts,
			Summary: "Accounts by name. Takes `search`, `after` and `limit`.",
		},
		{
			Method: "POST", Path: "/accounts", Role: api.RoleDeveloper, Handle: s.createAccount,
			Summary: "Creates an account.",
		},
		{
			Method: "GET", Path: "/accounts/{account}", Role: api.RoleViewer, Handle: s.showAccount,
			Summary: "An account, by name or id.",
		},
		{
			Method: "GET", Path: "/accounts/{account}/objects", Role: api.RoleModerator, Handle: s.accountObjects,
			Summary: "The stored objects that belong to an account.",
		},
		{
			Method: "PUT", Path: "/accounts/{account}/ban", Role: api.RoleModerator, Handle: s.ban,
			Summary: "Bans an account, and ends its sessions. Takes `seen`.",
		},
		{
			Method: "DELETE", Path: "/accounts/{account}/ban", Role: api.RoleModerator, Handle: s.unban,
			Summary: "Lifts a ban. Takes `seen`.",
		},
		{
			Method: "PATCH", Path: "/accounts/{account}/roles", Role: api.RoleDeveloper, Handle: s.changeRoles,
			Summary: "Gives and takes roles in the game.",
		},
		{
			Method: "PUT", Path: "/accounts/{account}/password", Role: api.RoleDeveloper, Handle: s.setAccountPassword,
			Summary: "Sets a password, and ends the account's tokens and sessions.",
		},
		{
			Method: "PUT", Path: "/accounts/{account}/name", Role: api.RoleSupport, Handle: s.renameAccount,
			Summary: "Renames an account. One with roles needs a developer.",
		},
		{
			Method: "GET", Path: "/accounts/{account}/export", Role: api.RoleDeveloper, Handle: s.exportAccount,
			Summary: "An account and its belongings, without secrets.",
		},
		{
			Method: "DELETE", Path: "/accounts/{account}", Role: api.RoleDeveloper, Handle: s.deleteAccount,
			Summary: "Deletes an account and its belongings. With `dry_run=true` it only lists them.",
		},
	}, Questions: []admin.Answerer{
		onlineQuestion.AnsweredBy(s.ownOnline),
	}}
}

// callAuth calls the game's Auth UberDOG, and explains why that is not possible.
func (s *Service) callAuth(r *admin.Request, name string, args []byte) ([]byte, error) {
	if _, err := s.AccountClass(r.Context()); err != nil {
		return nil, err
	}
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	return callAccounts(r, auth.ID(), accountrow.AuthClass(schema), name, args)
}

// callAccounts calls one of the UberDOGs of package auth.
func callAccounts(r *admin.Request, dog do.ID, class *do.Class, name string, args []byte) ([]byte, error) {
	older := admin.Errorf(http.StatusNotImplemented,
		"the game's accounts have no call %s: build the game with this version of otpd, "+
			"and restart its AI processes", name)
	f := class.FieldByName(name)
	if f == nil || f.Kind != do.FieldCall {
		return nil, older
	}
	if f.Type.Check(args) != nil { // its text may quote a password
		return nil, admin.Errorf(http.StatusBadRequest,
			"the request does not fit %s.%s, which takes %s", class, name, f.Type)
	}
	if r.CallTime > 0 {
		longer := *f
		longer.Timeout = r.CallTime
		f = &longer
	}

	result, err := r.Bus().Call(r.Context(), do.UberDOG(dog), f, args)
	refusal, _ := errors.AsType[*wire.Error](err)
	switch {
	case errors.Is(err, wire.CodeNoAI):
		return nil, admin.Errorf(http.StatusServiceUnavailable,
			"no AI process serves %s: start the game, and try again", class)
	case errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("the game's Auth does not answer, "+
			"so check with otpd status that its AI process runs: %w", err)
	case errors.Is(err, wire.CodeNoField):
		return nil, older
	case refusal != nil && refusal.Text != "":
		return nil, admin.Errorf(admin.ErrorOf(err).Status, "%s", refusal.Text)
	}
	return result, err
}

// countSessions completes an account.
func (s *Service) countSessions(r *admin.Request, a admin.Account) api.Account {
	a.Sessions = s.ListSessions(r, admin.SessionQuery{Of: a.DoID}).Online
	a.Mute = s.moderation.MuteOf(a.DoID)
	return shownTo(a, r.Operator.Role)
}

// shownTo hides the devices from viewers. Like an address, the name of a device says who somebody is.
func shownTo(a admin.Account, role api.Role) api.Account {
	if !role.Includes(api.RoleModerator) {
		a.Devices = []api.Device{}
	}
	return a.Account
}

func (s *Service) showAccount(r *admin.Request) (any, error) {
	a, err := r.AccountToShow(r.Param("account"))
	if err != nil {
		return nil, err
	}
	return s.withLogins(r, a)
}

var onlineQuestion = admin.Question[[]string, map[string]int]{Name: "online"}

// ownOnline counts the sessions of some accounts.
func (s *Service) ownOnline(ctx context.Context, _ api.Role, accounts []string) (map[string]int, error) {
	counts := map[string]int{}
	for _, id := range accounts {
		counts[id] = 0
	}
	for _, a := range s.Agents {
		infos, err := a.Sessions(ctx, do.ID{})
		if err != nil {
			return nil, err
		}
		for i := range infos {
			id := admin.UnlessZero(infos[i].Account)
			if n, asked := counts[id]; asked {
				counts[id] = n + 1
			}
		}
	}
	return counts, nil
}

func (s *Service) accounts(r *admin.Request) (any, error) {
	limit, err := r.Int("limit", 100, 1, 1000)
	if err != nil {
		return nil, err
	}
	search, after := r.Param("search"), r.Param("after")
	if both := search + after; !utf8.ValidString(both) || strings.ContainsRune(both, 0) {
		return nil, admin.Errorf(http.StatusBadRequest, "search and after must be UTF-8 without NUL")
	}
	q := accountSearch{r: r, text: strings.TrimSpace(search), limit: limit}
	if err := q.run(after); err != nil {
		return nil, err
	}
	list, err := q.list()
	if err != nil {
		return nil, err
	}

	page := q.found
	var ids []string
	for _, a := range page {
		ids = append(ids, a.ID)
	}
	answers, _ := onlineQuestion.AskAll(r, ids)
	for _, a := range page {
		for _, counts := range answers {
			a.Sessions += counts.Value[a.ID]
		}
		a.Mute = s.moderation.MuteOf(a.DoID)
		list.Accounts = append(list.Accounts, shownTo(a, r.Operator.Role))
	}
	return list, nil
}

// changeAccount logs and makes a change of the request's account, and returns the account afterwards. part selects what
// the log shows of it. Until the result is known, and for good if the change fails, the log has what was asked for.
func (s *Service) changeAccount(
	r *admin.Request, action string, asked any, part func(api.Account) any, apply func(admin.Account) error,
) (any, error) {
	a, err := r.Account(r.Param("account"))
	if err != nil {
		return nil, err
	}
	var unread error // the change is done all the same
	change := admin.Change{Action: "account " + action, Target: a.Name, Old: part(a.Account), New: asked}
	err = r.Audit(change.Of(a.DoID), func(c *admin.Change) error {
		if err := apply(a); err != nil {
			return err
		}
		if a, unread = s.LoadAccount(r.Context(), a.DoID); unread == nil {
			c.New = part(a.Account)
			if c.New != nil && reflect.DeepEqual(c.Old, c.New) {
				return admin.ErrAlreadySo
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if unread != nil {
		return nil, fmt.Errorf("the change was made, but its result cannot be shown: %w", unread)
	}
	return s.countSessions(r, a), nil
}

// gameRole matches what Auth.SetRoles takes, and maxRoles is how many.
var gameRole = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

const maxRoles = 16

func checkRoles(roles []string) error {
	for _, role := range roles {
		if role == accountrow.Banned {
			return admin.Errorf(http.StatusBadRequest,
				"the role banned comes and goes with a ban: use otpd account ban or unban")
		} else if !gameRole.MatchString(role) {
			return admin.Errorf(http.StatusBadRequest,
				"%.60q is not a role: it has up to 32 lower-case letters, digits, - and _, "+
					"and begins with a letter", role)
		}
	}
	return nil
}

var errRoles = admin.Errorf(http.StatusBadRequest, "an account has at most %d roles", maxRoles)

func appendStrings(dst []byte, texts []string) []byte {
	dst = fields.AppendArrayHeader(dst, len(texts))
	for _, text := range texts {
		dst = fields.AppendString(dst, text)
	}
	return dst
}

// changeRoles writes the row itself, by compare-and-set as Auth does. Auth.SetRoles replaces all roles, and so could
// undo a ban that is made at the same moment.
func (s *Service) changeRoles(r *admin.Request) (any, error) {
	var change api.RoleChange
	if err := r.Decode(&change); err != nil {
		return nil, err
	}
	if err := checkRoles(slices.Concat(change.Add, change.Remove)); err != nil {
		return nil, err
	}
	return s.changeAccount(r, "roles", change, func(a api.Account) any { return a.Roles }, func(a admin.Account) error {
		var roles []string
		err := s.storeRoles(r, a, func(a admin.Account) ([]string, error) {
			old, ban := accountrow.ReadRoles(a.StoredRoles, s.Director.Now())
			roles = slices.DeleteFunc(append(old, change.Add...), func(role string) bool {
				return slices.Contains(change.Remove, role)
			})
			roles = slices.Compact(slices.Sorted(slices.Values(roles)))
			if len(roles) > maxRoles && len(change.Add) > 0 {
				return nil, errRoles
			}
			return accountrow.WriteRoles(roles, ban), nil
		})
		if err != nil {
			return err
		}
		return s.moderation.FollowRoles(r, a.DoID, slices.Concat(change.Add, change.Remove), roles)
	})
}

// loginOf encodes an auth.Login.
func loginOf(name, password string) ([]byte, error) {
	if len(password) < 8 || len(password) > 128 {
		return nil, admin.Errorf(http.StatusBadRequest, "a password has 8 to 128 bytes")
	}
	return appendStrings(nil, []string{name, password}), nil
}

func (s *Service) createAccount(r *admin.Request) (any, error) {
	var n api.NewAccount
	if err := r.Decode(&n); err != nil {
		return nil, err
	}
	name, err := accountrow.Spelled(n.Name)
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		return nil, admin.Errorf(http.StatusBadRequest, "%s", refusal.Text)
	}
	login, err := loginOf(name, n.Password)
	if err == nil {
		err = checkRoles(n.Roles)
	}
	if err == nil && len(n.Roles) > maxRoles {
		err = errRoles
	}
	if err != nil {
		return nil, err
	}
	err = r.Audit(admin.Change{Action: "account create", Target: name, New: n.Roles}, func(c *admin.Change) error {
		_, err := s.callAuth(r, "CreateAccount",
			appendStrings(append(fields.AppendArrayHeader(nil, 2), login...), n.Roles))
		if err == nil {
			c.Filing.Account = r.EntriesOfTarget(name).Account
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	a, err := s.FindAccount(r.Context(), name)
	if err != nil {
		return nil, err
	}
	return a.Account, s.moderation.FollowRoles(r, a.DoID, n.Roles, n.Roles)
}

func (s *Service) setAccountPassword(r *admin.Request) (any, error) {
	var n api.NewPassword
	if err := r.Decode(&n); err != nil {
		return nil, err
	}
	return s.changeAccount(r, "password", nil, func(api.Account) any { return nil }, func(a admin.Account) error {
		login, err := loginOf(a.Key, n.Password)
		if err == nil {
			_, err = s.callAuth(r, "SetPassword", login)
		}
		return err
	})
}
