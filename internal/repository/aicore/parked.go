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
	"github.com/otpd/otpd/internal/repository"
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

	a      *Handler
	by     cause
	need   *asleepError
	keys   []any       // under which parkedHandlers has it; nil once the wait has ended
	inCall bool        // the handler is suspended inside a call. Otherwise it is undone, and has a turn
	timer  *loop.Timer // for the next check of a handler with goods; nil: none
}

// parkedHandlers has the parked handlers by what may end their wait: the news of a do.Location, the move or end of an
// *Object, or the loss of the parent with a do.ID.
type parkedHandlers map[any]map[*parking]struct{}

// maxParkedTasks is how many handlers that ticks and timers have started by Do can be parked for one object.
const maxParkedTasks = 64

// tasksOf is the key of these handlers in parkedHandlers.
type tasksOf struct{ *Object }

// errNotHeld ends a handler that may not wake a zone, and cannot wait for it any longer. It is not logged.
var errNotHeld = fmt.Errorf("nobody holds the object's own zone, so it wakes no other: %w",
	&wire.Error{Code: wire.CodeAsleep})

// newParking begins the wait of the handler. It returns nil if that cannot be parked.
func (a *Handler) newParking(need *asleepError) *parking {
	s, p := a.s, &parking{a: a, by: a.causeOf(need), need: need}
	p.by.home = p.by.zone()
	tooMany := a.cause.recurs && len(s.parked[tasksOf{p.by.object}]) >= maxParkedTasks
	if a.Call != nil || (tooMany && !a.carriesGoods()) || p.abandoned() {
		return nil
	}

	a.parking = p
	p.list()
	s.Scheduler.Enqueue(loop.Runnable{Step: p.check}) // the zone of a refused call may be awake by now
	return p
}

// park parks a handler that is undone, and reports whether it could.
func (a *Handler) park(need *asleepError) bool {
	if a.newParking(need) == nil {
		need.refused = true
		return false
	}

	a.retries.wakeUntil = 0
	a.waitAt(&a.parking.Gate)
	a.s.Writes.turns.waiting--
	if a.isOnGenerate() || a.isOnRunHere() {
		a.Object.ungenerated = true
	}
	return true
}

// parkInCall suspends the running handler until its refused call is worth repeating.
func (a *Handler) parkInCall(ctx context.Context, need *asleepError) error {
	p := a.newParking(need)
	if p == nil {
		return errNotHeld
	}

	timer := a.timer
	a.timer = nil // the run stays busy, so that its timer starts no others
	p.inCall = true
	err := p.Await(ctx, &a.s.Scheduler, a.name(), a.s.Scheduler.DeadlineOrNever(ctx))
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

// isOnGenerate reports whether the handler is OnGenerate.
func (a *Handler) isOnGenerate() bool {
	return a.Object != nil && a.What == repository.Generate.String()
}

// missing returns a zone that the handler needs and that is not awake, or the zero Location.
func (p *parking) missing() do.Location {
	for _, zone := range p.need.zones {
		if at := (do.Location{Parent: p.need.parent, Zone: zone}); p.need.unknown || !p.a.s.Awake(at) {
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

	z := p.a.s.zones[p.by.home.Parent]
	return z == nil || z.phases[p.by.home.Zone] == 0
}

func (p *parking) list() {
	s := p.a.s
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
		if s.parked[key] == nil {
			s.parked[key] = make(map[*parking]struct{})
		}
		s.parked[key][p] = struct{}{}
	}
}

func (p *parking) unlist() {
	all := p.a.s.parked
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

// recheckParked has the handlers with a key checked, once the present message or handler is done.
func (s *State) recheckParked(key any) {
	if set := s.parked[key]; set != nil {
		for _, p := range inOrder(set) {
			s.Scheduler.Enqueue(loop.Runnable{Step: p.check})
		}
	}
}

// check ends the wait if there is a reason to.
func (p *parking) check() {
	a := p.a
	if a.parking != p {
		return
	}

	p.by.home = p.by.zone()
	switch {
	case p.abandoned() && p.inCall:
		p.resume()
	case p.abandoned():
		p.end()
		a.setBusy(false)
		a.ended(errNotHeld)
	case a.s.allAwake(p.need) || a.reasonFor(p.by) != 0:
		p.resume()
	case !p.inCall && slices.ContainsFunc(a.s.Writes.turns.lines[a.turn.line], p.urgedBy):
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
	p.a.s.Timers.Stop(p.timer)
	p.a.parking = nil
	if !p.inCall {
		p.a.s.Writes.turns.waiting++
	}
}

// resume lets the handler go on.
func (p *parking) resume() {
	p.end()
	p.Open(&p.a.s.Scheduler)
}

// urgedBy reports whether another handler of the same object is for somebody who may wake zones.
func (p *parking) urgedBy(other *Handler) bool {
	kind := other.origin().kind
	ofTimer := other.busy // a handler has no timer while it waits for its turn
	return other != p.a && !ofTimer && (kind == byGame || kind == byHeld)
}

// urge has the handler run again, and wake what it needs.
func (p *parking) urge() {
	p.a.cause = cause{kind: byHeld, home: p.by.home, ofDo: p.a.cause.ofDo}
	p.resume()
}

// meetParked is called before a handler runs. It lets the parked handlers of its object go on if it may wake
// zones. It refuses a call that may not, and that would have to wait behind one.
func (a *Handler) meetParked() error {
	set := a.s.parked[a.Object]
	if set == nil {
		return nil
	}
	if a.retries.total > 0 { // one may have been parked during its last run, and will find it in the line
		a.s.recheckParked(a.Object)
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

// closeParked tells those who wait for parked handlers that the repository is closed.
func (s *State) closeParked() {
	all := make(map[*parking]struct{})
	for _, set := range s.parked {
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
func (a *Handler) unlessRefused(err error) error {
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
func (a *Handler) callMark(callee *Object) uint32 {
	switch a.reasonFor(a.causeOf(&asleepError{subject: callee})) {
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

// sendCall sends a call, and waits for the answer. If that is a refusedCall, the running handler is
// parked. The refusal is never passed on: the handler's own caller would take it to mean that nothing was done.
func (s *State) sendCall(ctx context.Context, callee *Object, f *do.Field, arg []byte) (any, error) {
	a := s.running()
	if a == nil || f.OwnerAnswers() {
		return s.exchange(ctx, s.callRequest(ctx, callee, f, arg))
	}

	for {
		var mark uint32
		sent, tentative := true, a.tentative

		r := s.callRequest(ctx, callee, f, arg)
		r.mark = func() uint32 {
			mark = a.callMark(callee)
			if mark == wire.ContextUnheld {
				sent = a.sent
				a.sendsTentatively()
			}
			return mark
		}

		reply, err := s.exchange(ctx, r)
		a.tentative = tentative

		at, refused := refusedZone(err)
		if !refused || mark != wire.ContextUnheld {
			return reply, err
		}

		need := &asleepError{parent: at.Parent, zones: []do.Zone{at.Zone}, subject: callee}
		need.unknown = !s.pages(at.Parent)
		if !sent && a.wanted() {
			a.sent = false
			a.mustRetry = fmt.Errorf("repository: %s: %w", r.what, need.retry())
			return nil, a.mustRetry
		}
		if err := a.parkInCall(ctx, need); err != nil {
			return nil, fmt.Errorf("repository: %s: %w", r.what, err)
		}
	}
}
