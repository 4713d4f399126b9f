package database

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
)

// Fits returns why a cluster with this database would refuse a schema, nil if it would not. It changes nothing. manual is
// Config.Manual.
func Fits(ctx context.Context, b Backend, offered *do.Schema, manual bool) error {
	record, err := b.Schema(ctx)
	if err != nil {
		return err
	}
	var have *do.Schema
	if record.Version > 0 {
		if have, err = do.ParseSchema(record.Text); err != nil {
			return fmt.Errorf("schema record %d: %w: %w", record.Version, errSchemaText, err)
		}
	}
	merged, text := merge(have, offered)
	if text != "" {
		return fmt.Errorf("%w: %s%s", ErrSchema, text, whatToDo(have, offered))
	}
	if merged == have {
		return nil
	}
	plan, err := b.Plan(ctx, merged)
	switch {
	case err != nil:
		return err
	case manual && plan.first() != "":
		return fmt.Errorf("%w: %s", ErrSchema, plan.first())
	case len(plan.Destructive) > 0:
		return fmt.Errorf("%w: %s", ErrDestructive, plan.Destructive[0])
	}
	return nil
}

// first returns what a person has to do before the daemon can use the schema, empty if nothing.
func (p *Plan) first() string {
	n := len(p.Additive) + len(p.Destructive)
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("the database's tables need %d changes first: run otpd migrate up with this schema (%s, ...)",
		n, append(p.Additive, p.Destructive...)[0])
}
