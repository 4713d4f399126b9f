package aicore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Open, load fields and Restore need a stored object in memory, whoever loads it. A handler of the engine does that for
// them. So a game's handler has sent nothing and can still run again, and many that wait share one request.

// ErrElsewhere means that an object is in memory, and that this process is not its AI.
var ErrElsewhere = errors.New("another process runs the object")

// loadRequest says which object is needed.
type loadRequest struct {
	id    do.ID
	class string // the name of its class, or of a base class; empty: any
	place Place  // only has its AI and owner
	wakes bool   // an object that is stored below a parent is loaded with its zone. Otherwise it is refused
}

// load is a loadRequest that is being served.
type load struct {
	loop.Gate // is open when err is final

	err  error
	done []func(error)
}

// maxLoads is how often a load begins anew because somebody else has loaded or unloaded its object meanwhile.
const maxLoads = 8

// arrivalPause is how long a load waits for an object that this process is said to run, before it asks again.
const arrivalPause = 250 * time.Millisecond

// Open returns the Go object of an object that this process runs, with all its children. It loads the object if that is
// not in memory. It is a query.
func (s *State) Open(ctx context.Context, id do.ID, class string) (any, error) {
	a, err := s.CurrentHandler()
	if err != nil {
		return nil, err
	}
	if err := a.checkOpen(); err != nil {
		return nil, err
	}

	for range maxLoads {
		if o := s.Objects[id]; o != nil && o.Runs && o.Generated && !s.Zones.mayLackChildren(o) {
			return s.opened(ctx, o, class)
		}

		if err := a.SavePoint(); err != nil {
			return nil, err
		}
		a.queried = true
		l := s.startLoad(loadRequest{id: id, class: class, wakes: true})
		if err := l.Await(ctx, &s.Scheduler, "open "+id.String(), s.Scheduler.Deadline(ctx)); err != nil {
			return nil, err
		}
		if l.err != nil {
			return nil, l.err
		}
	}
	return nil, &wire.Error{Code: wire.CodeGone}
}

// checkOpen refuses an Open where no wait is allowed. Otherwise the mistake would only show while the object is not
// loaded, which it always is in a test with one player.
func (a *Handler) checkOpen() error {
	if err := errors.Join(a.s.MayWait(), a.mayWait(), a.s.OnlyFields()); err != nil {
		return err
	}
	return a.s.CheckWait()
}

// opened returns the result of Open for an object that is here.
func (s *State) opened(ctx context.Context, o *Object, class string) (any, error) {
	if err := checkClass(o.Class, class); err != nil {
		return nil, err
	}
	if o.hidden() {
		return nil, &wire.Error{Code: wire.CodeNoObject}
	}

	if (o.onDemand || o.Class.Traits().AutoDelete != 0) && s.Now() >= o.keepAgainAt {
		o.keepAgainAt = s.Now() + persist.KeepEvery
		s.keepLoaded(o.ID)
	}
	return s.Arrived(ctx, o.ID)
}

// objectLoad is what Open keeps in each object.
type objectLoad struct {
	onDemand    bool  // this process has loaded it for a loadRequest, so its State unloads it again
	keepAgainAt int64 // before this time, Open need not call keepLoaded
}

// keepLoaded counts as a player in an object for some seconds. See persist.KeepEvery.
func (l *clusterLink) keepLoaded(id do.ID) {
	l.send(do.ObjectChannel(id), &wire.HoldZones{Parent: id, Why: wire.ForPlayer})
}

// checkClass refuses a class that is not the wanted one, nor a subclass. class may be nil.
func checkClass(class *do.Class, wanted string) error {
	if class != nil && (wanted == "" || repository.IsA(class, wanted)) {
		return nil
	}
	return fmt.Errorf("%w: it is no %s", &wire.Error{Code: wire.CodeNoClass}, wanted)
}

// startLoad returns the load that serves a request, and begins one if there is none.
func (s *State) startLoad(r loadRequest) *load {
	if l := s.loads[r]; l != nil {
		return l
	}

	l := new(load)
	s.loads[r] = l
	s.Spawn(&Handler{
		What: "load " + r.id.String(),
		Task: func(ctx context.Context) error { return s.load(ctx, r, 0) },
		After: func(err error) {
			delete(s.loads, r)
			l.err = err
			l.Open(&s.Scheduler)
			for _, done := range l.done {
				done(err)
			}
		},
	})
	return l
}

// loadThen serves a request, and tells done how that has ended.
func (s *State) loadThen(r loadRequest, done func(error)) {
	l := s.startLoad(r)
	l.done = append(l.done, done)
}

// load waits until this process runs an object and has its children. depth counts the descendants that wait for it.
func (s *State) load(ctx context.Context, r loadRequest, depth int) error {
	if o := s.Objects[r.id]; o != nil && o.Creating != nil {
		c := o.Creating
		answered := func() bool { return o.Creating != c }
		if err := c.Waiting.Until(&s.Scheduler, ctx, "await "+o.String(), answered); err != nil {
			return err
		}
	}

	for range maxLoads {
		ai, err := s.AIOf(ctx, r.id)
		switch {
		case errors.Is(err, wire.CodeNoObject) && !r.id.IsZero():
			err = s.loadRow(ctx, r, depth)
		case err != nil:
		case ai.IsZero():
			err = &wire.Error{Code: wire.CodeNoAI}
		case ai != s.channel:
			err = ErrElsewhere
		case s.runs(r.id):
			return s.Zones.awaitChildren(ctx, r.id, s.Scheduler.Deadline(ctx))
		default: // it has gone since, or is on its way from another AI
			err = s.Sleep(ctx, arrivalPause)
		}

		if err != nil && !errors.Is(err, wire.CodeActive) {
			return err
		}
	}
	return &wire.Error{Code: wire.CodeGone}
}

// loadRow brings an object into memory. It reads the row first, since the id may come from a player: loading another
// player's avatar would keep that player from logging in.
func (s *State) loadRow(ctx context.Context, r loadRequest, depth int) error {
	if err := s.awaitEarlierLife(ctx, r.id); err != nil {
		return err
	}
	b, err := s.Request(ctx, "read "+r.id.String(), do.ObjectChannel(r.id), func(c uint32) wire.Body {
		return &wire.GetAll{Context: c, DO: r.id}
	})
	row, ok := b.(*wire.GetAllResp)
	if !ok || row.Entry.Version.Inc != 0 { // with an incarnation, it is active by now
		return err
	}

	class, at := s.ClusterSchema.ByNumber(row.Entry.Class), row.Entry.Location
	if err := s.mayLoad(r, class, at); err != nil {
		return err
	}
	if !at.IsZero() {
		return s.loadWithZone(ctx, r.id, at, depth)
	}

	s.keepLoaded(r.id) // this process may stop before the answer
	_, err = s.activateAt(ctx, r.id, r.place, nil)
	if err == nil || isUnknown(err) { // a slow database may have outlasted the first request
		s.keepLoaded(r.id)
	}
	if o := s.Objects[r.id]; o != nil && err == nil {
		o.objectLoad = objectLoad{onDemand: true, keepAgainAt: s.Now() + persist.KeepEvery}
	}
	return err
}

// mayLoad refuses a row that is not to be loaded on demand.
func (s *State) mayLoad(r loadRequest, class *do.Class, at do.Location) error {
	if err := checkClass(class, r.class); err != nil {
		return err
	}

	switch {
	case persist.ComesWithLogin(class) && !r.id.IsWellKnown():
		return fmt.Errorf("%w: a %s has an Account, so a login loads it. Read its row with ai.Load, or send it a "+
			"message. If it is a building, make it persistent and onmap", do.ErrOverlooked, class)
	case !at.IsZero() && !r.wakes:
		return fmt.Errorf("%w: the %s is stored in zone %s, and is loaded with that", do.ErrOverlooked, class, at)
	}
	return binding.CheckActive(s.Config.Registry, class.Name())
}

// loadWithZone loads the parent of a stored object, and then wakes its zone.
func (s *State) loadWithZone(ctx context.Context, id do.ID, at do.Location, depth int) error {
	if depth == deepestPlace {
		return &wire.Error{Code: wire.CodeNoParent}
	}

	err := s.load(ctx, loadRequest{id: at.Parent, wakes: true}, depth+1)
	if errors.Is(err, wire.CodeNoObject) {
		return fmt.Errorf("%w: it is stored below %s", &wire.Error{Code: wire.CodeNoParent}, at.Parent)
	}
	if err != nil && !isActiveElsewhere(err) {
		return fmt.Errorf("load its parent %s: %w", at.Parent, err)
	}
	return s.wakeChild(ctx, at, id, s.Now())
}

// isActiveElsewhere reports whether the error of a load says that its object is in memory all the same.
func isActiveElsewhere(err error) bool {
	return errors.Is(err, ErrElsewhere) || errors.Is(err, wire.CodeNoAI)
}
