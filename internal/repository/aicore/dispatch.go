package aicore

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/rules/serials"
	"github.com/otpd/otpd/wire"
)

// Start subscribes to the AI's channel, leaves a post-remove that deletes its objects (rule 51), and offers the game's
// schema.
func (s *State) Start(now int64) {
	s.Advance(now)
	s.enterCluster([]do.Channel{s.channel})
	if s.role.wanted() {
		s.OnReady(func() { s.role.join(false) })
	}
}

// leaveOrders leaves the post-removes that are run when this AI is gone.
func (s *State) leaveOrders() {
	last := wire.Message{
		To: []do.Channel{do.Control(do.RoleStateServer)}, From: s.channel, Body: &wire.DeleteAIObjects{AI: s.channel},
	}
	switch {
	case s.role.taken: // it has left it when it asked for the role
		return
	case s.role.wanted():
		last = s.role.postRemove(s.ac.Grace)
	case s.ac.Keep:
		return
	}
	s.control(&wire.AddPostRemove{Key: last.From, Message: last})
}

// enterCluster tells a director and the cluster about this AI.
func (s *State) enterCluster(channels []do.Channel) {
	s.control(&wire.AddChannels{Channels: channels})
	s.leaveOrders()
	s.handBacks.leftOrder = false
	s.askShards()
	s.schemas.offer()
}

// askShards asks the States which partitions they have.
func (s *State) askShards() {
	s.send(wire.ShardsChannel(), &wire.AskShard{Protocol: uint64(wire.NewestLevel)})
}

// learnShard takes the answer of a State.
func (s *State) learnShard(b *wire.Shard) {
	s.LearnShard(b)
	s.awaitLevel(b)
}

// Program returns which release of the game this process runs.
func (s *State) Program() wire.Program { return s.ac.Program }

// Ready reports whether the cluster's schema is known, so that objects can be made, and the AI has those of its role.
func (s *State) Ready() bool {
	return s.ready && (s.role.loaded || !s.role.wanted()) && !s.inherited.delays()
}

// Err returns why the AI cannot continue, or nil.
func (s *State) Err() error { return s.failure }

// OnReady calls fn once, when the AI is ready or has failed.
func (s *State) OnReady(fn func()) {
	if s.ready || s.failure != nil {
		fn()
		return
	}
	s.onReady = append(s.onReady, fn)
}

// Lost says that the link to the cluster is lost for good.
func (s *State) Lost(err error, now int64) {
	s.Advance(now)
	s.fail(fmt.Errorf("repository: %w: %w", &wire.Error{Code: wire.CodeLinkLost}, err))
}

func (s *State) fail(err error) {
	if s.failure != nil {
		return
	}
	s.failure = err
	s.Writes.LoseAll(err)
	s.lastWrites.fail(err)
	for w := range s.view.watches.All {
		w.Complete(err)
	}
	s.settled()
	s.Scheduler.Drain()
}

func (s *State) settled() {
	hooks := s.onReady
	s.onReady = nil
	for _, f := range hooks {
		f()
	}
}

// Tick advances the clock and runs what is due.
func (s *State) Tick(now int64) {
	s.Advance(now)
	s.Scheduler.RunDue()
	s.settleLocal()
	s.restorer.begin(s)
}

// settleLocal handles the messages that the AI has sent to itself.
func (s *State) settleLocal() {
	was := s.Scheduler.Following
	s.Scheduler.Following = true
	for len(s.local) > 0 {
		m := s.local[0]
		s.local = s.local[1:]
		s.dispatch(m)
		s.Scheduler.Drain()
	}
	s.local, s.Scheduler.Following = nil, was
}

// Step handles one message that arrived at now.
func (s *State) Step(m wire.Message, now int64) {
	s.Advance(now)
	s.arrivals.receive(m)
	s.pool.resumeIfCertain()
	s.Scheduler.Drain()
	s.settleLocal()
	s.restorer.begin(s)
}

// TakeOutput ends a round, and returns the messages to send, in order; they are the caller's.
func (s *State) TakeOutput() []wire.Message {
	s.courier.EndRound()
	s.loans.reportDue(len(s.steps.messages) > 0)
	s.sendSteps()
	s.sendSlowSteps()
	return s.trial.filter(s.clusterLink.TakeOutput())
}

// dispatch handles a message, or keeps it until it can be understood and is in order.
func (s *State) dispatch(m wire.Message) {
	if b, ok := m.Body.(*wire.Shard); ok {
		s.learnShard(b)
		s.leaving.announce(m.From)
		s.handBacks.announce(m.From)
		return
	}
	if m.From.Kind == do.KindObject && s.Shards.Heard(m.From.ID) {
		s.askShards()
	}
	if s.inherited.awaits(m.Body) {
		defer s.inherited.answered(m.Body.Facts().Context) // the handlers that have waited need the message's values
	}
	if (!s.ready || s.role.waitsForBegin()) && s.failure == nil && !beforeSchema(m.Body) {
		s.earlyMessages = append(s.earlyMessages, m)
		return
	}
	if len(s.role.early) > 0 && s.role.keepsOrder(m) {
		return
	}
	s.handle(m)
}

// handle calls the function for a message that need not wait.
func (s *State) handle(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.Tick:
		s.Advance(b.Unix)
		s.Scheduler.RunDue()
	case *wire.SchemaRecord:
		if slices.Contains(m.To, wire.SchemaChannel()) {
			s.schemas.changed(b)
			return
		}
		s.schemas.receive(b)
	case *wire.Done:
		s.receiveDone(b)
	case *wire.DoneEach:
		s.receiveDoneEach(b)
	case *wire.Failed:
		s.receiveFailed(b)
	case *wire.Update:
		s.receiveUpdate(m, b)
	case *wire.Steps:
		s.receiveSteps(m, b)
	case *wire.Inputs:
		s.loans.receiveInputs(b)
	case *wire.RecallLoan:
		s.loans.receiveRecall(b)
	case *wire.SendFields:
		s.receiveSent(m, b)
	case *wire.ReviewFields:
		s.receiveReview(m, b)
	case *wire.ChangingLocation:
		s.view.receiveMoving(m, b)
	case *wire.EnterLocation:
		s.view.receiveEnter(&b.Entry)
	case *wire.EnterAI:
		s.receiveEnterAI(&b.Entry)
	case *wire.EnterOwner:
		s.receiveEnterOwner(&b.Entry)
	case *wire.ChangingAI:
		s.receiveChangingAI(b)
	case *wire.AskHandBack:
		s.handBacks.receiveAsk(b)
	case *wire.ReleaseTrees:
		s.pool.release(b)
	case *wire.GetAIResp:
		s.receiveAI(b)
	case *wire.OwnerAway:
		s.receiveOwnerAway(b)
	case *wire.ChangingOwner:
		s.receiveChangingOwner(b)
	case *wire.Deleted:
		s.receiveDeleted(m.From, b)
	case *wire.ChannelsAdded:
		if _, own := s.Requests.Open[b.Context].(roleQuestion); own {
			s.role.end()
			s.role.silent = true
			return
		}
		s.view.subscribed(b.Context)
	case *wire.ZonesObjects:
		s.view.receiveZones(b)
	case *wire.ZoneEntries:
		s.view.receiveEntries(b)
	case *wire.ZonePaged:
		s.send(do.ObjectChannel(b.At.Parent), b)
	case *wire.ZoneState:
		s.Zones.receiveState(b)
	case *wire.HeldZones:
		s.Zones.heldChanged(b)
	case *wire.AskLeave:
		s.leaving.receiveAsk(m.From, b)
	case *wire.AskLastWord:
		s.lastWrites.askLastWord(b)
	case *wire.AIEntered:
		s.takeovers.entered(b)
	case *wire.Call:
		if b.IsBarrier() {
			s.sessions.receiveBarrier(b)
		} else if !s.routeCall(m, b) {
			s.receiveCall(b)
		}
	case *wire.CallReply:
		s.receiveReply(m, b)
	case *wire.Unserved:
		s.handle(b.Message)
	case *wire.Dispatching:
		s.courier.ReceiveClaim(m.From, b)
	case *wire.MessagesDue:
		s.courier.ReceiveNotices(m.From, b)
	case *wire.TakeRole:
		s.role.claim()
	case *wire.StateDone:
		s.role.stateDone(m.From, b)
	case *wire.LinkLost:
		s.ownerChanged(b)
	case *wire.GetAllResp:
		switch r := s.Requests.Open[b.Context].(type) {
		case *objectWrites:
			s.lastWrites.rowLoaded(r, b)
		case *reload:
			s.reloads.received(r, b)
		default:
			s.Answer(b.Context, b, nil)
		}
	default:
		if f := m.Body.Facts(); f.Kind == wire.Answer {
			s.Answer(f.Context, m.Body, nil)
		}
	}
}

// beforeSchema reports whether a message can be handled before the schema is known. Messages about objects cannot, and
// have to wait, since they are not repeated.
func beforeSchema(b wire.Body) bool {
	switch b.(type) {
	case *wire.Tick, *wire.SchemaRecord, *wire.Done, *wire.DoneEach, *wire.Failed, *wire.ChannelsAdded, *wire.StateDone:
		return true
	case *wire.DBObject: // a game's tables are loaded before the process has its role
		return true
	}
	return false
}

func (s *State) receiveDone(b *wire.Done) {
	s.lane.bookContext(b.Context)
	switch r := s.Requests.Open[b.Context].(type) {
	case roleQuestion:
		s.role.take(uint64(b.Version.Inc))
	case roleClaim:
		s.Requests.Remove(b.Context)
		s.role.turn = uint64(b.Version.Inc)
	case serving:
		s.Requests.Remove(b.Context)
		s.role.serves(r.id)
	case *setBack:
		s.Requests.Remove(b.Context)
		s.wasSetBack(r)
	case *objectWrites:
		s.lastWrites.answered(r, b.Version.N, nil)
	case *Write:
		s.applied(r, b)
	case nil:
		s.inherited.applied(b)
	default:
		s.Answer(b.Context, b, nil)
	}
}

// applied handles that a State has applied a write.
func (s *State) applied(w *Write, b *wire.Done) {
	if w.Settled { // the answer seemed to be lost
		s.Requests.Remove(w.Context)
		s.reloads.reloadWritten(w)
		return
	}
	if o := s.Objects[b.DO]; o != nil && o.Visible && !b.Version.IsZero() {
		o.Renew(b.Version)
	}
	if s.reloads.superseded(w, b.DO, b.Version) {
		s.reloads.reloadWritten(w)
	}
	for i := range w.Ops {
		if w.Ops[i].Kind == OpDelete {
			s.HideBelow(w.Ops[i].Object.ID)
			w.Ops[i].Object.End(repository.Delete)
		}
	}
	s.Writes.Acknowledge(w, b.DO, b.Version, b.Now, b.Others)
	s.view.movedBy(w)
}

// movedBy takes objects out of view that an acknowledged move took to another place. Only watchers of the old location
// are told of it, and that may be out of view already.
func (v *zoneView) movedBy(w *Write) {
	for i := range w.Ops {
		if w.Ops[i].Kind != OpMove {
			continue
		}
		if o := v.s.Objects[w.Ops[i].Object.ID]; o != nil && o.Visible && !v.sees(o.ConfirmedLocation()) {
			o.Visible = false
			o.EndIfUnreferenced()
		}
	}
}

func (s *State) receiveFailed(b *wire.Failed) {
	if b.Of == wire.TypeClaimObject {
		s.view.claimed(b.DO)
		return
	}
	err := repository.RequestError(b.Code, b.Text)
	if err == nil {
		err = &wire.Error{Code: wire.CodeUnknown, Text: b.Text}
	}
	if b.Text != "" {
		err = ClusterError(err)
	}
	s.lane.bookContext(b.Context)
	switch r := s.Requests.Open[b.Context].(type) {
	case roleQuestion, roleClaim:
		s.role.refused(b)
	case schemaRequest:
		s.schemas.repeatAfter(offerPauses.First)
		if b.Code == wire.CodeSchema || b.Code == wire.CodeDenied {
			s.schemas.refused(b.Code, fmt.Errorf("repository: offer schema: %w", err))
		}
		if b.Code == wire.CodeMalformed {
			s.schemas.unreadable(b.Text)
		}
	case *setBack: // the fields were set again
		s.Requests.Remove(b.Context)
	case *TransitQuestion:
		r.Refused(b.Code)
	case *opening:
		s.view.opened(r, err)
	case *objectWrites:
		s.lastWrites.answered(r, 0, err)
	case *reload:
		s.reloads.failed(r, b)
	case *Write:
		if r.Settled { // the answer seemed to be lost
			s.Requests.Remove(b.Context)
			return
		}
		if len(r.Expect) > 0 && b.Code == wire.CodeConflict {
			s.takePresentValues(b)
		}
		s.courier.NoteRefusal(r, b)
		s.Writes.Refuse(r, Refusal{Err: err, ID: b.DO, Fields: b.Fields})
		if r.Commit != nil && keptInMemory(b.Code) {
			s.reloads.reloadWritten(r)
		}
	default:
		s.transactions.noteConflict(b)
		s.Answer(b.Context, nil, err)
	}
}

// keptInMemory reports whether a State may keep the values of a commit that failed for this reason. Then this side has
// to keep them, too.
func keptInMemory(code wire.Code) bool {
	switch code {
	case wire.CodeConstraint, wire.CodeValue, wire.CodeUnique, wire.CodeNoObject, wire.CodeNoClass, wire.CodeNoField,
		wire.CodeUnknown:
		return true
	}
	return false
}

// receiveUpdate applies what somebody set. An own write has no news: its answer follows.
func (s *State) receiveUpdate(m wire.Message, b *wire.Update) {
	o := s.Objects[b.DO]
	if o == nil || o.UberDOG || b.Version.Compare(o.Version) <= 0 {
		return
	}
	o.Renew(b.Version)
	if serials.Told(b) {
		o.Serials.Reset(b.Serial, false)
		return
	}

	if m.From == s.channel {
		s.transactions.ownSet(b.DO, b.Fields)
		o.ApplyOwn(b.Fields)
	} else {
		s.transactions.othersSet(b.DO, b.Fields)
		o.ApplySets(s.admitted(o, s.handBacks.withoutKept(o, m, b.Fields), m.From), Caller{Channel: m.From})
	}
}

// receiveCall runs the handler of a call. Every call gets exactly one answer.
func (s *State) receiveCall(b *wire.Call) {
	in := &Incoming{Context: b.Context, Caller: b.Caller, ID: b.DO, Field: b.Field, Deadline: b.Deadline}
	o := s.Objects[b.DO]
	code, text := s.Answerable(o, b.Field, b.Args, b.Deadline)
	if code == wire.CodeOK {
		if refusal := o.Admit(b.Field, b.Args, b.Caller); refusal != nil {
			code, text = refusal.Code, refusal.Text
		}
	}
	if code != wire.CodeOK {
		reply := wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: code, Text: text}
		switch {
		case o != nil && o.UberDOG || b.DO.IsWellKnown() && s.uberdogs[b.DO] != nil:
			s.AnswerCall(in, reply)
		default:
			if o == nil {
				o = s.Writes.absent(b.DO)
			}
			s.Writes.EmitReply(nil, in, reply, o)
		}
		return
	}
	f := o.Class.Field(b.Field)
	o.Tell(repository.Called, f, nil, b.Args)
	s.Spawn(&Handler{
		Object: o, Field: f, Arg: bytes.Clone(b.Args),
		Call: in, From: Caller{Channel: b.Caller, Account: b.Account},
	})
}

// AnswerCall answers a call directly, without a State.
func (l *clusterLink) AnswerCall(in *Incoming, reply wire.CallReply) { l.send(in.Caller, &reply) }

// TraceCommit tells the database role the span of a commit.
func (l *clusterLink) TraceCommit(b *wire.TraceCommit) { l.send(wire.TraceChannel(), b) }

// Close ends the AI. It saves the objects that the AI runs, ends the waits of handlers, and sends the queued last
// writes. It waits for no answer: States write what they have.
func (s *State) Close() {
	open := !s.Scheduler.Closed.Load() && s.failure == nil
	if open {
		s.trial.end()
		s.saveAll()
		s.courier.Resign()
	}
	if open && s.role.leaving {
		s.handBacks.returnUnbegun()
	}
	s.closeHandlers()
	if open {
		s.lastWrites.close()
	}
}

// saveAll saves changes made outside handlers. Handlers that wait have sent theirs.
func (s *State) saveAll() {
	s.Writes.SendHeld()
	for _, o := range s.Sorted() {
		if o.Runs && !o.UberDOG {
			o.SaveOutsideChanges()
		}
	}
	s.Writes.SendQueued()
}
