package database

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// request is a request until it is answered.
type request struct {
	wire.Asker
	at int64 // when it came

	// op is what the backend is asked. Its class is found by number when the batch is made: the schema may have grown by then.
	op    Op
	class uint32 // of a create or find, else wire.AnyClass
	keyed bool   // of a select: see wire.DBSelect

	expensive bool // it is a query for the lane

	// See postpone.
	postponed    bool  // its last result does not count
	due          int64 // it is not tried before then
	patientUntil int64 // 0: it has met no lock

	set        *wire.DBSet // of a set
	asks       bool        // op only asks for the class of the object
	understood bool        // op was made of set with the class known

	all    *wire.DBWriteAll
	groups []Op // of all: what the backend is asked in place of op, which has all their parts

	commit *wire.DBCommit // of a transaction
}

// mayComeBack reports whether the backend may have to be asked a second time, because the class of the object was not known.
func (r *request) mayComeBack() bool { return r.set != nil && !r.understood }

// askerOf returns the asker of a request about an object or a transaction.
func askerOf(m *wire.Message, id do.ID) wire.Asker {
	a := wire.AskerOf(m)
	a.DO = id
	return a
}

// fail answers that the request is refused and returns the error for the log.
func (s *State) fail(r *request, code wire.Code, text string, out *wire.Outbox) error {
	return s.failWith(r, &wire.Failed{Code: code, Text: text}, out)
}

// failWith is fail with more details.
func (s *State) failWith(r *request, f *wire.Failed, out *wire.Outbox) error {
	s.counters.Refused++
	return r.Refuse(f, "database", service, out)
}

// done answers that the request was done, if it has a context (rule 144).
func (s *State) done(r *request, row uint64, out *wire.Outbox) { r.Done(service, out).Row = row }

// Refusal says why a request was refused.
type Refusal = wire.Refusal
