package daemon

import (
	"context"
	"fmt"
)

const partitionsIgnored = "ignoring the setting partitions: the database was created with a different number"

// storedPartitions returns the number of partitions that counts: the database's, unless that is new. It fails if they are too few for
// the setting shards.
func (d *Daemon) storedPartitions(ctx context.Context) (int, error) {
	stored, made, err := d.backend.ReadCluster(ctx)
	if err != nil {
		return 0, fmt.Errorf("db: %w", err)
	}
	if !made {
		return int(d.cfg.Partitions), nil
	}
	n := int(stored.Partitions)
	if d.cfg.Shards > n+1 {
		return 0, fmt.Errorf("shards: %d is not between 1 and %d: the database was created with %d partitions, and the setting partitions cannot change that: %w",
			d.cfg.Shards, n+1, n, ErrConfig)
	}
	return n, nil
}

// sameShards returns an error if the running daemons of the cluster would refuse this one's number of shards.
func (d *Daemon) sameShards(ctx context.Context) error {
	if err := d.backend.CheckShards(ctx, d.cfg.Shards); err != nil {
		return fmt.Errorf("shards: %w", err)
	}
	return nil
}
