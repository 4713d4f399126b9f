package courier

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/aicore/storedargs"
	"github.com/otpd/otpd/internal/repository/loop"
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

// NoteFailure implements messagekind.Sender.
func (c *Courier) NoteFailure(of [16]byte, err error) error { return c.repo.NoteFailure(of, err) }

// insert adds the row of a message to the running handler.
func (c *Courier) insert(to do.ID, kind *messagekind.Kind, arg any, at time.Time) (do.ID, error) {
	h, class, err := c.handlerFor("send messages")
	if err != nil {
		return do.ID{}, err
	}
	row, err := c.newRow(h, to, kind, arg, at)
	if err != nil {
		return do.ID{}, err
	}

	id := c.sent.next(to, c.repo.Now(), c.repo.Config.Random())
	return id, c.repo.InsertRow(id, class, row, nil)
}

// newRow returns the values of a message that a handler sends.
func (c *Courier) newRow(
	h *aicore.Handler, to do.ID, kind *messagekind.Kind, arg any, at time.Time,
) (fields.Map, error) {
	if err := c.checkTarget(to); err != nil {
		return nil, err
	}
	due, err := c.dueTime(at)
	if err != nil {
		return nil, err
	}

	text, err := storedargs.EncodeMessage(arg)
	if errors.Is(err, storedargs.ErrLoss) {
		return nil, h.Refuse(refuse(wire.CodeValue, "%v", err))
	}
	if err != nil {
		return nil, err
	}
	if len(text) > messagekind.MaxArgs {
		return nil, refuse(wire.CodeValue, "its argument has %d bytes as JSON, and the limit is %d",
			len(text), messagekind.MaxArgs)
	}

	row := messagerow.Row{
		Target: to, TargetClass: kind.Class, Kind: kind.Name, Args: string(text),
		Due: due, Next: due, State: messagerow.Waiting,
	}
	if kind.Secret {
		row.Args, row.SecretArgs = "", row.Args
	}
	nameSender(h, &row)
	c.adviseOfMethod(kind)

	if v := c.visits[to]; v != nil && due.Before(v.earliest) {
		v.earliest = due
	}
	return row.Fields(), nil
}

// dueTime returns the time of a message as its row has it. One in the past stays, because it decides the order.
func (c *Courier) dueTime(at time.Time) (time.Time, error) {
	switch {
	case at.IsZero():
		return c.now(), nil
	case at.Before(messagerow.Earliest):
		return messagerow.Earliest, nil
	case at.After(messagerow.Latest):
		return time.Time{}, refuse(wire.CodeValue, "its time is after the year %d", messagerow.Latest.Year())
	}

	// Databases keep microseconds. The message must not come early, nor, if it is due, behind the next one for now.
	due := at.Add(time.Microsecond - 1).Truncate(time.Microsecond)
	if now := c.now(); due.After(now) && !at.After(now) {
		return now, nil
	}
	return due, nil
}

// refusalError matches an error whose own text would mislead.
type refusalError struct {
	matches error
	text    string
}

func (e *refusalError) Error() string { return e.text }
func (e *refusalError) Unwrap() error { return e.matches }

func refuse(matches error, format string, args ...any) error {
	return &refusalError{matches, fmt.Sprintf(format, args...)}
}

// handlerFor returns the running handler and the class of messages, if the handler may change such rows.
func (c *Courier) handlerFor(what string) (*aicore.Handler, *do.Class, error) {
	if err := c.repo.CheckLoop(what, do.ID{}); err != nil {
		return nil, nil, err
	}
	h, err := c.repo.CurrentHandler()
	if errors.Is(err, loop.ErrNoHandler) {
		return nil, nil, refuse(err, "only a handler can %s: use Do", what)
	}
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
	if id.IsZero() || uint16(id.Partition()) > c.repo.Partitions() {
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
func nameSender(h *aicore.Handler, row *messagerow.Row) {
	cause := h.AsCause()
	row.SenderHandler, _, _ = strings.Cut(cause.Handler, sentBy)
	row.SenderAccount = cause.Account
	row.Sender = h.Sender()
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
func (c *Courier) Watch(w *aicore.Write) {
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
func (c *Courier) Committed(ops []aicore.Op) {
	c.announceAll(c.insertedBy(ops))
}

// insertedBy returns the targets of the messages that some ops insert.
func (c *Courier) insertedBy(ops []aicore.Op) (sent []wire.DueTarget) {
	for i := range ops {
		if p := &ops[i]; p.Kind == aicore.OpInsert && messagerow.Is(p.Object.Class) {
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
