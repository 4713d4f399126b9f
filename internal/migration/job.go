package migration

import "github.com/otpd/otpd/do"

// Job is a migration or a restore, for sqldb.Backend.Migrate. It is done in one transaction.
type Job struct {
	// Schema is the offered schema. The database sets World, Earlier and Retired of the Options.
	Schema *do.Schema
	Options
	// Unbind drops the UberDOGs that Schema does not have: clients would wait for their answers.
	Unbind bool

	// Restore, if it is not nil, is done instead of a migration.
	Restore *Restore

	Expect uint64 // the version of the schema record, 0 for any
	DryRun bool   // only read, beside running daemons
	// Keeper has the objects that were in memory. With one, the job is refused while a daemon runs, and takes over all partitions.
	Keeper   Keeper
	Progress func(Progress) // is called after each page of rows; may be nil
}

// Progress says how far a job has come with one table.
type Progress struct {
	Class       string // empty for the values that are set aside
	Done, Total int64
}

// Keeper reads and writes the objects that daemons have saved from their memory. Both methods are called again if the transaction is.
type Keeper interface {
	// Load returns nil if nothing was saved.
	Load(Stopped) (*World, error)
	// Save prepares the world for the daemon that follows the epoch. It returns what the database has to keep for a cluster, or nil.
	Save(epoch uint32, schema *do.Schema, world *World) (snapshot []byte, err error)
}

// Stopped is a database as its last daemon has left it.
type Stopped struct {
	Cluster    do.ID
	Partitions []do.Partition
	Epoch      uint32 // the highest
	Schema     *do.Schema
	Snapshots  []Snapshot
	Committed  func(tx do.ID) (bool, error)
}

// Snapshot is a saved shard, with the partitions for which it is valid.
type Snapshot struct {
	Partitions []do.Partition
	Data       []byte
}

// Result is what a job has done, or would do.
type Result struct {
	Version  uint64    `json:"schema_version"`
	Report   *Report   `json:"report,omitempty"`
	Restored []Outcome `json:"values,omitempty"`
	Unbound  []string  `json:"unbound,omitempty"` // classes of UberDOGs
	// Earlier is the number of values that were set aside before.
	Earlier int64 `json:"set_aside_earlier,omitempty"`
	// InMemory is the number of saved objects that the next daemon gets, or -1 if no world was found.
	InMemory int `json:"objects_in_memory"`
}
