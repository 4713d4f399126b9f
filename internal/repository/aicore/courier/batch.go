package courier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/aicore/storedargs"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// batch is some messages to one target that share a handler and its transaction. They act as they would one by one: the
// batch ends early where that needs a transaction in between.
type batch struct {
	c         *Courier
	visit     *visit
	at        place
	gone      bool      // the methods are those for a target that is gone
	alone     bool      // it has one message, which is a suspect
	class     *do.Class // of the target, unless it is gone
	behaviour *binding.Behaviour
	rowClass  *do.Class             // of the messages
	page      []messagerow.Row      // all that the visit has read and not delivered
	methods   []*messagekind.Method // for the first of those, which are the batch
	handler   *aicore.Handler

	// Of the handler's last run.
	done        int   // how many of the first messages the transaction delivers
	current     int   // how much of the page is still as the database would return it; at least done
	blamed      int   // the message whose method has failed; -1: none
	failure     error // of that method
	deleted     bool  // a method has deleted the target of a row
	needsMemory bool  // the same, but the object is active
}

// newBatch takes the first messages of a page. first is the route of the very first, and has a method.
func (v *visit) newBatch(at place, page []messagerow.Row, first route) *batch {
	b := &batch{
		c: v.c, visit: v, at: at, gone: first.state == messagerow.Gone, class: first.class, behaviour: first.behaviour,
		rowClass: v.c.rowClass(), page: page, methods: []*messagekind.Method{first.method}, blamed: -1,
	}

	size := min(cmp.Or(v.atMost, len(page)), len(page))
	v.atMost = 0
	b.alone = v.suspects(&page[0])
	if b.alone || v.singly || first.method.Reads {
		return b
	}

	for i := 1; i < size && b.mayShare(&page[0], &page[i]) && !v.suspects(&page[i]); i++ {
		r := v.c.routeOf(at, &page[i])
		alike := r.state == first.state && r.behaviour == first.behaviour && (at.only == "" || r.claim == at.only)
		if r.method == nil || r.method.Reads || !alike {
			break
		}
		if r.method.Alarm && r.method.Was != "" { // an earlier method may set it under its other name
			break
		}
		b.methods = append(b.methods, r.method)
	}
	return b
}

// mayShare reports whether two messages can be in one transaction. The ledger has to name the senders of both.
func (b *batch) mayShare(x, y *messagerow.Row) bool {
	if x.IsAction() || y.IsAction() { // checkSeen would not see what the earlier method has changed
		return false
	}

	sameSender := x.Sender == y.Sender && x.SenderHandler == y.SenderHandler && x.SenderAccount == y.SenderAccount
	return !persist.HasLedger(b.c.repo.ClusterSchema) || (sameSender && x.Kind == y.Kind)
}

// deliver runs the batch as a handler of its own, and waits until that is applied or undone.
func (b *batch) deliver(ctx context.Context) error {
	var waiting loop.Waitlist
	var result error
	ended := false
	end := func(err error) {
		result, ended = err, true
		waiting.Wake(&b.c.repo.Scheduler)
	}

	b.handler = &aicore.Handler{Task: b.runOnRow, Durable: true, After: end}
	if b.gone {
		b.handler.Task = b.runWithoutTarget
	} else if b.at.whereabouts == inProcess {
		b.handler.Object = b.at.object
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
	m, h, name := &b.page[i], b.handler, b.methods[i].String()
	if b.gone {
		name += messagekind.GoneSuffix
	}

	h.What = name + sentBy + senderOf(m)
	h.From = aicore.Caller{Account: m.SenderAccount}
	if !m.Sender.IsZero() && !m.IsAction() {
		h.From.Channel = do.ObjectChannel(m.Sender)
	}
}

func (b *batch) runInMemory(ctx context.Context) error {
	o := b.at.object
	if !o.TakesMessages() {
		return fmt.Errorf("repository: deliver to %s: %w", o.ID, repository.ErrNoObject)
	}

	return b.runMethods(ctx, o.Instance, nil, func() (more bool, err error) { return o.TakesMessages(), nil })
}

// runMethods calls the methods and removes their messages. row is the same as target if that is not in memory. After
// each method, check says whether it has done something wrong, and whether the next one may follow.
func (b *batch) runMethods(
	ctx context.Context, target, row *binding.Instance, check func() (more bool, err error),
) error {
	b.done, b.blamed = 0, -1
	b.visit.earliest = messagerow.Latest

	for more := true; more; {
		err := b.runMethod(ctx, target, row)
		if err == nil {
			more, err = check()
		}
		if err != nil {
			b.blamed, b.failure = b.done, &methodError{err}
			return b.failure
		}

		if err := b.remove(&b.page[b.done], b.methods[b.done].Kind); err != nil {
			return err
		}
		b.done++
		more = more && b.done < len(b.methods) && b.isCurrent(b.done) && !b.handler.MustEndBatch()
	}

	b.current = b.done
	for b.current < len(b.page) && b.isCurrent(b.current) {
		b.current++
	}

	if b.done == len(b.page) { // only the commit is left
		b.visit.releasePage()
	}
	return nil
}

// runMethod calls the method of the next message.
func (b *batch) runMethod(ctx context.Context, target, row *binding.Instance) error {
	m, method := &b.page[b.done], b.methods[b.done]
	b.actFor(b.done)
	if method.Hook && (b.gone || hasChangedHands(target, m)) {
		return nil
	}

	if err := checkSeen(target, m); err != nil {
		return err
	}

	run := aicore.MessageRun{Row: row, Gone: b.gone, MayRead: method.Reads}
	err := b.handler.RunMessage(&run, func() error { return call(ctx, method, target, m) })
	switch {
	case err != nil:
		return err
	case run.Clashed && b.done > 0:
		return errClash
	case b.handler.Removes(m.ID) && !m.IsAlarm():
		return errCancelsItself
	}
	return nil
}

// remove adds the removal of a delivered message to the handler.
func (b *batch) remove(m *messagerow.Row, kind *messagekind.Kind) error {
	if m.IsAlarm() {
		return b.removeAlarm(m, kind)
	}
	return b.c.repo.RemoveBareRow(m.ID, b.rowClass, m.Version)
}

// isCurrent reports whether the methods so far have neither changed a message of the page, nor sent an earlier one.
func (b *batch) isCurrent(i int) bool {
	return !b.handler.HasRow(b.page[i].ID) && !b.page[i].Next.After(b.visit.earliest)
}

// errClash gives a method a transaction of its own, even if it has ignored the error that the earlier ones have caused.
var errClash = errors.New("an earlier method of the transaction has written the same row")

// errCancelsItself keeps a message from being both delivered and cancelled, which would pay its goods twice.
var errCancelsItself = errors.New("the method has cancelled its own message: clear the stored id before cancelling")

// methodError marks the error of a method, as opposed to that of its transaction.
type methodError struct{ error }

func (e *methodError) Unwrap() error { return e.error }

// call decodes the argument of a message and calls its method.
func call(ctx context.Context, method *messagekind.Method, target *binding.Instance, m *messagerow.Row) error {
	arg := reflect.New(method.Arg)
	err := storedargs.DecodeMessage(m.JSON(), arg.Interface())
	switch {
	case err != nil && m.Secret(): // the error may quote a value
		return fmt.Errorf("its secret argument does not fit %s", method.Arg)
	case err != nil:
		return fmt.Errorf("its argument does not fit %s: %w", method.Arg, err)
	}
	return method.Call(ctx, target.Target(), messagekind.Delivery{Arg: arg, Due: m.Due, Sender: m.Sender})
}
