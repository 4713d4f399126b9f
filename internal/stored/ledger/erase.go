package ledger

import "errors"

// ErrUnfinished is the result of an erasure that has done a part of its work, and has to be repeated for the rest.
var ErrUnfinished = errors.New("more entries are left to erase")
