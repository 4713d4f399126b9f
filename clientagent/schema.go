package clientagent

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/wire"
)

// schemas has the schema of the cluster. The database sends it.
type schemas struct {
	*env
	current  *do.Schema // nil until the first one comes
	declared *do.Schema // current with the keywords of its retired fields, which clients compare with theirs
	record   *wire.SchemaRecord
	json     []byte     // current for clients that read JSON; nil until one needs it
	skipping [][32]byte // fingerprints of current without keywords that a client may not know; nil until needed
	uberdogs map[do.ID]binding
	askedAt  int64 // when the last request was sent
	zoned    bool  // a class has a grid, edges, or zones to open, or is private
	private  bool  // a class is private, or hides: then clients cannot open or enter a missing parent
	hides    bool  // a class has a hidden field
	secrets  bool  // a class has a hidden or a watched field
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
	s.schema.declared, schema = schema, evolve.Enforced(schema)
	first := s.schema.current == nil
	sameSecrets := slices.Equal(secretFields(s.schema.current), secretFields(schema))
	s.schema.current, s.schema.record, s.hooks = schema, r, hooksOf(schema)
	s.schema.json, s.schema.skipping = nil, nil
	for _, t := range s.sessions.order {
		s.schema.tellChange(t) // before anything that uses the new classes
	}
	clear(s.schema.uberdogs)
	for _, b := range schema.UberDOGs() {
		s.schema.uberdogs[b.ID] = binding{class: schema.Class(b.Class), anonymous: b.Anonymous}
	}
	s.schema.hides = schema.Marks().Has(fields.Hidden)
	s.schema.secrets = schema.Marks().Any(fields.Hidden | fields.Watched)
	s.schema.private = schema.Traits().Private || s.schema.hides
	s.schema.zoned = s.schema.private || schema.Marks().Any(fields.Grid|fields.Edges|fields.Open)
	for _, r := range s.zones.all() {
		s.zones.ask(r) // the last answer was read with the schema before, which may have lacked its class or its grid
	}
	for _, o := range s.objects.sorted() {
		if o.class == nil || o.watchesOthers() || schema.ByNumber(o.number).Marks().Has(fields.Watch) {
			s.views.askOwner(o) // it was sent no updates, or none of a new watch field
		}
		if o.class = schema.ByNumber(o.number); s.schema.zoned {
			s.zones.keepRules(o)
		}
	}
	if !sameSecrets {
		s.secretsChanged()
	}
	s.openings.reopen(func(p *place) bool { return p.withheld })
	s.watching.askAll(false)
	for _, t := range s.sessions.order {
		for _, h := range t.handles {
			s.interests.guardInterest(t, h)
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

// Superseded has the schemas that an incompatible change has replaced. A client that does not know longer types may
// take one of them for compatible, so the agent refuses these fingerprints (reason 125).
type Superseded struct {
	// Differences has the first difference from the present schema, by the fingerprint in hex.
	Differences map[string]string
}

// difference returns the first difference of a superseded schema. s may be nil.
func (s *Superseded) difference(fingerprint []byte) (text string, superseded bool) {
	if s == nil {
		return "", false
	}
	text, superseded = s.Differences[hex.EncodeToString(fingerprint)]
	return text, superseded
}

// agreeOnSchema reports whether the schema of a hello lets the session begin. If not, the client was either refused, or sent the
// cluster's schema: it compares the two, and says hello again or disconnects.
func (sc *schemas) agreeOnSchema(t *session, f *wire.ClientHello) bool {
	ours := sc.current.Fingerprint()
	switch {
	case string(f.Schema) == string(ours[:]):
		return true
	case t.offered && f.Early && f.Reads&wire.ReadsLonger != 0:
		return true // it has compared the schemas, and may play with one whose types have grown since
	case t.offered && f.Early:
		why, superseded := sc.cfg.Superseded.difference(f.Schema)
		if superseded {
			t.eject(wire.ReasonSchema, "the client's schema is out of date: "+why)
		}
		return !superseded
	case t.offered || len(f.Schema) != len(ours):
		t.eject(wire.ReasonSchema, fmt.Sprintf("schema %x, this is %x", f.Schema, ours))
		return false
	}
	t.offered, t.firstSchema = true, string(f.Schema)

	sc.tell(t, f.Reads)
	return false
}

// fingerprintFor returns the fingerprint of the cluster's schema as the client of a hello computes it. A client skips
// the keywords that came after its release, and would take the full fingerprint for that of another schema.
func (sc *schemas) fingerprintFor(f *wire.ClientHello) []byte {
	ours := sc.current.Fingerprint()
	if string(f.Schema) == string(ours[:]) {
		return ours[:]
	}
	if sc.skipping == nil {
		sc.skipping = append([][32]byte{}, evolve.SkippingFingerprints(sc.current)...) // not nil, even if empty
	}

	isTheirs := func(sum [32]byte) bool { return string(f.Schema) == string(sum[:]) }
	if f.Reads&wire.ReadsSchemaJSON == 0 && slices.ContainsFunc(sc.skipping, isTheirs) {
		return f.Schema
	}
	return ours[:]
}

// tell sends the cluster's schema in the form that the client reads.
func (sc *schemas) tell(t *session, reads wire.Reads) {
	if reads&wire.ReadsSchemaJSON == 0 {
		t.conn.send(&wire.ClientSchema{Text: evolve.ForClients(sc.current)})
		return
	}
	if sc.json == nil {
		sc.json, _ = dc.BrowserSchema(sc.declared) // a schema has only finite numbers, so it always marshals
	}
	t.conn.send(&wire.ClientSchema{Text: sc.json})
}

// tellChange sends the cluster's schema during a session, if its client wants that.
func (sc *schemas) tellChange(t *session) {
	if t.reads&wire.ReadsSchemaChanges != 0 && sc.current != nil {
		sc.tell(t, t.reads)
	}
}

// ClientSchemas counts the sessions by the fingerprint of the schema that their client was built with. A session that has come from
// another agent counts with the schema that it agreed on.
func (s *State) ClientSchemas() map[string]int {
	count := map[string]int{}
	for _, t := range s.sessions.order {
		if t.welcomed {
			count[cmp.Or(t.firstSchema, t.schema)]++
		}
	}
	return count
}
