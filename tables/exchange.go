package tables

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/wire"
)

// exchange has the pieces of an operator's request that have arrived, and then the answer.
type exchange struct {
	data  []byte
	began time.Time
}

const (
	// exchangeTime is how long an unfinished exchange is kept.
	exchangeTime = 2 * time.Minute
	// maxRequest has room for the largest file and what precedes it.
	maxRequest = sheet.MaxFileBytes + 1<<20
)

var errOtherProcess = &wire.Error{
	Code: wire.CodeNotReady, Text: "the game's processes have changed during the request: try again",
}

// OnOperate takes a piece of a request, or returns one of its answer. tablestore.Piece describes the exchange.
func (s *server[K, T]) OnOperate(ctx context.Context, p tablestore.Piece) (tablestore.Piece, error) {
	now := s.keeper.repo.Now()
	maps.DeleteFunc(s.exchanges, func(_ uint64, x *exchange) bool { return now.Sub(x.began) > exchangeTime })
	if p.Offset == 0 && !p.Fetch {
		s.exchanges[p.Ticket] = &exchange{began: now}
	}

	x := s.exchanges[p.Ticket]
	switch {
	case x == nil:
		return tablestore.Piece{}, errOtherProcess
	case p.Fetch:
		return s.piece(p.Ticket, x, int(p.Offset)), nil
	case int(p.Offset) != len(x.data) || len(x.data) > maxRequest:
		delete(s.exchanges, p.Ticket)
		return tablestore.Piece{}, errOtherProcess
	}

	if x.data = append(x.data, p.Data...); p.More {
		return tablestore.Piece{}, nil
	}

	answer, err := s.answer(ctx, x.data)
	if err != nil {
		delete(s.exchanges, p.Ticket)
		return tablestore.Piece{}, err
	}
	x.data = answer
	return s.piece(p.Ticket, x, 0), nil
}

// piece returns a part of an answer, and forgets the exchange after the last one.
func (s *server[K, T]) piece(ticket uint64, x *exchange, offset int) tablestore.Piece {
	rest := x.data[min(offset, len(x.data)):]
	if len(rest) <= tablestore.PieceBytes {
		delete(s.exchanges, ticket)
		return tablestore.Piece{Data: rest}
	}
	return tablestore.Piece{Data: rest[:tablestore.PieceBytes], More: true}
}

// answer carries out a whole request.
func (s *server[K, T]) answer(ctx context.Context, joined []byte) ([]byte, error) {
	var request tablestore.Request
	file, err := tablestore.Split(joined, &request)
	if err != nil {
		return nil, err
	}

	answer, exported, err := s.keeper.operate(ctx, request, file)
	if refusal, ok := errors.AsType[*tablestore.Refusal](err); ok {
		answer.Refusal = refusal
	} else if err != nil {
		return nil, err
	}
	return tablestore.Join(answer, exported)
}
