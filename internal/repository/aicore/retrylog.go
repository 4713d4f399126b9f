package aicore

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// A retry is no mistake, but a game's author has to be able to see it. So retries are counted by cause, and dev mode
// explains the first one of each handler and cause.

// retryLog has the retries of all handlers of a process.
type retryLog struct {
	counts    [retryCauses]atomic.Uint64 // can be read on any goroutine
	explained map[retryKind]bool
}

// retryKind is what dev mode explains once.
type retryKind struct {
	class, handler string
	cause          retryCause
}

// Retries returns how often handlers have run again, for every cause. It can be called on any goroutine.
func (s *State) Retries() []wire.Retries {
	all := make([]wire.Retries, retryCauses)
	for cause, rule := range retryRules {
		all[cause] = wire.Retries{Cause: rule.name, Count: s.retryLog.counts[cause].Load()}
	}
	return all
}

// noteRetry is called before the run that has failed is replaced.
func (a *Handler) noteRetry(cause retryCause, e *retryError) {
	log := &a.s.retryLog
	log.counts[cause].Add(1)
	if !a.s.Config.Dev || a.s.Config.Explain == nil {
		return
	}

	kind := retryKind{handler: a.handlerName(), cause: cause}
	if a.Object != nil {
		kind.class = a.Object.Class.Name()
	}
	if log.explained[kind] {
		return
	}
	if log.explained == nil {
		log.explained = make(map[retryKind]bool)
	}
	log.explained[kind] = true

	rule := retryRules[cause]
	text := fmt.Sprintf("%s runs again, because %s: %s", a.name(), rule.why, a.culpritOf(cause, e))
	a.s.Config.Explain(text, "cause", rule.name)
}

// culpritOf names the object, field or zone that has caused a retry.
func (a *Handler) culpritOf(cause retryCause, e *retryError) string {
	need, asleep := errors.AsType[*asleepError](e)
	answer, answered := errors.AsType[*wire.Error](e)
	switch {
	case cause == retryObjectGone:
		return a.goneObject().String()
	case e.until != nil:
		return e.until.o.String()
	case asleep && len(need.zones) == 0:
		return "an earlier handler of its kind has put something into one"
	case asleep:
		return "zone " + need.first().String()
	case a.culprit != "":
		return a.culprit
	case answered && answer.Text != "":
		return answer.Text
	}
	return e.Error()
}

// blame notes, in dev mode, that an object may cause a retry of the handler, by some of its fields. a may be nil.
func (a *Handler) blame(o *Object, fields ...string) {
	if a != nil && a.s.Config.Dev {
		a.culprit = describeFields(o, fields)
	}
}

func describeFields(o *Object, fields []string) string {
	if len(fields) == 0 {
		return o.String()
	}
	return strings.Join(fields, ", ") + " of " + o.String()
}

// blameRefusal tells, in dev mode, the handlers of a refused write and of those that fail with it what was refused. It
// is called before these writes are undone.
func (ws *writes) blameRefusal(w *Write, r Refusal, dependents []*Write) {
	if !ws.s.Config.Dev {
		return
	}

	o, fields := w.refusedPart(r)
	if o == nil {
		return
	}

	w.by.blame(o, fields...)
	for _, x := range dependents {
		x.by.blame(o, fields...)
	}
}

// refusedPart returns an object of the write, with those of its fields that somebody else has set meanwhile. If there
// are none, it returns the object that the refusal names, with the fields that the write sets. That may be nil.
func (w *Write) refusedPart(r Refusal) (*Object, []string) {
	named := w.Lead()
	if named != nil && named.s.Objects[r.ID] != nil {
		named = named.s.Objects[r.ID]
	}

	var set []string
	for i := range w.Ops {
		p := &w.Ops[i]
		if p.isRow() && p.Object.ID == r.ID {
			return p.Object, nil
		}

		var contested []string
		for _, old := range repository.OncePerField(p.Old) {
			if pending := p.Object.Pending.Field(old.Field.Number); pending != nil && pending.ForeignSince {
				contested = append(contested, old.Field.Name)
			}
			if p.Object == named {
				set = append(set, old.Field.Name)
			}
		}
		if len(contested) > 0 {
			return p.Object, contested
		}
	}
	return named, set
}
