package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func accountSubject() Subject {
	return Subject{Title: "Accounts", Routes: []Route{
		{"GET", "/accounts", api.RoleViewer, "Accounts by name. Takes `search`, `after` and `limit`.", (*Server).accounts},
		{"POST", "/accounts", api.RoleDeveloper, "Creates an account.", (*Server).createAccount},
		{"GET", "/accounts/{account}", api.RoleViewer, "An account, by name or id.", (*Server).showAccount},
		{"GET", "/accounts/{account}/objects", api.RoleModerator, "The stored objects that belong to an account.", (*Server).accountObjects},
		{"PUT", "/accounts/{account}/ban", api.RoleModerator, "Bans an account, and ends its sessions.", (*Server).ban},
		{"DELETE", "/accounts/{account}/ban", api.RoleModerator, "Lifts a ban.", (*Server).unban},
		{
			"DELETE", "/accounts/{account}/ban/logins", api.RoleModerator,
			"Frees the former logins of an account, even a deleted one, from its bans.", (*Server).freeLogins,
		},
		{"GET", "/bans", api.RoleViewer, "The bans in force. Takes `after` and `limit`.", (*Server).bans},
		{"PATCH", "/accounts/{account}/roles", api.RoleDeveloper, "Gives and takes roles in the game.", (*Server).changeRoles},
		{"PUT", "/accounts/{account}/password", api.RoleDeveloper, "Sets a password, and ends the account's tokens and sessions.", (*Server).setAccountPassword},
		{
			"PUT", "/accounts/{account}/name", api.RoleSupport,
			"Renames an account. One with roles needs a developer.", (*Server).renameAccount,
		},
		{"GET", "/accounts/{account}/export", api.RoleDeveloper, "An account and its belongings, without secrets.", (*Server).exportAccount},
		{"DELETE", "/accounts/{account}", api.RoleDeveloper, "Deletes an account and its belongings. With `dry_run=true` it only lists them.", (*Server).deleteAccount},
		{
			"POST", restorePath, api.RoleDeveloper,
			"Restores an account and its belongings `from` an export. With `dry_run` it only shows what would change.",
			(*Server).restoreAccount,
		},
	}, Questions: []question{onlineQuestion}}
}

// callAuth calls the game's Auth UberDOG, and explains why that is not possible.
func (s *Server) callAuth(r *Request, name string, args []byte) ([]byte, error) {
	if _, err := s.accountClass(r.Context()); err != nil {
		return nil, err
	}
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	return r.callAccounts(auth.ID(), authClass(schema), name, args)
}

// callAccounts calls one of the UberDOGs of package auth.
func (r *Request) callAccounts(dog do.ID, class *do.Class, name string, args []byte) ([]byte, error) {
	older := Errorf(http.StatusNotImplemented, "the game's accounts have no call %s: build the game with this version of otpd, and restart its AI processes", name)
	f := class.FieldByName(name)
	if f == nil || f.Kind != do.FieldCall {
		return nil, older
	}
	if f.Type.Check(args) != nil { // its text may quote a password
		return nil, Errorf(http.StatusBadRequest, "the request does not fit %s.%s, which takes %s", class, name, f.Type)
	}
	if r.callTime > 0 {
		longer := *f
		longer.Timeout = r.callTime
		f = &longer
	}

	result, err := r.Bus().Call(r.Context(), do.UberDOG(dog), f, args)
	refusal, _ := errors.AsType[*wire.Error](err)
	switch {
	case errors.Is(err, wire.CodeNoAI):
		return nil, Errorf(http.StatusServiceUnavailable, "no AI process serves %s: start the game, and try again",
			class)
	case errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("the game's Auth does not answer, so check with otpd status that its AI process runs: %w", err)
	case errors.Is(err, wire.CodeNoField):
		return nil, older
	case refusal != nil && refusal.Text != "":
		return nil, Errorf(errorOf(err).Status, "%s", refusal.Text)
	}
	return result, err
}

// countSessions completes an account.
func (s *Server) countSessions(r *Request, a account) api.Account {
	a.Sessions = s.listSessions(r, sessionQuery{Of: a.id}).Online
	a.Mute = s.muteOf(a.id)
	return a.shownTo(r.Operator.Role)
}

// shownTo hides the devices from viewers. Like an address, the name of a device says who somebody is.
func (a account) shownTo(role api.Role) api.Account {
	if !role.Includes(api.RoleModerator) {
		a.Devices = []api.Device{}
	}
	return a.Account
}

func (s *Server) showAccount(r *Request) (any, error) {
	a, err := r.accountToShow(r.Param("account"))
	if err != nil {
		return nil, err
	}
	return s.withLogins(r, a)
}

var onlineQuestion = Question[[]string, map[string]int]{"online", (*Server).ownOnline}

// ownOnline counts the sessions of some accounts.
func (s *Server) ownOnline(ctx context.Context, _ api.Role, accounts []string) (map[string]int, error) {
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
			id := unlessZero(infos[i].Account)
			if n, asked := counts[id]; asked {
				counts[id] = n + 1
			}
		}
	}
	return counts, nil
}

func (s *Server) accounts(r *Request) (any, error) {
	limit, err := r.Int("limit", 100, 1, 1000)
	if err != nil {
		return nil, err
	}
	search, after := r.Param("search"), r.Param("after")
	if both := search + after; !utf8.ValidString(both) || strings.ContainsRune(both, 0) {
		return nil, Errorf(http.StatusBadRequest, "search and after must be UTF-8 without NUL")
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
		a.Mute = s.muteOf(a.id)
		list.Accounts = append(list.Accounts, a.shownTo(r.Operator.Role))
	}
	return list, nil
}

// changeAccount logs and makes a change of the request's account, and returns the account afterwards. part selects what the log shows of it.
// Until the result is known, and for good if the change fails, the log has what was asked for.
func (s *Server) changeAccount(r *Request, action string, asked any, part func(api.Account) any, apply func(account) error) (any, error) {
	a, err := r.account(r.Param("account"))
	if err != nil {
		return nil, err
	}
	var unread error // the change is done all the same
	change := Change{Action: "account " + action, Target: a.Name, Old: part(a.Account), New: asked}
	err = r.Audit(change.of(a.id), func(c *Change) error {
		if err := apply(a); err != nil {
			return err
		}
		if a, unread = s.loadAccount(r.Context(), a.id); unread == nil {
			c.New = part(a.Account)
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

func banOf(a api.Account) any {
	if a.Ban == nil {
		return nil
	}
	return a.Ban
}

// parseTerm reads how long a ban lasts. It is 0 for one without an end.
func parseTerm(text string) (time.Duration, error) {
	const most = 36500 // days
	if text == "forever" {
		return 0, nil
	}
	term, err := when.Duration(text)
	if err != nil || term <= 0 || term > most*24*time.Hour {
		return 0, Errorf(http.StatusBadRequest, "%.60q is not how long a ban lasts: write 30m, 12h, 7d or forever", text)
	}
	return term, nil
}

func (s *Server) ban(r *Request) (any, error) {
	var ban api.NewBan
	if err := r.Decode(&ban); err != nil {
		return nil, err
	}
	term, err := parseTerm(ban.For)
	if err != nil {
		return nil, err
	}
	if ban.Reason == "" || len(ban.Reason) > maxReason {
		return nil, Errorf(http.StatusBadRequest, "a ban needs a reason of 1 to %d bytes, which the player is told", maxReason)
	}
	return s.changeAccount(r, "ban", ban, banOf, func(a account) error {
		if err := r.checkShortening(a.Name, "banned", a.Ban, sanctions.End(s.Director.Now(), term)); err != nil {
			return err
		}

		args := fields.AppendString(fields.AppendString(fields.AppendArrayHeader(nil, 3), a.key), ban.Reason)
		_, err := s.callAuth(r, "Ban", fields.AppendInt(args, int64(term)))
		return err
	})
}

func (s *Server) unban(r *Request) (any, error) {
	return s.changeAccount(r, "unban", nil, banOf, func(a account) error {
		if a.Ban == nil {
			return Errorf(http.StatusConflict, "%s is not banned", a.Name)
		}
		_, err := s.callAuth(r, "Unban", fields.AppendString(nil, a.key))
		return err
	})
}

// gameRole matches what Auth.SetRoles takes, and maxRoles is how many.
var gameRole = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

const maxRoles = 16

func checkRoles(roles []string) error {
	for _, role := range roles {
		if role == accountrow.Banned {
			return Errorf(http.StatusBadRequest, "the role banned comes and goes with a ban: use otpd account ban or unban")
		} else if !gameRole.MatchString(role) {
			return Errorf(http.StatusBadRequest, "%.60q is not a role: it has up to 32 lower-case letters, digits, - and _, and begins with a letter", role)
		}
	}
	return nil
}

var errRoles = Errorf(http.StatusBadRequest, "an account has at most %d roles", maxRoles)

func appendStrings(dst []byte, texts []string) []byte {
	dst = fields.AppendArrayHeader(dst, len(texts))
	for _, text := range texts {
		dst = fields.AppendString(dst, text)
	}
	return dst
}

// changeRoles writes the row itself, by compare-and-set as Auth does. Auth.SetRoles replaces all roles, and so could undo a ban that is
// made at the same moment.
func (s *Server) changeRoles(r *Request) (any, error) {
	var change api.RoleChange
	if err := r.Decode(&change); err != nil {
		return nil, err
	}
	if err := checkRoles(slices.Concat(change.Add, change.Remove)); err != nil {
		return nil, err
	}
	class, err := s.accountClass(r.Context())
	if err != nil {
		return nil, err
	}
	return s.changeAccount(r, "roles", change, func(a api.Account) any { return a.Roles }, func(a account) error {
		for {
			roles, ban := accountrow.ReadRoles(a.column, s.Director.Now())
			roles = slices.DeleteFunc(append(roles, change.Add...), func(role string) bool { return slices.Contains(change.Remove, role) })
			if roles = slices.Compact(slices.Sorted(slices.Values(roles))); len(roles) > maxRoles && len(change.Add) > 0 {
				return errRoles
			}
			value := fields.Pair{Number: class.FieldByName("Roles").Number, Value: appendStrings(nil, accountrow.WriteRoles(roles, ban))}
			_, err := r.Bus().Ask(r.Context(), do.Control(do.RoleDatabase), func(c uint32) wire.Body {
				return &wire.DBSet{Context: c, DO: a.id, Row: a.row, Fields: fields.MapOf(value)}
			})
			if err == nil {
				return r.followRoles(a.id, slices.Concat(change.Add, change.Remove), roles)
			}
			if !errors.Is(err, wire.CodeConflict) {
				return err
			}
			if a, err = s.loadAccount(r.Context(), a.id); err != nil {
				return err
			}
		}
	})
}

// loginOf encodes an auth.Login.
func loginOf(name, password string) ([]byte, error) {
	if len(password) < 8 || len(password) > 128 {
		return nil, Errorf(http.StatusBadRequest, "a password has 8 to 128 bytes")
	}
	return appendStrings(nil, []string{name, password}), nil
}

func (s *Server) createAccount(r *Request) (any, error) {
	var n api.NewAccount
	if err := r.Decode(&n); err != nil {
		return nil, err
	}
	name, err := accountrow.Spelled(n.Name)
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		return nil, Errorf(http.StatusBadRequest, "%s", refusal.Text)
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
	err = r.Audit(Change{Action: "account create", Target: name, New: n.Roles}, func(c *Change) error {
		_, err := s.callAuth(r, "CreateAccount", appendStrings(append(fields.AppendArrayHeader(nil, 2), login...), n.Roles))
		if err == nil {
			c.filing.Account = r.entriesOfTarget(name).Account
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	a, err := s.findAccount(r.Context(), name)
	if err != nil {
		return nil, err
	}
	return a.Account, r.followRoles(a.id, n.Roles, n.Roles)
}

func (s *Server) setAccountPassword(r *Request) (any, error) {
	var n api.NewPassword
	if err := r.Decode(&n); err != nil {
		return nil, err
	}
	return s.changeAccount(r, "password", nil, func(api.Account) any { return nil }, func(a account) error {
		login, err := loginOf(a.key, n.Password)
		if err == nil {
			_, err = s.callAuth(r, "SetPassword", login)
		}
		return err
	})
}
