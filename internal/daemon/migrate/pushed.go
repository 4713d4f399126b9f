package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/wire"
)

// reviewPushed says what becomes of the versions that operators have pushed to the game's tables. It fails if the
// release could not start with them. That comes before any change, so the earlier release still runs.
func (s *session) reviewPushed(ctx context.Context) error {
	if s.Schema == nil || s.record.Version == 0 {
		return nil
	}
	have, err := do.ParseSchema(s.record.Text)
	if err != nil {
		return err
	}
	store, ok := tablestore.Open(have, s.readRows(have))
	if !ok {
		return nil
	}

	review, err := store.Review(ctx, s.Tables, time.Now())
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}

	s.state.Pushed = review.Kept
	for _, table := range review.Undeclared {
		s.state.Pushed = append(s.state.Pushed, s.undeclared(table))
	}
	if !s.JSON {
		s.print("-- ", s.state.Pushed)
	}

	var misfits []error
	for _, misfit := range review.Misfits {
		misfits = append(misfits, misfit)
	}
	return errors.Join(misfits...)
}

// undeclared returns the sentence about a pushed table whose struct the command does not have.
func (s *session) undeclared(table string) string {
	for _, b := range s.Schema.UberDOGs() {
		if b.ID == tablestore.ID(table) {
			return "the table " + table + " has a pushed version: only the game's own migrate plan can tell if it fits"
		}
	}
	return "the table " + table + " has a pushed version, which this release does not use: has the table been renamed?"
}

// readRows answers a store's two requests from the database itself, since no daemon need be running.
func (s *session) readRows(
	have *do.Schema,
) func(context.Context, do.Channel, func(uint32) wire.Body) (wire.Body, error) {
	run := func(ctx context.Context, op database.Op) (database.Result, error) {
		results, err := s.backend.Do(ctx, have, []database.Op{op})
		if err != nil {
			return database.Result{}, err
		}
		if errors.Is(results[0].Err, database.ErrNotFound) {
			return database.Result{}, wire.CodeNoObject
		}
		return results[0], results[0].Err
	}

	return func(ctx context.Context, _ do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		switch request := build(0).(type) {
		case *wire.DBGet:
			row, err := run(ctx, database.Op{Kind: database.OpGet, ID: request.DO, All: true})
			return &wire.DBObject{DO: request.DO, Row: row.Version, Fields: row.Fields}, err
		case *wire.DBSelect: // for all histories
			list, err := run(ctx, database.Op{Kind: database.OpList, Class: have.ByNumber(request.Class), All: true})
			found := new(wire.DBFound)
			for _, row := range list.Rows {
				found.Objects = append(found.Objects, wire.DBObject{DO: row.ID, Row: row.Version, Fields: row.Fields})
			}
			return found, err
		default:
			return nil, fmt.Errorf("a review does not send %s", request.Type())
		}
	}
}
