package database

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/otpd/otpd/do"
)

// DefaultPartitions is the default number of partitions of a new cluster.
const DefaultPartitions = 16

// Opening is what the roles of a process need to know of the database before they start.
type Opening struct {
	Cluster    Cluster
	Partitions []do.Partition // all partitions: 0 with the well-known ids, and those of created objects
	Epoch      uint32         // the new epoch of all partitions, for the state servers
	Schema     *do.Schema     // nil if there is none
}

// Begin takes over a cluster: it is Read, and raises the epoch of all partitions, so that writes of their former owners are refused from
// now on.
func Begin(ctx context.Context, b Backend, want Cluster) (Opening, error) {
	o, err := Read(ctx, b, want)
	if err != nil {
		return Opening{}, err
	}
	if o.Epoch, err = b.RaiseEpoch(ctx, o.Partitions); err != nil {
		return Opening{}, fmt.Errorf("database: begin: %w", err)
	}
	return o, nil
}

// Read makes the cluster record from want if there is none, and checks that the schema record can be read. It takes over no partition.
func Read(ctx context.Context, b Backend, want Cluster) (Opening, error) {
	want.Partitions = cmp.Or(want.Partitions, DefaultPartitions)
	if want.Partitions == math.MaxUint16 {
		return Opening{}, fmt.Errorf("database: begin: %d partitions: %w", want.Partitions, ErrConfig)
	}
	var o Opening
	var err error
	if o.Cluster, err = b.Cluster(ctx, want); err != nil {
		return Opening{}, fmt.Errorf("database: begin: %w", err)
	}
	record, err := b.Schema(ctx)
	if err != nil {
		return Opening{}, fmt.Errorf("database: begin: %w", err)
	}
	if record.Version > 0 {
		if o.Schema, err = do.ParseSchema(record.Text); err != nil {
			return Opening{}, fmt.Errorf("database: begin: schema record %d: %w: %w", record.Version, errSchemaText, err)
		}
	}
	for p := range o.Cluster.Partitions + 1 {
		o.Partitions = append(o.Partitions, do.Partition(p))
	}
	return o, nil
}
