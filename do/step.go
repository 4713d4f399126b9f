package do

import (
	"bytes"
	"strconv"
	"sync"
)

// Step returns the number of the last step that converts the game's data, 0 if there is none: see package migrate. In the schema of a
// cluster it is the last one that has run. It is part of Text, but not of the fingerprint, and Compare ignores it.
func (s *Schema) Step() int { return s.step }

// WithStep returns the same classes with another Step. [Merge], [Grow], [Replace] and [Unbind] keep that of their first argument, so that only
// a migration that has run the steps changes a cluster's.
func (s *Schema) WithStep(n int) *Schema {
	if n = max(n, 0); n == s.step {
		return s
	}
	t, err := NewSchema(mapped(s.classes, (*Class).decl), s.uberdogs) // a class knows its schema
	if err != nil {
		panic(err) // s was made of the same declarations
	}
	t.step, t.text = n, append(bytes.Clone(bytes.TrimSuffix(s.text, stepText(s.step))), stepText(n)...)
	return t
}

// stepText is the last line of a schema's text.
func stepText(n int) []byte {
	if n == 0 {
		return nil
	}
	return []byte(fourthOpen + " step " + strconv.Itoa(n) + "; " + laterClose + "\n")
}

// SetSteps is how package migrate keeps a game's steps with its classes. last becomes the schema's Step. Games call migrate.Register.
func (r *Registry) SetSteps(last int, steps any) {
	r.step, r.steps, r.schema = last, steps, sync.OnceValue(r.build)
}

// Steps returns what SetSteps was given, or nil.
func (r *Registry) Steps() any { return r.steps }
