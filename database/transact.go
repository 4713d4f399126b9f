package database

import (
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// The database role keeps nothing about a transaction. A State coordinates it, and the outcome record in the database is its decision:
// see docs/development/consistency.md.

// transact passes a transaction on to the State of its first object, which answers it. Only AIs that do not know that State's protocol
// send one here.
func (s *State) transact(m *wire.Message, b *wire.DBTransact, out *wire.Outbox) error {
	r, err := s.come(m, b.Tx, out)
	if err != nil {
		return err
	}
	if text := malformedTransaction(b); text != "" {
		return s.fail(r, wire.CodeMalformed, text, out)
	}
	out.SendTo(do.ObjectChannel(b.Parts[0].DO), m.From, b)
	return nil
}

// malformedTransaction returns what is wrong with a transaction regardless of its objects, or "".
func malformedTransaction(b *wire.DBTransact) string {
	op := Op{Kind: OpTransact, ID: b.Tx}
	for i := range b.Parts {
		p := &b.Parts[i]
		if p.DO.IsZero() {
			return fmt.Sprintf("part %d has no id", i)
		}
		if text := malformed(&wire.DBSet{Fields: p.Fields, Expect: p.Expect}); text != "" {
			return fmt.Sprintf("part %d: %s", i, text)
		}
		op.Parts = append(op.Parts, Op{Kind: OpSet, ID: p.DO})
	}
	if err := CheckParts(&op); err != nil {
		return partsText(err)
	}
	return ""
}

// partsText returns an error of CheckParts as answers contain it.
func partsText(err error) string { return strings.TrimPrefix(err.Error(), ErrValue.Error()+": ") }

// commit gives the backend the rows of a transaction whose participants are prepared.
func (s *State) commit(m *wire.Message, b *wire.DBCommit, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	if len(b.Epochs) != len(b.Parts) {
		return s.fail(r, wire.CodeMalformed, fmt.Sprintf("%d epochs for %d parts", len(b.Epochs), len(b.Parts)), out)
	}
	r.commit, r.op = b, Op{Kind: OpTransact, ID: b.Tx, Parts: make([]Op, len(b.Writes), len(b.Writes)+len(b.Parts))}
	for i := range b.Writes {
		if code, text := s.understandWrite(&b.Writes[i], &r.op.Parts[i]); code != wire.CodeOK {
			return s.failWith(r, &wire.Failed{DO: b.Writes[i].DO, Code: code, Text: text}, out)
		}
	}
	for i, p := range b.Parts {
		r.op.Parts = append(r.op.Parts, Op{
			Kind: OpSet, ID: p.DO, Epoch: b.Epochs[i], Expect: p.Row, Fields: p.Fields, Equals: p.Expect, Empty: p.Absent, Initial: true,
		})
	}
	s.queue.add(r)
	return nil
}

// committed answers DBCommit, and announces what changed. If the database went away meanwhile, the transaction may be committed or not.
func (s *State) committed(r *request, res *wire.DBResult, out *wire.Outbox) {
	if res.Code != wire.CodeOK {
		f := &wire.Failed{Code: res.Code, Text: res.Text, Fields: res.Fields}
		if res.Code == wire.CodeAway {
			f.Code = wire.CodeUnknown
		}
		if len(res.Rows) == 1 {
			f.DO = res.Rows[0].DO
		}
		_ = s.failWith(r, f, out)
		return
	}
	s.counters.Transactions++
	for i, row := range res.Rows {
		announce(r.commit.Writer, &r.op.Parts[i], row.Row, out)
	}
	out.SendTo(r.From, service, &wire.DBCommitted{Context: r.Context, Rows: res.Rows})
}

// outcome has the backend read the outcome record of a transaction. If there is none, the question aborts the transaction.
func (s *State) outcome(m *wire.Message, b *wire.DBOutcome, out *wire.Outbox) error {
	r, err := s.come(m, b.Tx, out)
	if err != nil {
		return err
	}
	if b.Tx.IsZero() {
		return s.fail(r, wire.CodeMalformed, "no id", out)
	}
	r.op.Kind = OpOutcome
	s.queue.add(r)
	return nil
}
