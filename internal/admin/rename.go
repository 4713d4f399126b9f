package admin

import (
	"errors"
	"net/http"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/wire"
)

// checkEditable refuses the rows of Auth. Their fields depend on each other, so an edit could lock a player out.
func (r *Request) checkEditable(c *do.Class) error {
	schema, err := r.server.Schema(r.Context())
	if err != nil {
		return err
	}

	switch {
	case c.Name() == "Account" && authClass(schema) != nil && c.FieldByName("Roles") != nil:
		return Errorf(http.StatusUnprocessableEntity,
			"an account cannot be edited: use otpd account rename, roles, password or ban")
	case c.Name() == "AccountLogin" && loginsClass(schema) != nil:
		return Errorf(http.StatusUnprocessableEntity, "a login cannot be edited: use otpd account link or unlink")
	}
	return nil
}

// renameAccount writes the row itself, by compare-and-set as Auth does. So it needs no new call of the game's Auth.
func (s *Server) renameAccount(r *Request) (any, error) {
	var asked api.NewName
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	name, err := accountrow.Spelled(strings.TrimSpace(asked.Name))
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		return nil, Errorf(http.StatusBadRequest, "%s", refusal.Text)
	}

	return s.changeAccount(r, "rename", name, func(a api.Account) any { return a.Name }, func(a account) error {
		if err := s.Database.Records().Adopt(r.Context(), a.entries()); err != nil {
			return err
		}

		for range attempts {
			err := r.storeName(a, name)
			if !errors.Is(err, wire.CodeConflict) {
				return err
			}

			a, err = s.loadAccount(r.Context(), a.id)
			if err != nil {
				return err
			}
		}
		return Errorf(http.StatusConflict, "the account keeps changing: try again")
	})
}

// storeName gives an account a normalized name, unless its row has changed.
func (r *Request) storeName(a account, name string) error {
	if _, err := r.mayOpen(a); err != nil {
		return err
	}
	if _, err := accountrow.Spelled(a.Name); err != nil {
		return Errorf(http.StatusUnprocessableEntity,
			"%.60q is a guest or an external login, and gets a name when its player signs up", a.Name)
	}

	class, err := r.server.accountClass(r.Context())
	if err != nil {
		return err
	}
	if class.FieldByName("Outside") == nil {
		return Errorf(http.StatusNotImplemented, "to rename accounts, build the game with this version of otpd")
	}

	key := accountrow.Key(name)
	label := name
	if key == name {
		label = ""
	}
	values := fields.MapOf(
		fields.Pair{Number: class.FieldByName("Name").Number, Value: fields.AppendString(nil, key)},
		fields.Pair{Number: class.FieldByName("Outside").Number, Value: fields.AppendString(nil, label)},
	)

	_, err = r.Bus().Ask(r.Context(), do.Control(do.RoleDatabase), func(context uint32) wire.Body {
		return &wire.DBSet{Context: context, DO: a.id, Row: a.row, Fields: values}
	})
	if errors.Is(err, wire.CodeUnique) {
		return Errorf(http.StatusConflict, "the name %q is taken, or looks too much like one that is", name)
	}
	if err == nil {
		r.server.names.put(a.ID, name)
	}
	return err
}
