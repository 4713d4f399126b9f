package database

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Errors of a Backend, wrapped with details. The first group is about one operation, the second about a whole call.
var (
	// ErrNotFound says that no object of the class has the id.
	ErrNotFound = errors.New("no such object")
	// ErrExists says that an object, of any class, has the id already.
	ErrExists = errors.New("object exists")
	// ErrUnique says that another object has the same value in a unique field, which Result.Field names.
	ErrUnique = errors.New("value of a unique field is taken")
	// ErrVersion says that the row's version is not the expected one; Result.Version is the current one.
	ErrVersion = errors.New("row has another version")
	// ErrCondition says that Equals or Empty did not hold. Result.Fields has the present values of the compared fields.
	ErrCondition = errors.New("condition does not hold")
	// ErrEpoch says that the operation had a lower epoch than its partition, which has a new owner.
	ErrEpoch = errors.New("partition has another epoch")
	// ErrClass says that the class is unknown, or has no db field, so that nothing of it can be stored.
	ErrClass = errors.New("class is not stored")
	// ErrField says that a field is not a db field of the class.
	ErrField = errors.New("not a db field of the class")
	// ErrNotIndexed says that the field is neither index nor unique, so that objects cannot be found or ordered by it.
	ErrNotIndexed = errors.New("field has no index")
	// ErrAborted says that the transaction will never be done, because its outcome was asked for before.
	ErrAborted = errors.New("transaction was given up")
	// ErrValue says that a value does not fit its field: one to be stored, or one that somebody else stored.
	ErrValue = errors.New("value does not fit the field")

	// ErrFailed says that the database failed for a reason that concerns this row or table, such as a time-out or a damaged
	// index. Nothing was done. It may succeed later.
	ErrFailed = errors.New("the database operation failed")
	// ErrLocked says that another session held a lock for too long, as a backup does against changes of tables. It is an ErrFailed.
	ErrLocked = fmt.Errorf("%w: another session, such as a backup, has locked the table", ErrFailed)

	// ErrUnavailable says that the database is away or locked, or gave up on the transaction. The batch may or may not have been
	// stored. Repeating it is safe if its operations have an expected version.
	ErrUnavailable = errors.New("database is not available")
	// ErrDenied says that the database refuses this user, password or file. As the error of one operation, it says that the
	// database refuses its table.
	ErrDenied = errors.New("database refuses access")
	// ErrReadOnly says that this user can only read. It is an ErrDenied.
	ErrReadOnly = fmt.Errorf("%w: it is read-only", ErrDenied)
	// ErrFull says that there is no room for a write.
	ErrFull = errors.New("database disk is full")
	// ErrAddress says that the address of a database is malformed.
	ErrAddress = errors.New("wrong database address")
	// ErrNewer says that the database has the format of a newer release.
	ErrNewer = errors.New("database has a newer format")
	// ErrSchema says that the tables do not fit the schema: it was never set, or tables cannot represent it.
	ErrSchema = errors.New("schema does not fit the database")
	// ErrSchemaVersion says that somebody else changed the schema record first.
	ErrSchemaVersion = errors.New("schema record has another version")
	// ErrDestructive says that a schema needs changes that would lose data. The error lists the statements.
	ErrDestructive = errors.New("schema needs a manual migration")
)

const (
	// MaxPage is the most rows that a find or list returns, and the default of Limit.
	MaxPage = 1000
	// MaxBatch is the most operations of one Do.
	MaxBatch = 10000
	// MaxConditions is the most conditions of a query.
	MaxConditions = 32
	// OutcomeLife is how long at least the outcome of a transaction is kept.
	OutcomeLife = 24 * time.Hour
)

// Backend stores objects. Any goroutine may call its methods. Concurrent batches that touch the same object are run one after the
// other.
type Backend interface {
	// Do runs the operations in order, in one transaction, and returns one result for each. An operation that fails changes
	// nothing and does not affect the others. The error is about the whole batch: nothing of it is stored, unless the error wraps
	// ErrUnavailable. s has the classes that operations leave out.
	Do(ctx context.Context, s *do.Schema, ops []Op) ([]Result, error)

	// Cluster returns the cluster record. The first call ever stores want.
	Cluster(ctx context.Context, want Cluster) (Cluster, error)
	// RaiseEpoch takes over the partitions: it gives all of them one new epoch, higher than any before, and returns it. From then
	// on writes with an older epoch are refused. It waits for those that are running.
	RaiseEpoch(ctx context.Context, partitions []do.Partition) (epoch uint32, err error)

	// Schema returns the schema record, the zero record if there is none.
	Schema(ctx context.Context) (SchemaRecord, error)
	// Plan returns what SetSchema would do to the tables.
	Plan(ctx context.Context, s *do.Schema) (Plan, error)
	// SetSchema makes tables, columns and indexes for s and stores its text as the schema record, all or nothing. It returns the
	// new version. If the record does not have the version expect (0 for none), it returns ErrSchemaVersion. If the plan has
	// destructive statements, it returns ErrDestructive.
	SetSchema(ctx context.Context, expect uint64, s *do.Schema) (version uint64, err error)

	// Probe makes a write that changes nothing. Its error says why the database takes no writes.
	Probe(ctx context.Context) error

	// Close waits for running calls and closes all connections.
	Close() error
}

// Completer is a Backend that can change large tables while they are in use. It is optional.
type Completer interface {
	// BeginSchema is SetSchema without the slow steps that only make queries fast: building an index that is not unique, and writing
	// [Implied] values to old rows. Queries have the right results without them.
	BeginSchema(ctx context.Context, expect uint64, s *do.Schema) (version uint64, err error)
	// Complete does these steps for the schema record, without holding up other calls. If it is interrupted, the next call continues.
	Complete(ctx context.Context) error
}

// Cluster is what is fixed when a cluster is created.
type Cluster struct {
	ID         do.ID     // random
	Partitions uint16    // created objects get the partitions 1..Partitions
	Created    time.Time // to the microsecond, UTC
}

// SchemaRecord is the schema of the cluster in the database.
type SchemaRecord struct {
	Version uint64 // 1 for the first, 0 for none
	Text    []byte // canonical text, for do.ParseSchema
}

// Plan has the changes that the tables need for a schema.
type Plan struct {
	Additive    []string // statements that SetSchema runs
	Destructive []string // statements that only a person may run; while there are any, SetSchema refuses
}

// OpKind says what an operation does.
type OpKind uint8

// The operations.
const (
	OpGet      OpKind = iota // reads an object, or only checks that it exists if no fields are wanted
	OpCreate                 // stores a new object
	OpSet                    // sets and removes fields, under conditions
	OpDelete                 // removes an object; it may be of a subclass if Class has the word subclasses
	OpFind                   // lists the objects of a class that have a value in an indexed field
	OpList                   // lists the objects of a class
	OpTransact               // does all its Parts or none, once
	OpOutcome                // returns the outcome of a transaction, and aborts it if it is unknown
	OpGroup                  // does all its Parts or none
	OpNumber                 // compares and sets the number of the last transaction; only for a Numberer
	OpSelect                 // lists the objects of a class that meet some conditions; like the next two, only for a Querier
	OpCount                  // counts them
	OpRank                   // counts those up to the object ID in an Order, itself included; ErrNotFound if it is not among them
)

// writes reports whether the operation may change anything.
func (k OpKind) writes() bool {
	switch k {
	case OpGet, OpFind, OpList, OpNumber, OpSelect, OpCount, OpRank:
		return false
	}
	return true
}

// writes reports whether any of the operations may change anything.
func writes(ops []Op) bool {
	return slices.ContainsFunc(ops, func(op Op) bool { return op.Kind.writes() })
}

func (k OpKind) String() string {
	if int(k) < len(opNames) {
		return opNames[k]
	}
	return "unknown operation"
}

var opNames = [...]string{"get", "create", "set", "delete", "find", "list", "transact", "outcome", "group", "number", "select", "count", "rank"}

// Op is one operation. Each kind ignores the members that do not name it.
type Op struct {
	Kind OpKind
	ID   do.ID
	// Class is required for create and all queries, which are about exactly this class and not about its heirs. For other kinds it
	// may be nil. If it is given and the object has another class, the result is ErrNotFound.
	Class *do.Class
	// Epoch is the epoch of the object's partition that RaiseEpoch returned to the writer; for create, set and delete. With 0 it
	// is not checked: for writers that own no partition, such as UberDOGs and tools. An epoch above the stored one means that
	// the database has gone back: the backend should store it, and accept the write.
	Epoch uint32

	Fields fields.Map      // create, set: values
	Unset  []fields.Number // set: fields to remove
	// Conditions of a set or delete; all must hold.
	Expect uint64          // row version, 0 for any
	Equals fields.Map      // set: fields that must have these values; an absent field does not
	Empty  []fields.Number // set: fields that must be absent
	// Initial says that Equals compares an absent field by its initial value, if it has one. The State that holds the object does
	// the same.
	Initial bool
	// Repeatable says that a create replaces the row of the same class that has its id, and that a delete needs no row. States write
	// persistent objects so, since they repeat a batch whose outcome is unknown.
	Repeatable bool

	// The fields that get, find and list return besides the version. Absent fields, and those that the class does not store, are
	// left out.
	All  bool            // every field
	Want []fields.Number // or these

	Field fields.Number // find: an index or unique field
	Value []byte        // find: its value
	After do.ID         // find, list: only ids above this one, for the next page
	Limit int           // find, list: the most rows; 0 means MaxPage
	Order *Order        // find, list: nil is ascending by id

	// transact, group: creates, sets and deletes of different objects, done in order, each with its own conditions. For a
	// transaction, ID is its name: the outcome is kept for OutcomeLife, and repeating the transaction does not do it again.
	Parts []Op

	// number: see Numberer
	Next    uint64
	Patient bool

	// select, count, rank: all must hold. A select is a list in everything else. A rank ignores Order.Value.
	Where []Condition
	// Backward reverses the whole order of a select, that of ids included. So it returns the rows before After, the nearest first.
	// Without an Order, a zero After stands for the end.
	Backward bool
	// Survey asks a select whose only condition is about decl.PlaceField for [Result.Vacant]. A backend may ignore it.
	Survey bool
	// Notes, for otpd's own packages, explain a create, set or delete to the ledger. Only otpd's backends keep one.
	Notes []wire.Note

	// Keep says that a repeatable create leaves an existing row as it is. The result then has no version.
	Keep bool
	// FirstVersion is the version with which a create begins a new row; 0 means 1. The row of an alarm comes and goes
	// under one id, and a condition that was read from an earlier one must not hold.
	FirstVersion uint64
}

// Order orders rows by the value of an index or unique field, and rows with the same value by id, ascending. Rows without a value
// are left out, unless the field has an [Implied] one. False comes before true, and NaN after all numbers. Texts are ordered by their
// bytes, whatever the locale. Those of a nocase field are ordered by the bytes of their keys: see [Key].
type Order struct {
	Field fields.Number
	Desc  bool
	// Value is that of the last row on the previous page, and Op.After is its id. It is nil for the first page. A row that does
	// not change meanwhile is on exactly one page.
	Value []byte
	// Then orders the rows that have the same value by a second field, before their ids do. It has no Then of its own, and has a
	// Value if this order has one. It is only for an [ExtendedQuerier].
	Then *Order
}

// Result is the outcome of one operation.
type Result struct {
	// Err is nil or wraps one of the first group of errors.
	Err error
	// Class is the class of the object, if the operation found one.
	Class *do.Class
	// Version is the row's version after the operation, or the present one with ErrVersion and ErrCondition.
	Version uint64
	// Fields are the wanted fields of a get, or with ErrCondition the present values of the compared ones.
	Fields fields.Map
	// Field is the unique field whose value is taken, with ErrUnique.
	Field fields.Number
	// Rows are the rows of a find or list, in order. For a group, and for a transaction that was done now, they are the objects
	// with their new versions. For one that failed, they have only the object at fault, with the present values of the compared
	// fields.
	Rows []Row
	// Committed says that the transaction was done, now or before.
	Committed bool
	// Count is the result of a count or rank.
	Count uint64
	// Vacant has persistent classes of which no row meets the condition of a select with [Op.Survey]. It need not have
	// all of them. Each saves a waking zone a query.
	Vacant []*do.Class
}

// Row is one object of a find or list.
type Row struct {
	ID      do.ID
	Version uint64
	Fields  fields.Map
}

// Numberer is a Backend whose Do knows [OpNumber]. With it the database role notices that the database has gone back, and repairs
// it. It is optional.
//
// An OpNumber is the last operation of a batch, which may then have more than MaxBatch. Unless the database's number is Op.Expect,
// nothing is done and Do returns a [NumberError]. A new database has the number 0. If Op.Next is not 0, the transaction sets the
// number to it. With Op.All, the error of any operation is that of the whole batch. If the commit fails, so that the outcome is
// unknown, Do returns the results together with the error.
//
// An operation of such a batch should fail with ErrLocked rather than wait for another program's lock: the role tries it again, and
// serves others meanwhile. With Op.Patient that is the error of the whole batch.
type Numberer interface {
	// CanGoBack reports whether the database can lose committed transactions while it is open, as in a failover. If it cannot, it
	// need not compare or store numbers.
	CanGoBack() bool
}

// NumberError says that the database's last transaction is not the expected one.
type NumberError struct{ Found uint64 }

func (e *NumberError) Error() string {
	return fmt.Sprintf("the last transaction of the database is %d", e.Found)
}

// CutNumber separates the OpNumber, which is nil if there is none, from the other operations of a batch. It refuses a batch that is
// too large. Backends call it before anything else.
func CutNumber(ops []Op) (others []Op, number *Op, err error) {
	switch n := len(ops); {
	case n > 0 && ops[n-1].Kind == OpNumber:
		return ops[:n-1], &ops[n-1], nil
	case n > MaxBatch:
		return nil, nil, fmt.Errorf("database: do: %w: %d operations in a batch, at most %d", ErrValue, n, MaxBatch)
	}
	return ops, nil, nil
}
