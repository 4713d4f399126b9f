package jobs

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/aicore/storedargs"
	"github.com/otpd/otpd/internal/stored/crashes"
)

// Errors of this package.
var (
	// ErrName means that a job's name is not 1 to 40 lower-case letters, digits, dots, dashes and underscores.
	ErrName = errors.New("invalid job name")
	// ErrKey means that a key is longer than 150 bytes.
	ErrKey = errors.New("key is too long")
	// ErrArgs says that arguments do not fit: they cannot be written as JSON, would lose values by that, are longer
	// than 64 KiB, or are not what the handler takes.
	ErrArgs = errors.New("arguments do not fit")
	// ErrPermanent is wrapped by a handler's error if another attempt would fail, too. The job has then failed.
	ErrPermanent = errors.New("will not work")
	// ErrLease is the cause of a handler's context if the job's lease could not be extended, or the job was moved, replaced or cancelled.
	ErrLease = errors.New("the lease of the job was lost")
	// ErrConfig is wrapped by errors about a Config, a Policy, a handler, or the time or period of a job.
	ErrConfig = errors.New("wrong configuration")
)

const (
	maxName  = 40
	maxKey   = 150
	maxArgs  = 1 << 16
	maxError = 1000
)

// Job is a row of the table of jobs. It is never activated.
//
// Jobs are rows and not messages in a queue of the bus (NATS JetStream). So backups have them together with what they
// change, SQL can read them, and a key stays unique as long as its row exists.
type Job struct {
	do.Object
	Key     string    `do:"required,db,unique,maxlen=200"` // name, slash, the key that it was added with
	Name    string    `do:"required,db,max=40"`            // of a repeating job: as much of the name as fits, slash, the period
	State   string    `do:"required,db,index,max=60"`      // name, slash, state; of done ones with the day
	Args    string    `do:"required,db,maxlen=65536"`      // JSON
	Created time.Time `do:"required,db"`
	Due     time.Time `do:"required,db"` // when it may be taken; of a taken one the end of the lease
	Tries   uint32    `do:"required,db"` // how often it was taken, without the runs that gave their attempt back
	Holder  do.ID     `do:"required,db"` // the worker that took it last
	Error   string    `do:"required,db,maxlen=1000"`
}

// Register registers the class of jobs.
func Register(r *do.Registry) error { return r.Class(Job{}) }

// State is the state of a job.
type State string

// The states.
const (
	Waiting State = "waiting" // for its time, or for a worker
	Taken   State = "taken"
	Retried State = "retry" // it was tried, and waits to be tried again
	Failed  State = "failed"
	Done    State = "done" // the day of it follows, so that old ones are found
)

// in is the value of Job.State.
func (s State) in(name string) string { return name + "/" + string(s) }

// doneOn is the value of Job.State of those that were done on a day.
func doneOn(name string, day time.Time) string {
	return Done.in(name) + "/" + day.UTC().Format(time.DateOnly)
}

// stateOf takes a Job.State apart.
func stateOf(state string) State {
	parts := strings.SplitN(state, "/", 3)
	if len(parts) < 2 {
		return ""
	}
	return State(parts[1])
}

// Info describes a job.
type Info struct {
	ID      do.ID // changes when the job is moved, and with each run of a repeating one
	Name    string
	Key     string // as it was added
	State   State
	Args    string // JSON
	Created time.Time
	Due     time.Time // when it may begin; of a running one the end of the lease; of a done one when it was done
	Tries   int
	Error   string        // of the last failed attempt
	Every   time.Duration // the period of a repeating job; 0: it runs once
}

func infoOf(row ai.Row[Job]) Info {
	o := row.Object
	name, key, _ := strings.Cut(o.Key, "/")
	text, _ := crashes.Split(o.Error)
	return Info{
		ID: row.ID, Name: name, Key: key, State: stateOf(o.State), Args: o.Args,
		Created: o.Created, Due: o.Due, Tries: int(o.Tries), Error: text, Every: periodOf(o),
	}
}

var nameForm = regexp.MustCompile(`^[a-z0-9._-]{1,40}$`)

func checkName(name string) error {
	if !nameForm.MatchString(name) {
		return fmt.Errorf("jobs: %q: %w", name, ErrName)
	}
	return nil
}

func checkKey(verb, name, key string) error {
	if len(key) > maxKey {
		return fmt.Errorf("jobs: %s %s: key of %d bytes: %w", verb, name, len(key), ErrKey)
	}
	return nil
}

// Added is the result of Add.
type Added struct {
	ID  do.ID
	New bool // false: there was a job of that name and key already, done or not, and it stays as it is
}

// Add adds a job, and returns when the database has it. args is the argument of the handler, which is stored as JSON. The
// key identifies the job among those of its name: if there is one already, nothing is added. With an empty key the job gets
// a unique one, and an Add of unknown outcome cannot be repeated.
//
// It waits, so a handler that has changed something stored cannot call it, and the job may run before that handler's
// later changes are made. Use [Insert] for a job that belongs to a change.
func Add[A any](ctx context.Context, r *ai.Repository, name, key string, args A) (Added, error) {
	return AddAt(ctx, r, name, key, args, r.Now())
}

// AddAt is Add for a job that must not begin before a time. A job that exists keeps its time: see [Move] and [Schedule].
func AddAt[A any](ctx context.Context, r *ai.Repository, name, key string, args A, at time.Time) (Added, error) {
	row, err := newJob(r, name, key, args, at)
	if err != nil {
		return Added{}, err
	}

	id, err := r.CreateStored(ctx, row.Object, ai.Place{ID: row.ID})
	switch {
	case err == nil:
		return Added{ID: id, New: true}, nil
	case !errors.Is(err, ai.CodeUnique):
		return Added{}, fmt.Errorf("jobs: add %s: %w", name, err)
	}
	old, err := Find(ctx, r, name, infoOf(row).Key)
	if err != nil {
		return Added{}, err
	}
	return Added{ID: old.ID}, nil
}

// Insert adds a job within the running handler's transaction, as [ai.Insert] adds a row, and returns its id. It does
// not wait. The job exists together with everything else that the handler did since its last wait, or none of that
// happens. The job does not begin before the time at; the zero time means now.
//
//	hero.Banned = true
//	_, err := jobs.Insert(repo, "webhook", "", Report{Hero: hero.ID(), Reason: reason}, time.Time{})
//	return err
//
// If there is a job of that name and key already, the handler is undone with ai.CodeUnique.
func Insert[A any](r *ai.Repository, name, key string, args A, at time.Time) (do.ID, error) {
	if at.IsZero() {
		at = r.Now()
	}
	row, err := newJob(r, name, key, args, at)
	if errors.Is(err, storedargs.ErrLoss) {
		h, _ := aicore.Of(r).CurrentHandler() // Refuse takes nil
		return do.ID{}, h.Refuse(err)
	}
	if err != nil {
		return do.ID{}, err
	}

	id, err := ai.InsertAs(r, row.Object, row.ID)
	if err != nil {
		return do.ID{}, fmt.Errorf("jobs: insert %s: %w", name, err)
	}
	return id, nil
}

// newJob returns the row of a job that runs once. With an empty key it gets a unique one.
func newJob(r *ai.Repository, name, key string, args any, at time.Time) (ai.Row[Job], error) {
	if err := checkName(name); err != nil {
		return ai.Row[Job]{}, err
	}
	if key == "" {
		key = do.NewID(1, r.Now().UnixMilli(), random().Uint64()).String()
	}
	if err := checkKey("add", name, key); err != nil {
		return ai.Row[Job]{}, err
	}

	text, err := encode(args)
	if err != nil {
		return ai.Row[Job]{}, fmt.Errorf("jobs: add %s: %w", name, err)
	}
	return (&plan{args: text, at: at}).row(name, key, r.Now()), nil
}

// jobID makes the id of a job. Ids of a partition sort by time, and rows are found in the order of their ids. So the
// database returns the waiting jobs that are due first, and a job that is due in a year delays none.
func jobID(due time.Time) do.ID { return do.NewID(1, max(1, due.UnixMilli()), random().Uint64()) }

// stamp is a time as the database keeps it.
func stamp(t time.Time) time.Time { return t.UTC().Truncate(time.Microsecond) }

// Find returns the job of a name and key. ai.CodeNoObject means that there is none, or that it was done long ago and
// removed.
func Find(ctx context.Context, r *ai.Repository, name, key string) (Info, error) {
	row, err := rowOf(ctx, r, name+"/"+key)
	switch {
	case err != nil:
		return Info{}, fmt.Errorf("jobs: find %s/%s: %w", name, key, err)
	case row.Object == nil:
		return Info{}, fmt.Errorf("jobs: find %s/%s: %w", name, key, &ai.Error{Code: ai.CodeNoObject})
	}
	return infoOf(row), nil
}

// List returns jobs of a name in a state, at most limit (0: 100, at most 1,000), in the order in which they were due. Of the
// done ones it returns those of today (UTC).
func List(ctx context.Context, r *ai.Repository, name string, s State, limit int) ([]Info, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	state := s.in(name)
	if s == Done {
		state = doneOn(name, r.Now())
	}
	rows, err := ai.Query[Job](ctx, r, "State", state, limit)
	if err != nil {
		return nil, fmt.Errorf("jobs: list %s: %w", state, err)
	}
	var out []Info
	for _, row := range rows {
		out = append(out, infoOf(row))
	}
	return out, nil
}

// Retry makes a failed or parked job wait again, with all its attempts. For a job in another state it fails with
// ai.CodeConflict.
func Retry(ctx context.Context, r *ai.Repository, id do.ID) error {
	row, err := ai.Load[Job](ctx, r, id)
	if err == nil && stateOf(row.Object.State) != Failed {
		err = &ai.Error{Code: ai.CodeConflict, Text: "it is " + row.Object.State}
	}
	if err == nil {
		row.Object.State, row.Object.Tries, row.Object.Due = Waiting.in(infoOf(row).Name), 0, stamp(r.Now())
		_, err = ai.Store(ctx, r, id, row.Object, row.Version)
	}
	if err != nil {
		return fmt.Errorf("jobs: retry %s: %w", id, err)
	}
	return nil
}

// random returns a generator that reads crypto/rand. Unlike the one of math/rand, a simulation can seed that (testing/cryptotest).
func random() *rand.Rand { return rand.New(systemSource{}) }

type systemSource struct{}

func (systemSource) Uint64() uint64 {
	var b [8]byte
	_, _ = cryptorand.Read(b[:]) // it never fails
	return binary.BigEndian.Uint64(b[:])
}
