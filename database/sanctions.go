package database

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/wire"
)

// sanctionQueue has the unanswered DBSanctions. They run one at a time, in order.
type sanctionQueue struct {
	waiting []sanctionRequest
	work    uint32 // the number of the first one's work, or 0
}

type sanctionRequest struct {
	*request
	asked *sanctions.Request
}

// askSanctions handles a DBSanctions.
func (s *State) askSanctions(m *wire.Message, b *wire.DBSanctions, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}

	asked := new(sanctions.Request)
	if err := json.Unmarshal(b.Request, asked); err != nil {
		return s.fail(r, wire.CodeMalformed, err.Error(), out)
	}

	s.sanctions.waiting = append(s.sanctions.waiting, sanctionRequest{r, asked})
	return nil
}

// startSanctions makes the work for the next DBSanctions.
func (s *State) startSanctions() {
	q := &s.sanctions
	if q.work != 0 || len(q.waiting) == 0 {
		return
	}

	q.work = s.number()
	s.work = append(s.work, Work{Number: q.work, Kind: workSanctions, sanctions: q.waiting[0].asked})
}

// finish removes and returns the request whose work has ended.
func (q *sanctionQueue) finish() *request {
	r := q.waiting[0].request
	*q = sanctionQueue{waiting: q.waiting[1:]}
	return r
}

// sanctionsAre answers the request whose work has succeeded.
func (s *State) sanctionsAre(m *wire.Message, b *wire.DBSanctionsAre, out *wire.Outbox) error {
	if s.sanctions.work == 0 || b.Context != s.sanctions.work {
		return s.unexpected(m, out)
	}

	r := s.sanctions.finish()
	out.SendTo(r.From, service, &wire.DBSanctionsAre{Context: r.Context, Answer: b.Answer})
	return nil
}

// runSanctions does the work of a DBSanctions. CodeNoField says that this database cannot store sanctions at all.
func (w *Work) runSanctions(ctx context.Context, b Backend) wire.Body {
	keeper, ok := b.(sanctions.Keeper)
	if !ok {
		return &wire.DBWorked{Work: w.Number, Code: wire.CodeNoField, Text: "this backend stores no mutes"}
	}

	are := &wire.DBSanctionsAre{Context: w.Number}
	answer, err := keeper.Sanctions(ctx, *w.sanctions)
	if err == nil {
		are.Answer, err = json.Marshal(answer)
	}
	if errors.Is(err, ErrDenied) && !errors.Is(err, ErrReadOnly) {
		return &wire.DBWorked{Work: w.Number, Code: wire.CodeNoField, Text: err.Error()}
	}
	if err != nil {
		return &wire.DBWorked{Work: w.Number, Code: codeOf(OpSet, err), Text: detail(err)}
	}
	return are
}

// Sanctions reads or changes mutes and the former logins of accounts.
func (m *Memory) Sanctions(_ context.Context, r sanctions.Request) (sanctions.Answer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fail != nil {
		return sanctions.Answer{}, m.fail
	}

	answer, changes, err := sanctions.Run(m.sanctions, r, "Memory has no randomness")
	if err != nil || len(changes) == 0 {
		return answer, err
	}
	if m.refuse != nil {
		return sanctions.Answer{}, m.refuse
	}

	m.sanctions = m.sanctions.With(changes)
	return answer, nil
}
