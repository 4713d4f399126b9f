package sim

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/sys/agenda"
)

// Options say what a run is. The zero value of each means its default.
type Options struct {
	// Steps is how many messages and frames are handled before the actors stop; default 2,500, 6,000 with Bypass,
	// and 10,000 with Handovers.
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
	// Secrets adds objects that hide and have watched fields, and searches all output for what must not be in it.
	Secrets bool
	// Dismissals is Secrets with handlers that take a right from a session, and change what it has revealed.
	Dismissals bool
	// Silences has the database fall silent for more than a second while handlers wait for it, so that others give way.
	Silences bool
	// Beats has players steer more, and agents work in beats after any input.
	Beats bool
	// Crowds has players steer more and read small values, grids have detail, and one agent has the least budget.
	Crowds bool
	// Bypass has players walk and objects drift, and AIs send these steps straight to the agents.
	Bypass bool
	// ReportEvery is the setting report_every, for Bypass.
	ReportEvery time.Duration
	// Handovers is a cluster in which sessions follow their avatars from agent to agent.
	Handovers bool
	// Early has logins give the avatar before they establish the session, and players use it at once.
	Early bool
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
	set.BoolVar(&o.Secrets, "secrets", false, "hidden objects and watched fields")
	set.BoolVar(&o.Dismissals, "dismissals", false, "-secrets with handlers that withdraw a right and change a secret")
	set.BoolVar(&o.Silences, "silences", false, "the database falls silent while handlers wait for it")
	set.BoolVar(&o.Beats, "beats", false, "agents work in beats after any input")
	set.BoolVar(&o.Crowds, "crowds", false, "small values, detail by distance and budgets")
	set.BoolVar(&o.Bypass, "bypass", false, "steps and inputs bypass the States")
	set.DurationVar(&o.ReportEvery, "report-every", 0, "with -bypass: the `time` between reports, up to 1s")
	set.BoolVar(&o.Handovers, "handovers", false, "sessions follow their avatars")
	set.BoolVar(&o.Early, "early", false, "players use their avatars before their logins have ended")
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
	if opts.Handovers {
		opts.Steps = cmp.Or(opts.Steps, 10000)
		opts.Shards = cmp.Or(opts.Shards, 1+int(seed%3))
	}
	if opts.Bypass {
		opts.Steps = cmp.Or(opts.Steps, 6000)
	}
	opts.Secrets = opts.Secrets || opts.Dismissals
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

// Counters are the situations that a run met, each with its name for people. If one that is not rare stays zero over several
// hundred seeds, the simulation does not do its work.
type Counters struct {
	MovesInOpening       int `count:"moves during an opening"`        // an object moved from or to a zone that was being opened
	CrossPartitionMoves  int `count:"cross-partition moves"`          // to a parent in another partition
	PendingRemoved       int `count:"handles removed while pending"`  // a handle was removed before its opening was done
	PendingAltered       int `count:"handles altered while pending"`  // a handle was altered before its opening was done
	Reopened             int `count:"handles opened again"`           // a handle was opened where one was just closed
	OwnerChangesInFlight int `count:"owner changes in flight"`        // the owner changed again, or while a set of the old one was under way
	AIChangesInFlight    int `count:"AI changes in flight"`           // the same of AIs
	CyclesTried          int `count:"cycles tried across partitions"` // moves that would make an object its own ancestor, over several partitions
	ChildrenFirst        int `count:"children before their parents"`  // children that were made before their parent
	Relays               int `count:"sequences of handlers"`          // whose order was judged
	RanAgain             int `count:"handlers that ran again"`        // among them
	GaveWay              int `count:"sequences in which a handler gave way,rare"`
	WildSets             int `count:"sets of random fields"` // sets of fields that were drawn at random
	Declared             int `count:"declared objects"`      // objects that were declared to a client
	Granted              int `count:"granted fields"`        // fields that were granted to a client
	Reviewed             int `count:"reviewed values"`       // values of clients that an AI reviewed
	AliasesReused        int `count:"aliases used again"`
	DatagramsLost        int `count:"lost datagrams"`
	LinksCut             int `count:"cut links"`
	StateLinksCut        int `count:"cut links of States"` // among them, between States
	MessagesLate         int `count:"late messages"`       // because of that
	MessagesLost         int `count:"lost messages"`       // of those that died
	AIsDied              int `count:"AIs that died"`
	AIsCast              int `count:"AIs declared dead that came back"` // declared dead while they lived
	AIsCutOff            int `count:"AIs cut off that came back"`       // came back before they were
	TillsPaid            int `count:"payments to a role"`
	RolesTaken           int `count:"times that a process took a role"`
	RolesLost            int `count:"processes that lost their role"`     // while they were cut off
	DaemonsDied          int `count:"daemons that died"`                  // all servers at once
	Rejoined             int `count:"AIs that joined again"`              // AIs that came back
	Restored             int `count:"restores"`                           // times in which an AI put back what was gone
	PutBack              int `count:"things put back"`                    // things that it put back
	Queries              int `count:"questions about objects"`            // questions about objects
	AIsOpened            int `count:"judged interests of AIs"`            // interests of AIs that were judged when they were done
	Borrowed             int `count:"diaries borrowed"`                   // lives of a diary with another AI
	LastWords            int `count:"last words"`                         // written by AIs of an object that went
	LastWordsAfar        int `count:"last words of lives that were lost"` // among them, by AIs that were cut off or came back
	Woken                int `count:"handlers older than their link"`     // handlers that had begun before their AI came back
	AgentsDied           int `count:"agents that died"`
	AgentsEnded          int `count:"agents that ended in order"`
	SessionsMoved        int `count:"sessions that moved"`
	HandedOver           int `count:"sessions that followed their avatars,rare"`
	Recorded             int `count:"messages recorded for them,rare"`
	News                 int `count:"announcements to all clients,rare"`
	SentOn               int `count:"clients sent on to their session"`
	MoversDied           int `count:"agents that died while sessions moved,rare"`
	StatesDied           int `count:"States that died"`
	Moved                int `count:"States that moved"`
	MovedBesides         int `count:"moves at the same time"`      // that began while another one was under way
	Kept                 int `count:"messages kept during a move"` // at their senders
	Resumed              int `count:"owners that resumed"`         // instead of moving
	FailedOver           int `count:"failovers"`
	StandbysDied         int `count:"standbys that died"`
	InputsKept           int `count:"inputs that promoted standbys had kept"`
	SentAgain            int `count:"outputs that they sent again"`
	ClockJumps           int `count:"clock jumps"`
	Redials              int `count:"sessions dialled again"` // sessions of a client after its first
	LinesBroken          int `count:"connections that broke"`
	LinesBeside          int `count:"connections beside an old one"` // that was there still
	ReturnsTried         int `count:"returns tried"`                 // clients that wanted to go on with their session
	Returns              int `count:"returns"`                       // those that did
	ReturnsLate          int `count:"returns that came too late"`
	FramesAgain          int `count:"frames of clients sent again"`
	PresenceHeard        int `count:"clients that the game heard to be away or back"`
	EndsHeard            int `count:"ends of sessions that the game heard of"`
	Ejects               int `count:"ejected clients"`  // of clients that misbehaved or did not read
	Refused              int `count:"refused messages"` // messages that a State refused
	CallsAnswered        int `count:"calls answered"`
	CallsFailed          int `count:"calls failed"`
	Repairs              int `count:"repaired views,rare"`      // views that agents found to be wrong
	Pauses               int `count:"paused sessions"`          // sessions that did not read, and were told nothing more until they did
	Activated            int `count:"activated objects"`        // objects of the database that came to life
	Unique               int `count:"unique values set"`        // sets of unique values that were accepted
	SwapsDone            int `count:"bundles over two objects"` // bundles over two objects
	Early                int `count:"actions ahead of a login,rare"`
	Beats                int `count:"flushes for a beat,rare"`
	SmallValues          int `count:"small values on streams,rare"`
	SmallDatagrams       int `count:"small values in datagrams,rare"`
	Intervals            int `count:"intervals at rest,rare"`
	Rests                int `count:"rests of quiet clients,rare"`
	OverBudget           int `count:"waits for a budget,rare"`
	Ticks                int `count:"ticks"`
	TickSets             int `count:"sets in a SetEach"`
	SetsInherited        int `count:"sets in a SetEach that a promoted standby has handled,rare"`
	StepsInARow          int `count:"steps behind another one in the lane,rare"`
	StepsInConflict      int `count:"steps on a value that was replaced,rare"`
	StepsOfFormerAIs     int `count:"steps that arrived after a change of AI,rare"`
	StepsDirect          int `count:"steps sent straight to agents,rare"`
	StepsStored          int `count:"reports of such steps,rare"`
	TrailsDirect         int `count:"steps of mules sent straight to agents,rare"`
	InputsDirect         int `count:"inputs sent straight to AIs,rare"`
	LoansRecalled        int `count:"loans recalled,rare"`
	LoansInherited       int `count:"loans that a promoted standby has recalled,rare"`
	ReportsRefused       int `count:"reports refused,rare"`
	LatestBatches        int `count:"batches of latest values"`
	TicksPaid            int `count:"payments in ticks"` // that Atomic has sent
	SpreadVisits         int `count:"visits of ticks in several parts"`
	TicksForged          int `count:"ticks that tried to make gold"`
	EventsPassed         int `count:"events passed on to the next AI,rare"`
	ZonesTaken           int `count:"zones taken"`
	Inputs               int `count:"inputs used"`
	InputsInTicks        int `count:"inputs taken in ticks,rare"`
	InputsUnanswered     int `count:"inputs that agents acknowledged themselves"`
	Corrections          int `count:"predictions corrected"`
	HiddenShown          int `count:"values of hidden objects revealed,rare"`
	Dismissals           int `count:"secrets changed while a right to them was withdrawn,rare"`
	Ejections            int `count:"secrets changed while their viewer was ejected,rare"`
	StaleSteps           int `count:"steps without a loan,rare"`
	WatchedShown         int `count:"values of watched fields revealed,rare"`
	DungeonsDeleted      int `count:"dungeons deleted by autodelete,rare"`
	DungeonsMissed       int `count:"moves too late for a dungeon,rare"`
	DungeonsSeen         int `count:"objects seen in dungeons,rare"`
	FriendsSeen          int `count:"watched objects seen,rare"`
	PrizesWon            int `count:"prizes won"`
	BundlesRecorded      int `count:"bundles decided by the database"`
	CommitsCrashed       int `count:"deaths during a two-phase commit"`
	Confirmed            int `count:"stored changes confirmed"`
	RefusedInOutage      int `count:"calls refused in an outage"`
	CoffersPaid          int `count:"payments between rows"` // handlers that set rows of several partitions
	LettersSent          int `count:"letters sent"`
	LettersTaken         int `count:"letters taken"`
	LettersInConflict    int `count:"letters that others took first"`
	PrizesInConflict     int `count:"prizes refused in conflict,rare"` // whose handler was told that others were faster
	SwapsInDoubt         int `count:"bundles refused in doubt"`        // those that were refused because a State had not said what it has
	DatabaseAway         int `count:"failures of the database"`
	DatabaseWentBack     int `count:"failovers to a replica that is behind"`
	DatabaseRefuses      int `count:"times without writes"` // times in which it took no writes
	RowsRefused          int `count:"values that the database never takes"`
	Followed             int `count:"handles that follow"`               // handles that follow an object
	OuterOpened          int `count:"outer follows judged on the way"`   // of these, around parents above, whose DONE was judged
	OuterSeen            int `count:"objects seen around parents above"` // objects that entered because they are around a parent above
	CellsCrossed         int `count:"cells crossed while followed"`      // by objects that are followed, on a grid
	GridsChanged         int `count:"grids changed while followed over"` // while somebody followed over them
	EdgesChanged         int `count:"edges changed while followed over"`
	ThroughDoors         int `count:"moves through edges"` // moves of clients out of or into a zone with edges
	AutosOpened          int `count:"auto zones opened"`   // auto zones that opened by themselves
	AutosAltered         int `count:"auto zones altered"`  // other auto zones while open
	Permitted            int `count:"permits"`             // zones that an AI permitted a session to open
	PermitsRevoked       int `count:"permits taken back"`
	GrantsRevoked        int `count:"grants taken back"`      // fields that may be set no more
	OpenedByRight        int `count:"interests by right"`     // interests that not everybody may have
	InterestsDenied      int `count:"interests denied"`       // for lack of a permission
	TradesCommitted      int `count:"transactions committed"` // transactions over several objects
	TradesRefused        int `count:"transactions refused"`
	TradesUnknown        int `count:"transactions unknown,rare"`        // the asker got no final answer
	TradesBroadcast      int `count:"transactions broadcast"`           // effects on one object
	TradesInDoubt        int `count:"transactions in doubt at a crash"` // under way when their coordinator, a State or an AI of theirs died
	DatabasesDied        int `count:"database roles that died"`
	Moleculars           int `count:"sets of molecular fields"`     // several random fields set as one
	Led                  int `count:"interests opened for clients"` // interests that AIs opened for clients
	Erased               int `count:"rows erased"`                  // rows deleted for good
	EventsHeard          int `count:"events heard"`
	Tellings             int `count:"values seen in their order"` // values that a view went on to
	PatchesWritten       int `count:"patches written by AIs"`
	PatchesHeard         int `count:"patches sent to clients"`
	Plans                int `count:"plans of others seen in a party"`
	WaysRefused          int `count:"ways and positions refused"` // moves and positions of clients that grid or edges do not let through
}

// Count is one counter.
type Count struct {
	Name string
	N    int
	Must bool // it is not rare
}

// Table is the counters by name, in their order.
func (c *Counters) Table() (list []Count) {
	v := reflect.ValueOf(c).Elem()
	for i := range v.NumField() {
		name, _, rare := strings.Cut(v.Type().Field(i).Tag.Get("count"), ",")
		list = append(list, Count{name, int(v.Field(i).Int()), !rare})
	}
	return list
}

// Add sums up runs.
func (c *Counters) Add(o Counters) {
	sum, one := reflect.ValueOf(c).Elem(), reflect.ValueOf(o)
	for i := range sum.NumField() {
		sum.Field(i).SetInt(sum.Field(i).Int() + one.Field(i).Int())
	}
}
