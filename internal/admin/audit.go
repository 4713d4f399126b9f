package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/record"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// Change describes what an operator changes, for the audit log.
type Change struct {
	Action string // the words of the command: "object set", "account ban"
	Target string // an object's id, or an account's or operator's name
	// Old and New are stored as JSON, and may be nil. They must have no secrets: values of fields come from Show.
	Old, New any

	Filing record.Filing // the player in whose record it belongs
}

// Unchanged is what the function of [Request.Audit] returns if it had nothing to change, and says why. The request
// succeeds, but its entry has the outcome refused.
type Unchanged string

func (why Unchanged) Error() string { return "nothing was changed: " + string(why) }

// ErrAlreadySo is for a request that asks for what is in force.
const ErrAlreadySo Unchanged = "it was so already"

// auditID returns a new id. Such ids are in the order of their times.
func auditID(now time.Time) do.ID { return keyedAuditID(now, rand.Uint64()) }

// keyedAuditID is auditID with a key in the place of chance.
func keyedAuditID(now time.Time, key uint64) do.ID {
	const random = 40 // bits below the nanoseconds
	return do.NewID(0, now.UnixMilli(), uint64(now.Nanosecond()%1e6)<<random|key%(1<<random))
}

// Audit runs apply, which makes a change, and returns its error. The change is logged before that, so that a crash cannot hide it, and
// again with its outcome. apply may complete c, as with the old value that it finds.
//
// An operator must be able to act while the database is away, so entries then wait in memory. If they cannot, the change is refused.
func (r *Request) Audit(c Change, apply func(c *Change) error) error {
	s, now := r.Server, r.Server.Director.Now()
	id := auditID(now)
	e := sqldb.AuditEntry{ID: id.String(), Time: now, Operator: r.Operator.Name, Address: r.visit.address, Outcome: string(api.OutcomeUnknown)}
	c.fill(&e)
	if err := s.beginAudit(e); err != nil {
		return Errorf(http.StatusServiceUnavailable, "nothing was changed, because the audit log cannot be written: %v", err)
	}
	err := apply(&c)
	c.fill(&e)
	if e.Outcome = string(OutcomeOf(err)); err != nil {
		e.Error = err.Error()
	}
	if _, ok := errors.AsType[Unchanged](err); ok {
		e.Outcome = string(api.OutcomeRefused)
		err = nil
	}
	s.Log.Info("change by an operator", "operator", e.Operator, "action", e.Action, "target", e.Target, "outcome", e.Outcome, "entry", e.ID)
	if s.backlog.reason() != nil || s.writeAudit(s.ctx, e) != nil {
		s.postpone(e, errors.New("the database has not stored the last entry"))
	}
	return err
}

// AuditGame logs a change that the game has made by itself. Another call with the same time and key adds no entry.
func (s *Server) AuditGame(ctx context.Context, c Change, at time.Time, key uint64) error {
	id := keyedAuditID(at, key)
	e := sqldb.AuditEntry{ID: id.String(), Time: at, Operator: "(game)", Outcome: string(api.OutcomeDone)}
	c.fill(&e)
	return s.writeAudit(ctx, e)
}

func (c *Change) fill(e *sqldb.AuditEntry) {
	text := func(v any) string {
		b, err := json.Marshal(v)
		if err != nil {
			b, _ = json.Marshal(err.Error()) // cannot fail
		}
		if string(b) == "null" {
			return ""
		}
		return string(b)
	}
	// An index has a limit for the length of its values.
	e.Action, e.Target, e.Old, e.New = c.Action, fmt.Sprintf("%.300s", c.Target), text(c.Old), text(c.New)
	e.Filing = c.Filing
}

// OutcomeOf returns what the audit log says of a change that has ended with err, which may be nil.
func OutcomeOf(err error) api.Outcome {
	switch {
	case err == nil:
		return api.OutcomeDone
	case errors.Is(err, wire.CodeGone), errors.Is(err, database.ErrUnavailable), errors.Is(err, ErrPartlyDeleted),
		strings.HasSuffix(err.Error(), wire.MaybeStored):
		return api.OutcomeUnknown
	}
	if status := ErrorOf(err).Status; status == http.StatusInternalServerError || status == http.StatusGatewayTimeout {
		return api.OutcomeUnknown
	}
	return api.OutcomeRefused
}

func (s *Server) writeAudit(ctx context.Context, e sqldb.AuditEntry) error {
	ctx, cancel := context.WithTimeout(ctx, s.Patience)
	defer cancel()
	return s.Database.WriteAudit(ctx, e)
}

// beginAudit stores or postpones the first version of an entry.
func (s *Server) beginAudit(e sqldb.AuditEntry) error {
	err := s.backlog.reason()
	if err == nil {
		err = s.writeAudit(s.ctx, e)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, database.ErrDenied) && !errors.Is(err, database.ErrReadOnly): // that does not pass by itself
		return err
	case s.backlog.full():
		return fmt.Errorf("too many entries are waiting: %w", err)
	}
	s.postpone(e, err)
	return nil
}

// The limits of the backlog.
const (
	backlogEntries = 1000
	backlogBytes   = 32 << 20
)

// backlog has the entries that wait for the database, oldest first.
type backlog struct {
	mu sync.Mutex
	// Guarded by mu.
	entries []sqldb.AuditEntry
	err     error // of the last attempt; nil without entries
}

func (b *backlog) reason() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

// waitsForOutage reports whether entries wait because the database does not answer. Each change begins with an entry,
// so this tells a change of an outage before it is applied.
func (b *backlog) waitsForOutage() bool {
	err := b.reason()
	return errors.Is(err, database.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded)
}

func (b *backlog) full() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	size := 0
	for _, e := range b.entries {
		size += len(e.Old) + len(e.New)
	}
	return len(b.entries) >= backlogEntries || size >= backlogBytes
}

// postpone adds an entry to the backlog, or replaces its first version there.
func (s *Server) postpone(e sqldb.AuditEntry, why error) {
	b := &s.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.entries) == 0 {
		b.err = why
		s.Log.Warn("the audit log waits for the database", "err", why)
		s.Go(s.catchUp)
	}
	if i := slices.IndexFunc(b.entries, func(o sqldb.AuditEntry) bool { return o.ID == e.ID }); i >= 0 {
		b.entries[i] = e
	} else {
		b.entries = append(b.entries, e)
	}
}

// catchUp writes the backlog until it is empty. When the daemon stops, it goes on until the first failure.
func (s *Server) catchUp(ctx context.Context) {
	b := &s.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.entries) > 0 {
		e, last := b.entries[0], ctx.Err() != nil
		b.mu.Unlock()
		err := s.writeAudit(context.WithoutCancel(ctx), e)
		if err != nil {
			sleep.For(ctx, time.Second)
		}
		b.mu.Lock()
		switch {
		case err != nil && last:
			s.Log.Error("entries of the audit log are lost: only this log has those changes, without their values", "entries", len(b.entries), "err", err)
			return
		case err != nil:
			b.err = err
		case b.entries[0] == e: // else it has got its outcome meanwhile
			b.entries = b.entries[1:]
		}
	}
	b.entries, b.err = nil, nil
}

func (s *Server) auditLog(r *Request) (any, error) {
	limit, err := r.Int("limit", UsualPage, 1, maxPage)
	if err != nil {
		return nil, err
	}
	target := r.Param("target")
	if id, err := ParseID(target); err == nil {
		target = id.String()
	} else if name, err := accountrow.Spelled(target); err == nil {
		target = name
	}
	filter := sqldb.AuditFilter{
		Operator: r.Param("operator"), Action: r.Param("action"), Target: target, Before: r.Param("after"),
		Limit: limit, Size: MaxPageBytes,
		Player: r.EntriesOfTarget(r.Param("target")),
	}
	if r.Param("partial") == "true" {
		return r.searchAudit(filter)
	}

	rows, more, err := s.Database.Audit(r.Context(), filter)
	if err != nil {
		return nil, err
	}
	var out api.AuditLog
	if more {
		out.Next = rows[len(rows)-1].ID
	}
	for _, e := range rows {
		out.Entries = append(out.Entries, showAuditEntry(e))
	}
	return out, nil
}

func showAuditEntry(e sqldb.AuditEntry) api.AuditEntry {
	value := func(text string) json.RawMessage {
		if text == "" {
			return nil
		}
		return api.JSONOf(text, false)
	}

	id, _ := do.ParseID(e.ID) // it is only shown
	return api.AuditEntry{
		ID: id, Time: e.Time, Operator: e.Operator, Address: e.Address, Action: e.Action, Target: e.Target,
		Old: value(e.Old), New: value(e.New), Outcome: api.Outcome(e.Outcome), Error: e.Error,
	}
}

// ErrPartlyDeleted keeps the audit log from calling a failed deletion refused, as if nothing had changed.
var ErrPartlyDeleted = errors.New("may be banned and partly deleted")

// MaxPageBytes is how many bytes of values end a page of changes, or of the audit log, early.
const MaxPageBytes = 4 << 20
