package accounts

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

var errAnothers = refused(wire.CodeDenied, "that belongs to another account")

// checkAccount returns errAnothers if an object belongs to an account other than the given one.
func (s *service) checkAccount(ctx context.Context, id, account do.ID) error {
	owner, err := s.sessions.accountOf(ctx, id)
	if err != nil {
		return err
	}
	if !owner.IsZero() && owner != account {
		return errAnothers
	}
	return nil
}

// accountOf asks the object's State, because the row of an active object may be behind.
func (s *clusterSessions) accountOf(ctx context.Context, id do.ID) (do.ID, error) {
	body, err := s.r.Request(ctx, do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.GetAll{Context: c, DO: id}
	})
	if err != nil {
		return do.ID{}, err
	}
	all, ok := body.(*wire.GetAllResp)
	if !ok {
		return do.ID{}, fmt.Errorf("unexpected %s", body.Type())
	}

	class := aicore.Of(s.r).NewestSchema().ByNumber(all.Entry.Class)
	if class == nil {
		return do.ID{}, refused(wire.CodeNotReady, "the object's class is new")
	}
	if class.Name() == "Account" {
		return id, nil
	}
	f := class.FieldByName("Account")
	if f == nil || f.Type == nil || f.Type.Kind() != fields.KindID {
		return do.ID{}, nil
	}

	values := all.Entry.Fields
	if !f.Stored() && f.Has(fields.DB) {
		values, err = s.rowValues(ctx, id)
		if err != nil {
			return do.ID{}, err
		}
	}

	value, _ := values.Get(f.Number)
	raw, _, _ := fields.ReadBin(value) // empty if the field is unset
	var account do.ID
	copy(account[:], raw)
	return account, nil
}

// rowValues returns the values in an object's row, which also has the fields that are never in memory.
func (s *clusterSessions) rowValues(ctx context.Context, id do.ID) (fields.Map, error) {
	body, err := s.r.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBGet{Context: c, DO: id}
	})
	if err != nil {
		return nil, err
	}

	row, ok := body.(*wire.DBObject)
	if !ok {
		return nil, fmt.Errorf("unexpected %s", body.Type())
	}
	return row.Fields, nil
}
