package aicore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// RunForCommit runs fn in the present handler, and returns all objects that it has used. A durable write would not do:
// it needs an object with a row, and leaves out what the handler has read, or sent before a wait.
func (a *AI) RunForCommit(ctx context.Context, fn func(context.Context) error) (repository.Footprint, error) {
	h, err := a.CurrentHandler()
	if err != nil {
		return repository.Footprint{}, err
	}

	if err := a.State.AwaitRows(ctx, "commit", repository.Reading{Shards: true}); err != nil {
		return repository.Footprint{}, err
	}

	losses := a.StateLosses
	reach := h.TrackReach()
	if err := fn(ctx); err != nil {
		return repository.Footprint{}, err
	}
	reach.Objects = append(h.Used(), reach.Objects...)
	return repository.Footprint{Reach: *reach, Losses: losses}, nil
}

// CommitTransaction sends the running handler's transaction, and waits until the database has it.
func (a *AI) CommitTransaction(ctx context.Context) error {
	h, err := a.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: commit: %w", err)
	}

	f := repository.Footprint{Losses: a.StateLosses}
	if f.Objects, err = h.SendForCommit(); err != nil {
		return err
	}

	err = h.CommitLast()
	if err == nil && len(f.Objects) > 0 {
		err = a.State.AwaitRows(ctx, "commit", repository.Reading{Shards: true})
	}
	if err == nil {
		err = a.AwaitStored(ctx, f)
	}
	if err != nil {
		return fmt.Errorf("repository: commit: %w", repository.NotStored(err))
	}
	return nil
}

// AwaitStored waits until the database has the rows of a footprint, whose handler has been applied.
func (a *AI) AwaitStored(ctx context.Context, f repository.Footprint) error {
	byShard := map[do.Partition][]do.ID{}
	for _, id := range f.Objects {
		shard := a.Shards.Of(id)
		byShard[shard] = append(byShard[shard], id)
	}

	for _, shard := range slices.Sorted(maps.Keys(byShard)) {
		ids := byShard[shard]
		err := a.ask(ctx, "commit", do.ObjectChannel(ids[0]), func(context uint32) wire.Body {
			return &wire.AwaitRows{Context: context, DO: ids[0], Changed: ids}
		})
		if err != nil {
			return err
		}

		if a.StateLosses != f.Losses { // a State that has restarted has nothing to write, either
			return errLinkLost
		}
	}

	if f.AnyPlaces {
		return a.awaitPlaces(ctx, f)
	}
	return nil
}

// awaitPlaces waits until all States have written the changes of their persistent objects.
func (a *AI) awaitPlaces(ctx context.Context, f repository.Footprint) error {
	if err := a.State.AwaitRows(ctx, "commit", repository.Reading{Shards: true}); err != nil {
		return err
	}

	for _, shard := range a.Shards.All() {
		err := a.ask(ctx, "commit", do.PartitionChannel(shard), func(context uint32) wire.Body {
			return &wire.FlushPlaces{Context: context}
		})
		if err != nil {
			return err
		}
	}

	if a.StateLosses != f.Losses {
		return errLinkLost
	}
	return nil
}

// FlushRows waits until the database has the insertions of this process, and the changes that all States have made.
// postponed includes those of fields with save=.
func (a *AI) FlushRows(ctx context.Context, postponed bool) error {
	for _, class := range a.ClusterSchema.Classes() {
		if err := a.AwaitRows(ctx, "flush", repository.Reading{Class: class}); err != nil {
			return err
		}
	}
	if err := a.AwaitRows(ctx, "flush", repository.Reading{Shards: true}); err != nil {
		return err
	}

	for _, shard := range a.Shards.All() {
		err := a.ask(ctx, "flush", do.PartitionChannel(shard), func(context uint32) wire.Body {
			return &wire.FlushPlaces{Context: context, Postponed: postponed, All: true}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
