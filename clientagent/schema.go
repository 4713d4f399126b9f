package clientagent

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// schemas has the schema of the cluster. The database sends it.
type schemas struct {
	*env
	current  *do.Schema // nil until the first one comes
	declared *do.Schema // current with the keywords of its retired fields, which clients compare with theirs
	record   *wire.SchemaRecord
	json     []byte     // current for clients that read JSON; nil until one needs it
	earlier  [][32]byte // fingerprints of current as earlier releases read it; nil until a client needs them
	uberdogs map[do.ID]binding
	askedAt  int64 // when the last request was sent
	zoned    bool  // a class has a grid, edges, or zones to open, or is private
	private  bool  // a class is private
}

// binding is an UberDOG of the schema.
type binding struct {
	class     *do.Class
	anonymous bool
}

// schemaRetry is the least time between two requests for the schema, in nanoseconds.
const schemaRetry = int64(500e6)

// ask asks the database for the schema, unless it did so a moment ago.
func (sc *schemas) ask() {
	if sc.askedAt != 0 && sc.now-sc.askedAt < schemaRetry {
		return
	}
	sc.askedAt = max(sc.now, 1)
	sc.out.SendTo(do.Control(do.RoleDatabase), sc.self, &wire.SchemaGet{Context: sc.context()})
}

// schemaRecord replaces the schema by a newer one. The number of a class never changes.
func (s *State) schemaRecord(r *wire.SchemaRecord) error {
	if r.Version == 0 || s.schema.record != nil && r.Version <= s.schema.record.Version {
		return nil
	}
	schema, err := do.ParseSchema(r.Text)
	if err != nil {
		return fmt.Errorf("clientagent: schema record %d: %w", r.Version, err)
	}
	s.schema.declared, schema = schema, schema.Enforced()
	first := s.schema.current == nil
	s.schema.current, s.schema.record, s.hooks = schema, r, hooksOf(schema)
	s.schema.json, s.schema.earlier = nil, nil
	for _, t := range s.sessions.order {
		s.schema.tellChange(t) // before anything that uses the new classes
	}
	clear(s.schema.uberdogs)
	for _, b := range schema.UberDOGs() {
		s.schema.uberdogs[b.ID] = binding{class: schema.Class(b.Class), anonymous: b.Anonymous}
	}
	s.schema.private = schema.Traits().Private
	s.schema.zoned = s.schema.private || schema.Marks().Any(fields.Grid|fields.Edges|fields.Open)
	for _, o := range s.objects.sorted() {
		if o.class == nil || schema.ByNumber(o.number).Marks().Has(fields.Watch) {
			s.views.askOwner(o) // it was sent no updates, or none of a new watch field
		}
		if o.class = schema.ByNumber(o.number); s.schema.zoned {
			s.zones.keepRules(o)
		}
	}
	s.openings.reopen(func(p *place) bool { return p.withheld })
	s.watching.askAll(false)
	for _, t := range s.sessions.order {
		for _, h := range t.handles {
			s.interests.guardPrivate(t, h)
		}
		if first && t.hooked { // it came from another agent before the schema
			t.mirrorPostRemoves()
		}
	}
	return nil
}

// explains reports whether the schema says who may see the values of an entry. If not, it asks for a newer one.
func (sc *schemas) explains(e *wire.Entry) bool {
	class := sc.class(e.Class)
	if class == nil {
		return false
	}
	for it := e.Fields.Iter(); it.Next(); {
		if !class.Declares(it.Number()) {
			sc.ask()
			return false
		}
	}
	return true
}

// class returns the class with that number. If it is unknown, it asks for a newer schema and returns nil.
func (sc *schemas) class(number uint32) *do.Class {
	if sc.current != nil {
		if c := sc.current.ByNumber(number); c != nil {
			return c
		}
	}
	sc.ask()
	return nil
}
