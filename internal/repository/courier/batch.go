package courier

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/storedargs"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// batch is some messages to one target that share a handler and its transaction.
type batch struct {
	c         *Courier
	at        place
	class     *do.Class // of the target
	behaviour *do.Behaviour
	rowClass  *do.Class // of the messages
	messages  []messagerow.Row
	methods   []*messagekind.Method // for each of the messages
	handler   *repository.Handler

	// Of the handler's last run.
	done        int   // how many of the first messages the transaction removes
	ran         int   // how many of these have had their method called: the others were cancelled by one
	blamed      int   // the message whose method has failed; -1: none
	failure     error // of that method
	deleted     bool  // a method has deleted the target of a row
	needsMemory bool  // the same, but the object is active
}

// newBatch takes the first messages of a page. It fails, with the state for it, if the very first has no method.
func (v *visit) newBatch(at place, page []messagerow.Row) (*batch, messagerow.State, error) {
	c := v.c
	b := &batch{c: c, at: at, rowClass: c.rowClass(), blamed: -1}
	if at.whereabouts == inProcess {
		b.class, b.behaviour = at.object.Class, at.object.Behaviour
	} else if b.class = c.repo.ClusterSchema.ByNumber(at.row.Class); b.class != nil {
		b.behaviour = c.repo.Config.Registry.Behaviour(b.class.Name(), c.repo.Config.Side)
	}

	for i := range page {
		method, state, err := b.methodFor(&page[i])
		if i == 0 && err != nil {
			return nil, state, err
		}
		if i > 0 && (err != nil || v.singly || method.Reads || b.methods[0].Reads || !b.mayShare(&page[0], &page[i])) {
			break
		}
		b.messages, b.methods = page[:i+1], append(b.methods, method)
	}
	return b, "", nil
}

// mayShare reports whether the ledger can name the senders of two messages in one transaction.
func (b *batch) mayShare(x, y *messagerow.Row) bool {
	sameSender := x.Sender == y.Sender && x.SenderHandler == y.SenderHandler && x.SenderAccount == y.SenderAccount
	return !b.c.repo.ClusterSchema.HasLedger() || (sameSender && x.Kind == y.Kind)
}

// methodFor returns the method of a message, or the state of a message without one.
func (b *batch) methodFor(m *messagerow.Row) (*messagekind.Method, messagerow.State, error) {
	if b.behaviour != nil {
		methods := messagekind.MethodsOf(b.behaviour)
		i := slices.IndexFunc(methods, func(x messagekind.Method) bool {
			return (x.Name == m.Kind || x.Was == m.Kind) && (x.Class == m.TargetClass || x.ClassWas == m.TargetClass)
		})
		if i >= 0 {
			return &methods[i], "", nil
		}
	}

	// A class that is not in the schema has been renamed by another release.
	if b.class != nil && b.c.repo.ClusterSchema.Class(m.TargetClass) != nil && !repository.IsA(b.class, m.TargetClass) {
		return nil, messagerow.Gone, fmt.Errorf("the object with that id is a %s", b.class)
	}
	return nil, messagerow.Unknown, fmt.Errorf("this program has no method On%s for a %s", m.Kind, b.class)
}

// deliver runs the batch as a handler of its own, and waits until that is applied or undone.
func (b *batch) deliver(ctx context.Context) error {
	var waiting repository.Waitlist
	var result error
	ended := false
	end := func(err error) {
		result, ended = err, true
		waiting.Wake(b.c.repo)
	}

	b.handler = &repository.Handler{Object: b.at.object, Task: b.runOnRow, After: end}
	if b.at.whereabouts == inProcess {
		b.at.object.GenerateNow()
		b.handler.Task = b.runInMemory
		b.handler.Refused = end // like a call, it waits for a change of map, and does not start if its object goes
	}
	b.actFor(0)
	b.c.repo.Spawn(b.handler)

	if err := b.c.await(ctx, &waiting, func() bool { return ended }); err != nil {
		return err
	}
	return result
}

// actFor gives the handler the name and the caller of a message, for logs and the ledger.
func (b *batch) actFor(i int) {
	m, h := &b.messages[i], b.handler
	h.What = b.methods[i].String() + sentBy + m.SenderHandler
	h.From = repository.Caller{Account: m.SenderAccount}
	if !m.Sender.IsZero() {
		h.From.Channel = do.ObjectChannel(m.Sender)
	}
}

func (b *batch) runInMemory(ctx context.Context) error {
	o := b.at.object
	if !o.TakesMessages() {
		return fmt.Errorf("repository: deliver to %s: %w", o.ID, repository.ErrNoObject)
	}

	return b.runMethods(ctx, o.Instance, nil, func() (more bool, err error) {
		return o.TakesMessages() && !b.handler.Moves(), nil
	})
}

// runMethods calls the methods and removes their messages. row is the same as target if that is not in memory. After
// each method, check says whether it has done something wrong, and whether the next one may follow.
func (b *batch) runMethods(ctx context.Context, target, row *do.Instance, check func() (more bool, err error)) error {
	h := b.handler
	b.done, b.ran, b.blamed = 0, 0, -1
	for i, more := 0, true; more && i < len(b.messages); i++ {
		m := &b.messages[i]
		b.done++
		if h.Removes(m.ID) { // an earlier method has cancelled it
			continue
		}

		b.actFor(i)
		run := repository.MessageRun{Row: row, MayRead: b.methods[i].Reads}
		err := h.RunMessage(run, func() error { return call(ctx, b.methods[i], target, m) })
		if err == nil && h.Removes(m.ID) {
			err = errCancelsItself
		}
		if err == nil {
			more, err = check()
		}
		if err != nil {
			b.blamed, b.failure = i, &methodError{err}
			return b.failure
		}

		b.ran++
		if err := b.c.repo.RemoveRow(m.ID, b.rowClass, m.Version); err != nil {
			return err
		}
	}
	return nil
}

// errCancelsItself keeps a message from being both delivered and cancelled, which would pay its goods twice.
var errCancelsItself = errors.New("the method has cancelled its own message: clear the stored id before cancelling")

// methodError marks the error of a method, as opposed to that of its transaction.
type methodError struct{ error }

func (e *methodError) Unwrap() error { return e.error }

// call decodes the argument of a message and calls its method.
func call(ctx context.Context, method *messagekind.Method, target *do.Instance, m *messagerow.Row) error {
	arg := reflect.New(method.Arg)
	err := storedargs.DecodeMessage(m.JSON(), arg.Interface())
	switch {
	case err != nil && m.Secret(): // the error may quote a value
		return fmt.Errorf("its secret argument does not fit %s", method.Arg)
	case err != nil:
		return fmt.Errorf("its argument does not fit %s: %w", method.Arg, err)
	}
	return method.Call(ctx, target.Target(), arg)
}

var errRowChanged = &wire.Error{Code: wire.CodeConflict, Text: "the target was changed while its message was delivered"}

// runOnRow calls the methods on a Go object with the values of the row, and then commits what they did by Transact.
// They do not run inside of that, because one may query first.
func (b *batch) runOnRow(ctx context.Context) error {
	c, h := b.c, b.handler
	if repository.Again(ctx) { // only the visit can read the row again
		b.blamed = -1
		return errRowChanged
	}
	in, err := b.instance()
	if err != nil {
		return err
	}
	before := savedValues(in)

	err = b.runMethods(ctx, in, in, func() (more bool, err error) {
		return !b.deleted && !h.Removes(b.at.row.DO), b.checkRow(in)
	})
	if b.needsMemory {
		return errRowChanged
	}
	if err != nil {
		return err
	}

	var changes []fields.Pair
	in.EachChanged(func(f *do.Field, value []byte, _ error) {
		changes = append(changes, fields.Pair{Number: f.Number, Value: bytes.Clone(value)})
	})
	rows, sends := h.TakeRowsAndSends()
	repeat := func() error {
		if !slices.EqualFunc(before, savedValues(in), repository.Equal) { // Transact has found newer ones
			return errRowChanged
		}
		for _, p := range changes {
			in.Assign(p.Number, p.Value)
		}
		return b.addRows(rows)
	}
	if err := c.host.Transact(ctx, repeat, []*do.Object{in.Object()}); err != nil {
		return err
	}

	c.repo.AddOps(nil, sends...)
	return nil
}

// instance makes a Go object of the target's behaviour, with the values of its row.
func (b *batch) instance() (*do.Instance, error) {
	in, err := b.c.repo.NewInstance(b.behaviour)
	if err != nil {
		return nil, err
	}

	row := b.at.row
	b.c.host.AttachCopy(in, row.DO, b.class)
	in.Attach(row.DO, b.class, rowLink{b})
	in.SetLocation(wire.StoredAt(row.Fields))
	for it := row.Fields.Iter(); it.Next(); {
		if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
			return nil, err
		}
	}
	in.Undo() // of values that the game's function has given to new objects
	return in, nil
}

// savedValues returns what a Go object was last told of each of its fields.
func savedValues(in *do.Instance) (values [][]byte) {
	for _, f := range in.Object().Class().Fields() {
		value, _ := in.Saved(f.Number)
		values = append(values, bytes.Clone(value))
	}
	return values
}

// checkRow refuses what a method has done that a transaction over the row cannot have.
func (b *batch) checkRow(in *do.Instance) (err error) {
	in.EachChanged(func(f *do.Field, _ []byte, refused error) {
		switch {
		case refused != nil:
			err = fmt.Errorf("repository: set %s: %w", f, refused)
		case !f.Keywords.Has(fields.DB):
			err = fmt.Errorf("repository: set %s, which has no db: %w", f, repository.ErrNeedsObject)
		}
	})
	if err != nil {
		return err
	}

	if len(in.Removed(nil)) > 0 {
		return fmt.Errorf("repository: unset a field: %w", repository.ErrNeedsObject)
	}
	return b.handler.CheckOnlyRows()
}

// addRows adds insertions and removals to the running transaction. The target's own row is removed only as the methods
// have seen it.
func (b *batch) addRows(rows []repository.Op) (err error) {
	for _, p := range rows {
		switch id := p.Object.ID; {
		case p.Kind == repository.OpInsert:
			err = b.c.repo.InsertRow(id, p.Object.Class, p.Fields, nil)
		case id == b.at.row.DO:
			err = b.c.repo.RemoveRow(id, b.class, b.at.row.Row)
		default:
			err = b.c.repo.RemoveRow(id, b.c.repo.ClusterSchema.ByNumber(p.Class), p.Row)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rowLink is the do.Link of a target that is not in memory.
type rowLink struct{ b *batch }

func needsObject(verb string, x *do.Object) error {
	return fmt.Errorf("repository: %s %s: %w", verb, x.ID(), repository.ErrNeedsObject)
}

func (rowLink) Move(x *do.Object, _ do.Location) error       { return needsObject("move", x) }
func (rowLink) Commit(_ context.Context, x *do.Object) error { return needsObject("commit", x) }

func (rowLink) Call(_ context.Context, x *do.Object, f *do.Field, _ []byte) ([]byte, error) {
	return nil, needsObject("call "+f.Name+" of", x)
}

// Save has nothing to do within the method, whose changes are saved in any case. The game may have kept the object.
func (l rowLink) Save(x *do.Object) error { return l.checkRunning("save", x) }

func (l rowLink) checkRunning(verb string, x *do.Object) error {
	if h, _ := l.b.c.repo.Scheduler.Handler(); h != l.b.handler {
		return fmt.Errorf("repository: %s %s: %w: it was a row in the method of a message",
			verb, x.ID(), do.ErrDetached)
	}
	return nil
}

// Delete does to the row what it would do if the object were in memory: it removes that of a persistent object.
func (l rowLink) Delete(x *do.Object) error {
	if err := l.checkRunning("delete", x); err != nil {
		return err
	}

	b := l.b
	value, _ := b.at.row.Fields.Get(do.ParentField)
	hasChildren, _, _ := fields.ReadBool(value)
	b.deleted = true
	b.needsMemory = b.at.active && b.c.repo.Objects[x.ID()].TakesMessages()
	switch {
	case b.at.active || hasChildren || b.behaviour.Deletes():
		return needsObject("delete", x)
	case b.class.Traits().Persistent:
		return b.c.repo.RemoveRow(x.ID(), b.class, b.at.row.Row)
	}
	return nil
}

// SendEvent drops an event that nobody would hear.
func (l rowLink) SendEvent(x *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	if err := l.checkRunning("send "+f.Name+" of", x); err != nil {
		return err
	}
	if f.HasValue() || (to.IsZero() && !l.b.at.active) {
		return nil
	}
	return l.b.c.host.CopyLink().SendEvent(x, f, arg, to)
}
