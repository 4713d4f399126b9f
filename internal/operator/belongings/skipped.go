package belongings

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// skippedMethod is what the audit log keeps of some messages that a deletion has given up on. It lacks their errors,
// which may quote the player's data.
type skippedMethod struct {
	Method  string           `json:"method"`
	State   messagerow.State `json:"state"`
	Objects int              `json:"objects"`
	First   do.ID            `json:"first"`
}

// maxSkippedMethods keeps their list within the size of an argument.
const maxSkippedMethods = 50

// SkipAwaited removes the Awaited messages of a deletion, and leaves a note Skipped in their place. Only a daemon
// can write the audit log, and does that when it finds the note. The error is stale if a message has changed since it
// was read.
func (w *World) SkipAwaited(d *Deletion) error {
	account, err := w.Get(d.Account())
	if account == nil {
		return cmp.Or[error](err, ErrDeleted)
	}

	for some := range slices.Chunk(d.Awaited, hooksAtOnce) {
		b, err := w.whileLocked(d.Account())
		if err != nil {
			return err
		}
		methods, err := json.Marshal(summarize(some))
		if err != nil {
			return err
		}

		note := messagerow.Note(d.Account(), messagerow.Skipped, fmt.Sprint(some[0].ID, some[0].Version), w.Now())
		note.Args = string(methods)
		note.SenderHandler = NameOf(account)
		b.Rows = slices.Concat(b.Rows, w.removalsOf(some), []wire.DBWrite{w.writeOf(wire.DBWriteCreate, &note)})
		if err := w.send(b); err != nil {
			return fmt.Errorf("skip the hooks: %w", err)
		}
	}
	return nil
}

func summarize(messages []messagerow.Row) (all []skippedMethod) {
	for _, m := range messages {
		name := methodName(&m)
		i := slices.IndexFunc(all, func(s skippedMethod) bool { return s.Method == name && s.State == m.State })
		if i < 0 {
			i = len(all)
			all = append(all, skippedMethod{Method: name, State: m.State, First: m.Target})
		}
		all[i].Objects++
	}
	return all[:min(len(all), maxSkippedMethods)]
}
