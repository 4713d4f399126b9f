package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// LoginsClass returns the class of the Logins UberDOG, or nil.
func LoginsClass(schema *do.Schema) *do.Class {
	for _, b := range schema.UberDOGs() {
		if b.ID == auth.LoginsID() && b.Class == "Logins" {
			return schema.Class(b.Class)
		}
	}
	return nil
}

// StoredLogin is a row of the class AccountLogin.
type StoredLogin struct {
	api.ExternalLogin
	account do.ID
}

// FindLogins returns the rows with a value in a field. enabled is false in a game without such rows.
func (s *Server) FindLogins(
	ctx context.Context, field string, value []byte,
) (all []StoredLogin, enabled bool, err error) {
	schema, err := s.Schema(ctx)
	if err != nil {
		return nil, false, err
	}
	class := schema.Class("AccountLogin")
	if LoginsClass(schema) == nil || class == nil || class.FieldByName(field) == nil {
		return nil, false, nil
	}

	answer, err := s.Bus.Ask(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBFind{Context: c, Class: class.Number(), Field: class.FieldByName(field).Number, Value: value}
	})
	if err != nil {
		return nil, true, fmt.Errorf("read logins: %w", Unquoted(err))
	}

	if found, ok := answer.(*wire.DBFound); ok {
		for _, row := range found.Objects {
			login := api.ExternalLogin{
				Issuer:  column[string](class, &row, "Issuer"),
				Subject: column[string](class, &row, "Subject"),
				Linked:  column[time.Time](class, &row, "Linked"),
			}
			all = append(all, StoredLogin{login, column[do.ID](class, &row, "Account")})
		}
	}
	return all, true, nil
}

// LinkedAccount returns the account to which the login with a key is linked, or zero. That counts before an account
// which is named by the key.
func (s *Server) LinkedAccount(ctx context.Context, key string) (do.ID, error) {
	if !strings.HasPrefix(key, "~") {
		return do.ID{}, nil
	}

	rows, _, err := s.FindLogins(ctx, "Key", fields.AppendString(nil, key))
	if err != nil || len(rows) == 0 {
		return do.ID{}, err
	}
	return rows[0].account, nil
}
