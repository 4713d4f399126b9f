package database

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// State is the core of the database role. It does no I/O, reads no clock and starts no goroutine; Step is the only way in. It has
// one owner, the goroutine that runs Run.
//
// The owner takes the work for the backend with Work, runs it, and gives the outcome to Step as a message. Only a Tick makes
// work, so that all requests before it can share batches.
type State struct {
	cfg Config
	now int64 // unix nanoseconds, of the last Tick

	// The schema record as last read, if known is true.
	known   bool
	version uint32
	schema  *do.Schema // nil if there is none yet
	text    []byte     // of schema, as programs are told it

	queue queue
	lane  lane
	grids gridQueue

	traces    traceQueue
	sanctions sanctionQueue

	// What the backend works on.
	works       uint32 // the last number given
	work        []Work // made and not taken yet
	log         *txLog // for the workers
	batches     map[uint32]*batch
	reading     uint32          // number of the work that reads the schema record, or 0
	late        bool            // the record was changed since that began: the result may be old
	writing     uint32          // number of the work that changes it, or 0
	offers      []offer         // schemas to merge; the first may be under way
	settled     map[string]bool // the texts of offers that leave the present schema as it is
	locked      lockedTables    // why offers are refused for now
	replacement *Replacement    // see Config.Replace
	away        bool            // the backend failed, and nothing has succeeded since
	reason      string          // why it is away
	toldAway    int64           // when the States were last told so; 0: they know of no outage
	refusal     refusal         // whether the database takes writes

	counters Counters
	writes   uint64 // batches that have stored something

	noted int64 // the time of the last note that the role has made
}

// Counters count what has happened since New, and what there is now.
type Counters struct {
	Requests     uint64 // messages that asked for something
	Refused      uint64 // answered with Failed
	Operations   uint64 // in finished batches
	Batches      uint64 // finished
	LastBatch    uint64 // operations in the last batch
	Transactions uint64 // committed, over several objects
	Failures     uint64 // works that found the database away
	Waiting      uint64 // requests that are in no batch yet
	UnderWay     uint64 // batches
	Lag          int64  // nanoseconds: roughly the age of the oldest unanswered request, apart from expensive queries
	Refusals     uint64 // writes that the database refused because it was read-only or its disk full
	Errors       uint64 // operations that failed for a reason of their row or table
	LastError    string // the last such reason, with the object
	Known        bool   // the schema record was read
	Away         bool
	Refusing     wire.Code // CodeReadOnly or CodeDiskFull if the database, or one of its tables, takes no writes
	Reason       string    // why it is away or takes no writes, in its own words
}

// ErrUnexpected is wrapped by errors about messages that a database does not handle.
var ErrUnexpected = errors.New("unexpected message")

// service is the channel of the role.
var service = do.Control(do.RoleDatabase)

// New returns a State that does not know the schema record yet.
func New(cfg Config) (*State, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &State{
		cfg: cfg, log: new(txLog), batches: make(map[uint32]*batch),
		queue: queue{busy: make(map[do.ID]struct{})},
	}
	return s, nil
}

// Start subscribes the service. The first work is to read the schema record.
func (s *State) Start(out *wire.Outbox) {
	out.SendTo(do.Control(do.RoleDirector), service, &wire.AddChannels{Channels: []do.Channel{service}})
}

// Step applies m and appends what it causes to out, in the order in which it must be sent. An error means that m was
// refused and nothing changed; its one error reply is already in out, and the returned error is for log and metrics.
func (s *State) Step(m wire.Message, out *wire.Outbox) error {
	switch b := m.Body.(type) {
	// Requests.
	case *wire.DBCreate:
		return s.create(&m, b, out)
	case *wire.DBGet:
		return s.get(&m, b, out)
	case *wire.DBSet:
		return s.set(&m, b, out)
	case *wire.DBDelete:
		return s.remove(&m, b, out)
	case *wire.DBWriteAll:
		return s.writeAll(&m, b, out)
	case *wire.DBFind:
		return s.find(&m, b, out)
	case *wire.DBList:
		return s.list(&m, b, out)
	case *wire.DBSelect:
		return s.query(&m, b, out)
	case *wire.DBTransact:
		return s.transact(&m, b, out)
	case *wire.DBCommit:
		return s.commit(&m, b, out)
	case *wire.DBOutcome:
		return s.outcome(&m, b, out)
	case *wire.DBGrid:
		return s.grid(&m, b, out)
	case *wire.DBTraces:
		return s.askTraces(&m, b, out)
	case *wire.DBSanctions:
		return s.askSanctions(&m, b, out)
	case *wire.SchemaGet:
		return s.schemaGet(&m, out)
	case *wire.SchemaSet:
		return s.schemaSet(&m, b, out)

	// Time, and outcomes of work.
	case *wire.Tick:
		s.now = max(s.now, b.Unix)
		s.startGrid()
		s.startTraces()
		s.startSanctions()
		s.makeWork(out)
		s.tellStates(out)
	case *wire.DBWorked:
		s.wentBack(b.Back, out)
		return s.worked(b, out)
	case *wire.DBTracesFound:
		return s.tracesFound(&m, b, out)
	case *wire.DBSanctionsAre:
		return s.sanctionsAre(&m, b, out)
	case *wire.DBSchemaIs:
		s.wentBack(b.Back, out)
		return s.schemaIs(b, out)

	// From the director.
	case *wire.LinkLost, *wire.ChannelsAdded:

	default:
		return s.unexpected(&m, out)
	}
	return nil
}

// tellAwayEvery is the least time between two messages about an outage. It is shorter than that between two ticks of
// an idle role.
const tellAwayEvery = int64(refresh / 2)

// tellStates tells all state servers while the database is away, and when it is back. They refuse calls that could not
// be confirmed, even if they have had nothing to write yet.
func (s *State) tellStates(out *wire.Outbox) {
	states, of := do.Control(do.RoleStateServer), new(wire.DBWriteAll).Type()
	switch {
	case s.away && (s.toldAway == 0 || s.now-s.toldAway >= tellAwayEvery):
		s.toldAway = max(s.now, 1)
		out.SendTo(states, service, &wire.Failed{Of: of, Code: wire.CodeAway})
	case !s.away && s.toldAway != 0:
		s.toldAway = 0
		out.SendTo(states, service, &wire.Done{Of: of})
	}
}

// Work returns the work that has been made since the last call. The caller runs all of it, in any order or in parallel, and gives
// Step each outcome.
func (s *State) Work() []Work {
	w := s.work
	s.work = nil
	for i := range w {
		w[i].numbering = s.numbering()
	}
	return w
}

func (s *State) numbering() numbering { return numbering{s.log, s.now, s.schema, uint64(s.version)} }

// Idle reports whether every request has its answer.
func (s *State) Idle() bool {
	waiting := len(s.queue.waiting) + s.lane.waiting + len(s.grids.waiting) + len(s.traces.waiting)
	return waiting+len(s.sanctions.waiting)+len(s.batches)+len(s.offers) == 0
}

// Schema returns the cluster's schema, nil if there is none or it has not been read.
func (s *State) Schema() *do.Schema { return s.schema }

// Counters returns the present counts.
func (s *State) Counters() Counters {
	c := s.counters
	c.Waiting, c.UnderWay, c.Known, c.Away = uint64(len(s.queue.waiting)+s.lane.waiting), uint64(len(s.batches)), s.known, s.away
	c.Refusing, c.Reason = s.refusal.code, s.refusal.text
	if s.tableRefused() {
		c.Refusing, c.Reason = wire.CodeReadOnly, s.refusal.table
	}
	if s.away {
		c.Reason = s.reason
	}
	oldest := s.now
	for _, b := range s.batches {
		if b.line == nil {
			oldest = min(oldest, b.requests[0].at)
		}
	}
	if len(s.queue.waiting) > 0 {
		oldest = min(oldest, s.queue.waiting[0].at)
	}
	c.Lag = s.now - oldest
	return c
}

// unexpected refuses a message that a database does not handle.
func (s *State) unexpected(m *wire.Message, out *wire.Outbox) error {
	if m.Body == nil {
		return fmt.Errorf("database: message without body from %v: %w", m.From, ErrUnexpected)
	}
	if m.Body.Facts().Kind != wire.Request {
		return fmt.Errorf("database: %v from %v: %w", m.Body.Type(), m.From, ErrUnexpected)
	}
	err := s.fail(&request{Asker: wire.AskerOf(m)}, wire.CodeMalformed, "not for a database", out)
	return fmt.Errorf("%w: %w", err, ErrUnexpected)
}

// request is a request until it is answered.
type request struct {
	wire.Asker
	at int64 // when it came

	// op is what the backend is asked. Its class is found by number when the batch is made: the schema may have grown by then.
	op    Op
	class uint32 // of a create or find, else wire.AnyClass
	keyed bool   // of a select: see wire.DBSelect

	expensive bool // it is a query for the lane

	// See postpone.
	postponed    bool  // its last result does not count
	due          int64 // it is not tried before then
	patientUntil int64 // 0: it has met no lock

	set        *wire.DBSet // of a set
	asks       bool        // op only asks for the class of the object
	understood bool        // op was made of set with the class known

	all    *wire.DBWriteAll
	groups []Op // of all: what the backend is asked in place of op, which has all their parts

	commit *wire.DBCommit // of a transaction

	notes []wire.Note // of a write of one row
}

// mayComeBack reports whether the backend may have to be asked a second time, because the class of the object was not known.
func (r *request) mayComeBack() bool { return r.set != nil && !r.understood }

// askerOf returns the asker of a request about an object or a transaction.
func askerOf(m *wire.Message, id do.ID) wire.Asker {
	a := wire.AskerOf(m)
	a.DO = id
	return a
}

// fail answers that the request is refused and returns the error for the log.
func (s *State) fail(r *request, code wire.Code, text string, out *wire.Outbox) error {
	return s.failWith(r, &wire.Failed{Code: code, Text: text}, out)
}

// failWith is fail with more details.
func (s *State) failWith(r *request, f *wire.Failed, out *wire.Outbox) error {
	s.counters.Refused++
	return r.Refuse(f, "database", service, out)
}

// done answers that the request was done, if it has a context (rule 144).
func (s *State) done(r *request, row uint64, out *wire.Outbox) { r.Done(service, out).Row = row }

// Refusal says why a request was refused.
type Refusal = wire.Refusal
