package table

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Bus sends the request that build makes, and waits for its answer. The error of a refusal wraps its wire.Code.
type Bus func(ctx context.Context, to do.Channel, build func(context uint32) wire.Body) (wire.Body, error)

// Commit applies one or more writes, of any tables, in one transaction.
func (b Bus) Commit(ctx context.Context, writes ...wire.DBWrite) error {
	_, err := b(ctx, do.ObjectChannel(writes[0].DO), func(c uint32) wire.Body {
		return &wire.Bundle{Context: c, DO: writes[0].DO, Rows: writes}
	})
	return err
}

// Exists reports whether a row of any class has an id.
func (b Bus) Exists(ctx context.Context, id do.ID) (bool, error) {
	row, err := b.get(ctx, id)
	return row != nil, err
}

// get returns a row, or nil if there is none.
func (b Bus) get(ctx context.Context, id do.ID) (*wire.DBObject, error) {
	row, err := query[*wire.DBObject](ctx, b, func(c uint32) wire.Body { return &wire.DBGet{Context: c, DO: id} })
	if errors.Is(err, wire.CodeNoObject) {
		return nil, nil
	}
	return row, err
}

// query asks the database, and waits for an answer of the type A.
func query[A wire.Body](ctx context.Context, b Bus, build func(context uint32) wire.Body) (answer A, err error) {
	body, err := b(ctx, do.Control(do.RoleDatabase), build)
	if err != nil {
		return answer, err
	}

	answer, ok := body.(A)
	if !ok {
		return answer, fmt.Errorf("the database has answered with %s", body.Type())
	}
	return answer, nil
}
