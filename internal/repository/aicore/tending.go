package aicore

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/tending"
	"github.com/otpd/otpd/wire"
)

// Tending returns a paged parent for the running handler to tend. what names the operation in errors.
func (s *State) Tending(ctx context.Context, what string, parent do.ID) (*tending.Map, error) {
	what += " of " + parent.String()
	if err := s.Scheduler.SavePoint(what); err != nil {
		return nil, err
	}
	if err := s.AwaitRows(ctx, what, Reading{ID: parent}); err != nil {
		return nil, err
	}

	return &tending.Map{
		Parent: parent,
		Schema: func() (*do.Schema, error) { return s.ClusterSchema, nil },
		Ask: func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
			return s.Request(ctx, what, to, build)
		},
		Sleep: func(d time.Duration) error { return s.Sleep(ctx, d) },
	}, nil
}
