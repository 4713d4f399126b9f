package database

import "fmt"

// Numberer is a Backend whose Do knows [OpNumber]. With it the database role notices that the database has gone back, and repairs
// it. It is optional.
//
// An OpNumber is the last operation of a batch, which may then have more than MaxBatch. Unless the database's number is Op.Expect,
// nothing is done and Do returns a [NumberError]. A new database has the number 0. If Op.Next is not 0, the transaction sets the
// number to it. With Op.All, the error of any operation is that of the whole batch. If the commit fails, so that the outcome is
// unknown, Do returns the results together with the error.
//
// An operation of such a batch should fail with ErrLocked rather than wait for another program's lock: the role tries it again, and
// serves others meanwhile. With Op.Patient that is the error of the whole batch.
type Numberer interface {
	// CanGoBack reports whether the database can lose committed transactions while it is open, as in a failover. If it cannot, it
	// need not compare or store numbers.
	CanGoBack() bool
}

// NumberError says that the database's last transaction is not the expected one.
type NumberError struct{ Found uint64 }

func (e *NumberError) Error() string {
	return fmt.Sprintf("the last transaction of the database is %d", e.Found)
}

// CutNumber separates the OpNumber, which is nil if there is none, from the other operations of a batch. It refuses a batch that is
// too large. Backends call it before anything else.
func CutNumber(ops []Op) (others []Op, number *Op, err error) {
	switch n := len(ops); {
	case n > 0 && ops[n-1].Kind == OpNumber:
		return ops[:n-1], &ops[n-1], nil
	case n > MaxBatch:
		return nil, nil, fmt.Errorf("database: do: %w: %d operations in a batch, at most %d", ErrValue, n, MaxBatch)
	}
	return ops, nil, nil
}
