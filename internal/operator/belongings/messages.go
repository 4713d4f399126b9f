package belongings

import (
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/argtext"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/stored/tending"
	"github.com/otpd/otpd/wire"
)

// Durable messages are no belongings. A message takes effect once, so nothing may ever write its row a second time.

// ShowMessage returns a message without its state, and without a secret argument.
func ShowMessage(m *messagerow.Row) api.Message {
	shown := api.Message{
		ID: m.ID, Kind: m.Name(), Target: api.ObjectRef{ID: m.Target, Class: m.TargetClass},
		Due: m.Due, Handler: m.SenderHandler,
	}

	if !m.IsAlarm() {
		shown.Sent = time.UnixMilli(m.ID.UnixMilli()).UTC()
	}
	if m.Secret() {
		shown.Hidden = api.Secret
	} else {
		shown.Args = api.JSONOf(argtext.Show(m.Args), false)
	}
	if !m.Sender.IsZero() {
		shown.Sender = m.Sender.String()
	}
	if !m.SenderAccount.IsZero() {
		shown.Account = m.SenderAccount.String()
	}
	return shown
}

// Message returns the message in a row of the class of messages.
func (r *Row) Message() messagerow.Row {
	return messagerow.Read(&wire.DBObject{DO: r.ID, Row: r.Version, Fields: r.Fields})
}

// MessagesTo returns the messages to some objects.
func (w *World) MessagesTo(targets []do.ID) (all []messagerow.Row, err error) {
	m := tending.Map{Ask: w.Ask}
	err = m.ScanMessages(messagerow.ClassIn(w.Schema), targets, func(message messagerow.Row) bool {
		all = append(all, message)
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("look for messages: %w", err)
	}
	return all, nil
}

// MessagesOf returns the messages to some objects of an account, and those that its player has caused, as an export has
// them. They do not name the accounts of other players. account is zero for objects that have none.
func (w *World) MessagesOf(account do.ID, objects []do.ID) (list []api.Message, err error) {
	class := messagerow.ClassIn(w.Schema)
	if class == nil {
		return nil, nil
	}

	all, err := w.MessagesTo(append(slices.Clip(objects), account))
	if err != nil {
		return nil, err
	}
	if !account.IsZero() {
		sent, err := w.PointingTo(class, class.Field(messagerow.FieldSenderAccount), account)
		if err != nil {
			return nil, fmt.Errorf("look for sent messages: %w", err)
		}
		for _, row := range sent {
			all = append(all, row.Message())
		}
	}

	slices.SortFunc(all, func(a, b messagerow.Row) int { return a.ID.Compare(b.ID) })
	for _, m := range slices.CompactFunc(all, func(a, b messagerow.Row) bool { return a.ID == b.ID }) {
		if m.SenderAccount != account {
			m.SenderAccount = do.ID{}
		}
		list = append(list, ShowMessage(&m))
	}
	return list, nil
}

// RemoveMessages removes the messages to some objects that are about to be deleted, whatever happens to them.
func (w *World) RemoveMessages(targets []do.ID) error {
	return w.removeMessages(targets, func(do.ID) (bool, error) { return true, nil })
}

// RemoveUndeliverable removes the messages to those of some objects that have no row any more. The others have passed
// to another player just before their deletion, and keep their messages.
func (w *World) RemoveUndeliverable(targets []do.ID) error {
	return w.removeMessages(targets, func(target do.ID) (bool, error) {
		row, err := w.Get(target)
		return row == nil, err
	})
}

// removeMessages removes the messages to the doomed ones of some objects.
func (w *World) removeMessages(targets []do.ID, isDoomed func(target do.ID) (bool, error)) error {
	doomed, err := w.doomedMessages(targets, isDoomed)
	if err != nil {
		return err
	}

	slices.Reverse(doomed) // deliveries begin with the oldest, so the two meet only once
	for page := range slices.Chunk(doomed, pageRows) {
		if err := w.dropRemaining(page); err != nil {
			return fmt.Errorf("remove messages: %w", err)
		}
	}
	return nil
}

// dropRemaining drops those of some messages that have not been delivered or cancelled since they were read. One of
// these refuses the whole transaction, which is then split.
func (w *World) dropRemaining(messages []messagerow.Row) error {
	err := w.DropMessages(messages...)
	if !IsStale(err) {
		return err
	}
	if len(messages) == 1 {
		return nil
	}

	half := len(messages) / 2
	if err := w.dropRemaining(messages[:half]); err != nil {
		return err
	}
	return w.dropRemaining(messages[half:])
}

// doomedMessages returns the messages to the doomed ones of some objects, without their versions: that an attempt fails
// meanwhile is no reason to keep one.
func (w *World) doomedMessages(targets []do.ID, isDoomed func(target do.ID) (bool, error)) ([]messagerow.Row, error) {
	all, err := w.MessagesTo(targets)
	if err != nil {
		return nil, err
	}

	var list []messagerow.Row
	doomed := false
	for i, m := range all {
		if i == 0 || m.Target != all[i-1].Target {
			doomed, err = isDoomed(m.Target)
			if err != nil {
				return nil, err
			}
		}
		if doomed {
			list = append(list, messagerow.Row{ID: m.ID})
		}
	}
	return list, nil
}

// DropMessages removes some messages in one transaction. A delivery removes its message, too, so only one of the two
// succeeds. The error is stale if a message is gone, or has another version than its Row, unless that is 0.
func (w *World) DropMessages(messages ...messagerow.Row) error {
	return w.send(&wire.Bundle{DO: messages[0].ID, Rows: w.removalsOf(messages)})
}

func (w *World) removalsOf(messages []messagerow.Row) (writes []wire.DBWrite) {
	class := messagerow.ClassIn(w.Schema).Number()
	for _, m := range messages {
		writes = append(writes, wire.DBWrite{Kind: wire.DBWriteDelete, DO: m.ID, Class: class, Row: m.Version})
	}
	return writes
}

// planMessages compares the messages of the source with the present ones. It follows the reading of all rows. So a
// message that is listed as pending has had no effect on them, and its delivery makes the commit stale.
func (p *planner) planMessages() error {
	objects := IDs(p.present.Rows)
	for _, s := range p.source.Objects {
		objects = append(objects, s.ID)
	}
	present, err := p.MessagesOf(p.account, objects)
	if err != nil {
		return err
	}

	saved, stored := map[do.ID]bool{}, map[do.ID]bool{}
	for _, m := range p.source.messages {
		saved[m.ID] = true
	}
	for _, m := range present {
		stored[m.ID] = true
	}

	for _, m := range p.source.messages {
		if !stored[m.ID] {
			p.addMessage(m, api.MessageEnded, "a message that has ended since is not sent again, "+
				"so a restored object lacks what that has brought it: give that by otpd object add")
		}
	}
	for _, m := range present {
		if saved[m.ID] {
			p.addMessage(m, api.MessagePending, "")
		} else {
			p.addMessage(m, api.MessageNewer, "a newer message is still delivered, "+
				"also if the restore gives back what was paid for it: otpd messages drop removes it")
		}
	}
	return nil
}

func (p *planner) addMessage(m api.Message, fate api.MessageFate, note string) {
	p.Messages = append(p.Messages, api.RestoredMessage{Message: m, Fate: fate})
	if note != "" && !slices.Contains(p.Notes, note) {
		p.Notes = append(p.Notes, note)
	}
}
