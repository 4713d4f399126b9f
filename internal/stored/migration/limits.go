package migration

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
)

// LooseLimit is a field that keeps looser limits in the cluster than the game declares.
type LooseLimit struct {
	Field    string `json:"field"` // as Class.Field
	Kept     string `json:"kept"`  // its type in the cluster
	Declared string `json:"declared"`
}

func (l LooseLimit) line() string {
	return fmt.Sprintf("%s stays %s in the cluster, although the game has %s: an earlier release may have "+
		"tightened that limit, and kept values beyond it. Add --tighten to apply it: these values get the default",
		l.Field, l.Kept, l.Declared)
}

// keepLooseLimits returns offered with the cluster's looser limits in the fields that an earlier release has tightened.
// That release was deployed without a conversion, so nobody expects this one to reset the values beyond its limits.
// sources has the class of From that each offered class continues.
func (c *Change) keepLooseLimits(offered *do.Schema, sources map[string]*do.Class) *do.Schema {
	if c.options.Tighten {
		return offered
	}

	kept := offered
	for _, class := range offered.Classes() {
		for _, t := range c.newClass(sources[class.Name()], class, class).Targets {
			if t.Source != nil && c.wasTightened(t.Source.Field) {
				kept = loosened(kept, offered, t.Field, t.Source.Type)
			}
		}
	}

	for i, class := range offered.Classes() {
		for j, declared := range evolve.Own(class) {
			if f := evolve.Own(kept.Classes()[i])[j]; !f.Type.Equal(declared.Type) {
				c.loose = append(c.loose, LooseLimit{
					Field: class.Name() + "." + f.Name, Kept: f.Type.String(), Declared: declared.Type.String(),
				})
			}
		}
	}
	return kept
}

// wasTightened reports whether a release may have tightened the limits of a field of From, which may be nil.
func (c *Change) wasTightened(f *do.Field) bool {
	return f != nil && (c.options.Unmarked || evolve.Own(f.Class)[f.Number.Index()].Tightened)
}

// loosened returns s with limits for the field f that also allow the values of the type old. It returns s itself if f
// allows them already, if the types differ in more than limits and new parts, or if the game could not join then.
func loosened(s, game *do.Schema, f *do.Field, old *fields.Type) *do.Schema {
	class := slices.Index(game.Classes(), f.Class)
	has := evolve.Own(s.Classes()[class])[f.Number.Index()].Type
	both := has.Union(old.Grown(has))
	if both == nil || both.Equal(has) {
		return s
	}

	var decls []decl.Class
	for _, c := range s.Classes() {
		decls = append(decls, declOf(c))
	}
	d := &decls[class].Fields[f.Number.Index()]
	d.Type = both
	d.Tightened = true

	next, err := evolve.NewSchema(decls, s.UberDOGs())
	if err != nil {
		return s
	}
	if fit, _ := evolve.Compare(next, game); fit == evolve.Incompatible { // as when the limits change the initial value
		return s
	}
	return evolve.WithStep(next, s.Step())
}
