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

// account is a row of the class Account.
type account struct {
	api.Account
	id     do.ID
	key    string   // the column Name
	row    uint64   // its version
	column []string // Roles as it is stored, with the ban
}

// accountClass returns the class auth.Account of the cluster's schema.
func (s *Server) accountClass(ctx context.Context) (*do.Class, error) {
	schema, err := s.Schema(ctx)
	if err != nil {
		return nil, err
	}
	class := schema.Class("Account")
	if class == nil || class.FieldByName("Name") == nil || class.FieldByName("Roles") == nil || authClass(schema) == nil {
		return nil, Errorf(http.StatusNotImplemented, "the game has no accounts: it does not register package uberdog/auth. Name players by the id of their session")
	}
	return class, nil
}

// authClass returns the class of the Auth UberDOG, or nil.
func authClass(schema *do.Schema) *do.Class {
	for _, b := range schema.UberDOGs() {
		if b.ID == auth.ID() {
			return schema.Class(b.Class)
		}
	}
	return nil
}

// loadRow reads a stored object through the database role.
func (s *Server) loadRow(ctx context.Context, id do.ID) (*wire.DBObject, *do.Class, error) {
	schema, err := s.Schema(ctx)
	if err != nil {
		return nil, nil, err
	}
	answer, err := s.Bus.Ask(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body { return &wire.DBGet{Context: c, DO: id} })
	if err != nil {
		return nil, nil, unquoted(err)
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

func accountOf(class *do.Class, row *wire.DBObject, now time.Time) account {
	a := account{id: row.DO, row: row.Row, key: column[string](class, row, "Name"), column: column[[]string](class, row, "Roles")}
	roles, ban := accountrow.ReadRoles(a.column, now)
	a.Account = api.Account{
		ID: row.DO.String(), Name: a.key, Created: column[time.Time](class, row, "Created"), Roles: []string{}, Devices: []api.Device{},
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
		if t.Expires.After(now) {
			a.Devices = append(a.Devices, api.Device{Name: t.Device, Expires: t.Expires})
		}
	}
	return a
}

func (s *Server) loadAccount(ctx context.Context, id do.ID) (account, error) {
	want, err := s.accountClass(ctx)
	if err != nil {
		return account{}, err
	}
	row, class, err := s.loadRow(ctx, id)
	if isNotFound(err) || err == nil && class.Name() != want.Name() {
		return account{}, Errorf(http.StatusNotFound, "no account has the id %s", id)
	} else if err != nil {
		return account{}, fmt.Errorf("read account %s: %w", id, err)
	}
	return accountOf(class, row, s.Director.Now()), nil
}

// selectAccounts returns accounts whose keys have the given relation to a text, by key, beginning after a key.
func (s *Server) selectAccounts(ctx context.Context, is wire.Comparison, key, after string, limit int) ([]account, error) {
	class, err := s.accountClass(ctx)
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
		return nil, fmt.Errorf("read accounts: %w", unquoted(err))
	}
	var all []account
	if found, ok := answer.(*wire.DBFound); ok {
		for i := range found.Objects {
			all = append(all, accountOf(class, &found.Objects[i], s.Director.Now()))
		}
	}
	return all, nil
}

// findAccount finds an account by its id, by its name as a player would type it, or by ISSUER/NAME of an external login.
func (s *Server) findAccount(ctx context.Context, text string) (account, error) {
	if id, err := do.ParseID(text); err == nil && !id.IsZero() { // "none" is a name
		return s.loadAccount(ctx, id)
	}
	if _, err := s.accountClass(ctx); err != nil {
		return account{}, err
	}
	var keys []string
	if key, ok := accountrow.Find(text); ok {
		keys = append(keys, key)
	}
	for parts, i := strings.Split(text, "/"), 1; i < min(len(parts), 8); i++ { // an issuer may be a URL
		keys = append(keys, accountrow.SubjectKey(strings.Join(parts[:i], "/"), strings.Join(parts[i:], "/")))
	}
	for _, key := range slices.Compact(keys) {
		linked, err := s.linkedAccount(ctx, key)
		if err != nil {
			return account{}, err
		}
		if !linked.IsZero() {
			return s.loadAccount(ctx, linked)
		}

		if found, err := s.selectAccounts(ctx, wire.Equal, key, "", 1); err != nil {
			return account{}, err
		} else if len(found) > 0 {
			return found[0], nil
		}
	}
	return account{}, Errorf(http.StatusNotFound, "no account has the name %.60q", text)
}
