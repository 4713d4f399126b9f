package placement

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Config says what a daemon can do.
type Config struct {
	Self     do.ID
	Shards   int           // of the cluster
	State    bool          // it can run shards
	Database bool          // it can have the database role
	EndTime  time.Duration // for how long it tries to hand over or save each shard when it ends
}

// Core is one daemon's part in the placement. Times are readings of a monotonic clock. It has one owner.
type Core struct {
	cfg    Config
	now    time.Duration
	view   View
	out    []Output
	shards []shard
	offer  Offer
	bans   map[do.ID]ban

	database      bool // the role runs here
	databaseOrder asker
	databaseBusy  bool // it starts or stops

	reach  reach
	leader leader
	end    ending
}

// phase is what a daemon does with a shard.
type phase uint8

const (
	absent    phase = iota
	claiming        // from the database
	following       // as its standby
	running
	saving
	saved
)

type shard struct {
	number         int
	phase          phase
	epoch, version uint32        // while it is here
	busy           bool          // a Work other than Own is open
	cancels        bool          // that one waits for the standby, and was not cancelled yet
	since          time.Duration // when the last one began
	order          asker         // waits for the end of the claim or the move
	target         do.ID         // of that move
	pair
	attempts

	owning         bool          // Own is open
	ownAt, ownedTo time.Duration // when the next is due, and until when the last shows that the database is there
}

func (s *shard) row() Row { return Row{Epoch: s.epoch, Version: s.version} }

// agreed returns the version of the pair. An owner that contests has gone on to the next one, but a resignation still counts.
func (s *shard) agreed() uint32 {
	if s.phase == running && s.stage == contesting {
		return s.version - 1
	}
	return s.version
}

// asker is the leader that waits for the answer to an order.
type asker struct {
	id   do.ID // zero: nobody waits
	term uint64
}

const (
	// TickEvery is how often Tick is due.
	TickEvery = 50 * time.Millisecond
	// ownEvery is how often the row of a shard is checked.
	ownEvery = time.Second
	// retryAfter is the pause before the database is asked again.
	retryAfter = 250 * time.Millisecond
)

// The reasons for which an order is refused.
var (
	errEnds    = errors.New("the daemon ends")
	errBusy    = errors.New("the shard is in use, or on the move")
	errNew     = errors.New("the daemon has not met all others yet")
	errNotHere = errors.New("the shard is not here")
)

// New returns the core of a daemon that has nothing yet.
func New(cfg Config) *Core {
	c := &Core{cfg: cfg, shards: make([]shard, cfg.Shards), bans: map[do.ID]ban{}, reach: reach{seen: map[do.ID]doubt{}}}
	for i := range c.shards {
		c.shards[i].number = i
	}
	return c
}

// Tick does what is due, or follows from a change of the view.
func (c *Core) Tick(now time.Duration, view View) []Output { return c.Step(now, view, nil) }

// Step handles an input. The view must not be older than it.
func (c *Core) Step(now time.Duration, view View, in Input) (out []Output) {
	if c.end.over {
		return nil
	}
	passed := now - c.now
	c.now, c.view = now, view
	c.noteDoubts(passed)
	switch in := in.(type) {
	case Message:
		c.receive(in.Peer, in.Order)
	case Done:
		c.done(in)
	case Broken:
		if s := &c.shards[in.Shard]; s.phase == following && s.stage <= protected && in.Row == s.row() {
			s.parted = in.Err
		}
	case *Move:
		in.until = now + moveWait
		c.leader.moves = append(c.leader.moves, in)
	case End:
		c.end.begin(now, c.cfg.EndTime)
	}
	for i := range c.shards {
		s := &c.shards[i]
		switch s.phase {
		case running:
			c.watch(s, passed)
			c.protect(s)
		case following:
			c.follow(s)
		}
		c.own(s)
	}
	if o := (Offer{Shards: c.cfg.State && !c.end.begun, Database: c.takesDatabase()}); o != c.offer {
		c.offer = o
		c.emit(o)
	}
	if c.database && slices.ContainsFunc(view.Daemons, func(d Daemon) bool { return d.Database && d.ID.Compare(c.cfg.Self) < 0 }) {
		c.stopDatabase() // two leaders have each chosen one
	}
	c.withoutDatabase()
	c.lead()
	c.leave()
	out, c.out = c.out, nil
	return out
}

func (c *Core) emit(o Output) { c.out = append(c.out, o) }

func (c *Core) send(to do.ID, o *wire.Order) {
	if to == c.cfg.Self {
		c.receive(to, o)
	} else {
		c.emit(Message{to, o})
	}
}

func (c *Core) work(s *shard, w Work) {
	w.Shard, s.busy, s.cancels, s.since = s.number, true, w.Op == Protect || w.Op == Yield, c.now
	c.emit(w)
}

// answer ends an order, if there is one.
func (c *Core) answer(a *asker, err error) {
	to := *a
	if *a = (asker{}); !to.id.IsZero() {
		c.send(to.id, &wire.Order{Kind: wire.OrderDone, Term: to.term, Error: text(err)})
	}
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func (c *Core) receive(from do.ID, o *wire.Order) {
	if int(o.Shard) < len(c.shards) {
		c.obey(&c.shards[o.Shard], asker{from, o.Term}, o)
	}
}

func (c *Core) obey(s *shard, from asker, o *wire.Order) {
	switch o.Kind {
	case wire.OrderClaim:
		switch {
		case c.end.begun:
			c.answer(&from, errEnds)
		case s.phase != absent || s.busy || !slices.Contains(c.view.Vacant(len(c.shards)), s.number):
			c.answer(&from, errBusy)
		case !c.view.Complete: // a daemon that does not know this one yet would take the shard for vacant if it became the leader
			c.answer(&from, errNew)
		default:
			s.phase, s.order = claiming, from
			c.work(s, Work{Op: Claim, Row: Row{Epoch: o.Epoch, Version: o.Version, Owner: o.Daemon}, Term: o.Term})
		}
	case wire.OrderDatabase:
		switch {
		case c.database && !c.databaseBusy:
			c.answer(&from, nil)
		case c.databaseBusy || !c.takesDatabase():
			c.answer(&from, errEnds)
		default:
			c.databaseBusy, c.databaseOrder = true, from
			c.emit(Work{Op: StartDatabase, Term: o.Term})
		}
	case wire.OrderGive:
		switch {
		case s.phase != running:
			c.answer(&from, errNotHere)
		case !s.target.IsZero() || s.stage == yielded:
			c.answer(&from, errBusy)
		default:
			s.order, s.target = from, o.Daemon
		}
	case wire.OrderDone:
		c.obeyed(from, o.Error)
	case wire.OrderFollow:
		c.accept(s, from.id, o)
	default:
		switch {
		case from.id != s.peer || o.Epoch != s.epoch || o.Version != s.agreed():
		case s.phase == running:
			c.heard(s, o)
		case s.phase == following:
			c.told(s, o)
		}
	}
}

func (c *Core) done(d Done) {
	s := &c.shards[d.Shard]
	switch d.Op {
	case Read:
		c.read(d)
		return
	case StartDatabase, StopDatabase:
		c.database, c.databaseBusy = d.Op == StartDatabase && d.Err == nil, false
		c.answer(&c.databaseOrder, d.Err)
		return
	case Own, DropStandby, TakeOver:
		c.owned(s, d)
		return
	}
	switch s.busy = false; s.phase {
	case claiming:
		if s.phase = absent; d.Err == nil {
			s.epoch, s.version, s.ownAt = d.Row.Epoch, 0, c.now+ownEvery
			c.run(s)
		}
		c.answer(&s.order, d.Err)
	case absent: // after Release, so that the leader sees that the shard has gone
		c.answer(&s.order, nil)
	case following:
		c.followed(s, d)
	case running:
		c.worked(s, d)
	case saving:
		c.save(s, d)
	}
}

// run makes this daemon the owner of a shard.
func (c *Core) run(s *shard) {
	s.phase, s.pair, s.attempts, s.ownedTo = running, pair{}, attempts{}, 0
	c.end.extend(c.now)
}

// own keeps this daemon in the row of a shard that it runs or contests. That restores a row that has gone back, and tells a daemon that is
// cut off from the others when it has been replaced.
func (c *Core) own(s *shard) {
	w := Work{Op: Own, Shard: s.number, Row: s.row()}
	switch {
	case s.owning || c.now < s.ownAt || s.stage == contesting && s.busy:
		return
	case s.stage == contesting && s.phase == following:
		w.Op = TakeOver
	case s.stage == contesting:
		w.Op = DropStandby
	case s.phase != running:
		return
	case s.stage == protected:
		w.Peer = s.peer
	}
	if s.owning, s.ownAt = true, c.now+retryAfter; w.Op == Own {
		s.ownAt = c.now + ownEvery
	}
	c.emit(w)
}

func (c *Core) owned(s *shard, d Done) {
	switch s.owning = false; {
	case d.Row != s.row() || s.stage == yielded || s.phase == absent || s.phase == claiming || s.phase == saved:
	case d.Deposed && s.phase == following:
		s.parted = d.Err
	case d.Deposed:
		c.exit(fmt.Errorf("another daemon has shard %d now: %w", s.number, d.Err))
	case d.Err != nil && d.Op != Own:
		c.emit(Trouble{fmt.Sprintf("shard %d stands still until the database confirms that this daemon has it", s.number), d.Err})
	case d.Err != nil:
	case d.Op == Own:
		s.ownedTo = c.now + retryAfter
	case d.Op == TakeOver:
		s.epoch, s.version = d.Epoch, 0
		c.work(s, Work{Op: Promote, Peer: s.peer, Row: s.row()})
	case s.stage == contesting && s.parted == nil: // else the standby has resigned meanwhile
		s.parted = errGone
	}
}

// takesDatabase reports whether this daemon would take the database role. One that ends needs it until its rows are written.
func (c *Core) takesDatabase() bool { return c.cfg.Database && (!c.end.begun || len(c.left()) > 0) }

func (c *Core) stopDatabase() {
	if !c.databaseBusy {
		c.databaseBusy = true
		c.emit(Work{Op: StopDatabase})
	}
}

// View is what a daemon's director knows of the cluster.
type View struct {
	Daemons  []Daemon // the living ones, with this one
	Complete bool     // all of them have told what they have
	Term     uint64   // in which this daemon leads; 0: it does not
	Cut      bool     // this daemon has heard nothing of the registry for a lease, and may have been declared dead
	Behind   []int    // the shards of this daemon whose standby lags by more than MaxLag
}

// Daemon is a daemon in a View.
type Daemon struct {
	ID       do.ID
	Shards   []int // that it owns
	Standbys []int // of which it is the standby, or is becoming it
	Copies   []int // those of Standbys that it can take over: see [Core.Copies]
	Database bool  // it has the database role
	Takes    Offer
	// Connected says that its connection with this daemon is open. A silent one closes after 3 s at most.
	Connected bool
	// Doubts says that the database has not answered it for DoubtTime.
	Doubts bool
	// Distance is the [Distance] of its round trip to the database.
	Distance int
}

// Vacant returns the shards that have neither an owner nor a standby.
func (v View) Vacant(shards int) (vacant []int) {
	for n := range shards {
		if v.first(func(d Daemon) bool { return slices.Contains(d.Shards, n) || slices.Contains(d.Standbys, n) }) == nil {
			vacant = append(vacant, n)
		}
	}
	return vacant
}

// settled reports whether each shard has one owner. During a promotion it may have none, or two.
func (v View) settled(shards int) bool {
	owners := make([]int, shards)
	for _, d := range v.Daemons {
		for _, n := range d.Shards {
			owners[n]++
		}
	}
	return !slices.ContainsFunc(owners, func(n int) bool { return n != 1 })
}

func (v View) first(is func(Daemon) bool) *Daemon {
	if i := slices.IndexFunc(v.Daemons, is); i >= 0 {
		return &v.Daemons[i]
	}
	return nil
}

func (v View) find(id do.ID) *Daemon { return v.first(func(d Daemon) bool { return d.ID == id }) }

func (v View) hostOf(shard int) *Daemon {
	return v.first(func(d Daemon) bool { return slices.Contains(d.Shards, shard) })
}

// takers returns the daemons that take shards, the one with the fewest first.
func (v View) takers() []Daemon {
	takers := slices.DeleteFunc(slices.Clone(v.Daemons), func(d Daemon) bool { return !d.Takes.Shards })
	slices.SortStableFunc(takers, func(a, b Daemon) int { return len(a.Shards) - len(b.Shards) })
	return takers
}

// Input is a Message, a Done, a Broken, a *Move or End.
type Input any

// Output is a Message, a Work, a Cancel, an Offer, a Moved, a Trouble, a Reach, Abdicate or Exit. Outputs must be carried out in their order.
type Output any

type (
	// Message is an order from or to another daemon.
	Message struct {
		Peer  do.ID
		Order *wire.Order
	}
	// Cancel asks the open Protect or Yield of a shard to end. It still gets its Done.
	Cancel struct{ Shard int }
	// Broken says that the standby which a Follow with this Row has made has failed.
	Broken struct {
		Shard int
		Row   Row
		Err   error
	}
	// Offer is what a daemon takes. The others learn it by their View.
	Offer struct{ Shards, Database bool }
	// Move asks the leader to move a shard. It stays there until a daemon joins or ends.
	Move struct {
		Shard int
		To    do.ID
		until time.Duration
	}
	// Moved ends a Move.
	Moved struct {
		*Move
		Err error
	}
	// Trouble reports something that has failed, and is tried again.
	Trouble struct {
		What string
		Err  error
	}
	// Reach reports a change of the daemons that have lost the database. One that has only begun to doubt is in neither list.
	Reach struct{ Lost, Reached []do.ID }
	// Abdicate asks the registry to end this daemon's term as the leader.
	Abdicate struct{ Term uint64 }
	// End begins the orderly end of the daemon.
	End struct{}
	// Exit is the last output. Without an error it follows End, and no shard is lost.
	Exit struct{ Err error }
)

// Row is the row of a shard in the database.
type Row struct {
	Epoch   uint32 // raised by each Claim and TakeOver
	Version uint32 // raised within an epoch for each new standby or owner
	Owner   do.ID  // the daemon that has entered itself last
}

// Work is an operation that takes time. Each one gets exactly one Done. A shard has one at a time, besides Read and one of Own, DropStandby and TakeOver.
type Work struct {
	Op    Op
	Shard int
	Row   Row
	Term  uint64 // of the leader that has ordered it. It must fail if there is a later one
	Peer  do.ID
}

// Done is a Work with its results.
type Done struct {
	Work
	Epoch   uint32 // of TakeOver: the new one
	Deposed bool   // of an operation on the row: another daemon has the shard
	Err     error
}

// Op is the operation of a Work.
type Op uint8

// The operations.
const (
	Read          Op = iota + 1 // read the shard's Row
	Claim                       // if the row is still Row, raise the epoch and start a State, with what was saved. Returns the new Row
	Own                         // enter this daemon and its standby Peer in the row, unless another one has Row or a later one
	DropStandby                 // Own for an owner whose standby is gone, and may ask for the same Row
	TakeOver                    // the same for a standby whose owner is gone. It raises the epoch
	Save                        // let the State write its rows and stop, and save its snapshot under Row. It may be repeated
	StartDatabase               // start the database role
	StopDatabase                // stop it

	Protect   // fill the standby at Peer. It ends when that is complete, and the State's outputs wait for it
	Unprotect // forget the standby, and let the State go on alone, also after Yield
	Yield     // stop the State once the standby has all of it. After an error it goes on
	Release   // forget the stopped State

	Follow  // make an empty standby for the owner Peer, and wait until all nodes know of it
	Promote // start the standby as the State, with the epoch of Row. After an error it has served nobody
	Drop    // forget the standby
)
