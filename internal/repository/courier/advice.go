package courier

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// adviseOfMethod says in dev mode that no process would even try to deliver a message.
func (c *Courier) adviseOfMethod(kind *messagekind.Kind) {
	if !c.repo.Config.Dev || c.since == 0 {
		return
	}
	if q := c.queue(kind.Class); len(q.claims) == 0 && !q.hadPeer && c.repo.Now() > c.since+int64(claimLasts) {
		c.repo.Advise(fmt.Sprintf("the message %s waits, because no running process has a method On%s",
			kind, kind.Name))
	}
}

// adviseOfAlarm says in dev mode that each start of the game sends another message.
func (c *Courier) adviseOfAlarm(h *repository.Handler, kind *messagekind.Kind, at time.Time) {
	if c.repo.Config.Dev && h.AtStart && at.After(c.now()) {
		c.repo.Advise(
			fmt.Sprintf("Start or Restore sends the message %s for later. It outlasts a restart, "+
				"which then sends a second one. To have only one, make it a do.Alarm, and call SetIfUnset", kind))
	}
}

// adviseOfWaking says in dev mode that an alarm would be moved each time that it is due.
func (c *Courier) adviseOfWaking(h *repository.Handler, of do.ID, kind *messagekind.Kind, at time.Time) {
	if c.repo.Config.Dev && h.FollowsWaking(of) && at.After(c.now()) {
		c.repo.Advise(fmt.Sprintf("OnGenerate sets the alarm %s. It also runs when that alarm wakes the "+
			"object's zone, and would move it before it is delivered: call SetIfUnset", kind))
	}
}

// adviseOfTargets says in dev mode that a message may outlive its target, after the ops of a transaction.
func (c *Courier) adviseOfTargets(ops []repository.Op) {
	if !c.repo.Config.Dev || c.since == 0 {
		return
	}

	inserted, removed := make(map[do.ID]bool), make(map[do.ID]bool)
	for i := range ops {
		if p := &ops[i]; p.Kind == repository.OpInsert {
			inserted[p.Object.ID] = true
		} else if p.Kind == repository.OpRemove {
			removed[p.Object.ID] = true
		}
	}

	for i := range ops {
		switch p := &ops[i]; {
		case p.Kind == repository.OpCreate:
			p.Object.Rowless = !p.CreatesOrErases() && !inserted[p.Object.ID]
		case p.Kind == repository.OpRemove:
			c.adviseOfRemoval(p.Object, removed)
		case p.CreatesOrErases():
			c.adviseOfErasure(p.Object, removed, make(map[do.ID]bool))
		case p.Kind == repository.OpInsert && messagerow.Is(p.Object.Class):
			c.adviseOfRowless(messagerow.Read(&wire.DBObject{Fields: p.Fields}))
		}
	}
}

// adviseOfErasure is adviseOfRemoval for a persistent object and its descendants. Moves that the State is going to
// refuse may have made a cycle of them.
func (c *Courier) adviseOfErasure(o *repository.Object, removed, seen map[do.ID]bool) {
	seen[o.ID] = true
	c.adviseOfRemoval(o, removed)
	for _, child := range o.ErasedChildren() {
		if !seen[child.ID] {
			c.adviseOfErasure(child, removed, seen)
		}
	}
}

// adviseOfRemoval names the messages that an object may leave behind. removed has the rows that go together with it.
func (c *Courier) adviseOfRemoval(o *repository.Object, removed map[do.ID]bool) {
	b := c.behaviourOf(o.Class)
	if b == nil || o.ID.IsWellKnown() { // the messages of a root wait until it is back
		return
	}

	var missing []string
	orClear := ""
	for _, kind := range b.Messages().Kinds {
		if c.hasGoneMethod(kind.Class, kind.Name) || removed[messagerow.AlarmID(o.ID, kind.Name)] {
			continue
		}
		missing = append(missing, "On"+kind.Name+messagekind.GoneSuffix)
		if kind.Alarm {
			orClear = ". An alarm needs none if the same handler clears it"
		}
	}

	if len(missing) > 0 {
		c.repo.Advise(
			fmt.Sprintf("a %s was removed, so a message that is on its way to it would be stuck "+
				"with what it carries. Add the methods that get it then: %s%s",
				o.Class, strings.Join(missing, ", "), orClear))
	}
}

// adviseOfRowless gives advice if the target of a message is known to be only in memory.
func (c *Courier) adviseOfRowless(m messagerow.Row) {
	if m.Target.IsWellKnown() || c.hasGoneMethod(m.TargetClass, m.Kind) {
		return
	}

	var rowless bool
	if o := c.repo.Objects[m.Target]; o != nil {
		rowless = o.Rowless || !mayHaveRow(o.Class)
	} else {
		rowless = !slices.ContainsFunc(c.host.NewestSchema().Classes(), func(class *do.Class) bool {
			return repository.IsA(class, m.TargetClass) && mayHaveRow(class)
		})
	}

	if rowless {
		c.repo.Advise(
			fmt.Sprintf("the message %s was sent to an object without a row, and would be stuck "+
				"if that is deleted or lost in a crash. Store the object, or add a method On%sGone", m.Name(), m.Kind))
	}
}

// hasGoneMethod reports whether some process takes a kind of message whose target is gone.
func (c *Courier) hasGoneMethod(class, kind string) bool {
	return c.gone[class+"."+kind].method != nil || c.isClaimed(goneClaimOf(class, kind))
}

func mayHaveRow(class *do.Class) bool {
	stored := func(f *do.Field) bool { return f.Keywords.Has(fields.DB) }
	return class.Traits().Persistent || slices.ContainsFunc(class.Fields(), stored)
}
