package courier

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/storedargs"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// SendMessage implements messagekind.Sender.
func (c *Courier) SendMessage(to [16]byte, kind *messagekind.Kind, arg any, at time.Time) ([16]byte, error) {
	id, err := c.insert(to, kind, arg, at)
	if err != nil {
		return do.ID{}, fmt.Errorf("repository: send %s to %s: %w", kind, do.ID(to), err)
	}
	return id, nil
}

// lastDue is a little before unix nanoseconds overflow, in 2262.
var lastDue = time.Unix(0, math.MaxInt64).AddDate(-1, 0, 0)

// insert adds the row of a message to the running handler.
func (c *Courier) insert(to do.ID, kind *messagekind.Kind, arg any, at time.Time) (do.ID, error) {
	h, class, err := c.handlerFor("send messages")
	if err != nil {
		return do.ID{}, err
	}
	if err := c.checkTarget(to); err != nil {
		return do.ID{}, err
	}
	if at.After(lastDue) {
		return do.ID{}, fmt.Errorf("%w: its time is after the year %d", wire.CodeValue, lastDue.Year())
	}

	text, err := storedargs.EncodeMessage(arg)
	if err != nil {
		return do.ID{}, err
	}
	if len(text) > messagekind.MaxArgs {
		return do.ID{}, fmt.Errorf("%w: its argument has %d bytes as JSON, and the limit is %d",
			wire.CodeValue, len(text), messagekind.MaxArgs)
	}

	if now := time.Unix(0, c.repo.Now()); at.Before(now) {
		at = now
	} else { // databases keep microseconds, and the message must not come early
		at = at.Add(time.Microsecond - 1).Truncate(time.Microsecond)
	}
	row := messagerow.Row{
		Target: to, TargetClass: kind.Class, Kind: kind.Name, Args: string(text),
		Due: at, Next: at, State: messagerow.Waiting,
	}
	if kind.Secret {
		row.Args, row.SecretArgs = "", row.Args
	}
	c.nameSender(h, &row)
	c.adviseOfMethod(kind)

	id := c.sent.next(to, c.repo.Now(), c.repo.Config.Random())
	return id, c.repo.InsertRow(id, class, row.Fields(), nil)
}

// handlerFor returns the running handler and the class of messages, if the handler may change such rows.
func (c *Courier) handlerFor(what string) (*repository.Handler, *do.Class, error) {
	if err := c.repo.CheckLoop(what, do.ID{}); err != nil {
		return nil, nil, err
	}
	h, err := c.repo.Scheduler.Handler()
	if err != nil {
		return nil, nil, err
	}
	if err := c.repo.NotInTick(what); err != nil {
		return nil, nil, err
	}

	class := c.rowClass()
	if class == nil {
		return nil, nil, fmt.Errorf("%s: %w: register a class that declares a message", messagerow.Class,
			repository.ErrSchema)
	}
	return h, class, nil
}

// checkTarget refuses an id that no stored object can have.
func (c *Courier) checkTarget(id do.ID) error {
	if id.IsZero() || uint16(id.Partition()) > c.host.Partitions() {
		return fmt.Errorf("%w: no object has that id", &wire.Error{Code: wire.CodeNoObject})
	}
	for _, b := range c.repo.ClusterSchema.UberDOGs() {
		if b.ID == id {
			return fmt.Errorf("%w: an UberDOG is not stored", &wire.Error{Code: wire.CodeNotDB})
		}
	}
	return nil
}

// sentBy separates the name of a message from that of its sender, in the name of the handler that delivers it.
const sentBy = " from "

// nameSender records in a row who sends it.
func (c *Courier) nameSender(h *repository.Handler, row *messagerow.Row) {
	cause := h.AsCause()
	row.SenderHandler, _, _ = strings.Cut(cause.Handler, sentBy)
	row.SenderAccount = cause.Account
	row.Sender = c.repo.MessageRow()
	if h.Object != nil {
		row.Sender = h.Object.ID
	}
}

// adviseOfMethod says in dev mode that no process would even try to deliver a message.
func (c *Courier) adviseOfMethod(kind *messagekind.Kind) {
	if !c.repo.Config.Dev || c.since == 0 {
		return
	}
	if q := c.queue(kind.Class); q.methods == 0 && q.leader.IsZero() && c.repo.Now() > c.since+int64(claimLasts) {
		c.repo.Advise(fmt.Sprintf("the message %s waits, because no running process has a method On%s",
			kind, kind.Name))
	}
}

// sequence makes ids that are in the order of sending, which decides between messages with the same time.
type sequence struct {
	milli int64
	count uint64 // of the ids in that millisecond
}

// next returns an id in the partition of the target, so that a delivery concerns only one State.
func (s *sequence) next(target do.ID, now int64, random uint64) do.ID {
	const randomBits, countBits = 42, 20

	s.count++
	if milli := now / int64(time.Millisecond); milli > s.milli || s.count == 1<<countBits {
		s.milli = max(milli, s.milli+1)
		s.count = 0
	}
	return do.NewID(max(target.Partition(), 1), s.milli, s.count<<randomBits|random>>(64-randomBits))
}

// Watch announces the messages that a write inserts, once it is applied.
func (c *Courier) Watch(w *repository.Write) {
	if c.since == 0 || !w.HasRows() {
		return
	}

	sent := c.insertedBy(w.Ops)
	if len(sent) > 0 {
		w.Done = append(w.Done, func(err error) {
			if err == nil {
				c.announceAll(sent)
			}
		})
	}
}

// Committed announces the messages that the ops of a committed transaction have inserted.
func (c *Courier) Committed(ops []repository.Op) { c.announceAll(c.insertedBy(ops)) }

// insertedBy returns the targets of the messages that some ops insert.
func (c *Courier) insertedBy(ops []repository.Op) (sent []wire.DueTarget) {
	for i := range ops {
		if p := &ops[i]; p.Kind == repository.OpInsert && messagerow.Is(p.Object.Class) {
			row := messagerow.Read(&wire.DBObject{Fields: p.Fields})
			sent = append(sent, wire.DueTarget{DO: row.Target, Class: row.TargetClass, At: row.Next.UnixNano()})
		}
	}
	return sent
}

func (c *Courier) announceAll(sent []wire.DueTarget) {
	for _, t := range sent {
		c.announce(t.DO, t.Class, t.At)
	}
}

// Cancel adds the removal of a message to the running handler.
func (c *Courier) Cancel(id do.ID) error {
	h, class, err := c.handlerFor("cancel messages")
	if err == nil && c.missing[id] && !c.repo.InTransaction {
		err = h.Refuse(errNoMessage)
	}
	if err == nil {
		err = c.repo.RemoveRow(id, class, 0)
	}
	if err != nil {
		return fmt.Errorf("repository: cancel the message %s: %w", id, err)
	}
	return nil
}

// The database refuses the whole transaction that cancels a message which is gone, and each further run would meet the
// same refusal. So the next run gets the error from Cancel itself. It then says what is wrong, and fails only the
// Atomic or the OnBeforeLeave that has called it.

var errNoMessage = repository.ClusterError(&wire.Error{
	Code: wire.CodeConflict, Text: "it was delivered, canceled or dropped",
})

// missingFor is how long a process remembers that a message is gone.
const missingFor = time.Minute

// NoteRefusal remembers the message that a refused write has canceled, if that is why it was refused.
func (c *Courier) NoteRefusal(w *repository.Write, b *wire.Failed) {
	cancels := func(p repository.Op) bool {
		return p.Kind == repository.OpRemove && p.Row == 0 && p.Object.ID == b.DO && messagerow.Is(p.Object.Class)
	}
	if b.Code != wire.CodeConflict || b.Text == wire.EarlierRefused || !slices.ContainsFunc(w.Ops, cancels) {
		return
	}

	if c.missing == nil {
		c.missing = make(map[do.ID]bool)
	}
	id := b.DO
	c.missing[id] = true
	c.repo.Timers.After(missingFor, func() { delete(c.missing, id) })
}

// Has reports whether the database has a message.
func (c *Courier) Has(ctx context.Context, id do.ID) (bool, error) {
	if id.IsZero() {
		return false, nil
	}
	defer c.repo.BeginReading()()
	if err := c.host.AwaitRows(ctx, "find the message "+id.String(), repository.Reading{ID: id}); err != nil {
		return false, err
	}

	row, err := c.load(ctx, id)
	if errors.Is(err, wire.CodeNoObject) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return messagerow.Is(c.repo.ClusterSchema.ByNumber(row.Class)), nil
}
