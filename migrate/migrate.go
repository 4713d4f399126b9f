package migrate

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/migration"
)

// Step converts the objects of one class. Once it has run in production, keep it as it is, and correct a mistake with another step.
type Step struct {
	// Number is 1 for a game's first step, and one more for each further one.
	Number int
	// Class is the present name of the class. The step also runs for its subclasses.
	Class string
	// Run converts one object. A step with only a Number does nothing: it replaces one whose class was removed.
	Run func(*Row) error
}

// Register adds a game's steps to its registry, in the order of their numbers. Call it once, after their classes were registered. The
// oldest steps can be left out once all databases have run them, but the last one must stay. Errors wrap do.ErrSchema.
func Register(r *do.Registry, steps ...Step) error {
	var all migration.Steps
	for _, s := range steps {
		step := migration.Step{Number: s.Number, Class: s.Class}
		if s.Class == regridClass && s.Run != nil {
			var asked Row
			if err := s.Run(&asked); err != nil {
				return fmt.Errorf("migrate: register step %d: %w: %w", s.Number, do.ErrSchema, err)
			}
			step = migration.Step{Number: s.Number, Regrid: asked.regrid}
		} else if s.Run != nil {
			step.Run = func(row *migration.StepRow) error { return s.Run(&Row{row: row}) }
		}
		all = append(all, step)
	}
	if err := all.Register(r); err != nil {
		return fmt.Errorf("migrate: register steps: %w: %w", do.ErrSchema, err)
	}
	return nil
}

// Row has the values of one object by the names of their fields: those of the old release, with the changes of earlier steps. A field that
// was renamed by was= can be called by either name. A name that passes from one field to another in the same migration, as in a swap, is
// an error: "new.Gold" names the field that is Gold in the present class. A Row is valid until Run returns.
type Row struct {
	row    *migration.StepRow
	regrid *migration.Regrid // see regridClass
}

// ID returns the object's id.
func (r *Row) ID() do.ID { return r.row.ID() }

// Class returns the present name of the object's class.
func (r *Row) Class() string { return r.row.Class() }

// Has reports whether the object has a value in a field.
func (r *Row) Has(field string) bool { return r.row.Has(field) }

// Get stores the value of a field, or its default, in the variable that v points to. The variable's type need not be the field's: members of
// structs are matched by name, numbers keep their value, and limits in tags are ignored. It is an error if a part of the value would be lost,
// or if neither the old nor the new class has the field.
func (r *Row) Get(field string, v any) error { return r.row.Get(field, v) }

// Set gives a field a value. As with Get, its type need not be the field's. The migration fails if Set does, or if after the last step the
// value does not fit the new class. A field that the new class lacks can pass a value to a later step.
func (r *Row) Set(field string, v any) error { return r.row.Set(field, v) }

// Delete resets a field to its default. The old value is set aside.
func (r *Row) Delete(field string) { r.row.Delete(field) }

// Remove deletes the object and its row for good: nothing is set aside, no OnDelete runs, and later steps skip it. If
// it is persistent, the next daemon deletes the persistent objects below it, as after a Delete. A step of their class
// can save them with SetLocation.
func (r *Row) Remove() { r.row.Remove() }

// Location returns the location of a persistent object, as earlier steps have left it. It is zero if the object has none yet.
func (r *Row) Location() do.Location { return r.row.Location() }

// SetLocation gives a persistent object its location. When a class becomes persistent, each of its rows needs one, unless the class belongs
// to accounts. The parent is well-known, or a stored object of a persistent class. With the zero Location, only ai.Activate loads the
// object. The migration fails if SetLocation does, or if there is no such parent.
func (r *Row) SetLocation(at do.Location) error { return r.row.SetLocation(at) }

// MarkGenerated says that a zone of a paged parent has its terrain already, so that OnZoneGenerate never runs for it. A step of any class
// may mark any zone, any number of times. The migration fails if MarkGenerated does, or if there is no such parent.
func (r *Row) MarkGenerated(at do.Location) error { return r.row.MarkGenerated(at) }
