package migration

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
)

// Report says what a migration does to the stored values. Commands print it as JSON, so its members stay.
type Report struct {
	Classes []ClassReport `json:"classes"` // those that have objects
	Notes   []string      `json:"notes,omitempty"`
	Hints   []string      `json:"hints,omitempty"`

	Generated int64 `json:"zones_generated,omitempty"` // zones that steps have marked

	Grids []string `json:"grids,omitempty"` // a line for each Regrid

	Loose []LooseLimit `json:"loose_limits,omitempty"`
}

// ClassReport is about the objects of one class.
type ClassReport struct {
	Name    string        `json:"name"`
	Was     string        `json:"was,omitempty"`
	Rows    int64         `json:"rows"`
	Objects int64         `json:"objects"` // in memory, without a row
	Fields  []FieldReport `json:"fields"`
	Located int64         `json:"located,omitempty"` // objects that steps have given a location
	Removed int64         `json:"removed,omitempty"` // objects that steps have removed, without those below them
}

// FieldReport is about the values of one field.
type FieldReport struct {
	Name    string   `json:"name"`
	Was     string   `json:"was,omitempty"`
	From    string   `json:"from,omitempty"`    // the old type; empty for a new field
	To      string   `json:"to,omitempty"`      // the new type; empty for a removed field
	Members []string `json:"members,omitempty"` // renames
	Kept    int64    `json:"kept"`
	// OldDefault counts the objects that had no value of their own, and keep the old default as their value.
	OldDefault int64 `json:"old_default,omitempty"`
	// Unused values stay in the column of a removed field.
	Unused    int64   `json:"unused,omitempty"`
	Converted Group   `json:"converted,omitzero"`
	Aside     []Group `json:"set_aside,omitempty"`
}

// Group is values to which the same happens.
type Group struct {
	Why      string    `json:"why,omitempty"`
	Count    int64     `json:"count"`
	Examples []Example `json:"examples"`
}

// Example is a value before and afterwards, as short, quoted text. That of a secret field is hidden.
type Example struct {
	ID  string `json:"id"`
	Old string `json:"old"`
	New string `json:"new"`
}

const (
	maxExamples   = 3
	maxExampleLen = 120
)

type tally struct {
	kept, stay int64
	oldDefault int64
	groups     []Group // converted values have no Why
}

func (t *tally) note(why string, id do.ID, s *Source, old []byte, to *Target, value []byte) {
	g := groupOf(&t.groups, why)
	if g.Count++; len(g.Examples) == maxExamples {
		return
	}
	secret := s != nil && s.Secret || to != nil && to.Field.Secret
	e := Example{ID: id.String(), Old: noValue, New: noValue}
	if s != nil {
		e.Old = shown(s.Type, old, secret)
	}
	if to != nil {
		e.New = shown(to.Field.Type, value, secret)
	}
	g.Examples = append(g.Examples, e)
}

func groupOf(groups *[]Group, why string) *Group {
	i := slices.IndexFunc(*groups, func(g Group) bool { return g.Why == why })
	if i < 0 {
		i, *groups = len(*groups), append(*groups, Group{Why: why})
	}
	return &(*groups)[i]
}

const noValue = "(none)"

// shown returns a value for people. Its strings are quoted, so that a terminal does not obey them.
func shown(t *fields.Type, value []byte, secret bool) string {
	switch {
	case value == nil:
		return noValue
	case secret:
		return "(secret)"
	}
	text := t.Text(value)
	if len(text) > maxExampleLen {
		return strings.ToValidUTF8(text[:maxExampleLen], "") + "..."
	}
	return text
}

func (t *tally) into(f FieldReport) FieldReport {
	f.Kept, f.Unused, f.OldDefault = t.kept, t.stay, t.oldDefault
	for _, g := range t.groups {
		if g.Why == "" {
			f.Converted = g
		} else {
			f.Aside = append(f.Aside, g)
		}
	}
	return f
}

// Report returns what has happened so far.
func (c *Change) Report() *Report {
	r := &Report{Classes: []ClassReport{}, Hints: slices.Clone(c.hints), Generated: int64(len(c.generated()))}
	r.Loose = slices.Clone(c.loose)
	for _, s := range c.regrids {
		from, to := persist.Geometry(s.Regrid.From), persist.Geometry(s.Regrid.To)
		r.Grids = append(r.Grids, fmt.Sprintf("grid of %s: from {%s} to {%s}", s.Regrid.Parent, from, to))
	}
	for _, name := range c.left {
		r.Notes = append(r.Notes, fmt.Sprintf("class %s does not fit with the others any more: its objects stay in the table of this name", name))
	}
	if c.world.dropped > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("%d objects in memory have no class any more: their values are set aside", c.world.dropped))
	}
	for _, k := range c.Classes {
		if k.rows+k.objects > 0 {
			r.Classes, r.Hints = append(r.Classes, k.report()), append(r.Hints, k.hints()...)
		}
		switch change := loadingChange(k.From, k.To); {
		case change == "" || k.rows == 0:
		case persist.ComesWithZone(k.To):
			r.Hints = append(r.Hints, change)
		default:
			r.Notes = append(r.Notes, change)
		}
		if k.rows > 0 && k.From != nil && k.From.Traits().Persistent && !k.To.Traits().Persistent {
			r.Notes = append(r.Notes, fmt.Sprintf("class %s is not persistent any more: no zone loads its rows, whose locations stay in the column otpd_place", k.To))
		}
	}
	return r
}

func (k *Class) report() ClassReport {
	r := ClassReport{Name: k.To.Name(), Rows: k.rows, Objects: k.objects, Located: k.moved}
	if r.Name != decl.PlaceMark { // Regrid only replaces marks
		r.Removed = k.removed
	}
	if k.OldName() != r.Name {
		r.Was = k.OldName()
	}
	for _, t := range k.Targets {
		f := FieldReport{Name: t.Field.Name, To: t.Field.Type.String()}
		if s := cmp.Or(t.late, t.Source); s != nil {
			if f.From = s.Type.String(); s.Name != f.Name {
				f.Was = s.Name
			}
		}
		if t.converter != nil {
			f.Members = t.converter.renames
		}
		r.Fields = append(r.Fields, t.tally.into(f))
	}
	for _, s := range k.Sources {
		// A column that was unused before is no news.
		if len(s.tally.groups) > 0 || s.Field != nil && (s.Target == nil || s.tally.stay > 0) {
			r.Fields = append(r.Fields, s.tally.into(FieldReport{Name: s.Name, From: s.Type.String()}))
		}
	}
	return r
}

// SetAside returns a line for each thing that the game does not see any more.
func (r *Report) SetAside() []string {
	lines := slices.Clone(r.Notes)
	for _, c := range r.Classes {
		for _, f := range c.Fields {
			if f.Unused > 0 {
				lines = append(lines, fmt.Sprintf("%s.%s is no stored field any more: its values stay in the column of this name", c.Name, f.Name))
			}
			for _, g := range f.Aside {
				lines = append(lines, fmt.Sprintf("%s.%s: %s (%s): see otpd migrate restore", c.Name, f.Name, count(g.Count, "value"), g.Why))
			}
		}
	}
	return lines
}

func count(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Lines returns the report for people.
func (r *Report) Lines() (lines []string) {
	for _, c := range r.Classes {
		head := c.Name + was(c.Was) + ": " + count(c.Rows, "row")
		if c.Objects > 0 {
			head += ", " + count(c.Objects, "object") + " in memory"
		}
		if c.Located > 0 {
			head += ", " + count(c.Located, "new location")
		}
		if c.Removed > 0 {
			head += fmt.Sprintf(", %d removed for good", c.Removed)
		}
		var kept, changed []string
		for _, f := range c.Fields {
			if more := f.lines(); len(more) > 0 {
				changed = append(changed, more...)
			} else if f.Kept > 0 {
				kept = append(kept, fmt.Sprintf("%s (%d)", f.Name, f.Kept))
			}
		}
		if lines = append(lines, head); len(kept) > 0 {
			lines = append(lines, "  kept: "+strings.Join(kept, ", "))
		}
		lines = append(lines, changed...)
	}
	lines = append(lines, r.Grids...)
	if r.Generated > 0 {
		lines = append(lines, "marked as generated: "+count(r.Generated, "zone"))
	}
	for _, note := range r.Notes {
		lines = append(lines, "set aside: "+note)
	}
	for _, l := range r.Loose {
		lines = append(lines, l.line())
	}
	for _, hint := range r.Hints {
		lines = append(lines, "hint: "+hint)
	}
	return lines
}

func was(name string) string {
	if name == "" {
		return ""
	}
	return " (was " + name + ")"
}

// lines returns nothing for a field that stays as it is.
func (f *FieldReport) lines() []string {
	head := "  " + f.Name + was(f.Was)
	switch {
	case f.From == "":
		head += ": new"
	case f.To == "":
		head += ": removed"
	case f.From != f.To:
		head += ": " + f.From + " -> " + f.To
	case f.Was == "" && f.Converted.Count+f.OldDefault == 0 && len(f.Aside)+len(f.Members) == 0:
		return nil
	}
	lines := []string{head}
	for _, rename := range f.Members {
		lines = append(lines, "    the member "+rename)
	}
	if f.Kept > 0 {
		lines = append(lines, "    kept: "+count(f.Kept, "value"))
	}
	if f.OldDefault > 0 {
		lines = append(lines, "    the old default is now stored for "+count(f.OldDefault, "object")+" without a value")
	}
	if f.Converted.Count > 0 {
		lines = append(lines, f.Converted.lines("converted")...)
	}
	for _, g := range f.Aside {
		lines = append(lines, g.lines("set aside")...)
	}
	if f.Unused > 0 {
		lines = append(lines, "    set aside: "+count(f.Unused, "value")+" (the column stays, and is used again if the field comes back)")
	}
	return lines
}

func (g *Group) lines(verb string) []string {
	lines := []string{"    " + verb + ": " + count(g.Count, "value")}
	if g.Why == lossStep {
		lines[0] = "    " + lossStep + ": " + count(g.Count, "value") + " (the old ones are kept in case of a rollback; otpd migrate restore --discard deletes them)"
	} else if g.Why != "" {
		lines[0] += " (" + g.Why + ")"
	}
	for _, e := range g.Examples {
		lines = append(lines, "      "+e.ID+": "+e.Old+" -> "+e.New)
	}
	return lines
}
