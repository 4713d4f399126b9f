package database

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/otpd/otpd/do"
)

// Config configures a State. The zero value of each limit means its default.
type Config struct {
	// Partitions is the number in the cluster record: created objects get the partitions 1 to Partitions.
	Partitions uint16 `json:"partitions"`
	// Batch is the most operations in one transaction of the backend; default 100.
	Batch int `json:"batch"`
	// Workers is the most batches that run at once; default 1. Batches about the same object always run one after the other, and
	// so do the writing transactions of a database that can go back: see Numberer. Half as many batches of expensive queries, and at
	// least one, run beside them.
	Workers int `json:"workers"`
	// Waiting is the most requests that may wait. Further ones are refused with
	// CodeOverload. Default 65536.
	Waiting int `json:"waiting"`
	// Manual refuses a schema that needs changes of the tables. A person makes them (otpd migrate up).
	Manual bool `json:"manual"`
	// Replace leaves a schema that contradicts the cluster's without an answer. Replacement returns it, and the world has to
	// start over.
	Replace bool `json:"replace,omitempty"`
}

// The defaults of Config.
const (
	DefaultBatch   = 100
	DefaultWorkers = 1
	DefaultWaiting = 1 << 16
)

// ErrConfig is wrapped by errors about an invalid Config.
var ErrConfig = errors.New("wrong configuration")

func (c Config) withDefaults() (Config, error) {
	for _, d := range []struct {
		value *int
		zero  int
		most  int
		name  string
	}{
		{&c.Batch, DefaultBatch, MaxBatch, "batch"},
		{&c.Workers, DefaultWorkers, 1 << 10, "workers"},
		{&c.Waiting, DefaultWaiting, 1 << 24, "waiting"},
	} {
		*d.value = cmp.Or(*d.value, d.zero)
		if *d.value < 1 || *d.value > d.most {
			return c, fmt.Errorf("database: %s is %d, want 1 to %d: %w", d.name, *d.value, d.most, ErrConfig)
		}
	}
	if c.Partitions == 0 {
		return c, fmt.Errorf("database: no partitions: %w", ErrConfig)
	}
	return c, nil
}

// Text returns c for the header of a recording.
func (c Config) Text() string {
	// A struct of numbers cannot fail.
	b, _ := json.Marshal(c)
	return string(b)
}

// ParseConfig parses the result of Text.
func ParseConfig(text string) (Config, error) {
	var c Config
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return Config{}, fmt.Errorf("database: parse configuration: %w: %w", ErrConfig, err)
	}
	return c, nil
}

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
