package games

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// Script is the body of a handler. It ends at the first error, and returns that.
type Script []Verb

// Verb is a statement of game code. It uses the public API as the manual says, and does nothing if its objects are
// missing, so any part of a script is a script, too.
type Verb interface {
	run(h *handler) error
}

// order is one reason to run a script: a call, a timer that is due, a visit of a tick. Whether its handler runs once or
// several times, in whichever process, each of its verbs may take effect once.
type order struct {
	number int32
	what   string
	script Script
	cell   do.Location // of a job

	runs    int
	crashes int               // of the daemon, before the order was given
	made    map[string]bool   // the stamps of all runs. True if a wait followed, which sends the changes so far
	timers  map[int]*timer    // by the number of their verb: the newest one
	hooks   map[string]*order // of the OnBeforeLeave that its verbs have caused, by stamp and object

	last     []string // the stamps of its last transaction, if its script has returned nil
	attempts []*order // of a job
}

func (o *order) String() string { return fmt.Sprintf("order %d (%s)", o.number, o.what) }

func (t *table) order(what string, script Script) *order {
	o := &order{number: int32(len(t.orders)), what: what, script: script, crashes: t.crashes}
	o.made = map[string]bool{}
	o.timers = map[int]*timer{}
	o.hooks = map[string]*order{}
	t.orders = append(t.orders, o)

	return o
}

// scope is where a handler runs.
type scope struct {
	me   *holder     // its own object; nil: none
	cell do.Location // where one without an object works
	// last says that its object has left memory. A script may change that like any other: otpd then has to refuse
	// what a crash could split.
	last bool

	// nested says that the script is only a part of its transaction, as in Atomic.
	nested bool
	// receives says that the script is the method of a message.
	receives bool
	// mover is the handler whose Move has run this script; nil: none.
	mover *handler
	// keepsTimers says that the script is OnGenerate or a timer, whose timers may run although it has failed.
	keepsTimers bool
	// visit says that the script is a visit of TickEach.
	visit bool
}

// handler is one run of a script.
type handler struct {
	scope
	ctx   context.Context
	p     *process
	repo  *ai.Repository
	order *order

	verb    int      // counts the verbs that have begun
	stamps  []string // that it has put on tokens. Those of its hooks, which may be undone alone, begin with perhaps
	sent    int      // how many of these it had at its last wait
	changed *holder  // the last holder that got a token since the last wait
	lastPut string   // the stamp on that token
	deleted []do.ID
	strayed bool // it has waited or moved its object, so it cannot assume that this process runs the map around it
	moved   bool // it has called Move

	transaction
}

// perhaps marks a stamp that takes effect only with its handler, but need not.
const perhaps = "?"

// errReturn ends a script without an error.
var errReturn = errors.New("return")

// maxRuns is more than any order needs, however often its handler is undone.
const maxRuns = 200

// perform runs the script of an order, and returns the stamps that it has put on tokens.
func (p *process) perform(ctx context.Context, o *order, s scope) ([]string, error) {
	if len(o.script) == 0 {
		return nil, nil
	}

	if !aicore.Again(ctx) {
		clear(o.timers)
	}

	o.runs++
	if o.runs > maxRuns {
		p.t.accuse(stuck, "%s runs again and again", o)
		return nil, nil
	}

	p.t.note("%s runs %s", p.name, o)

	h := &handler{scope: s, ctx: ctx, p: p, repo: p.repo, order: o}
	defer s.mover.adopt(h)

	if err := h.run(o.script); err != nil && !errors.Is(err, errReturn) {
		h.note("returns %v", err)
		return nil, err
	}

	h.succeed()
	o.last = h.stamps[min(h.sent, len(h.stamps)):]

	return h.stamps, nil
}

func (h *handler) run(script Script) error {
	for _, v := range script {
		h.verb++
		if err := v.run(h); err != nil {
			return err
		}

		h.stored = h.stored || mayStore(v)
	}

	return nil
}

func (h *handler) note(format string, args ...any) {
	h.p.t.note("    %s %s", h.stamp(), fmt.Sprintf(format, args...))
}

// stamp names the present verb of the order.
func (h *handler) stamp() string { return fmt.Sprintf("%d.%d", h.order.number, h.verb) }

// stamped returns tokens with the stamp of the present verb on the first. So the world records what has taken effect,
// without a write that the verb would not make anyway.
func (h *handler) stamped(tokens ...string) []string {
	if len(tokens) == 0 {
		return nil
	}

	stamp := h.stamp()
	if !slices.Contains(h.stamps, stamp) {
		h.stamps = append(h.stamps, stamp)
	}

	if _, known := h.order.made[stamp]; !known {
		h.order.made[stamp] = false
	}

	h.unsent = append(h.unsent, stamp)

	return append([]string{tokens[0] + " " + stamp}, tokens[1:]...)
}

// take removes the first token of a field, and returns it stamped. It returns nothing if the field is empty.
func (h *handler) take(from *[]string) []string {
	if len(*from) == 0 {
		return nil
	}

	token := (*from)[0]
	*from = slices.Clone((*from)[1:])

	return h.stamped(token)
}

// put adds tokens to a field of a holder.
func (h *handler) put(tokens []string, to *holder, field *[]string) {
	if len(tokens) > 0 {
		*field = append(*field, tokens...)
		h.changed = to
		h.lastPut = h.stamp()
	}
}

// Who names a holder, as a handler sees it.
type Who int

const (
	Me       Who = iota // the handler's own object
	First               // the first chest in its cell
	Second              // the one after it
	Inner               // a chest in the first
	Carried             // a chest in the handler's own object
	NextDoor            // the first chest in the other cell of the map, which may sleep
	Ann                 // the heroes of the players, wherever they are
	Bob
	Cy
	Bank // the treasury, wherever it is
	whos
)

func (w Who) GoString() string {
	return [...]string{"Me", "First", "Second", "Inner", "Carried", "NextDoor", "Ann", "Bob", "Cy", "Bank"}[w]
}

// idOf returns the id of a holder that any process knows, or zero.
func (t *table) idOf(who Who) do.ID {
	switch who {
	case Ann, Bob, Cy:
		return t.heroes[who-Ann]
	case Bank:
		return t.treasury
	}

	return do.ID{}
}

// find returns a holder that is in this process, or nil.
func (h *handler) find(who Who) *holder {
	found := h.search(who)
	if found == nil || slices.Contains(h.deleted, found.ID()) {
		return nil
	}

	h.watch(found)

	return found
}

func (h *handler) search(who Who) *holder {
	switch who {
	case Me:
		return h.me
	case Ann, Bob, Cy:
		return ai.Find[Hero](h.repo, h.p.t.heroes[who-Ann]).holder()
	case Bank:
		return ai.Find[Treasury](h.repo, h.p.t.treasury).holder()
	case Carried:
		return h.chestIn(h.me)
	case Inner:
		return h.chestIn(h.search(First))
	}

	at := h.here()
	if who == NextDoor {
		at = nextDoor(at)
	}

	if at.IsZero() {
		return nil
	}

	chests := ai.In[Chest](h.repo, at.Parent, at.Zone)
	switch {
	case len(chests) == 0:
		return nil
	case who == Second:
		return chests[1%len(chests)].holder()
	}

	return chests[0].holder()
}

func (h *handler) chestIn(parent *holder) *holder {
	if parent == nil {
		return nil
	}

	chests := ai.In[Chest](h.repo, parent.ID())
	if len(chests) == 0 {
		return nil
	}

	return chests[0].holder()
}

// here returns the cell in which the handler works. It is zero for an object that is inside of another.
func (h *handler) here() do.Location {
	if h.me == nil {
		return h.cell
	}

	if at := h.me.Location(); at.Parent.IsWellKnown() {
		return at
	}

	return do.Location{}
}

func nextDoor(at do.Location) do.Location {
	if !at.IsZero() {
		at.Zone = (at.Zone + 1) % cellsOfRealm
	}

	return at
}

// Where names a place, as a handler sees it.
type Where int

const (
	Here      Where = iota // the handler's cell
	NextCell               // the other cell of its map
	OtherMap               // the same cell on the map of the other role
	IntoFirst              // into the first chest
	IntoMe                 // into the handler's own object
	wheres
)

func (w Where) GoString() string {
	return [...]string{"Here", "NextCell", "OtherMap", "IntoFirst", "IntoMe"}[w]
}

// place returns a location, which is zero if there is no such place.
func (h *handler) place(where Where) do.Location {
	at := h.here()

	switch where {
	case NextCell:
		return nextDoor(at)
	case OtherMap:
		other := 0
		if at.Parent == realmID(0) {
			other = 1
		}

		if at.IsZero() || !h.p.t.restored[other] { // a game has to check that the map exists
			return do.Location{}
		}

		at.Parent = realmID(other)
	case IntoFirst:
		return inside(h.find(First))
	case IntoMe:
		return inside(h.find(Me))
	}

	return at
}

func inside(parent *holder) do.Location {
	if parent == nil || parent.is("Treasury") {
		return do.Location{}
	}

	return do.Location{Parent: parent.ID()}
}
