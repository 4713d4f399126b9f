package accounts

import (
	"errors"
	"net/http"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// renameAccount writes the row itself, by compare-and-set as Auth does. So it needs no new call of the game's Auth.
func (s *Service) renameAccount(r *admin.Request) (any, error) {
	var asked api.NewName
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	name, err := accountrow.Spelled(strings.TrimSpace(asked.Name))
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		return nil, admin.Errorf(http.StatusBadRequest, "%s", refusal.Text)
	}

	return s.changeAccount(r, "rename", name, func(a api.Account) any { return a.Name }, func(a admin.Account) error {
		if err := s.Database.Records().Adopt(r.Context(), a.AuditEntries()); err != nil {
			return err
		}

		for range admin.MaxAttempts {
			err := s.storeName(r, a, name)
			if !errors.Is(err, wire.CodeConflict) {
				return err
			}

			a, err = s.LoadAccount(r.Context(), a.DoID)
			if err != nil {
				return err
			}
		}
		return admin.Errorf(http.StatusConflict, "the account keeps changing: try again")
	})
}

// storeName gives an account a normalized name, unless its row has changed.
func (s *Service) storeName(r *admin.Request, a admin.Account, name string) error {
	if _, err := mayOpen(r, a); err != nil {
		return err
	}
	if _, err := accountrow.Spelled(a.Name); err != nil {
		return admin.Errorf(http.StatusUnprocessableEntity,
			"%.60q is a guest or an external login, and gets a name when its player signs up", a.Name)
	}

	class, err := r.Server.AccountClass(r.Context())
	if err != nil {
		return err
	}
	if class.FieldByName("Outside") == nil {
		return admin.Errorf(http.StatusNotImplemented, "to rename accounts, build the game with this version of otpd")
	}

	write := belongings.NameWrite(&belongings.Row{ID: a.DoID, Class: class, Version: a.Version}, name)
	err = s.writeName(r, write, name)
	if errors.Is(err, wire.CodeUnique) {
		return admin.Errorf(http.StatusConflict, "the name %q is taken, or looks too much like one that is", name)
	}
	if err == nil {
		r.Server.NoteName(a.ID, name)
	}
	return err
}

// writeName makes the write of a rename, together with the hooks of the game if that has any.
func (s *Service) writeName(r *admin.Request, write wire.DBWrite, name string) error {
	w, err := r.World()
	if err != nil {
		return err
	}
	if !messagerow.AccountRenamed.IsIn(w.Schema) {
		_, err := r.Bus().Ask(r.Context(), do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			return &wire.DBSet{Context: context, DO: write.DO, Row: write.Row, Fields: write.Fields}
		})
		return err
	}

	if err := s.flushRows(w); err != nil { // a character may just have been created
		return err
	}
	return w.CommitRename(write, name)
}
