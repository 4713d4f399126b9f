package belongings

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/wire"
)

// unknownPassword is a hash of only zeros, for which nobody knows a password. Unlike an account without a hash, one
// with it can get a reset code.
const unknownPassword = "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$" +
	"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

// decoded returns a field of an account's row. It is zero if the row, or an older class, does not have it.
func decoded[T any](account *Row, name string) (v T) {
	if f := account.Class.FieldByName(name); f != nil {
		_ = json.Unmarshal(wire.AppendFieldJSON(nil, f, account.Value(f)), &v) // after an error v is still zero
	}
	return v
}

// NameOf returns the name of an account as operators see it.
func NameOf(account *Row) string { return cmp.Or(account.Text("Outside"), account.Text("Name")) }

// summary describes the row of an account for its owner.
func summary(account *Row, now time.Time) api.Account {
	roles, ban := accountrow.ReadRoles(decoded[[]string](account, "Roles"), now)
	a := api.Account{
		ID: account.ID.String(), Name: NameOf(account), Created: decoded[time.Time](account, "Created"),
		Roles: append([]string{}, withoutBan(roles)...), Password: decoded[string](account, "Hash") != "",
		Devices: []api.Device{},
	}

	if slices.Contains(roles, accountrow.Banned) {
		a.Ban = &api.Ban{Reason: ban.Reason}
		if !ban.Until.IsZero() {
			a.Ban.Until = &ban.Until
		}
	}

	type token struct {
		Sum     string // 0x, and hexadecimal digits
		Device  string
		Expires time.Time
	}
	for _, t := range decoded[[]token](account, "Tokens") {
		sum, _ := hex.DecodeString(strings.TrimPrefix(t.Sum, "0x"))
		if accountrow.TokenWorks(account.Text("Name"), sum, t.Expires, now) {
			a.Devices = append(a.Devices, api.Device{Name: t.Device, Expires: t.Expires})
		}
	}
	return a
}

func withoutBan(roles []string) []string {
	return slices.DeleteFunc(slices.Clone(roles), func(role string) bool { return role == accountrow.Banned })
}

// accountObject makes up the row of an account from the summary in an export that has no stored form.
func accountObject(a *api.Account) api.ExportedObject {
	key, _ := accountrow.Find(a.Name)
	if i := strings.Index(a.Name, "/"); i >= 0 {
		if strings.Contains(a.Name, "://") { // the issuer is a URL
			i = strings.LastIndex(a.Name, "/")
		}
		key = accountrow.SubjectKey(a.Name[:i], a.Name[i+1:])
	}

	roles := a.Roles
	if a.Ban != nil {
		ban := accountrow.Ban{Reason: a.Ban.Reason, Until: *cmp.Or(a.Ban.Until, new(time.Time))}
		roles = accountrow.WriteRoles(append(slices.Clone(roles), accountrow.Banned), ban)
	}

	values := map[string]any{"Name": key, "Roles": roles}
	if !a.Created.IsZero() {
		values["Created"] = a.Created
	}
	if key != a.Name {
		values["Outside"] = a.Name
	}
	o := api.ExportedObject{ID: a.ID, Class: "Account", Fields: map[string]json.RawMessage{}}
	for name, v := range values {
		o.Fields[name], _ = json.Marshal(v) // each has just been JSON
	}
	return o
}

// withValue returns a copy of an account's row with another value, if its class has that field.
func withValue(account *Row, name string, value []byte) *Row {
	f := account.Class.FieldByName(name)
	if f == nil {
		return account
	}
	return account.With(f.Number, value)
}

// withValuesOf returns a copy of an account's row with some fields of another version.
func withValuesOf(account, other *Row, names ...string) *Row {
	for _, name := range names {
		if f := other.Class.FieldByName(name); f != nil {
			account = withValue(account, name, other.Value(f))
		}
	}
	return account
}

// withRoles returns a copy of an account's row after a change of its roles and its ban.
func withRoles(account *Row, now time.Time, change func(roles []string, ban *accountrow.Ban) []string) *Row {
	old := decoded[[]string](account, "Roles")
	roles, ban := accountrow.ReadRoles(old, now)
	roles = change(roles, &ban)
	column := accountrow.WriteRoles(roles, ban)
	if slices.Equal(column, old) {
		return account
	}

	value := fields.AppendArrayHeader(nil, len(column))
	for _, entry := range column {
		value = fields.AppendString(value, entry)
	}
	return withValue(account, "Roles", value)
}

// Unlocked returns a copy of an account's row without its ban, if that has one of some reasons.
func Unlocked(account *Row, now time.Time, reasons ...string) *Row {
	return withRoles(account, now, func(roles []string, ban *accountrow.Ban) []string {
		if !slices.Contains(reasons, ban.Reason) {
			return roles
		}
		return withoutBan(roles)
	})
}

// Locked returns a copy of an account's row with a ban. One that it has for another reason stays.
func Locked(account *Row, now time.Time, lock accountrow.Ban) *Row {
	return withRoles(Unlocked(account, now, lock.Reason), now, func(roles []string, ban *accountrow.Ban) []string {
		if slices.Contains(roles, accountrow.Banned) {
			return roles
		}
		*ban = lock
		return append(roles, accountrow.Banned)
	})
}

// HasLock reports whether an account's row has the ban of a restore, even one that has ended.
func HasLock(account *Row) bool {
	_, ban := accountrow.ReadRoles(decoded[[]string](account, "Roles"), time.Time{})
	return ban.Reason == accountrow.BeingRestored
}

// planAccount decides about the row of the account itself. One that exists keeps its name, its roles and its ban.
func (p *planner) planAccount(now time.Time) error {
	s := p.source.Account
	saved := withValue(s.row(), "Holder", nil)

	old, err := p.Get(s.ID)
	if err != nil {
		return err
	}
	if old != nil && old.Class.Name() != s.Class.Name() {
		return &wire.Error{Code: wire.CodeNoClass, Text: "in this world, the account's id is that of another object"}
	}

	next := old
	if old == nil {
		next = withRoles(saved, now, p.withoutStaffRoles)
		p.Notes = append(p.Notes, "the deletion has ended any mute, and any later ban than that of the source: "+
			"otpd audit "+saved.ID.String()+" lists them")
		if p.Boards() != nil {
			p.Notes = append(p.Notes, "the deletion has removed any scores, and they do not come back")
		}
	}
	next = p.planLogins(Unlocked(next, now, accountrow.BeingDeleted, accountrow.BeingRestored), saved, old == nil)

	if p.Rename != "" {
		name, err := accountrow.Spelled(p.Rename)
		if err != nil {
			return fmt.Errorf("rename: %w", err)
		}
		next = withValue(withValue(next, "Name", fields.AppendString(nil, accountrow.Key(name))), "Outside", nil)
		if accountrow.Key(name) != name {
			next = withValue(next, "Outside", fields.AppendString(nil, name))
		}
	}

	_, unnamed := accountrow.Spelled(NameOf(next)) // guests and external logins have no passwords
	hadPassword := p.source.password || p.Rename != "" || (old != nil && decoded[string](old, "Hash") != "")
	if unnamed == nil && hadPassword && decoded[string](next, "Hash") == "" {
		next = withValue(next, "Hash", fields.AppendString(nil, unknownPassword))
	}

	p.Account = Change{old, next}
	return p.checkName(next)
}

// withoutStaffRoles takes away the roles that give power over other players. A file must not hand those out.
func (p *planner) withoutStaffRoles(roles []string, _ *accountrow.Ban) (kept []string) {
	for _, role := range roles {
		if role == "admin" || role == "moderator" {
			p.Notes = append(p.Notes, "the role "+role+" does not come back: grant it with otpd account roles")
		} else {
			p.Notes = append(p.Notes, fmt.Sprintf("the account comes back with the role %q", role))
			kept = append(kept, role)
		}
	}
	return kept
}

// planLogins locks out whoever has got into the account since it was saved.
func (p *planner) planLogins(next, saved *Row, deleted bool) *Row {
	const advice = "otpd account reset or otpd account password"
	_, hasSecrets := p.source.Account.Values[saved.Class.FieldByName("Hash")]
	isGuest := func(account *Row) bool { return accountrow.IsGuest(account.Text("Name")) }

	switch {
	case p.KeepLogins && !deleted:
		p.Logins = "the password, the tokens and the linked logins stay as they are"
		return next
	case isGuest(saved) && hasSecrets:
		p.Logins = "a guest has only tokens, so those of the backup work again; newer tokens and any password end"
		return withValuesOf(next, saved, "Hash", "Tokens")
	case isGuest(next) && p.Rename == "":
		effect := "nothing changes"
		if deleted {
			effect = "no token works"
		}
		p.Logins = "a guest has only tokens, and an export has none, so " + effect + ": " +
			"to give the player a password, add --rename=NAME, and then use " + advice
		return next
	case decoded[string](saved, "Hash") != "":
		p.Logins = "all tokens and reset codes end, and the password is that of the backup again: " +
			"if a thief knows it, use " + advice
	case strings.HasPrefix(saved.Text("Name"), "~") && p.Rename == "":
		p.Logins = "all tokens end, and the player logs in by the external logins of the source"
	default:
		p.Logins = "all tokens and reset codes end, and no password works: for a new one, use " + advice
	}

	if strings.HasPrefix(saved.Text("Name"), "~") { // its name is an external login, which a thief may have unlinked
		next = withValuesOf(next, saved, "Name", "Outside")
	}
	return withValue(withValuesOf(next, saved, "Hash"), "Tokens", nil)
}

// checkName looks for another account that has the name by now.
func (p *planner) checkName(account *Row) error {
	holder, err := p.otherHolder(account.Text("Name"))
	if !holder.IsZero() {
		p.Obstacles = append(p.Obstacles, fmt.Sprintf("the name %q is taken by the account %s: add --rename=NAME, "+
			"or delete that account if it is the same player's", NameOf(account), holder))
	}
	return err
}

// otherHolder returns the other account that has a key as its name, or as a linked login. It is zero if there is none.
func (p *planner) otherHolder(key string) (do.ID, error) {
	for _, place := range []struct{ class, field string }{{"Account", "Name"}, {LoginClass, "Key"}} {
		class := p.Schema.Class(place.class)
		if class == nil || class.FieldByName(place.field) == nil {
			continue
		}

		rows, err := p.Find(class, class.FieldByName(place.field), fields.AppendString(nil, key))
		if err != nil {
			return do.ID{}, err
		}
		for _, row := range rows {
			if holder := cmp.Or(row.Account(), row.ID); holder != p.account {
				return holder, nil
			}
		}
	}
	return do.ID{}, nil
}

// FindAccount returns the account with an id or a name, nil if there is none.
func (w *World) FindAccount(text string) (*Row, error) {
	class := w.Schema.Class("Account")
	if class == nil || class.FieldByName("Name") == nil {
		return nil, nil
	}

	if id, err := do.ParseID(text); err == nil && !id.IsZero() {
		row, err := w.Get(id)
		if row != nil && row.Class != class && !row.Account().IsZero() { // a character
			row, err = w.Get(row.Account())
		}
		if row == nil || row.Class != class {
			return nil, err
		}
		return row, nil
	}

	var keys []string
	if key, ok := accountrow.Find(text); ok {
		keys = append(keys, key)
	}
	for i, r := range text {
		if r == '/' {
			keys = append(keys, accountrow.SubjectKey(text[:i], text[i+1:]))
		}
	}

	for _, key := range keys {
		rows, err := w.Find(class, class.FieldByName("Name"), fields.AppendString(nil, key))
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 {
			return rows[0], nil
		}
	}
	return nil, nil
}
