package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// A handler that needs a sleeping zone and may not wake it is undone and parked. It runs again when that zone is awake,
// when its own zone is held, or when somebody who may wake zones needs its object. It ends when its own zone sleeps,
// unless it carries goods: see goods.go.
//
// A parked handler keeps its place in its line (line.go). But it has no coroutine, and does not count as waiting:
// all trees at the edge of a large world may have one.
//
// A call is not parked, since it has a deadline. It is refused, and the handler that has made it is parked instead. If
// that one cannot run again, it waits where it is, and then repeats the call.

// parking is the wait of one handler.
type parking struct {
	loop.Gate // is open when the handler goes on

	parked *parkedHandlers
	a      *Handler
	by     cause
	need   *asleepError
	keys   []any       // under which parkedHandlers has it; nil once the wait has ended
	inCall bool        // the handler is suspended inside a call. Otherwise it is undone, and has a turn
	timer  *loop.Timer // for the next check of a handler with goods; nil: none
}

// parkedHandlers has the handlers that wait for a zone which they may not wake.
type parkedHandlers struct {
	*env
	Zones  *zones
	Waking *waking
	turns  *turns

	// byKey has them by what may end their wait: the news of a do.Location, the move or end of an *Object, or the loss
	// of the parent with a do.ID.
	byKey map[any]map[*parking]struct{}
}

// maxParkedTasks is how many handlers that ticks and timers have started by Do can be parked for one object.
const maxParkedTasks = 64

// tasksOf is the key of these handlers in parkedHandlers.
type tasksOf struct{ *Object }

// errNotHeld ends a handler that may not wake a zone, and cannot wait for it any longer. It is not logged.
var errNotHeld = fmt.Errorf("nobody holds the object's own zone, so it wakes no other: %w",
	&wire.Error{Code: wire.CodeAsleep})

// newParking begins the wait of the handler. It returns nil if that cannot be parked.
func (ps *parkedHandlers) newParking(a *Handler, need *asleepError) *parking {
	p := &parking{parked: ps, a: a, by: ps.Waking.causeOf(a, need), need: need}
	p.by.home = ps.Zones.homeOf(p.by)
	tooMany := a.cause.recurs && len(ps.byKey[tasksOf{p.by.object}]) >= maxParkedTasks
	if a.Call != nil || (tooMany && !a.carriesGoods()) || p.abandoned() {
		return nil
	}

	a.parking = p
	p.list()
	ps.Scheduler.Enqueue(loop.Runnable{Step: p.check}) // the zone of a refused call may be awake by now
	return p
}

// park parks a handler that is undone, and reports whether it could.
func (ps *parkedHandlers) park(a *Handler, need *asleepError) bool {
	if ps.newParking(a, need) == nil {
		need.refused = true
		return false
	}

	a.retries.wakeUntil = 0
	a.waitAt(&a.parking.Gate)
	ps.turns.waiting--
	if a.isOnGenerate() || a.isOnRunHere() {
		a.Object.ungenerated = true
	}
	return true
}

// parkInCall suspends the running handler until its refused call is worth repeating.
func (ps *parkedHandlers) parkInCall(ctx context.Context, a *Handler, need *asleepError) error {
	p := ps.newParking(a, need)
	if p == nil {
		return errNotHeld
	}

	timer := a.timer
	a.timer = nil // the run stays busy, so that its timer starts no others
	p.inCall = true
	err := p.Await(ctx, &ps.Scheduler, a.name(), ps.Scheduler.DeadlineOrNever(ctx))
	a.timer = timer
	p.end()

	switch {
	case errors.Is(err, loop.ErrClosed):
		return err
	case err != nil || p.abandoned(): // the outcome is known, also after a timeout
		return errNotHeld
	}
	return nil
}

// missing returns a zone that the handler needs and that is not awake, or the zero Location.
func (p *parking) missing() do.Location {
	for _, zone := range p.need.zones {
		if at := (do.Location{Parent: p.need.parent, Zone: zone}); p.need.unknown || !p.parked.Zones.Awake(at) {
			return at
		}
	}
	return do.Location{}
}

// abandoned reports whether the handler's object has gone, or the zone for which it runs is asleep, so that it
// ends without effect.
func (p *parking) abandoned() bool {
	if p.a.carriesGoods() {
		return false
	}
	if o := p.a.Object; o != nil && o.Gone {
		return true
	}
	if o := p.by.object; o != nil && !o.Gone {
		return false
	}

	z := p.parked.Zones.byParent[p.by.home.Parent]
	return z == nil || z.phases[p.by.home.Zone] == 0
}

func (p *parking) list() {
	p.keys = append(p.keys, p.by.home, p.missing(), p.by.home.Parent, p.need.parent)
	if p.a.cause.recurs {
		p.keys = append(p.keys, tasksOf{p.by.object})
	}
	for o := range p.by.object.upward {
		p.keys = append(p.keys, o)
		if o.At == p.by.home {
			break
		}
	}

	for _, key := range p.keys {
		if p.parked.byKey[key] == nil {
			p.parked.byKey[key] = make(map[*parking]struct{})
		}
		p.parked.byKey[key][p] = struct{}{}
	}
}

func (p *parking) unlist() {
	all := p.parked.byKey
	for _, key := range p.keys {
		delete(all[key], p)
		if len(all[key]) == 0 {
			delete(all, key)
		}
	}
	p.keys = nil
}

func inOrder(set map[*parking]struct{}) []*parking {
	return slices.SortedFunc(maps.Keys(set), func(x, y *parking) int { return cmp.Compare(x.a.arrival, y.a.arrival) })
}

// recheck has the handlers with a key checked, once the present message or handler is done.
func (ps *parkedHandlers) recheck(key any) {
	if set := ps.byKey[key]; set != nil {
		for _, p := range inOrder(set) {
			ps.Scheduler.Enqueue(loop.Runnable{Step: p.check})
		}
	}
}

// check ends the wait if there is a reason to.
func (p *parking) check() {
	a := p.a
	if a.parking != p {
		return
	}

	p.by.home = p.parked.Zones.homeOf(p.by)
	switch {
	case p.abandoned() && p.inCall:
		p.resume()
	case p.abandoned():
		p.end()
		a.setBusy(false)
		a.ended(errNotHeld)
	case p.parked.Zones.allAwake(p.need) || p.parked.Waking.reasonFor(a, p.by) != 0:
		p.resume()
	case !p.inCall && slices.ContainsFunc(p.parked.turns.lines[a.turn.line], p.urgedBy):
		p.urge()
	default:
		p.unlist()
		p.list()
		p.checkGoods()
	}
}

// end ends the wait. A handler that is undone keeps its place in its line.
func (p *parking) end() {
	p.unlist()
	p.parked.Timers.Stop(p.timer)
	p.a.parking = nil
	if !p.inCall {
		p.parked.turns.waiting++
	}
}

// resume lets the handler go on.
func (p *parking) resume() {
	p.end()
	p.Open(&p.parked.Scheduler)
}

// urgedBy reports whether another handler of the same object is for somebody who may wake zones.
func (p *parking) urgedBy(other *Handler) bool {
	kind := p.parked.Waking.origin(other).kind
	ofTimer := other.busy // a handler has no timer while it waits for its turn
	return other != p.a && !ofTimer && (kind == byGame || kind == byHeld)
}

// urge has the handler run again, and wake what it needs.
func (p *parking) urge() {
	p.a.cause = cause{kind: byHeld, home: p.by.home, ofDo: p.a.cause.ofDo}
	p.resume()
}

// meet is called before a handler runs. It lets the parked handlers of its object go on if it may wake
// zones. It refuses a call that may not, and that would have to wait behind one.
func (ps *parkedHandlers) meet(a *Handler) error {
	set := ps.byKey[a.Object]
	if set == nil {
		return nil
	}
	if a.retries.total > 0 { // one may have been parked during its last run, and will find it in the line
		ps.recheck(a.Object)
		return nil
	}

	for _, p := range inOrder(set) {
		switch {
		case p.by.object != a.Object: // of a passenger
		case p.urgedBy(a):
			p.urge()
		case a.Call == nil || p.inCall || p.a.turn.line != a.line():
		case p.need.unknown: // that zone may be awake by now, and the caller would then repeat its call without end
			p.resume()
		default:
			return refusedCall{cmp.Or(p.missing(), p.need.first())}
		}
	}
	return nil
}

// close tells those who wait for parked handlers that the repository is closed.
func (ps *parkedHandlers) close() {
	all := make(map[*parking]struct{})
	for _, set := range ps.byKey {
		maps.Copy(all, set)
	}

	for _, p := range inOrder(all) {
		p.end()
		if p.a.After != nil {
			p.a.After(loop.ErrClosed)
		}
	}
}

// refusedCall answers a call that has done nothing, because its caller may not wake a zone.
type refusedCall struct{ at do.Location }

// refusedCallText begins the text of that answer. The zone follows.
const refusedCallText = "nothing was done, since the caller may not wake zone "

// unknownZone is what that answer names if the handler has not run. No AI runs its parent, so no zone that wakes has
// the caller repeat the call.
var unknownZone = do.Location{Parent: do.NewID(0, 1, 1)}

func (e refusedCall) Error() string { return refusedCallText + e.at.String() }

func (e refusedCall) Unwrap() []error {
	return []error{&wire.Error{Code: wire.CodeAsleep, Text: e.Error()}, errNotHeld}
}

// unlessRefused returns the error with which a handler ends that does not run again.
func (ps *parkedHandlers) unlessRefused(a *Handler, err error) error {
	need, _ := errors.AsType[*asleepError](err)
	switch {
	case need == nil || !need.refused:
		return err
	case a.Call != nil:
		return refusedCall{need.first()}
	}
	return errNotHeld
}

// callMark returns the bits by which the context of a call tells its handler what it may wake.
func (wk *waking) callMark(a *Handler, callee *Object) uint32 {
	switch wk.reasonFor(a, wk.causeOf(a, &asleepError{subject: callee})) {
	case 0:
		return wire.ContextUnheld
	case wire.ForNeighbor:
		return wire.ContextHeld
	}
	return 0
}

// refusedZone returns the zone that an answer names, if that is a refusedCall.
func refusedZone(err error) (do.Location, bool) {
	answer, _ := errors.AsType[*wire.Error](err)
	if answer == nil || answer.Code != wire.CodeAsleep {
		return do.Location{}, false
	}

	text, found := strings.CutPrefix(answer.Text, refusedCallText)
	at, err := do.ParseLocation(text)
	return at, found && err == nil
}
