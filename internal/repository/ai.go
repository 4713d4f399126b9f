package repository

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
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
	// Grace is how long the objects of a role wait for the next process; below 0: for good.
	Grace time.Duration
	// Restore puts back what is missing after objects of the AI were lost with a State, or while it was cut off. It is a
	// handler, and run again until it returns nil. nil: nobody does.
	Restore func(ctx context.Context) error
}

// AI is the repository of an AI process, a participant of a director: it exchanges messages with States, agents and the
// database. It is driven by Step and Tick, and TakeOutput returns what it wants to send, so it works in a simulation as well
// as in a process.
type AI struct {
	State
	clusterLink
	ac      AIConfig
	ready   bool // the schema is known
	failure error
	onReady []func()

	earlyMessages []wire.Message // wait for the schema, or for Begin

	// Embedded parts have methods that games call.
	creations
	takeovers
	transactions
	role
	schemas    schemaSync
	view       zoneView
	reloads    reloads
	lastWrites lastWrites
	restorer   restorer
	mistakes   mistakes
}

// NewAI makes an AI. Start makes it join.
func NewAI(cfg Config, ac AIConfig) *AI {
	if cfg.Side == do.SideAny {
		cfg.Side = do.SideAI
	}
	a := &AI{ac: ac, clusterLink: clusterLink{channel: do.AI(ac.Instance), uberdogs: make(map[do.ID]*object)}}
	a.setup(cfg, a)
	a.sched.holdBack = a.holdBack
	a.schemas.a, a.reloads.a, a.creations.a, a.transactions.a, a.mistakes.a = a, a, a, a, a
	a.takeovers = takeovers{a: a, byRoot: make(map[do.ID]*takeover)}
	a.view = zoneView{
		a: a, watched: make(map[do.Location]*watched), watchedBelow: make(map[do.ID]int),
	}
	a.lastWrites = lastWrites{a: a, byID: make(map[do.ID]*objectWrites), words: make(map[do.ID]do.Version)}
	a.last = &a.lastWrites
	a.role = role{a: a, process: a.channel}
	if ac.Role != "" {
		a.role.ai = RoleChannel(ac.Role)
		a.requests.last = uint32(cfg.Random()) & maxContext // late answers to the process before are not for this one
	}
	return a
}

// Start subscribes to the AI's channel, leaves a post-remove that deletes its objects (rule 51), and offers the game's
// schema.
func (a *AI) Start(now int64) {
	a.advance(now)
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
	a.schemas.offer()
}

// Ready reports whether the cluster's schema is known, so that objects can be made, and the AI has those of its role.
func (a *AI) Ready() bool { return a.ready && (a.role.loaded || !a.role.wanted()) }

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
	a.advance(now)
	a.fail(fmt.Errorf("repository: %w: %w", &wire.Error{Code: wire.CodeLinkLost}, err))
}

func (a *AI) fail(err error) {
	if a.failure != nil {
		return
	}
	a.failure = err
	a.writes.loseAll(err)
	a.lastWrites.fail(err)
	for _, w := range a.view.watches {
		w.complete(err)
	}
	a.settled()
	a.sched.drain()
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
	a.advance(now)
	a.tick()
	a.settleLocal()
	a.restorer.begin(a)
}

// settleLocal handles the messages that the AI has sent to itself.
func (a *AI) settleLocal() {
	for len(a.local) > 0 {
		m := a.local[0]
		a.local = a.local[1:]
		a.dispatch(m)
		a.sched.drain()
	}
	a.local = nil
}

// Step handles one message that arrived at now.
func (a *AI) Step(m wire.Message, now int64) {
	a.advance(now)
	a.dispatch(m)
	a.sched.drain()
	a.settleLocal()
	a.restorer.begin(a)
}

// dispatch handles a message, or keeps it until it can be understood and is in order.
func (a *AI) dispatch(m wire.Message) {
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
		a.advance(b.Unix)
		a.tick()
	case *wire.SchemaRecord:
		a.schemas.receive(b)
	case *wire.Done:
		a.receiveDone(b)
	case *wire.Failed:
		a.receiveFailed(b)
	case *wire.Update:
		a.receiveUpdate(m, b)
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
	case *wire.OwnerAway:
		a.receiveOwnerAway(b)
	case *wire.ChangingOwner:
		a.receiveChangingOwner(b)
	case *wire.Deleted:
		a.receiveDeleted(m.From, b)
	case *wire.ChannelsAdded:
		if _, own := a.requests.open[b.Context].(roleQuestion); own {
			a.role.end()
			a.role.silent = true
			return
		}
		a.view.subscribed(b.Context)
	case *wire.ZonesObjects:
		a.view.receiveZones(b)
	case *wire.ZoneEntries:
		a.view.receiveEntries(b)
	case *wire.AskLastWord:
		a.lastWrites.askLastWord(b)
	case *wire.AIEntered:
		a.takeovers.entered(b)
	case *wire.Call:
		a.receiveCall(b)
	case *wire.CallReply:
		a.answer(b.Context, bytes.Clone(b.Result), callError(b.Code, b.Text))
	case *wire.Unserved:
		a.handle(b.Message)
	case *wire.TakeRole:
		a.role.claim()
	case *wire.StateDone:
		a.role.stateDone(b)
	case *wire.LinkLost:
		a.ownerChanged(b)
	case *wire.GetAllResp:
		switch r := a.requests.open[b.Context].(type) {
		case *objectWrites:
			a.lastWrites.rowLoaded(r, b)
		case *reload:
			a.reloads.received(r, b)
		default:
			a.answer(b.Context, b, nil)
		}
	default:
		if f := m.Body.Facts(); f.Kind == wire.Answer {
			a.answer(f.Context, m.Body, nil)
		}
	}
}

// beforeSchema reports whether a message can be handled before the schema is known. Messages about objects cannot, and have
// to wait, since they are not repeated.
func beforeSchema(b wire.Body) bool {
	switch b.(type) {
	case *wire.Tick, *wire.SchemaRecord, *wire.Done, *wire.Failed, *wire.ChannelsAdded, *wire.StateDone:
		return true
	}
	return false
}

func (a *AI) receiveDone(b *wire.Done) {
	switch r := a.requests.open[b.Context].(type) {
	case roleQuestion:
		a.role.take(uint64(b.Version.Inc))
	case roleClaim:
		a.requests.remove(b.Context)
		a.role.turn = uint64(b.Version.Inc)
	case serving:
		a.requests.remove(b.Context)
		a.role.serves(r.id)
	case *objectWrites:
		a.lastWrites.answered(r, b.Version.N, nil)
	case *write:
		a.applied(r, b)
	default:
		a.answer(b.Context, b, nil)
	}
}

// applied handles that a State has applied a write.
func (a *AI) applied(w *write, b *wire.Done) {
	if w.settled { // the answer seemed to be lost
		a.requests.remove(w.context)
		a.reloads.reloadWritten(w)
		return
	}
	if o := a.objects[b.DO]; o != nil && o.visible && !b.Version.IsZero() {
		o.renew(b.Version)
	}
	if a.reloads.superseded(w, b.DO, b.Version) {
		a.reloads.reloadWritten(w)
	}
	for i := range w.ops {
		if w.ops[i].kind == opDelete {
			w.ops[i].o.end(Delete)
		}
	}
	a.writes.acknowledge(w, b.DO, b.Version, b.Now, b.Others)
	a.view.movedBy(w)
}

// movedBy takes objects out of view that an acknowledged move took to another place. Only watchers of the old location are
// told of it, and that may be out of view already.
func (v *zoneView) movedBy(w *write) {
	for i := range w.ops {
		if w.ops[i].kind != opMove {
			continue
		}
		if o := v.a.objects[w.ops[i].o.id]; o != nil && o.visible && v.a.view.watched[o.confirmedLocation()] == nil {
			o.visible = false
			o.endIfUnreferenced()
		}
	}
}

func (a *AI) receiveFailed(b *wire.Failed) {
	err := requestError(b.Code, b.Text)
	if err == nil {
		err = &wire.Error{Code: wire.CodeUnknown, Text: b.Text}
	}
	if b.Text != "" {
		err = clusterError{err}
	}
	switch r := a.requests.open[b.Context].(type) {
	case roleQuestion, roleClaim:
		a.role.refused(b)
	case schemaRequest:
		if !a.schemas.joined && (b.Code == wire.CodeSchema || b.Code == wire.CodeDenied) {
			a.fail(fmt.Errorf("repository: offer schema: %w", err))
		}
	case *opening:
		a.view.opened(r, err)
	case *objectWrites:
		a.lastWrites.answered(r, 0, err)
	case *reload:
		a.reloads.failed(r, b)
	case *write:
		if r.settled { // the answer seemed to be lost
			a.requests.remove(b.Context)
			return
		}
		a.writes.refuse(r, refusal{err: err, id: b.DO, fields: b.Fields})
		if r.commit != nil && keptInMemory(b.Code) {
			a.reloads.reloadWritten(r)
		}
	default:
		a.answer(b.Context, nil, err)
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
	o := a.objects[b.DO]
	if o == nil || o.uberdog {
		return
	}
	if b.Version.Compare(o.version) <= 0 {
		return
	}
	o.version = b.Version
	o.updateTarget()
	if m.From == a.channel {
		a.transactions.ownSet(b.DO, b.Fields)
		o.applyOwn(b.Fields)
	} else {
		a.transactions.othersSet(b.DO, b.Fields)
		o.applySets(b.Fields, Caller{Channel: m.From})
	}
}

// applySets applies what others set. An AI is told of all stored fields, so that it has the present values. Handlers run
// only for fields whose keywords say so.
func (o *object) applySets(m fields.Map, from Caller) {
	for it := m.Iter(); it.Next(); {
		f := o.class.Field(it.Number())
		if f == nil || !o.runs || f.Keywords.Handlers().Any(o.relation()) {
			o.updateField(it.Number(), it.Value(), from)
			continue
		}
		o.eachValue(fields.MapOf(fields.Pair{Number: f.Number, Value: it.Value()}), func(f *do.Field, value []byte) {
			o.applyRemote(f, value, snapshot)
		})
	}
}

// applyOwn applies the update of an own write. Fields with open writes get their value by the answer. Others belong to an
// object that has entered again since.
func (o *object) applyOwn(m fields.Map) {
	o.eachValue(m, func(f *do.Field, value []byte) {
		if o.pending.field(f.Number) == nil {
			o.applyRemote(f, value, snapshot)
		}
	})
}

// receiveCall runs the handler of a call. Every call gets exactly one answer.
func (a *AI) receiveCall(b *wire.Call) {
	in := &incoming{context: b.Context, caller: b.Caller, id: b.DO, field: b.Field, deadline: b.Deadline}
	o := a.objects[b.DO]
	code, text := a.answerable(o, b.Field, b.Args, b.Deadline)
	if code != wire.CodeOK {
		reply := wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: code, Text: text}
		switch {
		case o != nil && o.uberdog || b.DO.IsWellKnown() && a.uberdogs[b.DO] != nil:
			a.answerCall(in, reply)
		default:
			if o == nil {
				o = &object{s: &a.State, profile: profile{id: b.DO}}
			}
			a.writes.emitReply(nil, in, reply, o)
		}
		return
	}
	o.generateNow()
	f := o.class.Field(b.Field)
	o.tell(Called, f, nil, b.Args)
	a.spawn(&activity{o: o, field: f, arg: bytes.Clone(b.Args), call: in, from: Caller{b.Caller, b.Account}})
}

// answerCall answers a call directly, without a State.
func (a *AI) answerCall(in *incoming, reply wire.CallReply) { a.send(in.caller, &reply) }

// What follows makes an AI the port of its State.

func (a *AI) bundles() bool { return true }

// maySet returns true: AIs may set every field (rule 40), and States check the values.
func (a *AI) maySet(*object, *do.Field) bool { return true }

// Close ends the AI. It saves the objects that the AI runs, ends the waits of handlers, and sends the queued last writes. It
// waits for no answer: States write what they have.
func (a *AI) Close() {
	open := !a.sched.closed.Load() && a.failure == nil
	if open {
		a.saveAll()
	}
	a.State.Close()
	if open {
		a.lastWrites.close()
	}
}

// saveAll saves changes made outside handlers. Handlers that wait have sent theirs.
func (a *AI) saveAll() {
	for _, o := range a.sorted() {
		if !o.runs || o.uberdog {
			continue
		}
		o.undoSuspect()
		ops, err := o.takeChanges()
		if err != nil {
			a.report(err)
			continue
		}
		a.writes.emit(ops, &write{})
	}
}
