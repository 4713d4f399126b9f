package sqldb

import (
	"context"
	"errors"
)

// use is what a database is opened for.
type use uint8

const (
	kept     use = iota
	asIs         // an older format is not converted
	bare         // no table is read, made or converted
	examined     // all transactions are undone
)

// OpenAsIs is Open for tools that only read the cluster record, the schema and plans. It leaves the format of an older release as it
// is, so that daemons of that release can still start.
func OpenAsIs(ctx context.Context, address string) (*Backend, error) {
	return openFor(ctx, address, asIs)
}

// Examine opens a database like Open, to find out whether that and later calls would be refused. All changes are undone. ready
// reports whether the database has tables, which may be those of an older release; otherwise it can only be closed.
func Examine(ctx context.Context, address string) (b *Backend, ready bool, err error) {
	b, err = openFor(ctx, address, examined)
	if err != nil {
		return nil, false, err
	}
	got, err := read(ctx, b, "open", func(tx transaction) (int, error) { return b.readFormat(ctx, tx) })
	if err != nil {
		return nil, false, errors.Join(err, b.Close())
	}
	return b, got != 0, nil
}

// undoing is an engine that undoes its transactions.
type undoing struct{ engine }

var errUndone = errors.New("it was only to be examined")

func (u undoing) transact(ctx context.Context, mode mode, f func(tx transaction) error) error {
	err := u.engine.transact(ctx, mode, func(tx transaction) error {
		if err := f(tx); err != nil {
			return err
		}
		return errUndone
	})
	if errors.Is(err, errUndone) {
		return nil
	}
	return err
}
