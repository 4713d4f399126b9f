package daemon

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	adminapi "github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/rules/observe"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// history returns how long changes are kept.
func (c *Config) history() (time.Duration, error) {
	if c.History == "" && c.Dev {
		return 10 * time.Minute, nil
	}
	keep, err := when.Duration(cmp.Or(c.History, "0"))
	if err != nil || keep < 0 {
		return 0, fmt.Errorf("%q is not a duration such as 10m, or 0", c.History)
	}
	return keep, nil
}

// checkWatching checks the settings of history and sums.
func (c *Config) checkWatching() (key string, err error) {
	if _, err := c.history(); err != nil {
		return "history", err
	}
	if _, err := watch.ParseSums(c.Sums); err != nil {
		return "sums", err
	}
	switch {
	case c.HistoryMiB < 0 || c.HistoryMiB > maxMiB:
		return "history_mib", fmt.Errorf("%d is not between 1 and %d", c.HistoryMiB, maxMiB)
	case c.LedgerKeep != 0 && c.LedgerKeep < time.Second:
		return "ledger_keep", fmt.Errorf("%v is less than a second: use the unit d for days", c.LedgerKeep)
	case c.SumsEvery < 0:
		return "sums_every", fmt.Errorf("%v is negative", c.SumsEvery)
	}
	return "", nil
}

func (d *Daemon) watching() adminapi.Watching {
	keep, _ := d.cfg.history() // both were validated
	sums, _ := watch.ParseSums(d.cfg.Sums)
	return adminapi.Watching{
		History: keep, HistoryBytes: cmp.Or(d.cfg.HistoryMiB, 64) << 20, Sums: sums, SumsEvery: cmp.Or(d.cfg.SumsEvery, 10*time.Second),
		Ledger:     d.ledgerKeep,
		CountsSums: func() bool { return d.hosting.databaseServer() != nil },
	}
}

// collectSums exports the sums that this daemon counts.
func (d *Daemon) collectSums(count func(name, help string, v uint64, labels prometheus.Labels), gauge func(name, help string, v float64, labels prometheus.Labels)) {
	server := d.api.Load()
	if server == nil {
		return
	}
	for _, s := range server.History.Sums() {
		sum := prometheus.Labels{"sum": s.Sum.Name}
		count("sum_jumps_total", "Times that a sum changed by more than its alarm between two counts.", s.Jumps, sum)
		count("sum_errors_total", "Counts of a sum that failed.", s.Errors, sum)
		if n := len(s.Points); n > 0 && s.Counting {
			gauge("sum", "Last count of a total in the setting sums. Only the daemon with the database role has it.", s.Points[n-1].Value, sum)
		}
	}
}

// traces has the observers of the roles. The zero value has none.
type traces struct{ of observe.Daemon }

// start does not fail: OpenTelemetry's variables may be meant for other programs, and must not keep a daemon from running.
func (t *traces) start(d *Daemon) {
	var err error
	if t.of, err = observe.Start(d.cfg.name(), d.log); err != nil {
		d.log.Warn("the daemon sends no traces", "err", err)
	}
}

// worker observes the worker with index i of an agent that is made afterwards.
func (t *traces) worker(made *atomic.Pointer[clientagent.Pool], i int) wire.Observer {
	if t.of == nil {
		return nil
	}
	return t.of.Agent(func(id do.ID) *do.Class { return made.Load().Workers()[i].ClassOf(id) })
}

func (t *traces) database(engine string) wire.Observer {
	if t.of == nil {
		return nil
	}
	return t.of.Database(engine)
}

func (t *traces) close() {
	if t.of != nil {
		t.of.Close()
	}
}

// Object is one object in a State's memory, for comparison with views.
type Object struct {
	ID       string `json:"id"`
	Class    string `json:"class"`
	Location string `json:"location"`
	Owner    string `json:"owner"`
	Fields   []byte `json:"fields"` // fields.Map with everything stored, except secrets
}

// Truth returns the objects of all States, read between two Steps of each, in no order. It shares no code with queries.
func (d *Daemon) Truth(ctx context.Context) ([]Object, error) {
	var all []Object
	for _, s := range d.hosting.stateServers() {
		err := s.Inspect(ctx, func(state *stateserver.State) {
			state.Scan(func(o stateserver.Scanned) {
				all = append(all, Object{
					ID: o.ID.String(), Class: o.Class.Name(), Location: o.Location.String(), Owner: o.Owner.String(),
					Fields: o.Fields.Filter(func(n fields.Number) bool { return !secret.Is(o.Class.Field(n)) }),
				})
			})
		})
		if err != nil && !errors.Is(err, stateserver.ErrStopped) { // its partition has just moved away
			return nil, err
		}
	}
	return all, nil
}

// number returns the name of the i-th role of its kind in metrics.
func number(i int) string { return strconv.Itoa(i + 1) }

// recordings are the files of --record: one for each core, NAME.otprec, with its inputs in order. In a cluster a role
// or a partition can leave and come back. Its later cores are NAME.2.otprec, NAME.3.otprec and so on.
type recordings struct {
	dir string // empty: nothing is recorded

	mu sync.Mutex
	// Guarded by mu.
	files []*recording
	cores map[string]int // how many have had each name
}

// recording is the file of one core. The core's goroutine owns the recorder.
type recording struct {
	recorder *wire.Recorder
	buffer   *bufio.Writer
	file     *os.File
	err      error // of an input; reported at the end
}

// RecordingSuffix ends the name of a recording.
const RecordingSuffix = ".otprec"

// RecordedCore returns the name of the core whose recording is at path, and how many of that name its daemon had started by then.
func RecordedCore(path string) (name string, number int) {
	name = strings.TrimSuffix(filepath.Base(path), RecordingSuffix)
	if n, err := strconv.Atoi(strings.TrimPrefix(filepath.Ext(name), ".")); err == nil {
		return strings.TrimSuffix(name, filepath.Ext(name)), n
	}
	return name, 1
}

// path returns the file for the next core with a name. Called under mu.
func (r *recordings) path(name string) string {
	if n := r.cores[name] + 1; n > 1 {
		name += "." + strconv.Itoa(n)
	}
	return filepath.Join(r.dir, name+RecordingSuffix)
}

// open starts the recording of a core. Without a directory it returns nil, which records nothing.
func (r *recordings) open(name, kind, config string) (*recording, error) {
	if r.dir == "" {
		return nil, nil
	}
	if err := os.MkdirAll(r.dir, 0o700); err != nil {
		return nil, fmt.Errorf("record: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// Readable by the owner only: the inputs contain stored values, including hashes of passwords.
	f, err := os.OpenFile(r.path(name), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("record: %w", err)
	}
	b := bufio.NewWriterSize(f, 1<<20)
	rec, err := wire.NewRecorder(b, wire.RecordingHeader{Kind: kind, Config: config, Start: time.Now().UnixNano()})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("record: %w", err), f.Close())
	}
	one := &recording{recorder: rec, buffer: b, file: f}
	if r.cores == nil {
		r.cores = map[string]int{}
	}
	r.files = append(r.files, one)
	r.cores[name]++
	return one, nil
}

// input returns the function that records one input, nil if nothing is recorded.
func (r *recording) input() func(wire.Message) {
	if r == nil {
		return nil
	}
	return func(m wire.Message) {
		if r.err == nil {
			r.err = r.recorder.Record(&m)
		}
	}
}

// inputErr is input with errors.
func (r *recording) inputErr() func(wire.Message) error {
	if r == nil {
		return nil
	}
	return func(m wire.Message) error { return r.recorder.Record(&m) }
}

// writer returns the recorder, nil if nothing is recorded.
func (r *recording) writer() *wire.Recorder {
	if r == nil {
		return nil
	}
	return r.recorder
}

// close ends all recordings, after their cores have ended.
func (r *recordings) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for _, one := range r.files {
		errs = append(errs, one.err, one.recorder.Flush(), one.buffer.Flush(), one.file.Close())
	}
	r.files = nil
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("record: %w", err)
	}
	return nil
}
