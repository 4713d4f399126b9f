package courier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// Cancel adds the removal of a message to the running handler.
func (c *Courier) Cancel(id do.ID) error {
	h, class, err := c.handlerFor("cancel messages")
	if err == nil && c.missing[id] && !c.repo.InTransaction {
		err = h.Refuse(errNoMessage)
	}
	if err == nil {
		err = c.repo.RemoveBareRow(id, class, 0)
	}
	if errors.Is(err, wire.CodeActive) {
		err = refuse(err, "that is the id of a %s, and not one that SendAt has returned", c.repo.Objects[id].Class)
	}
	if err != nil {
		return fmt.Errorf("repository: cancel the message %s: %w", id, err)
	}
	return nil
}

// The database refuses the whole transaction that cancels a message which is gone, and each further run would meet the
// same refusal. So the next run gets the error from Cancel itself. It then says what is wrong, and fails only the
// Atomic or the OnBeforeLeave that has called it.

var errNoMessage = aicore.ClusterError(&wire.Error{
	Code: wire.CodeConflict, Text: "it was delivered, canceled or dropped",
})

// missingFor is how long a process remembers that a message is gone.
const missingFor = time.Minute

// NoteRefusal remembers the message that a refused write has canceled, if that is why it was refused.
func (c *Courier) NoteRefusal(w *aicore.Write, b *wire.Failed) {
	cancels := func(p aicore.Op) bool {
		return p.Kind == aicore.OpRemove && p.Row == 0 && p.Object.ID == b.DO && messagerow.Is(p.Object.Class)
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
	if err := c.repo.AwaitRows(ctx, "find the message "+id.String(), aicore.Reading{ID: id}); err != nil {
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
