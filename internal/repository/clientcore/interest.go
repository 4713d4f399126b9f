package clientcore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// serverHandle is the bit of handles that servers choose (rule 162).
const serverHandle = 1 << 15

// maxZoneBytes is the most bytes that a zone takes in a frame.
const maxZoneBytes = 5

// Handle is an interest of a client.
type Handle struct {
	interest repository.BaseInterest // not embedded: games see the methods and fields of a Handle
	c        *Client
	id       uint16
	server   bool   // opened by the server (rule 96)
	newest   uint32 // context of the newest operation
	removing bool   // Remove is not answered yet
	open     int    // operations without an answer
	session  int    // the one that the newest operation was for: see Client.sessions
	follows  do.ID  // the owned object that it follows, zero: none
	outer    int    // how many of the parents above are seen around
	ofLogin  bool   // Login has opened it, and nobody has altered it
	granted  bool   // an operation has succeeded
	orphaned bool   // the agent has closed it, and it waits for its parent to be restored

	allowed *wire.ClientAddInterest // the last zones that the agent has not refused; nil: there are none
}

var _ repository.Interest = (*Handle)(nil)

// Wait waits until the newest operation is complete. It is a save point.
func (h *Handle) Wait(ctx context.Context) error { return h.interest.Wait(ctx) }

// Done reports whether the newest operation is complete.
func (h *Handle) Done() (bool, error) { return h.interest.Done() }

// Closed reports whether the interest is gone.
func (h *Handle) Closed() bool { return h.interest.Closed() }

// Where is what the interest was last asked to cover, even if that is not answered yet. After an Alter that was
// denied, it is what the interest still covers.
func (h *Handle) Where() (parent do.ID, zones []do.Zone) { return h.interest.Where() }

// handles are the interests of a client.
type handles struct {
	c         *Client
	interests map[uint16]*Handle
	last      uint16            // handle that the client has chosen
	earlier   []*Handle         // of the session before, while Login runs
	grids     map[do.ID]do.Grid // by parent; the agent tells them to clients that follow an object there
}

// interestOp is an operation on an interest without an answer.
type interestOp struct {
	h      *Handle
	remove bool
	frame  wire.Frame // that asks for it
}

// AddInterest opens an interest. Its Wait returns when everything in it has entered.
func (hs *handles) AddInterest(parent do.ID, zones ...do.Zone) (*Handle, error) {
	if hs.c.failure != nil {
		return nil, hs.c.failure
	}
	zones = slices.Compact(slices.Sorted(slices.Values(zones)))
	h, err := hs.newHandle(func(h *Handle) bool {
		return h.follows.IsZero() && h.interest.Parent == parent && slices.Equal(h.interest.Zones, zones)
	})
	if err != nil {
		return nil, err
	}
	h.ofLogin = hs.c.inLogin()
	h.ask(parent, zones, 0)
	return h, nil
}

// newHandle makes an interest with an unused handle. In a Login it returns the same interest of the session before instead, so that a
// game which opens it in each Login has one.
func (hs *handles) newHandle(same func(*Handle) bool) (*Handle, error) {
	for _, h := range hs.earlier {
		if h.session != hs.c.sessions && !h.server && hs.interests[h.id] == h && same(h) {
			return h, nil
		}
	}
	for range serverHandle {
		hs.last = (hs.last + 1) & (serverHandle - 1)
		if hs.last != 0 && hs.interests[hs.last] == nil {
			h := &Handle{interest: repository.BaseInterest{Scheduler: &hs.c.Scheduler}, c: hs.c, id: hs.last}
			hs.interests[h.id] = h
			return h, nil
		}
	}
	return nil, fmt.Errorf("repository: open an interest: %w: no handle is free; Remove those that are not needed", &wire.Error{Code: wire.CodeOverload})
}

// ask sends the interest to the agent. mark is 0 or reopening.
func (h *Handle) ask(parent do.ID, zones []do.Zone, mark uint32) {
	h.interest.Parent, h.interest.Zones = parent, slices.Compact(slices.Sorted(slices.Values(zones)))
	ctx := h.operate(false, mark)
	if fits(maxZoneBytes*len(h.interest.Zones)) != nil {
		h.c.finishOp(ctx, &wire.Error{Code: wire.CodeOverload, Text: fmt.Sprintf("%d zones, at most %d fit into a frame", len(h.interest.Zones), maxContent/maxZoneBytes)})
		return
	}
	h.send(&wire.ClientAddInterest{Context: ctx, Handle: h.id, Parent: parent, Zones: h.interest.Zones})
}

// operate begins an operation. Only the end of the newest one counts (rule 162).
func (h *Handle) operate(remove bool, mark uint32) uint32 {
	ctx := h.c.Requests.AddMarked(&interestOp{h: h, remove: remove}, mark)
	h.open++
	h.session = h.c.sessions
	h.newest, h.interest.Completed, h.interest.Err = ctx, false, nil
	return ctx
}

// send sends the frame of the newest operation.
func (h *Handle) send(f wire.Frame) {
	h.c.Requests.Open[h.newest].(*interestOp).frame = f
	h.c.sendAfterLogin(f)
}

// Alter changes parent and zones. What is in both the old and the new zones stays in view.
func (h *Handle) Alter(parent do.ID, zones ...do.Zone) error {
	if err := h.alive("alter"); err != nil {
		return err
	}
	h.ofLogin, h.orphaned = false, false
	h.ask(parent, zones, 0)
	return nil
}

// Remove closes the interest. Its handle is free again after the agent's answer.
func (h *Handle) Remove() error {
	if err := h.alive("remove"); err != nil {
		return err
	}
	h.removing = true
	h.send(&wire.ClientRemoveInterest{Context: h.operate(true, 0), Handle: h.id})
	return nil
}

func (h *Handle) alive(verb string) error {
	if h.c.failure != nil {
		return h.c.failure
	}
	if h.interest.IsClosed || h.removing || h.server {
		return fmt.Errorf("repository: %s interest %d: %w", verb, h.id, loop.ErrClosed)
	}
	return nil
}

func (hs *handles) done(f *wire.ClientInterestDone) {
	if f.Context == 0 {
		if h := hs.interests[f.Handle]; h != nil && h.server {
			h.interest.Complete(f.Code.Err(f.Text))
		}
		return
	}
	hs.finishOp(f.Context, f.Code.Err(f.Text))
}

// finishOp completes an operation.
func (hs *handles) finishOp(ctx uint32, err error) {
	op, ok := hs.c.Requests.Open[ctx].(*interestOp)
	if !ok {
		return
	}
	hs.c.Requests.Remove(ctx)
	h := op.h
	h.open--
	h.removing = h.removing && !op.remove
	if err == nil {
		h.granted, h.orphaned = true, false
	}
	if asked, ok := op.frame.(*wire.ClientAddInterest); ok && err == nil {
		h.allowed = asked
	}
	dropped := ctx&wire.ContextReopening != 0 && h.newest == ctx && errors.Is(err, wire.CodeDenied)
	if op.remove && err == nil || dropped || hs.c.failure != nil {
		h.interest.IsClosed = true
		if hs.interests[h.id] == h {
			delete(hs.interests, h.id)
		}
	}
	if h.newest == ctx {
		h.interest.Complete(err)
	}
	if h.allowed != nil && errors.Is(h.interest.Err, wire.CodeDenied) {
		// The agent has kept these zones, so the next session has to ask for them.
		h.interest.Parent = h.allowed.Parent
		h.interest.Zones = h.allowed.Zones
	}
}

// close ends an interest that the game did not Remove.
func (h *Handle) close() {
	delete(h.c.interests, h.id)
	h.interest.IsClosed = true
	h.interest.Complete(fmt.Errorf("repository: interest %d: %w", h.id, loop.ErrClosed))
}

// opened books what the server opened or closed (rules 96, 123).
func (hs *handles) opened(f *wire.ClientInterestOpened) {
	h := hs.interests[f.Handle]
	if f.Closed {
		switch {
		case h == nil:
		case h.open > 0: // It was closed before the agent heard of the newest operation, which opens it again.
			h.allowed = nil
		case !h.ofLogin || !h.granted:
			h.close()
		case !h.orphaned: // Login would open it after a restart. If only a shard restarts, the session goes on and Login does not run.
			h.orphaned = true
			h.interest.Complete(&wire.Error{Code: wire.CodeNoParent, Text: "the server has closed the interest"})
			hs.c.awaitParent(h, restoreTries)
		}
		return
	}
	if h == nil {
		h = &Handle{
			interest: repository.BaseInterest{Scheduler: &hs.c.Scheduler}, c: hs.c, id: f.Handle,
			server: f.Handle&serverHandle != 0, session: hs.c.sessions,
		}
		hs.interests[f.Handle] = h
	}
	h.interest.Parent, h.interest.Zones, h.interest.Completed = f.Parent, slices.Clone(f.Zones), false
}

// loggedOut closes the interests that wait for their parent: asking for one now would end the session. The agent closes all interests
// just before it tells of a logout, and does not say why.
func (hs *handles) loggedOut() {
	for _, h := range hs.Handles() {
		if h.orphaned {
			h.close()
		}
	}
}

// Handles returns the open interests in the order of their handles.
func (hs *handles) Handles() []*Handle {
	out := make([]*Handle, 0, len(hs.interests))
	for _, id := range repository.SortedKeys(hs.interests) {
		out = append(out, hs.interests[id])
	}
	return out
}

// Follow opens an interest around an object that this client owns: in its zone, on a grid also in the cells around it, and
// with outer around so many of the parents above (rule 164). The agent moves the interest with the object.
func (hs *handles) Follow(x *do.Object, outer int) (*Handle, error) {
	o, err := hs.c.recordOf(x, "follow")
	if err != nil {
		return nil, err
	}
	return hs.FollowRecord(o, outer)
}

// FollowRecord is Follow for a record, which needs no Go object.
func (hs *handles) FollowRecord(o *Object, outer int) (*Handle, error) {
	switch {
	case hs.c.failure != nil:
		return nil, hs.c.failure
	case !o.Owned:
		return nil, fmt.Errorf("repository: follow %s: %w: it is not owned", o.ID, repository.ErrDenied)
	case outer < 0 || outer > 255:
		return nil, fmt.Errorf("repository: follow %s: outer is %d, allowed is 0 to 255", o.ID, outer)
	}
	h, err := hs.newHandle(func(h *Handle) bool { return h.follows == o.ID })
	if err != nil {
		return nil, err
	}
	h.follows, h.outer = o.ID, outer
	h.follow(o, 0)
	return h, nil
}

func (h *Handle) follow(o *Object, mark uint32) {
	h.send(&wire.ClientFollow{Context: h.operate(false, mark), Handle: h.id, Ref: h.c.ref(o), Outer: uint8(h.outer)})
}

// receiveGround learns the grid below a parent.
func (hs *handles) receiveGround(f *wire.ClientGround) error {
	delete(hs.grids, f.Parent)
	if len(f.Grid) == 0 {
		return nil
	}
	g, err := fieldset.ParseGrid(f.Grid)
	if err != nil {
		return fmt.Errorf("grid of %s: %w", f.Parent, err)
	}
	if hs.grids == nil {
		hs.grids = make(map[do.ID]do.Grid)
	}
	hs.grids[f.Parent] = g
	return nil
}

// GridOf returns the grid below a parent, which is known while an object there is followed.
func (hs *handles) GridOf(parent do.ID) (g do.Grid, ok bool) {
	g, ok = hs.grids[parent]
	return g, ok
}
