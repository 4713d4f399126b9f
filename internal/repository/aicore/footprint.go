package aicore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// RunForCommit runs fn in the present handler, and returns all objects that it has used. A durable write would not do:
// it needs an object with a row, and leaves out what the handler has read, or sent before a wait.
func (s *State) RunForCommit(ctx context.Context, fn func(context.Context) error) (Footprint, error) {
	h, err := s.CurrentHandler()
	if err != nil {
		return Footprint{}, err
	}

	if err := s.AwaitRowWrites(ctx, "commit", Reading{Shards: true}); err != nil {
		return Footprint{}, err
	}

	losses := s.StateLosses
	reach := h.TrackReach()
	if err := fn(ctx); err != nil {
		return Footprint{}, err
	}
	reach.Objects = append(h.Used(), reach.Objects...)
	return Footprint{Reach: *reach, Losses: losses}, nil
}

// CommitTransaction sends the running handler's transaction, and waits until the database has it.
func (s *State) CommitTransaction(ctx context.Context) error {
	h, err := s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: commit: %w", err)
	}

	f := Footprint{Losses: s.StateLosses}
	if f.Objects, err = h.SendForCommit(); err != nil {
		return err
	}

	err = h.CommitLast()
	if err == nil && len(f.Objects) > 0 {
		err = s.AwaitRowWrites(ctx, "commit", Reading{Shards: true})
	}
	if err == nil {
		err = s.AwaitStored(ctx, f)
	}
	if err != nil {
		return fmt.Errorf("repository: commit: %w", NotStored(err))
	}
	return nil
}

// AwaitStored waits until the database has the rows of a footprint, whose handler has been applied.
func (s *State) AwaitStored(ctx context.Context, f Footprint) error {
	byShard := map[do.Partition][]do.ID{}
	for _, id := range f.Objects {
		shard := s.Shards.Of(id)
		byShard[shard] = append(byShard[shard], id)
	}

	for _, shard := range slices.Sorted(maps.Keys(byShard)) {
		ids := byShard[shard]
		err := s.ask(ctx, "commit", do.ObjectChannel(ids[0]), func(context uint32) wire.Body {
			return &wire.AwaitRows{Context: context, DO: ids[0], Changed: ids}
		})
		if err != nil {
			return err
		}

		if s.StateLosses != f.Losses { // a State that has restarted has nothing to write, either
			return errLinkLost
		}
	}

	if f.AnyPlaces {
		return s.awaitPlaces(ctx, f)
	}
	return nil
}

// awaitPlaces waits until all States have written the changes of their persistent objects.
func (s *State) awaitPlaces(ctx context.Context, f Footprint) error {
	if err := s.AwaitRowWrites(ctx, "commit", Reading{Shards: true}); err != nil {
		return err
	}

	for _, shard := range s.Shards.All() {
		err := s.ask(ctx, "commit", do.PartitionChannel(shard), func(context uint32) wire.Body {
			return &wire.FlushPlaces{Context: context}
		})
		if err != nil {
			return err
		}
	}

	if s.StateLosses != f.Losses {
		return errLinkLost
	}
	return nil
}

// FlushRows waits until the database has the insertions of this process, and the changes that all States have made.
// postponed includes those of fields with save=.
func (s *State) FlushRows(ctx context.Context, postponed bool) error {
	for _, class := range s.ClusterSchema.Classes() {
		if err := s.AwaitRows(ctx, "flush", Reading{Class: class}); err != nil {
			return err
		}
	}
	if err := s.AwaitRows(ctx, "flush", Reading{Shards: true}); err != nil {
		return err
	}

	for _, shard := range s.Shards.All() {
		err := s.ask(ctx, "flush", do.PartitionChannel(shard), func(context uint32) wire.Body {
			return &wire.FlushPlaces{Context: context, Postponed: postponed, All: true}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
