package aicore

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// ErrRole is the error of a process that was cut off for so long that another one has taken its role.
var ErrRole = errors.New("another process has the role now")

// RoleChannel returns the channel of the AI that the processes of a role are, one after the other.
func RoleChannel(name string) do.Channel {
	sum := sha256.Sum256([]byte("otpd role " + name))
	return do.AI(do.NewID(0, int64(binary.BigEndian.Uint64(sum[:])), binary.BigEndian.Uint64(sum[8:])))
}

type rankKey struct{}

// WithRank returns a context that carries AIConfig.Rank from a daemon to the game in its process.
func WithRank(ctx context.Context, rank func(release string) string) context.Context {
	return context.WithValue(ctx, rankKey{}, rank)
}

// RankOf returns what WithRank was given, or nil.
func RankOf(ctx context.Context) func(release string) string {
	rank, _ := ctx.Value(rankKey{}).(func(string) string)
	return rank
}

// role makes this process the AI of a role. Until it is its turn, the process is an AI of its own that runs nothing. Then it takes
// the role's channel, and with it the objects that the process before it has left. No handler runs before it has them all: see Begin.
type role struct {
	s       *State
	ai      do.Channel  // of the role; none: this process has no role
	process do.Channel  // of this process alone
	taken   bool        // this process is the AI
	turn    uint64      // number of the process among those that have been it
	joins   uint32      // how often this process has joined the cluster again
	loaded  bool        // all States have sent the objects
	begun   bool        // the game has made what its objects need
	asked   int         // how often it has asked for the role since it wanted it
	context uint32      // of the newest question
	claimed uint32      // of the newest roleClaim
	timer   *loop.Timer // repeats it: the State may not be there yet
	pause   time.Duration
	wake    *wire.WakeAI // the question, while it is for pages of objects
	leaving bool         // the States keep what comes for the next process
	silent  bool         // and nothing is under way any more

	answered map[do.Partition]bool    // whose States have answered the question
	early    map[do.ID][]wire.Message // by UberDOG: what comes before that which was kept for it
}

// roleQuestion is a request of role: TakeRole, WakeAI, BeginAI or RestAI.
type roleQuestion struct{}

// roleClaim is a TakeRole of the process that has the role.
type roleClaim struct{}

// serving is a ServeUberDOG.
type serving struct{ id do.ID }

// roleAgain is after how long a question is repeated.
const roleAgain = time.Second

// wanted reports whether this process has a role, or waits for one.
func (r *role) wanted() bool { return !r.ai.IsZero() }

// ask sends a question, and again until it is answered. The one before it is over.
func (r *role) ask(to do.Channel, question func(context uint32) wire.Body) {
	s := r.s
	if r.end(); s.failure != nil {
		return
	}
	r.context = s.Requests.Add(roleQuestion{})
	r.answered = make(map[do.Partition]bool)
	from := r.process
	if r.taken {
		from = r.ai
	}
	b := question(r.context)
	if w, ok := b.(*wire.WakeAI); ok {
		r.wake = w
	}
	s.out.SendTo(to, from, b)
	var again func()
	again = func() {
		if r.taken { // the answer may be large, and asking again makes it later
			r.pause = backoff.Doubling{First: roleAgain, Max: time.Minute}.Next(r.pause)
		}
		if _, waits := b.(*wire.TakeRole); waits && s.failure == nil {
			b = question(r.context) // its rank may have changed. A standby knows only this context
		} else if r.wake == nil || s.failure != nil {
			r.ask(to, question)
			return
		}
		s.out.SendTo(to, from, b) // with the same context, so that what is on its way still counts
		r.timer = s.Timers.After(r.pause, again)
	}
	r.timer = s.Timers.After(r.pause, again)
}

// end stops repeating the question.
func (r *role) end() {
	r.s.Requests.Remove(r.context)
	r.s.Timers.Stop(r.timer)
	r.wake = nil
}

// join asks for the role. again: this process had it before it was cut off.
func (r *role) join(again bool) {
	again = again || r.s.ac.Pool // it does not wait for a seat that is taken
	r.asked, r.pause = 0, roleAgain
	r.ask(do.ObjectChannel(r.ai.ID), func(context uint32) wire.Body {
		r.asked++
		rank := r.s.Program().Rank
		if r.s.ac.Rank != nil && rank != "" {
			rank = r.s.ac.Rank(rank)
		}
		return &wire.TakeRole{Context: context, Role: r.ai, Again: again, Back: again, Joins: r.joins, Rank: rank}
	})
}

// rejoin asks for the role again, after which the AI goes on; another process may have it by now. False: the AI may go on at once.
func (r *role) rejoin() bool {
	s := r.s
	r.joins++
	r.taken = false
	if r.loaded {
		s.Scheduler.Paused = true
		s.pool.stopWaiting()
		s.control(&wire.AddChannels{Channels: []do.Channel{r.process}})
		s.leaveOrders()
		r.join(true)
		return true
	}
	if s.channel = r.process; r.wanted() && s.ready {
		r.join(false)
	}
	return false
}

// postRemove is what the cluster does when this process is gone.
func (r *role) postRemove(grace time.Duration) wire.Message {
	return wire.Message{
		To: []do.Channel{do.ObjectChannel(r.ai.ID)}, From: r.process, Body: &wire.LeaveRole{Role: r.ai, Grace: int64(grace), Joins: r.joins},
	}
}

// take makes this process the AI.
func (r *role) take(turn uint64) {
	r.end()
	r.taken, r.turn = true, turn
	if r.loaded { // it has been the AI before
		r.s.rejoined()
		if !r.s.ac.Pool { // a seat may have got instances meanwhile, whose handlers need all of their objects
			r.s.Scheduler.Release()
		}
	} else {
		r.s.channel = r.ai
		r.s.control(&wire.AddChannels{Channels: []do.Channel{r.ai}})
		r.s.schemas.claim()
	}
	r.s.leaving.announce(do.Control(do.RoleStateServer))
	r.askStates(func(context uint32) wire.Body {
		return &wire.WakeAI{
			Context: context, AI: r.ai, Turn: turn, Page: wire.FirstPage, Inherit: !r.loaded, Hold: r.s.trial.holds(),
		}
	})
	r.s.handBacks.announce(do.Control(do.RoleStateServer))
}

// claim tells the State of the role, which may be another one now, that this process has it.
func (r *role) claim() {
	if !r.taken {
		return
	}
	s, to := r.s, do.ObjectChannel(r.ai.ID)
	s.Requests.Remove(r.claimed)
	r.claimed = s.Requests.Add(roleClaim{})
	s.out.SendTo(to, r.process, &wire.TakeRole{Context: r.claimed, Role: r.ai, Again: true, Joins: r.joins})
	for _, id := range slices.SortedFunc(maps.Keys(s.uberdogs), do.ID.Compare) {
		// the first answer may be lost
		s.send(to, &wire.ServeUberDOG{Context: s.Requests.Add(serving{id}), Role: r.ai, UberDOG: id})
	}
}

func (r *role) askStates(question func(context uint32) wire.Body) {
	r.pause = roleAgain
	r.ask(do.Control(do.RoleStateServer), question)
}

// refused takes in why this process does not get the role. Only the loss of it is final.
func (r *role) refused(b *wire.Failed) {
	switch {
	case b.Code != wire.CodeExists:
	case r.s.ac.Pool && !r.taken && !r.loaded:
		r.s.pool.tryNextSeat()
	default:
		r.end()
		r.s.fail(fmt.Errorf("repository: %w", ErrRole))
	}
}

// stateDone takes in the answer of one State. The last one completes the objects, or the end of what comes.
func (r *role) stateDone(from do.Channel, b *wire.StateDone) {
	if b.Next != 0 {
		r.s.reloads.askPage(from, b.Next)
	} else if r.s.LinksLost > 0 {
		r.s.reloads.lastPage(b.Partitions)
	}
	if b.Context == 0 || b.Context != r.context || len(b.Partitions) == 0 {
		return
	}
	r.s.inherited.adopt(b.Unanswered)
	if !r.leaving {
		r.s.handBacks.announce(from) // a State forgets that when it first hears of this process
	}
	for _, p := range b.Partitions {
		r.answered[p] = true
	}
	if len(r.answered) > int(r.s.partitions) { // there is partition 0, too
		r.end()
		if r.loaded && r.s.ac.Pool && !r.leaving {
			r.s.pool.awaitLosses()
		}
		r.loaded = true
		r.s.trial.end()
		if r.leaving {
			r.serveNoMore()
		}
	}
}

// serve tells that this process serves an UberDOG, and waits for what came while nobody did.
func (r *role) serve(id do.ID) {
	if !r.wanted() {
		return
	}
	r.early[id] = nil
	r.s.send(do.ObjectChannel(r.ai.ID), &wire.ServeUberDOG{
		Context: r.s.Requests.Add(serving{id}), Role: r.ai, UberDOG: id,
	})
}

// keepsOrder takes a message to an UberDOG that has to wait for those that came before it.
func (r *role) keepsOrder(m wire.Message) bool {
	if len(m.To) != 1 || m.To[0].Kind != do.KindUberDOG {
		return false
	}
	id := m.To[0].ID
	_, waits := r.early[id]
	if waits {
		r.early[id] = append(r.early[id], m)
	}
	return waits
}

// serves takes in what came for an UberDOG before word that this was all of what was kept for it.
func (r *role) serves(id do.ID) {
	early := r.early[id]
	delete(r.early, id)
	for _, m := range early {
		r.s.dispatch(m)
	}
}

// serveNoMore leaves the UberDOGs to the next process. The answer comes behind the last that was sent to this one.
func (r *role) serveNoMore() {
	var channels []do.Channel
	for _, id := range slices.SortedFunc(maps.Keys(r.s.uberdogs), do.ID.Compare) {
		channels = append(channels, do.UberDOG(id))
	}
	r.context = r.s.Requests.Add(roleQuestion{})
	r.s.control(&wire.RemoveChannels{Channels: channels})
	r.s.control(&wire.AddChannels{Context: r.context, Channels: []do.Channel{r.process}})
}

// waitsForBegin reports whether objects must not be made yet.
func (r *role) waitsForBegin() bool { return r.wanted() && !r.begun }

// Begin takes in the objects that the process before this one has left, and what was kept for them. It is called when the game is
// ready: its functions make the Go objects. No handler runs before all objects are here.
func (r *role) Begin() {
	s := r.s
	if !r.waitsForBegin() {
		return
	}
	r.begun = true
	s.trial.begin()
	s.restorer.need, s.restorer.doubts = false, false // the game makes what is missing when it begins
	early := s.earlyMessages
	s.earlyMessages = nil
	s.takeIn(early, func() {
		s.inherited.doubtAll()
		s.pool.begin()
	})
	s.settleLocal()
}

// Loads reports whether this process has its role, and waits for the objects.
func (r *role) Loads() bool { return r.taken && (!r.loaded || r.s.inherited.delays()) }

// Waits reports whether another process has the role of this one.
func (r *role) Waits() bool { return r.wanted() && !r.taken && r.asked > 1 && !r.s.ac.Pool }

// LeaveRole has the States keep the calls and events that come from now on for the next process of the role. This one goes on with
// what it has.
func (r *role) LeaveRole(now int64) {
	r.s.Advance(now)
	if r.taken && r.s.failure == nil {
		r.leaving = true
		r.s.draining.windDown()
		r.s.trial.end()
		r.s.loans.giveBackAll()
		r.rest()
		r.s.Timers.Add(r.s.Now()+restAgain, restAgain, func() {
			if r.silent && r.s.draining.handlersWait() {
				r.rest()
			}
		})
	}
}

// restAgain is how often RestAI is repeated while handlers wait. That fetches the calls of other processes which are
// leaving, too, and whose handlers may be what these wait for. In a pool, it also lets other instances go ahead.
const restAgain = int64(250 * time.Millisecond)

func (r *role) rest() {
	r.silent = false
	r.askStates(func(context uint32) wire.Body { return &wire.RestAI{Context: context, AI: r.ai, Turn: r.turn} })
}

// Left reports whether nothing comes any more after LeaveRole, and all that came is done and answered.
func (r *role) Left() bool {
	s := r.s
	if !r.leaving || s.failure != nil {
		return true
	}
	return r.silent && s.draining.woundDown()
}
