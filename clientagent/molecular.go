package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// ruleValues returns a set in which the fields for parties and zones can be found by their numbers, also if they came
// as parts of a molecular field. States publish such a field only in a set of its own.
func ruleValues(class *do.Class, set fields.Map) fields.Map {
	it := set.Iter()
	if !it.Next() {
		return set
	}
	f := class.Field(it.Number())
	if f == nil || !slices.ContainsFunc(f.Parts, isRule) {
		return set
	}

	var pairs []fields.Pair
	_ = f.Split(it.Value(), func(part *do.Field, value []byte) { // checked by the object's State
		pairs = append(pairs, fields.Pair{Number: part.Number, Value: value})
	})
	return fields.MapOf(pairs...)
}

func isRule(f *do.Field) bool {
	return f.Keywords.Any(fields.PartyID|fields.Auto|fields.Open|fields.Grid|fields.Edges) || fieldset.IsDetail(f)
}
