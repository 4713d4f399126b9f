package clientagent

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"

	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/wire"
)

// Superseded has the schemas that an incompatible change has replaced. Clients compare schemas themselves, but the first
// TypeScript client only claims to. The agent therefore refuses these fingerprints (reason 125).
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

// laterWords match the comments of a schema's text that each earlier release skips: the third, the second and the first.
var laterWords = [...]*regexp.Regexp{commentsOf("3"), commentsOf("32"), commentsOf("32!")}

// commentsOf matches the comments that begin with one of the marks, behind other text or as a line of their own.
func commentsOf(marks string) *regexp.Regexp {
	return regexp.MustCompile(fmt.Sprintf(`(?m)^/\*[%[1]s] .*? \*/\n| /\*([%[1]s] .*?| secret) \*/`, marks))
}

// fingerprintFor returns the fingerprint of the cluster's schema as the client of a hello computes it. One of an earlier release
// skips the words that it does not know, and would take the full fingerprint for that of another schema.
func (sc *schemas) fingerprintFor(f *wire.ClientHello) []byte {
	ours := sc.current.Fingerprint()
	if string(f.Schema) == string(ours[:]) {
		return ours[:]
	}
	if sc.earlier == nil {
		for _, words := range laterWords {
			sc.earlier = append(sc.earlier, sha256.Sum256(words.ReplaceAll(sc.current.Text(), nil)))
		}
	}
	if f.Reads&wire.ReadsLonger == 0 && slices.ContainsFunc(sc.earlier, func(sum [32]byte) bool { return string(f.Schema) == string(sum[:]) }) {
		return f.Schema
	}
	return ours[:]
}

// tell sends the cluster's schema in the form that the client reads.
func (sc *schemas) tell(t *session, reads wire.Reads) {
	if reads&wire.ReadsSchemaJSON == 0 {
		t.conn.send(&wire.ClientSchema{Text: sc.current.Text()})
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
