package database

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/wire"
)

// offer is a schema to merge into the cluster's.
type offer struct {
	request
	schema  *do.Schema
	standby bool // see wire.StandbyOffer
	// answered says that the offer was accepted at once. Only its tighter limits are still to be marked, and no game
	// is refused if that fails.
	answered bool
}

// lockedTables remembers that the tables could not be changed because of somebody else's lock.
type lockedTables struct {
	until  int64 // unix nanoseconds
	reason string
}

// lockedPause is the time between two attempts to change locked tables. All batches wait for an attempt, and AI processes repeat
// their offer every second, so without a pause nothing would be written until the lock is released.
const lockedPause = 5 * time.Second

// schemaGet answers with the present schema record. A running change does not count yet.
func (s *State) schemaGet(m *wire.Message, out *wire.Outbox) error {
	s.counters.Requests++
	r := request{Asker: wire.AskerOf(m)}
	if !s.known {
		return s.fail(&r, s.unready(), "", out)
	}
	s.tellSchema(&r, out)
	return nil
}

// unready returns why the schema record is not known.
func (s *State) unready() wire.Code {
	if s.away {
		return wire.CodeAway
	}
	return wire.CodeNotReady
}

// schemaSet merges a schema into the cluster's. A refusal names the first difference.
func (s *State) schemaSet(m *wire.Message, b *wire.SchemaSet, out *wire.Outbox) error {
	s.counters.Requests++
	o := offer{request: request{Asker: wire.AskerOf(m), at: s.now}, standby: bytes.HasPrefix(b.Text, []byte(wire.StandbyOffer))}
	if !s.known || s.away {
		return s.fail(&o.request, s.unready(), "", out)
	}
	if s.settled[string(b.Text)] {
		s.tellSchema(&o.request, out)
		return nil
	}

	var err error
	if o.schema, err = do.ParseSchema(b.Text); err != nil {
		return s.fail(&o.request, wire.CodeMalformed, err.Error(), out)
	}
	if len(o.schema.Classes()) == 0 {
		return s.fail(&o.request, wire.CodeMalformed, "a schema without classes", out)
	}
	// The cluster's schema only grows, so what contradicts it now always will.
	merged, text := s.merge(&o)
	switch {
	case text != "" && s.cfg.Replace && migration.PendingSteps(s.schema, o.schema) == "": // the daemon lacks their code
		s.replacement = &Replacement{o.schema, text}
	case text != "":
		return s.fail(&o.request, wire.CodeSchema, text+whatToDo(s.schema, o.schema), out)
	case merged == s.schema && s.version > 0:
		s.tellSchema(&o.request, out)
		if evolve.MarkTightened(s.schema, o.schema) != s.schema {
			s.offers = append(s.offers, offer{request: o.request, schema: o.schema, standby: true, answered: true})
		} else {
			s.settle(b.Text)
		}
	case s.now < s.locked.until:
		return s.fail(&o.request, wire.CodeNotReady, s.locked.reason, out)
	default:
		s.offers = append(s.offers, o)
	}
	return nil
}

// Replacement is a schema that contradicts the cluster's, so that the world has to start over.
type Replacement struct {
	Schema     *do.Schema
	Difference string // the first one
}

// Replacement returns the schema for which the world has to start over, nil if there is none. See Config.Replace.
func (s *State) Replacement() *Replacement { return s.replacement }

// merge returns the cluster's schema merged with another, which is the same one if there is nothing to add, or the first
// difference.
func (s *State) merge(o *offer) (merged *do.Schema, text string) {
	if o.standby && s.schema != nil && migration.Pending(s.schema, o.schema) == "" {
		if merged, err := evolve.Extend(s.schema, o.schema); err == nil {
			return merged, ""
		}
	}
	return merge(s.schema, o.schema)
}

func merge(have, offered *do.Schema) (merged *do.Schema, text string) {
	if have == nil {
		return offered, ""
	}
	if rename := migration.Pending(have, offered); rename != "" {
		return nil, rename
	}
	if c, why := evolve.Compare(have, offered); c == evolve.Incompatible {
		return nil, why
	}
	merged, err := evolve.Merge(have, offered)
	if err != nil {
		return nil, err.Error()
	}
	return merged, ""
}

// maxSettled limits State.settled. A release of a program has two texts: with its role, and while it waits for it.
const maxSettled = 128

// settle remembers that a text changes nothing. Each role of each daemon makes the same offer.
func (s *State) settle(text []byte) {
	if s.settled == nil || len(s.settled) >= maxSettled {
		s.settled = map[string]bool{}
	}
	s.settled[string(text)] = true
}

// tellSchema answers with the schema record.
func (s *State) tellSchema(r *request, out *wire.Outbox) {
	record := s.record()
	record.Context = r.Context
	out.SendTo(r.From, service, record)
}

func (s *State) record() *wire.SchemaRecord {
	return &wire.SchemaRecord{Version: s.version, Partitions: s.cfg.Partitions, Text: s.text}
}

// readSchema has the backend read the schema record, unless it is doing that already. This is also how the State finds out that
// the database is back. So it knows changes by others before it does anything else.
func (s *State) readSchema() {
	if s.reading != 0 {
		return
	}
	s.reading = s.number()
	s.work = append(s.work, Work{Number: s.reading, Kind: WorkReadSchema, away: s.away})
}

// offerSchema starts a change of the schema if one was asked for. It reports whether batches have to wait, so that their
// operations always fit the tables.
func (s *State) offerSchema(out *wire.Outbox) bool {
	for len(s.offers) > 0 {
		if len(s.batches) > s.lane.running {
			return true
		}
		o := &s.offers[0]
		merged, text := s.merge(o)
		if text == "" {
			merged = evolve.MarkTightened(merged, o.schema)
		}
		if text == "" && (merged != s.schema || s.version == 0) {
			if s.lane.running > 0 { // only a change waits for queries, since all other requests wait with it
				return true
			}
			s.writing = s.number()
			s.work = append(s.work, Work{Number: s.writing, Kind: WorkWriteSchema, Schema: merged, Expect: uint64(s.version), Manual: s.cfg.Manual, Forgive: s.cfg.Replace})
			return true
		}
		if text != "" {
			text += whatToDo(s.schema, o.schema)
		}
		s.endOffer(wire.CodeSchema, text, out)
	}
	return false
}

// endOffer answers the first offer: with the record if text is empty.
func (s *State) endOffer(code wire.Code, text string, out *wire.Outbox) {
	o := s.offers[0]
	s.offers = s.offers[1:]
	if o.answered {
		return
	}
	if text == "" {
		s.tellSchema(&o.request, out)
		return
	}
	_ = s.fail(&o.request, code, text, out)
}

// schemaIs handles the schema record that the backend has read or written.
func (s *State) schemaIs(b *wire.DBSchemaIs, out *wire.Outbox) error {
	wrote := false
	switch {
	case b.Work == 0:
		return fmt.Errorf("database: schema record without work: %w", ErrUnexpected)
	case b.Work == s.reading && s.late:
		s.reading, s.late = 0, false
		return nil
	case b.Work == s.reading:
		s.reading = 0
	case b.Work == s.writing:
		s.writing, wrote = 0, true
	default:
		return fmt.Errorf("database: outcome of work %d, which is not under way: %w", b.Work, ErrUnexpected)
	}
	switch {
	case b.Code == wire.CodeOK:
		if err := s.learn(b, out); err != nil {
			return err
		}
		if wrote {
			s.late = s.reading != 0
			s.endOffer(wire.CodeOK, "", out)
		}
	case wrote && b.Code == wire.CodeConflict:
		// Somebody else changed the record: read it and merge again.
		s.readSchema()
	case wrote && b.Code == wire.CodeNotReady:
		s.locked = lockedTables{s.now + int64(lockedPause), reasonOr(b)}
		for len(s.offers) > 0 {
			s.endOffer(b.Code, s.locked.reason, out)
		}
	case wrote && b.Code != wire.CodeAway:
		if takesNone(b.Code) && !s.offers[0].answered {
			s.refusesWrites(b.Code, b.Reason)
		}
		s.endOffer(b.Code, reasonOr(b), out)
	default:
		s.away = true
		s.counters.Failures++
		s.giveUp(b.Reason, out)
	}
	return nil
}

// reasonOr returns why a write failed.
func reasonOr(b *wire.DBSchemaIs) string {
	if b.Reason != "" {
		return b.Reason
	}
	return b.Code.String()
}

// errSchemaText says that this release cannot parse the schema in the database.
var errSchemaText = errors.New("the schema record cannot be read")

// learn makes the record the cluster's schema, and tells all roles if it has changed.
func (s *State) learn(b *wire.DBSchemaIs, out *wire.Outbox) error {
	changed := b.Version != s.version
	if changed {
		schema, err := do.ParseSchema(b.Text)
		if err != nil {
			s.away = true
			s.counters.Failures++
			s.giveUp(errSchemaText.Error(), out)
			return fmt.Errorf("database: learn version %d: %w: %w", b.Version, errSchemaText, err)
		}
		s.schema, s.version = schema, b.Version
		s.text = evolve.Unguarded(schema)
		s.settled = nil
	}
	s.known, s.away = true, false
	if changed {
		out.Send([]do.Channel{do.Control(do.RoleStateServer), do.Control(do.RoleClientAgent), wire.SchemaChannel()}, service, s.record())
	}
	return nil
}

// Fits returns why a cluster with this database would refuse a schema, nil if it would not. It changes nothing. manual is
// Config.Manual.
func Fits(ctx context.Context, b Backend, offered *do.Schema, manual bool) error {
	record, err := b.Schema(ctx)
	if err != nil {
		return err
	}
	var have *do.Schema
	if record.Version > 0 {
		if have, err = do.ParseSchema(record.Text); err != nil {
			return fmt.Errorf("schema record %d: %w: %w", record.Version, errSchemaText, err)
		}
	}
	merged, text := merge(have, offered)
	if text != "" {
		return fmt.Errorf("%w: %s%s", ErrSchema, text, whatToDo(have, offered))
	}
	if merged == have {
		return nil
	}
	plan, err := b.Plan(ctx, merged)
	switch {
	case err != nil:
		return err
	case manual && plan.first() != "":
		return fmt.Errorf("%w: %s", ErrSchema, plan.first())
	case len(plan.Destructive) > 0:
		return fmt.Errorf("%w: %s", ErrDestructive, plan.Destructive[0])
	}
	return nil
}

// first returns what a person has to do before the daemon can use the schema, empty if nothing.
func (p *Plan) first() string {
	n := len(p.Additive) + len(p.Destructive)
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("the database's tables need %d changes first: run otpd migrate up with this schema (%s, ...)",
		n, append(p.Additive, p.Destructive...)[0])
}

// Grown returns the schema of a cluster after it has taken an offered one with longer structs or arrays: see
// evolve.Grow. It returns nil if no type is longer, or if the two contradict each other in another way.
//
// Values in memory do not follow such a change. So the schema is for Replacer.Replace, while no daemon uses the database.
func Grown(have, offered *do.Schema) *do.Schema {
	longer := evolve.Grow(have, offered)
	if longer == have {
		return nil
	}
	merged, _ := evolve.Merge(longer, evolve.Grow(offered, longer))
	return merged
}

// whatToDo returns what follows the first difference in the refusal of a schema.
func whatToDo(have, offered *do.Schema) string {
	if migration.PendingSteps(have, offered) != "" {
		return ". Stop the daemon and run the game's own program with its --data or --db, as in: mygame migrate up --replace --data otpd-data"
	}
	if migration.PendingValues(have, offered) == "" && migration.Pending(have, offered) != "" {
		return ". If that is intended, stop the daemon and run otpd migrate up --replace with the new schema"
	}
	if migration.Pending(have, offered) != "" {
		return ". Stop the daemon and run otpd migrate up --replace with the new schema, which carries the values over"
	}
	if Grown(have, offered) != nil {
		return ". Stop the daemon and run otpd migrate up --grow with the new schema, which keeps all values"
	}
	return ". Leave that field as it was, and append another; or stop the daemon and run otpd migrate up --replace with the new schema" +
		migration.Hint(have, offered)
}
