package sim

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/otpd/otpd/internal/agenda"
)

// Options say what a run is. The zero value of each means its default.
type Options struct {
	// Steps is how many messages and frames are handled before the actors stop; default 2,500.
	Steps int
	// Tail is how many lines of the trace a failure shows; default 60.
	Tail int
	// Only keeps, of the trace, the lines with one of these words in them: names of objects, for example.
	Only []string
	// Calm leaves out what breaks links and ends processes: no cut link, no death, no hanging up, no lost datagram.
	Calm bool
	// Rough is how many times as often as else links are cut and processes end; default 1.
	Rough int
	// Shards is the number of States, 1 to 3, in a cluster; 0: the seed decides, and every other one is a single daemon.
	Shards int
	// Payments is a world without clients, in which AIs only pay, and whole machines die.
	Payments bool
	// Dungeons is a world in which players enter and leave private parents with autodelete, and watch single objects.
	Dungeons bool
	// Silences has the database fall silent for more than a second while handlers wait for it, so that others give way.
	Silences bool
}

// Flags adds the options to a command line.
func (o *Options) Flags(set *flag.FlagSet) {
	set.IntVar(&o.Steps, "steps", 0, "messages and frames of a run; 0: the default")
	set.IntVar(&o.Tail, "tail", 60, "how many lines of the trace a failure shows")
	set.Func("only", "comma-separated `words`: the trace of a failure shows the lines with one of them", func(s string) error {
		o.Only = strings.Split(s, ",")
		return nil
	})
	set.BoolVar(&o.Calm, "calm", false, "lose and end nothing")
	set.BoolVar(&o.Payments, "payments", false, "only payments, while whole machines die")
	set.BoolVar(&o.Dungeons, "dungeons", false, "private parents that go by autodelete, and watched objects")
	set.BoolVar(&o.Silences, "silences", false, "the database falls silent while handlers wait for it")
	set.IntVar(&o.Shards, "shards", 0, "a cluster with this `number` of States, 1 to 3; 0: the seed decides")
	set.IntVar(&o.Rough, "rough", 1, "how many `times` as often as else links are cut and processes end")
}

// ErrInvariant is wrapped by the error of a run in which something did not hold.
var ErrInvariant = errors.New("an invariant does not hold")

// Report says what a run met.
type Report struct {
	Seed     uint64
	Steps    int      // messages and frames that were handled
	Hash     [32]byte // of everything that happened, in its order
	Counters Counters
	Problems []string
	Trace    []string // the last lines, of a run with problems
}

// Run simulates one cluster. An error wraps ErrInvariant and has the problems; the report is there in any case.
func Run(seed uint64, opts Options) (Report, error) {
	opts.Steps = cmp.Or(opts.Steps, 2500)
	opts.Rough = max(opts.Rough, 1)
	w, err := newWorld(seed, opts)
	if err != nil {
		return Report{Seed: seed}, err
	}
	defer w.close()
	w.play()
	w.calm()
	w.judge()
	return w.report(seed)
}

func (w *world) report(seed uint64) (Report, error) {
	r := Report{Seed: seed, Steps: w.steps, Counters: w.counters(), Problems: w.problems}
	w.hash.Sum(r.Hash[:0])
	if len(r.Problems) == 0 {
		return r, nil
	}
	r.Trace = w.trace.lines(cmp.Or(w.opts.Tail, 60), w.opts.Only)
	return r, fmt.Errorf("sim: seed %d: %w: %s", seed, ErrInvariant, strings.Join(r.Problems, "; "))
}

// Times of the simulation, nanoseconds.
const (
	ms     = int64(1e6)
	second = int64(1e9)
	// epoch is when a simulation begins: any time that is not zero.
	epoch = 1_700_000_000 * second
)

// event is something that happens at a time. Events of one time happen in the order in which they were made.
type event struct {
	agenda.Entry
	do   func()
	lost bool // it does not happen
}

// calendar has the present time and the events to come.
type calendar struct {
	now    int64
	events agenda.List[*event]
}

// at books f for a time, which is never in the past.
func (c *calendar) at(t int64, f func()) *event {
	e := &event{do: f}
	c.events.Add(max(t, c.now), e)
	return e
}

// after books f for later.
func (c *calendar) after(d int64, f func()) *event { return c.at(c.now+d, f) }

// step lets the next event happen.
func (c *calendar) step() {
	e := c.events.First()
	c.events.Remove(e)
	c.now = c.events.At(e)
	if !e.lost {
		e.do()
	}
}
