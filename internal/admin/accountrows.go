package admin

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Accounts are read from their rows, so that operators can find players while no AI runs.

// Account is a row of the class Account.
type Account struct {
	api.Account
	DoID        do.ID    `json:"-"`
	Key         string   `json:"-"` // the column Name
	Version     uint64   `json:"-"` // of the row
	StoredRoles []string `json:"-"` // Roles as it is stored, with the ban
}

// AccountClass returns the class auth.Account of the cluster's schema.
func (s *Server) AccountClass(ctx context.Context) (*do.Class, error) {
	schema, err := s.Schema(ctx)
	if err != nil {
		return nil, err
	}
	class := schema.Class("Account")
	if class == nil || class.FieldByName("Name") == nil || class.FieldByName("Roles") == nil ||
		accountrow.AuthClass(schema) == nil {
		return nil, Errorf(http.StatusNotImplemented, "the game has no accounts: it does not register package uberdog/auth. Name players by the id of their session")
	}
	return class, nil
}

// LoadRow reads a stored object through the database role.
func (s *Server) LoadRow(ctx context.Context, id do.ID) (*wire.DBObject, *do.Class, error) {
	schema, err := s.Schema(ctx)
	if err != nil {
		return nil, nil, err
	}
	answer, err := s.Bus.Ask(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body { return &wire.DBGet{Context: c, DO: id} })
	if err != nil {
		return nil, nil, Unquoted(err)
	}
	row, ok := answer.(*wire.DBObject)
	if !ok || schema.ByNumber(row.Class) == nil {
		return nil, nil, fmt.Errorf("the row of %s does not fit the schema", id)
	}
	return row, schema.ByNumber(row.Class), nil
}

// column decodes a field of a row. It is zero if the row, or an older class, does not have it.
func column[T any](class *do.Class, row *wire.DBObject, name string) (v T) {
	f := class.FieldByName(name)
	if f == nil || f.Type == nil {
		return v
	}
	codec, err := fields.CodecOf(reflect.TypeFor[T](), f.Type)
	if value, ok := row.Fields.Get(f.Number); ok && err == nil {
		_, _ = codec.Decode(unsafe.Pointer(&v), value) // after an error v is still zero
	}
	return v
}

func accountOf(class *do.Class, row *wire.DBObject, now time.Time) Account {
	a := Account{
		DoID: row.DO, Version: row.Row, Key: column[string](class, row, "Name"),
		StoredRoles: column[[]string](class, row, "Roles"),
	}
	roles, ban := accountrow.ReadRoles(a.StoredRoles, now)
	a.Account = api.Account{
		ID: row.DO.String(), Name: a.Key, Created: column[time.Time](class, row, "Created"), Roles: []string{},
		Devices:  []api.Device{},
		Password: column[string](class, row, "Hash") != "",
	}
	if label := column[string](class, row, "Outside"); label != "" {
		a.Name = label
	}
	for _, role := range roles {
		if role != accountrow.Banned {
			a.Roles = append(a.Roles, role)
		} else if a.Ban = (&api.Ban{Reason: ban.Reason}); !ban.Until.IsZero() {
			a.Ban.Until = &ban.Until
		}
	}
	for _, t := range column[[]auth.StoredToken](class, row, "Tokens") {
		if accountrow.TokenWorks(a.Key, t.Sum, t.Expires, now) {
			a.Devices = append(a.Devices, api.Device{Name: t.Device, Expires: t.Expires})
		}
	}
	return a
}

// LoadAccount reads the account with an id.
func (s *Server) LoadAccount(ctx context.Context, id do.ID) (Account, error) {
	want, err := s.AccountClass(ctx)
	if err != nil {
		return Account{}, err
	}
	row, class, err := s.LoadRow(ctx, id)
	if IsNotFound(err) || err == nil && class.Name() != want.Name() {
		return Account{}, Errorf(http.StatusNotFound, "no account has the id %s", id)
	} else if err != nil {
		return Account{}, fmt.Errorf("read account %s: %w", id, err)
	}
	return accountOf(class, row, s.Director.Now()), nil
}

// SelectAccounts returns accounts whose keys have the given relation to a text, by key, beginning after a key.
func (s *Server) SelectAccounts(
	ctx context.Context, is wire.Comparison, key, after string, limit int,
) ([]Account, error) {
	class, err := s.AccountClass(ctx)
	if err != nil {
		return nil, err
	}
	name := class.FieldByName("Name").Number
	answer, err := s.Bus.Ask(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBSelect{
			Context: c, Class: class.Number(), Limit: uint32(limit), Order: []wire.DBOrder{{Field: name}},
			Where: []wire.DBCondition{
				{Field: name, Is: is, Value: fields.AppendString(nil, key)},
				{Field: name, Is: wire.Greater, Value: fields.AppendString(nil, after)},
			},
		}
	})
	if err != nil {
		return nil, fmt.Errorf("read accounts: %w", Unquoted(err))
	}
	var all []Account
	if found, ok := answer.(*wire.DBFound); ok {
		for i := range found.Objects {
			all = append(all, accountOf(class, &found.Objects[i], s.Director.Now()))
		}
	}
	return all, nil
}

// FindAccount finds an account by its id, by its name as a player would type it, or by ISSUER/NAME of an external
// login.
func (s *Server) FindAccount(ctx context.Context, text string) (Account, error) {
	if id, err := do.ParseID(text); err == nil && !id.IsZero() { // "none" is a name
		return s.LoadAccount(ctx, id)
	}
	if _, err := s.AccountClass(ctx); err != nil {
		return Account{}, err
	}
	var keys []string
	if key, ok := accountrow.Find(text); ok {
		keys = append(keys, key)
	}
	for parts, i := strings.Split(text, "/"), 1; i < min(len(parts), 8); i++ { // an issuer may be a URL
		keys = append(keys, accountrow.SubjectKey(strings.Join(parts[:i], "/"), strings.Join(parts[i:], "/")))
	}
	for _, key := range slices.Compact(keys) {
		linked, err := s.LinkedAccount(ctx, key)
		if err != nil {
			return Account{}, err
		}
		if !linked.IsZero() {
			return s.LoadAccount(ctx, linked)
		}

		if found, err := s.SelectAccounts(ctx, wire.Equal, key, "", 1); err != nil {
			return Account{}, err
		} else if len(found) > 0 {
			return found[0], nil
		}
	}
	return Account{}, Errorf(http.StatusNotFound, "no account has the name %.60q", text)
}
