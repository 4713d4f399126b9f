package admin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/class/rights"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Bus is the Server's participant on the bus, which others take for an AI. It joins at its first use. Any goroutine may use it.
type Bus struct {
	server    *Server
	partition do.Partition // in the id of its channel
	operator  string       // who sends with it; empty for the daemon itself

	join        sync.Once
	joined      chan struct{} // closed once all daemons know its channel
	participant *messagedirector.Participant
	self        do.Channel

	mu sync.Mutex
	// Guarded by mu.
	last    uint32 // context
	waiting map[uint32]asked
}

// asked is a request that waits for its answer.
type asked struct {
	to     do.Channel
	answer chan wire.Body // with room for one
}

// Self returns the channel that the Bus sends from, and on which it is answered.
func (b *Bus) Self() do.Channel {
	b.join.Do(func() {
		b.self, b.joined, b.waiting = do.AI(NewID(b.partition)), make(chan struct{}), map[uint32]asked{}
		if b.operator != "" {
			mark := MarkOf(b.operator)
			copy(b.self.ID[MarkAt:], mark[:])
		}
		b.participant, b.last = b.server.Director.Join(fmt.Sprint("admin-", b.server.buses.Add(1))), 1
		b.route(do.Control(do.RoleDirector), &wire.AddChannels{Context: 1, Channels: []do.Channel{b.self}})
		b.server.Go(b.receive)
	})
	return b.self
}

// NewID returns a random id in a partition.
func NewID(p do.Partition) do.ID { return do.NewID(p, time.Now().UnixMilli(), rand.Uint64()) }

func (b *Bus) route(to do.Channel, body wire.Body) {
	if b.operator != "" && b.server.HasLedger() {
		ledger.Credit(body, wire.Cause{Operator: b.operator, Handler: wire.CauseOf(body).Handler})
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.participant.Route([]wire.Message{{To: []do.Channel{to}, From: b.self, Body: body}})
}

func (b *Bus) receive(ctx context.Context) {
	defer b.participant.Leave()
	joined := sync.OnceFunc(func() { close(b.joined) })
	for batch := []wire.Message(nil); ; b.participant.Inbox().Worked() {
		got, err := b.participant.Inbox().Wait(ctx, &batch)
		if err != nil {
			return
		}
		for _, m := range got {
			if _, ok := m.Body.(*wire.ChannelsAdded); ok {
				joined()
			} else if lost, ok := m.Body.(*wire.LinkLost); ok {
				b.lose(lost)
			} else if f := m.Body.Facts(); f.Kind == wire.Answer || f.Kind == wire.Part {
				if to := b.forget(f.Context); to != nil {
					to <- m.Body
				}
			}
		}
	}
}

// forget returns where the answer for a context is expected, nil if nowhere. Later answers are dropped.
func (b *Bus) forget(context uint32) chan wire.Body {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer delete(b.waiting, context)
	return b.waiting[context].answer
}

// lose ends the requests that nobody will answer any more.
func (b *Bus) lose(lost *wire.LinkLost) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for context, a := range b.waiting {
		if lost.Ends(a.to) {
			delete(b.waiting, context)
			a.answer <- lost
		}
	}
}

// Send sends a message that has no answer.
func (b *Bus) Send(to do.Channel, body wire.Body) {
	b.Self()
	b.route(to, body)
}

// Ask sends the request that build makes for a context, and returns the first answer. A wire.Failed is returned with an error that wraps
// its code.
func (b *Bus) Ask(ctx context.Context, to do.Channel, build func(context uint32) wire.Body) (wire.Body, error) {
	b.Self()
	select {
	case <-b.joined:
	case <-ctx.Done():
		return nil, fmt.Errorf("join the bus: %w", wire.CodeNotReady)
	}
	answer := make(chan wire.Body, 1)
	b.mu.Lock()
	b.last = max(b.last+1, 2)
	context := b.last
	b.waiting[context] = asked{to, answer}
	b.mu.Unlock()
	defer b.forget(context)
	b.route(to, build(context))
	select {
	case body := <-answer:
		switch f := body.(type) {
		case *wire.Failed:
			return f, f.Code.Err(f.Text)
		case *wire.LinkLost:
			return nil, fmt.Errorf("the process of %s has ended without an answer, so the outcome is unknown: %w", to, wire.CodeLinkLost)
		}
		return body, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("no answer from %s, so the outcome is unknown: %w", to, ctx.Err())
	}
}

// Call calls a field of an object or UberDOG at its channel, and returns the encoded result.
func (b *Bus) Call(ctx context.Context, to do.Channel, f *do.Field, args []byte) ([]byte, error) {
	reply, err := b.call(ctx, to, f, args)
	if err != nil {
		return nil, err
	}

	// Other texts are made for people, and complete. What is wrong with a stored value may quote a secret one.
	aboutValue := reply.Code == wire.CodeValue || reply.Code == wire.CodeConstraint
	if reply.Code == wire.CodeHandler || (reply.Text == "" && !aboutValue) {
		reply.Text = cmp.Or(reply.Details(), reply.Text)
	}
	return resultOf(reply)
}

// callGame is Call for a handler of the game, whose error is as a player would get it. With details, nothing is left
// out, so it may quote any value.
func (b *Bus) callGame(ctx context.Context, to do.Channel, f *do.Field, args []byte, details bool) ([]byte, error) {
	reply, err := b.call(ctx, to, f, args)
	if err != nil {
		return nil, err
	}
	if details {
		reply.Text = cmp.Or(reply.Details(), reply.Text)
	}
	return resultOf(reply)
}

func resultOf(reply wire.CallReply) ([]byte, error) {
	if reply.Code != wire.CodeOK {
		return nil, reply.Code.Err(reply.Text)
	}
	return reply.Result, nil
}

func (b *Bus) call(ctx context.Context, to do.Channel, f *do.Field, args []byte) (wire.CallReply, error) {
	const usual = 10 * time.Second
	limit := usual
	if f.Timeout > 0 {
		limit = f.Timeout
	}
	if end, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(end))
	}
	deadline := b.server.Director.Now().Add(limit).UnixNano()
	answer, err := b.Ask(ctx, to, func(context uint32) wire.Body {
		return &wire.Call{Context: context, Caller: b.self, DO: to.ID, Field: f.Number, Args: args, Deadline: deadline}
	})
	if err != nil {
		return wire.CallReply{}, err
	}
	reply, ok := answer.(*wire.CallReply)
	if !ok {
		return wire.CallReply{}, fmt.Errorf("a call was answered with %s", answer.Type())
	}
	return *reply, nil
}

// operatorPartition marks the channels of operators. No object and no AI has it in its id.
const operatorPartition = accountrow.OperatorPartition

// Bus returns the Bus for the changes that the operator makes. Its channel shows whose they are: see OperatorOf.
func (r *Request) Bus() *Bus {
	name := r.Operator.Name
	b, _ := r.Server.senders.LoadOrStore(name, &Bus{server: r.Server, partition: operatorPartition, operator: name})
	return b.(*Bus)
}

// IsOperator reports whether a channel is that of a Request.Bus.
func IsOperator(c do.Channel) bool { return c == do.AI(c.ID) && c.ID.Partition() == operatorPartition }

// OperatorOf returns the name of the operator who has sent from a channel. It is empty if none has, or if the daemon that they used
// has stopped.
func (r *Request) OperatorOf(c do.Channel) string {
	if !IsOperator(c) {
		return ""
	}
	if api.IsRepl(c.ID) {
		return api.ReplName
	}
	answers, _ := senderQuestion.AskAll(r, c.ID)
	for _, a := range answers {
		if a.Value != "" {
			return a.Value
		}
	}
	return ""
}

var senderQuestion = Question[do.ID, string]{Name: "sender"}

func (s *Server) senderName(_ context.Context, _ api.Role, id do.ID) (found string, _ error) {
	for name, b := range s.senders.Range {
		if b.(*Bus).Self().ID == id {
			found = name.(string)
		}
	}
	return found, nil
}

func (s *Server) call(r *Request) (any, error) {
	var asked api.CallRequest
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	to, err := r.callee()
	if err != nil {
		return nil, err
	}
	action, isAction := rights.ActionNamed(to.class, asked.Field)
	if err := r.checkCaller(to.class, asked.Field); err != nil {
		return nil, err
	}

	var f *do.Field
	if isAction {
		f = fieldOfAction(action)
		asked.Args = signed(action, asked.Args, r.Operator.Name)
	} else if f, err = FieldOf(to.class, asked.Field); err != nil {
		return nil, err
	}
	isMessage := isAction && action.Call == nil
	if to.onlyRow && !isMessage {
		return nil, Errorf(http.StatusUnprocessableEntity,
			"%s is only in the database, so no AI and no player would hear it", to.ID)
	}
	args, err := parseArgs(f, asked.Args)
	if err != nil {
		return nil, err
	}

	logged := map[string]api.Value{f.Name: Show(api.RoleDeveloper, f, args)}
	change := Change{Action: "object call", Target: to.ID.String(), New: logged}
	isObject := to.Channel == do.ObjectChannel(to.ID)
	if isObject {
		change.Filing = r.filingByID(to.ID)
	}
	if isMessage {
		return r.sendAction(change, to.ID, action, args, asked.Seen)
	}

	var result []byte
	send := func(*Snapshot) (err error) {
		result, err = r.callOrSend(to.Channel, f, args)
		return err
	}
	err = r.Audit(change, func(*Change) error {
		if isObject && (isAction || asked.Seen != "") {
			return r.inTurn(to.ID, asked.Seen, send)
		}
		return send(nil)
	})
	if err != nil || f.Kind != do.FieldCall {
		return api.Called{}, err
	}
	return api.Called{Result: ShowResult(r.Operator.Role, f, result)}, nil
}

// checkCaller refuses an operator who may not call or send a member of a class. Developers may use any.
func (r *Request) checkCaller(c *do.Class, member string) error {
	role, needed := r.Operator.Role, string(api.RoleDeveloper)
	a, isAction := rights.ActionNamed(c, member)
	if role.Includes(api.RoleDeveloper) || (isAction && mayUse(role, a)) {
		return nil
	}
	if isAction && mayUse(api.RoleDeveloper, a) {
		needed = a.Level
	}

	text := fmt.Sprintf("this needs the role %s, and %s has the role %s", needed, r.Operator.Name, role)
	separator := ", whose actions here are "
	for _, own := range describeActions(role, c) {
		text += separator + own.Name
		separator = ", "
	}
	return Errorf(http.StatusForbidden, "%s", text)
}

// parseArgs encodes the argument of a call, an event or a message.
func parseArgs(f *do.Field, args json.RawMessage) ([]byte, error) {
	if f.HasValue() {
		return nil, FieldError(http.StatusBadRequest, f.Name, "%s is no call and no event: set it instead", f.Name)
	}
	if len(args) == 0 && f.Type.Kind() != fields.KindStruct { // a forgotten amount must not become 0
		return nil, FieldError(http.StatusBadRequest, f.Name, "%s needs an argument of the type %s", f.Name, f.Type)
	}
	return ParseValue(f, args)
}

// callOrSend makes a call or sends an event in the operator's name.
func (r *Request) callOrSend(to do.Channel, f *do.Field, args []byte) (result []byte, err error) {
	if f.Kind == do.FieldCall {
		result, err = r.Bus().callGame(r.Context(), to, f, args, r.Operator.Role.Includes(api.RoleDeveloper))
	} else {
		_, err = r.Bus().Ask(r.Context(), to, func(context uint32) wire.Body { return event(context, to, f, args) })
	}

	switch {
	case errors.Is(err, wire.CodeNoObject):
		return nil, Errorf(http.StatusNotFound, "object %s is gone", to.ID)
	case secret.Is(f):
		return result, withoutText(err)
	}
	return result, err
}

func event(context uint32, to do.Channel, f *do.Field, args []byte) wire.Body {
	set := fields.MapOf(fields.Pair{Number: f.Number, Value: args})
	if to == do.UberDOG(to.ID) {
		return &wire.SendFields{Context: context, DO: to.ID, Fields: set}
	}
	return &wire.SetFields{Context: context, DO: to.ID, Fields: set}
}

// callee is an UberDOG or an object.
type callee struct {
	do.Channel
	class   *do.Class
	onlyRow bool // it is not in memory
}

// callee returns what the path names.
func (r *Request) callee() (callee, error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return callee{}, err
	}
	id, noID := r.ID("id")
	for _, u := range schema.UberDOGs() {
		if noID == nil && u.ID == id || u.Class == r.Param("id") {
			return callee{Channel: do.UberDOG(u.ID), class: schema.Class(u.Class)}, nil
		}
	}
	if noID != nil {
		return callee{}, noID
	}
	o, err := r.Read(id)
	if err != nil {
		return callee{}, err
	}
	return callee{Channel: do.ObjectChannel(id), class: o.Class, onlyRow: !o.Live}, nil
}

// ForBelongings returns the request with enough time for a large account. It goes on if the operator hangs up.
func (r *Request) ForBelongings() (*Request, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(r.Server.Lifetime(), api.BelongingsTime)
	longer := *r
	longer.Request = r.WithContext(ctx)
	longer.CallTime = api.BelongingsTime
	return &longer, cancel
}

// World returns the cluster as package belongings asks it, in the operator's name.
func (r *Request) World() (*belongings.World, error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return nil, err
	}

	ask := func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		ctx, cancel := context.WithTimeout(r.Context(), RequestTime)
		defer cancel()
		answer, err := r.Bus().Ask(ctx, to, build)
		return answer, Unquoted(err)
	}
	sleep := func(d time.Duration) error {
		select {
		case <-time.After(d):
			return nil
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
	notify := func(notice *wire.MessagesDue) { r.Bus().Send(wire.CouriersChannel(), notice) }
	return &belongings.World{Schema: schema, Ask: ask, Now: r.Server.Director.Now, Sleep: sleep, Notify: notify}, nil
}

// HasLedger reports whether the last schema that this daemon has seen marks a field.
func (s *Server) HasLedger() bool {
	for _, a := range s.Agents {
		if persist.HasLedger(a.Schema()) {
			return true
		}
	}

	s.schema.mu.Lock()
	defer s.schema.mu.Unlock()
	return persist.HasLedger(s.schema.schema)
}

// OperatorMark stands for the name of an operator, at the end of the id of their channel. The channel is all that a
// handler knows of an operator who calls it, and the ledger outlives the daemon that knows whose it is.
type OperatorMark [len(do.ID{}) - MarkAt]byte

// MarkAt is the byte of an id at which an OperatorMark begins.
const MarkAt = 12

// MarkOf returns the mark of the operator with a name.
func MarkOf(operator string) OperatorMark {
	sum := sha256.Sum256([]byte(operator))
	return OperatorMark(sum[:])
}
