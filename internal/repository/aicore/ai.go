package aicore

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/courier"
	"github.com/otpd/otpd/internal/repository/scorekeeper"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// AIConfig configures an AI, besides Config.
type AIConfig struct {
	// Instance is the id of this process's AI channel.
	Instance do.ID
	// Guest makes the AI read the cluster's schema without offering one.
	Guest bool
	// Keep keeps the AI's objects when it ends, so that another AI can adopt them.
	Keep bool
	// Role is the name of the AI that this process is to be, as one of several, one at a time. It has that one's channel then.
	Role string
	// Pool lets all processes with this Role run at once, each with a channel of its own.
	Pool bool
	// Grace is how long the objects of a role wait for the next process; below 0: for good.
	Grace time.Duration
	// Restore puts back what is missing after objects of the AI were lost with a State, or while it was cut off. It is a
	// handler, and run again until it returns nil. nil: nobody does.
	Restore func(ctx context.Context) error
	// Program says which release this process runs.
	Program wire.Program
	// Rank is called each time that the process asks for its role, once a second while it waits. It returns the rank to
	// ask with, given that of Program. It may be nil.
	Rank func(release string) string
	// Trial says that the game may fail between AwaitStart and Begin, which must cost its role nothing.
	Trial bool
	// Differs is told once of each difference between the cluster's schema and the game's that changes what the game can rely on. It may be nil.
	Differs func(text string)
	// PreferRows delivers durable messages to the row of an object in memory, too, where that is safe. It is for tests.
	PreferRows bool
	// BuildID is the result of the function of that name.
	BuildID string
	// CleanStart says that the last process of this AI is known to have ended in order.
	CleanStart bool
}

// AI is the repository of an AI process, a participant of a director: it exchanges messages with States, agents and the
// database. It is driven by Step and Tick, and TakeOutput returns what it wants to send, so it works in a simulation as well
// as in a process.
type AI struct {
	repository.State
	clusterLink
	ac      AIConfig
	ready   bool // the schema is known
	failure error
	onReady []func()

	leftHandBackOrder bool // its director has the post-remove of announceHandBacks
	asksLevel         bool // the timer of awaitLevel is set

	earlyMessages []wire.Message // wait for the schema, or for Begin

	ObjectsLost atomic.Uint64 // see lose; any goroutine may read it

	// Embedded parts have methods that games call.
	creations
	takeovers
	transactions
	role
	schemas    schemaSync
	view       zoneView
	trial      trial
	reloads    reloads
	inherited  inheritance
	lastWrites lastWrites
	restorer   restorer
	mistakes   mistakes
	farGrids   farGrids
	unstored   unstored
	courier    *courier.Courier
	scores     *scorekeeper.Keeper
	pool       pool
	arrivals   arrivals

	substitutes substitutes
}

// NewAI makes an AI. Start makes it join.
func NewAI(cfg repository.Config, ac AIConfig) *AI {
	if cfg.Side == do.SideAny {
		cfg.Side = do.SideAI
	}
	a := &AI{ac: ac, clusterLink: clusterLink{channel: do.AI(ac.Instance), uberdogs: make(map[do.ID]*repository.Object)}}
	a.Setup(cfg, a)
	a.Scheduler.HoldBack, a.Shards.Ask = a.HoldBack, a.askShards
	a.schemas.a, a.reloads.a, a.creations.a, a.transactions.a = a, a, a, a
	a.trial.a = a
	a.inherited.a = a
	a.pool.a = a
	a.arrivals.a = a
	a.substitutes = make(substitutes)
	a.SharedGrids = make(map[do.ID]do.Grid)
	a.courier = courier.New(&a.State, courierHost{a}, courier.Config{
		Guest: ac.Guest, PreferRows: ac.PreferRows, Build: ac.BuildID, CleanStart: ac.CleanStart,
	})
	a.MessageSender = a.courier
	a.scores = scorekeeper.New(&a.State, courierHost{a})
	a.mistakes = mistakes{
		a: a, warned: make(map[*binding.Behaviour]bool),
	}
	a.takeovers, a.farGrids.byParent = takeovers{a: a, byRoot: make(map[do.ID]*takeover)}, make(map[do.ID]*farGrid)
	a.transactions.parts, a.transactions.requests = make(map[do.ID][]*transactionPart), make(map[uint32]*transaction)
	a.view = zoneView{
		watchesBelow: make(map[do.ID]*ordered.Set[*Watch]), openings: newOpenings(),
		a: a, watched: make(map[do.Location]*watched), watchedBelow: make(map[do.ID]int),
	}
	a.lastWrites = lastWrites{a: a, byID: make(map[do.ID]*objectWrites), words: make(map[do.ID]do.Version)}
	a.LastWriter, a.unstored, a.routes = &a.lastWrites, make(unstored), make(map[do.ID]*route)
	a.role = role{a: a, process: a.channel, early: make(map[do.ID][]wire.Message)}
	if ac.Role != "" {
		a.role.ai = RoleChannel(ac.Role)
		a.Requests.Last = uint32(cfg.Random()) & repository.MaxContext // late answers to the process before are not for this one
	}
	return a
}

// Start subscribes to the AI's channel, leaves a post-remove that deletes its objects (rule 51), and offers the game's
// schema.
func (a *AI) Start(now int64) {
	a.Advance(now)
	a.enterCluster([]do.Channel{a.channel})
	if a.role.wanted() {
		a.OnReady(func() { a.role.join(false) })
	}
}

// leaveOrders leaves the post-removes that are run when this AI is gone.
func (a *AI) leaveOrders() {
	last := wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, From: a.channel, Body: &wire.DeleteAIObjects{AI: a.channel}}
	switch {
	case a.role.taken: // it has left it when it asked for the role
		return
	case a.role.wanted():
		last = a.role.postRemove(a.ac.Grace)
	case a.ac.Keep:
		return
	}
	a.control(&wire.AddPostRemove{Key: last.From, Message: last})
}

// enterCluster tells a director and the cluster about this AI.
func (a *AI) enterCluster(channels []do.Channel) {
	a.control(&wire.AddChannels{Channels: channels})
	a.leaveOrders()
	a.leftHandBackOrder = false
	a.askShards()
	a.schemas.offer()
}

// askShards asks the States which partitions they have.
func (a *AI) askShards() {
	a.send(wire.ShardsChannel(), &wire.AskShard{Protocol: uint64(wire.NewestLevel)})
}

// learnShard takes the answer of a State.
func (a *AI) learnShard(b *wire.Shard) {
	a.LearnShard(b)
	a.awaitLevel(b)
}

// Program returns which release of the game this process runs.
func (a *AI) Program() wire.Program { return a.ac.Program }

// Ready reports whether the cluster's schema is known, so that objects can be made, and the AI has those of its role.
func (a *AI) Ready() bool {
	return a.ready && (a.role.loaded || !a.role.wanted()) && !a.inherited.delays()
}

// Err returns why the AI cannot continue, or nil.
func (a *AI) Err() error { return a.failure }

// OnReady calls fn once, when the AI is ready or has failed.
func (a *AI) OnReady(fn func()) {
	if a.ready || a.failure != nil {
		fn()
		return
	}
	a.onReady = append(a.onReady, fn)
}

// Lost says that the link to the cluster is lost for good.
func (a *AI) Lost(err error, now int64) {
	a.Advance(now)
	a.fail(fmt.Errorf("repository: %w: %w", &wire.Error{Code: wire.CodeLinkLost}, err))
}

func (a *AI) fail(err error) {
	if a.failure != nil {
		return
	}
	a.failure = err
	a.Writes.LoseAll(err)
	a.lastWrites.fail(err)
	for w := range a.view.watches.All {
		w.Complete(err)
	}
	a.settled()
	a.Scheduler.Drain()
}

func (a *AI) settled() {
	hooks := a.onReady
	a.onReady = nil
	for _, f := range hooks {
		f()
	}
}

// Tick advances the clock and runs what is due.
func (a *AI) Tick(now int64) {
	a.Advance(now)
	a.Scheduler.RunDue()
	a.settleLocal()
	a.restorer.begin(a)
}

// settleLocal handles the messages that the AI has sent to itself.
func (a *AI) settleLocal() {
	was := a.Scheduler.Following
	a.Scheduler.Following = true
	for len(a.local) > 0 {
		m := a.local[0]
		a.local = a.local[1:]
		a.dispatch(m)
		a.Scheduler.Drain()
	}
	a.local, a.Scheduler.Following = nil, was
}

// Step handles one message that arrived at now.
func (a *AI) Step(m wire.Message, now int64) {
	a.Advance(now)
	a.arrivals.receive(m)
	a.pool.resumeIfCertain()
	a.Scheduler.Drain()
	a.settleLocal()
	a.restorer.begin(a)
}

// TakeOutput ends a round, and returns the messages to send, in order; they are the caller's.
func (a *AI) TakeOutput() []wire.Message {
	a.courier.EndRound()
	a.Writes.ReportDue(len(a.steps.messages) > 0)
	a.sendSteps()
	a.sendSlowSteps()
	return a.trial.filter(a.clusterLink.TakeOutput())
}

// dispatch handles a message, or keeps it until it can be understood and is in order.
func (a *AI) dispatch(m wire.Message) {
	if b, ok := m.Body.(*wire.Shard); ok {
		a.learnShard(b)
		a.announceLeaveHook(m.From)
		a.announceHandBacks(m.From)
		return
	}
	if m.From.Kind == do.KindObject && a.Shards.Heard(m.From.ID) {
		a.askShards()
	}
	if a.inherited.awaits(m.Body) {
		defer a.inherited.answered(m.Body.Facts().Context) // the handlers that have waited need the message's values
	}
	if (!a.ready || a.role.waitsForBegin()) && a.failure == nil && !beforeSchema(m.Body) {
		a.earlyMessages = append(a.earlyMessages, m)
		return
	}
	if len(a.role.early) > 0 && a.role.keepsOrder(m) {
		return
	}
	a.handle(m)
}

// handle calls the function for a message that need not wait.
func (a *AI) handle(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.Tick:
		a.Advance(b.Unix)
		a.Scheduler.RunDue()
	case *wire.SchemaRecord:
		if slices.Contains(m.To, wire.SchemaChannel()) {
			a.schemas.changed(b)
			return
		}
		a.schemas.receive(b)
	case *wire.Done:
		a.receiveDone(b)
	case *wire.DoneEach:
		a.receiveDoneEach(b)
	case *wire.Failed:
		a.receiveFailed(b)
	case *wire.Update:
		a.receiveUpdate(m, b)
	case *wire.Steps:
		a.receiveSteps(m, b)
	case *wire.Inputs:
		a.receiveInputs(b)
	case *wire.RecallLoan:
		a.receiveRecall(b)
	case *wire.SendFields:
		a.receiveSent(m, b)
	case *wire.ReviewFields:
		a.receiveReview(m, b)
	case *wire.ChangingLocation:
		a.view.receiveMoving(m, b)
	case *wire.EnterLocation:
		a.view.receiveEnter(&b.Entry)
	case *wire.EnterAI:
		a.receiveEnterAI(&b.Entry)
	case *wire.EnterOwner:
		a.receiveEnterOwner(&b.Entry)
	case *wire.ChangingAI:
		a.receiveChangingAI(b)
	case *wire.AskHandBack:
		a.receiveAskHandBack(b)
	case *wire.ReleaseTrees:
		a.pool.release(b)
	case *wire.GetAIResp:
		a.receiveAI(b)
	case *wire.OwnerAway:
		a.receiveOwnerAway(b)
	case *wire.ChangingOwner:
		a.receiveChangingOwner(b)
	case *wire.Deleted:
		a.receiveDeleted(m.From, b)
	case *wire.ChannelsAdded:
		if _, own := a.Requests.Open[b.Context].(roleQuestion); own {
			a.role.end()
			a.role.silent = true
			return
		}
		a.view.subscribed(b.Context)
	case *wire.ZonesObjects:
		a.view.receiveZones(b)
	case *wire.ZoneEntries:
		a.view.receiveEntries(b)
	case *wire.ZonePaged:
		a.send(do.ObjectChannel(b.At.Parent), b)
	case *wire.ZoneState:
		a.receiveZoneState(b)
	case *wire.HeldZones:
		a.HeldChanged(b)
	case *wire.AskLeave:
		a.receiveAskLeave(m.From, b)
	case *wire.AskLastWord:
		a.lastWrites.askLastWord(b)
	case *wire.AIEntered:
		a.takeovers.entered(b)
	case *wire.Call:
		if b.IsBarrier() {
			a.receiveBarrier(b)
		} else if !a.routeCall(m, b) {
			a.receiveCall(b)
		}
	case *wire.CallReply:
		a.receiveReply(m, b)
	case *wire.Unserved:
		a.handle(b.Message)
	case *wire.Dispatching:
		a.courier.ReceiveClaim(m.From, b)
	case *wire.MessagesDue:
		a.courier.ReceiveNotices(m.From, b)
	case *wire.TakeRole:
		a.role.claim()
	case *wire.StateDone:
		a.role.stateDone(m.From, b)
	case *wire.LinkLost:
		a.ownerChanged(b)
	case *wire.GetAllResp:
		switch r := a.Requests.Open[b.Context].(type) {
		case *objectWrites:
			a.lastWrites.rowLoaded(r, b)
		case *reload:
			a.reloads.received(r, b)
		default:
			a.Answer(b.Context, b, nil)
		}
	default:
		if f := m.Body.Facts(); f.Kind == wire.Answer {
			a.Answer(f.Context, m.Body, nil)
		}
	}
}

// beforeSchema reports whether a message can be handled before the schema is known. Messages about objects cannot, and have
// to wait, since they are not repeated.
func beforeSchema(b wire.Body) bool {
	switch b.(type) {
	case *wire.Tick, *wire.SchemaRecord, *wire.Done, *wire.DoneEach, *wire.Failed, *wire.ChannelsAdded, *wire.StateDone:
		return true
	}
	return false
}

func (a *AI) receiveDone(b *wire.Done) {
	a.Writes.Book(b.Context)
	switch r := a.Requests.Open[b.Context].(type) {
	case roleQuestion:
		a.role.take(uint64(b.Version.Inc))
	case roleClaim:
		a.Requests.Remove(b.Context)
		a.role.turn = uint64(b.Version.Inc)
	case serving:
		a.Requests.Remove(b.Context)
		a.role.serves(r.id)
	case *setBack:
		a.Requests.Remove(b.Context)
		a.wasSetBack(r)
	case *objectWrites:
		a.lastWrites.answered(r, b.Version.N, nil)
	case *repository.Write:
		a.applied(r, b)
	case nil:
		a.inherited.applied(b)
	default:
		a.Answer(b.Context, b, nil)
	}
}

// applied handles that a State has applied a write.
func (a *AI) applied(w *repository.Write, b *wire.Done) {
	if w.Settled { // the answer seemed to be lost
		a.Requests.Remove(w.Context)
		a.reloads.reloadWritten(w)
		return
	}
	if o := a.Objects[b.DO]; o != nil && o.Visible && !b.Version.IsZero() {
		o.Renew(b.Version)
	}
	if a.reloads.superseded(w, b.DO, b.Version) {
		a.reloads.reloadWritten(w)
	}
	for i := range w.Ops {
		if w.Ops[i].Kind == repository.OpDelete {
			a.HideBelow(w.Ops[i].Object.ID)
			w.Ops[i].Object.End(repository.Delete)
		}
	}
	a.Writes.Acknowledge(w, b.DO, b.Version, b.Now, b.Others)
	a.view.movedBy(w)
}

// movedBy takes objects out of view that an acknowledged move took to another place. Only watchers of the old location are
// told of it, and that may be out of view already.
func (v *zoneView) movedBy(w *repository.Write) {
	for i := range w.Ops {
		if w.Ops[i].Kind != repository.OpMove {
			continue
		}
		if o := v.a.Objects[w.Ops[i].Object.ID]; o != nil && o.Visible && !v.sees(o.ConfirmedLocation()) {
			o.Visible = false
			o.EndIfUnreferenced()
		}
	}
}

func (a *AI) receiveFailed(b *wire.Failed) {
	if b.Of == wire.TypeClaimObject {
		a.view.claimed(b.DO)
		return
	}
	err := repository.RequestError(b.Code, b.Text)
	if err == nil {
		err = &wire.Error{Code: wire.CodeUnknown, Text: b.Text}
	}
	if b.Text != "" {
		err = repository.ClusterError(err)
	}
	a.Writes.Book(b.Context)
	switch r := a.Requests.Open[b.Context].(type) {
	case roleQuestion, roleClaim:
		a.role.refused(b)
	case schemaRequest:
		a.schemas.repeatAfter(offerPauses.First)
		if b.Code == wire.CodeSchema || b.Code == wire.CodeDenied {
			a.schemas.refused(b.Code, fmt.Errorf("repository: offer schema: %w", err))
		}
		if b.Code == wire.CodeMalformed {
			a.schemas.unreadable(b.Text)
		}
	case *setBack: // the fields were set again
		a.Requests.Remove(b.Context)
	case *repository.TransitQuestion:
		r.Refused(b.Code)
	case *opening:
		a.view.opened(r, err)
	case *objectWrites:
		a.lastWrites.answered(r, 0, err)
	case *reload:
		a.reloads.failed(r, b)
	case *repository.Write:
		if r.Settled { // the answer seemed to be lost
			a.Requests.Remove(b.Context)
			return
		}
		if len(r.Expect) > 0 && b.Code == wire.CodeConflict {
			a.takePresentValues(b)
		}
		a.courier.NoteRefusal(r, b)
		a.Writes.Refuse(r, repository.Refusal{Err: err, ID: b.DO, Fields: b.Fields})
		if r.Commit != nil && keptInMemory(b.Code) {
			a.reloads.reloadWritten(r)
		}
	default:
		a.transactions.noteConflict(b)
		a.Answer(b.Context, nil, err)
	}
}

// keptInMemory reports whether a State may keep the values of a commit that failed for this reason. Then this side has to keep them,
// too.
func keptInMemory(code wire.Code) bool {
	switch code {
	case wire.CodeConstraint, wire.CodeValue, wire.CodeUnique, wire.CodeNoObject, wire.CodeNoClass, wire.CodeNoField, wire.CodeUnknown:
		return true
	}
	return false
}

// receiveUpdate applies what somebody set. An own write has no news: its answer follows.
func (a *AI) receiveUpdate(m wire.Message, b *wire.Update) {
	o := a.Objects[b.DO]
	if o == nil || o.UberDOG || b.Version.Compare(o.Version) <= 0 {
		return
	}
	o.Renew(b.Version)
	if serials.Told(b) {
		o.Serials.Reset(b.Serial, false)
		return
	}

	if m.From == a.channel {
		a.transactions.ownSet(b.DO, b.Fields)
		o.ApplyOwn(b.Fields)
	} else {
		a.transactions.othersSet(b.DO, b.Fields)
		o.ApplySets(a.admitted(o, a.withoutKept(o, m, b.Fields), m.From), repository.Caller{Channel: m.From})
	}
}

// receiveCall runs the handler of a call. Every call gets exactly one answer.
func (a *AI) receiveCall(b *wire.Call) {
	in := &repository.Incoming{Context: b.Context, Caller: b.Caller, ID: b.DO, Field: b.Field, Deadline: b.Deadline}
	o := a.Objects[b.DO]
	code, text := a.Answerable(o, b.Field, b.Args, b.Deadline)
	if code == wire.CodeOK {
		if refusal := o.Admit(b.Field, b.Args, b.Caller); refusal != nil {
			code, text = refusal.Code, refusal.Text
		}
	}
	if code != wire.CodeOK {
		reply := wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: code, Text: text}
		switch {
		case o != nil && o.UberDOG || b.DO.IsWellKnown() && a.uberdogs[b.DO] != nil:
			a.AnswerCall(in, reply)
		default:
			if o == nil {
				o = a.Absent(b.DO)
			}
			a.Writes.EmitReply(nil, in, reply, o)
		}
		return
	}
	f := o.Class.Field(b.Field)
	o.Tell(repository.Called, f, nil, b.Args)
	a.Spawn(&repository.Handler{
		Object: o, Field: f, Arg: bytes.Clone(b.Args),
		Call: in, From: repository.Caller{Channel: b.Caller, Account: b.Account},
	})
}

// AnswerCall answers a call directly, without a State.
func (a *AI) AnswerCall(in *repository.Incoming, reply wire.CallReply) { a.send(in.Caller, &reply) }

// What follows makes an AI the port of its State.

// TraceCommit tells the database role the span of a commit.
func (a *AI) TraceCommit(b *wire.TraceCommit) { a.send(wire.TraceChannel(), b) }

// Close ends the AI. It saves the objects that the AI runs, ends the waits of handlers, and sends the queued last writes. It
// waits for no answer: States write what they have.
func (a *AI) Close() {
	open := !a.Scheduler.Closed.Load() && a.failure == nil
	if open {
		a.trial.end()
		a.saveAll()
		a.courier.Resign()
	}
	if open && a.role.leaving {
		a.ReturnUnbegun()
	}
	a.State.Close()
	if open {
		a.lastWrites.close()
	}
}

// saveAll saves changes made outside handlers. Handlers that wait have sent theirs.
func (a *AI) saveAll() {
	a.Writes.SendHeld()
	for _, o := range a.Sorted() {
		if o.Runs && !o.UberDOG {
			o.SaveOutsideChanges()
		}
	}
	a.Writes.SendQueued()
}
