package migration

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
)

// Step is migrate.Step.
type Step struct {
	Number int
	Class  string
	Run    func(*StepRow) error
	Regrid *Regrid // instead of Class and Run
}

// Steps are those of a game, with consecutive numbers.
type Steps []Step

// maxStep keeps the numbers within what a schema's text can have.
const maxStep = 1<<31 - 1

// Register checks the steps, and keeps them in the registry that has their classes.
func (steps Steps) Register(r *do.Registry) error {
	if evolve.Steps(r) != nil {
		return errors.New("the registry has steps already: pass all of them in one call")
	}
	if len(steps) == 0 {
		return nil
	}
	for i, s := range steps {
		switch {
		case s.Number < 1 || s.Number > maxStep:
			return fmt.Errorf("a step has the number %d: count them from 1", s.Number)
		case i > 0 && s.Number != steps[i-1].Number+1:
			return fmt.Errorf("step %d follows step %d: list them in order, without gaps", s.Number, steps[i-1].Number)
		case (s.Class == "") != (s.Run == nil):
			return fmt.Errorf("step %d needs both Class and Run", s.Number)
		case s.Class != "" && r.Schema().Class(s.Class) == nil:
			return fmt.Errorf("step %d: there is no class %q: use its present name, and register it before the steps", s.Number, s.Class)
		case s.Regrid != nil:
			if err := s.Regrid.check(); err != nil {
				return fmt.Errorf("step %d: %w", s.Number, err)
			}
			steps[i].Run = s.Regrid.run
		}
	}
	evolve.SetSteps(r, steps[len(steps)-1].Number, steps)
	return nil
}

// StepsOf returns the steps of a game.
func StepsOf(r *do.Registry) Steps {
	steps, _ := evolve.Steps(r).(Steps)
	return steps
}

// ErrSteps is wrapped by the refusal of a schema whose steps have not run, and cannot run here.
var ErrSteps = errors.New("only the game's own program can run its steps")

// PendingSteps says which steps of an offered schema have not run in a cluster, or returns "".
func PendingSteps(have, offered *do.Schema) string {
	if have == nil || offered.Step() <= have.Step() {
		return ""
	}
	return stepRange(have.Step(), offered.Step()) + " not run yet"
}

// LaterSteps returns a warning if a cluster has run steps that an offered schema does not know, or "".
func LaterSteps(have, offered *do.Schema) string {
	if have == nil || offered.Step() >= have.Step() {
		return ""
	}
	return stepRange(offered.Step(), have.Step()) + " converted the data for a later release. Steps are not undone, and do not run again for what this release stores"
}

// stepRange begins a sentence about the steps after one, up to another.
func stepRange(after, last int) string {
	if last == after+1 {
		return fmt.Sprintf("step %d has", last)
	}
	return fmt.Sprintf("steps %d to %d have", after+1, last)
}

// hook returns what runs the steps between two schemas, nil if there are none.
func (steps Steps) hook(have, offered *do.Schema) (*Hook, error) {
	pending := PendingSteps(have, offered)
	switch {
	case pending == "":
		return nil, nil
	case len(steps) == 0 || steps[len(steps)-1].Number != offered.Step():
		return nil, fmt.Errorf("%s, and %w: run the same command with that program, as in: mygame migrate up --replace", pending, ErrSteps)
	case steps[0].Number > have.Step()+1:
		return nil, fmt.Errorf("%s not run yet, and the game begins with step %d: first migrate with a release that has the earlier ones",
			stepRange(have.Step(), steps[0].Number-1), steps[0].Number)
	}
	r := &runner{steps: steps[have.Step()+1-steps[0].Number:]}
	return &Hook{Edit: r.edit, Sees: func(_, to *do.Class) bool {
		return slices.ContainsFunc(r.steps, func(s Step) bool { return s.isFor(to) })
	}}, nil
}

func (s *Step) isFor(class *do.Class) bool {
	if s.Regrid != nil {
		return class.Traits().Persistent || class.Marks().Has(fields.Grid)
	}
	return class.Name() == s.Class || slices.ContainsFunc(class.Ancestors(), func(c *do.Class) bool { return c.Name() == s.Class })
}

// runner runs the pending steps of one migration.
type runner struct {
	steps Steps
	types goTypes
}

func (r *runner) edit(row *Row) error {
	sr := &StepRow{row: row, types: &r.types}
	for i := range r.steps {
		if s := &r.steps[i]; s.isFor(row.To) {
			if err := sr.run(s); err != nil {
				return fmt.Errorf("step %d: %w", s.Number, err)
			}
		}
		if row.removed {
			return nil
		}
	}
	row.class.change.noteGrid(row)
	for _, v := range row.Values {
		if f := row.To.FieldByName(v.Name); v.Step != 0 && (f == nil || f.Kind != do.FieldState) && slices.Contains(sr.unread, v.Name) {
			return fmt.Errorf("step %d has set %s, but the class has no such field, and no later step gets or deletes it", v.Step, v.Name)
		}
	}
	return nil
}

// run runs one step. A panic is the game's, and must not end a daemon or leave a transaction open.
func (r *StepRow) run(s *Step) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	r.step = s.Number
	if err := s.Run(r); err != nil {
		return err
	}
	return r.failed
}

// StepRow is a Row with Go values: see migrate.Row.
type StepRow struct {
	row    *Row
	types  *goTypes
	step   int      // the number of the one that runs
	unread []string // fields that a step has set, and no later one has got
	failed error    // the first one of Set or of a name, which counts even if the step ignores it
}

// ID is migrate.Row.ID.
func (r *StepRow) ID() do.ID { return r.row.ID }

// Class is migrate.Row.Class.
func (r *StepRow) Class() string { return r.row.To.Name() }

// Has is migrate.Row.Has.
func (r *StepRow) Has(field string) bool {
	field, err := r.name(field)
	return err == nil && field != "" && r.row.index(field) >= 0
}

// Delete is migrate.Row.Delete.
func (r *StepRow) Delete(field string) {
	if field, err := r.name(field); err == nil {
		r.row.Delete(field)
	}
}

// presentPrefix marks a name as that of a field of the new class.
const presentPrefix = "new."

// name returns the name of a field for the Row. It refuses one that passes from one field to another in this migration: the step may be
// from a release before that, or after.
func (r *StepRow) name(field string) (string, error) {
	k := r.row.class
	if name, ok := strings.CutPrefix(field, presentPrefix); ok && k.To.FieldByName(name) != nil {
		return name, nil
	}
	if k.To.FieldByName(field) == nil {
		return field, nil
	}
	var other *Target
	if i := slices.IndexFunc(k.Sources, func(s *Source) bool { return s.Field != nil && s.Name == field && k.nameOf(s) != field }); i >= 0 {
		other = k.Sources[i].Target
	} else if i := slices.IndexFunc(k.Targets, func(t *Target) bool { return t.Source == nil && t.Field.Was[""] == field }); i >= 0 {
		other = k.Targets[i]
	} else {
		return field, nil
	}
	earlier := "For the earlier one, which is removed, first migrate with the release that brought the step"
	if other != nil {
		earlier = fmt.Sprintf("For the earlier one, write %q", presentPrefix+other.Field.Name)
	}
	err := fmt.Errorf("the name %s has passed from one field to another. For the field that has it now, write %q. %s", field, presentPrefix+field, earlier)
	r.failed = cmp.Or(r.failed, err)
	return "", err
}

// Get is migrate.Row.Get.
func (r *StepRow) Get(field string, v any) error {
	if err := r.get(field, reflect.ValueOf(v)); err != nil {
		return fmt.Errorf("get %s: %w", field, err)
	}
	return nil
}

func (r *StepRow) get(field string, p reflect.Value) error {
	if p.Kind() != reflect.Pointer || p.IsNil() {
		return errors.New("pass a pointer to a variable")
	}
	if n, ok := p.Interface().(*int); ok { // no field has that type, but Set takes it too
		var wide int64
		if err := r.get(field, reflect.ValueOf(&wide)); err != nil {
			return err
		}
		if int64(int(wide)) != wide {
			return fmt.Errorf("%d is no int", wide)
		}
		*n = int(wide)
		return nil
	}
	field, err := r.name(field)
	if err != nil {
		return err
	}
	t, err := r.types.of(p.Type().Elem())
	if err != nil {
		return err
	}
	v, ok := r.value(field)
	if !ok {
		return errors.New("neither the old class nor the new one has such a field")
	}
	if v.Step != r.step {
		r.unread = slices.DeleteFunc(r.unread, func(name string) bool { return name == v.Name })
	}
	data, loss := []byte(nil), lossUnreadable
	if v.Type.Bare().Check(v.Data) == nil {
		data, loss = t.from(r.row, v).convert(v.Data)
	}
	if loss != "" {
		return fmt.Errorf("its value, of the type %s, is no %v: %s", v.Type, p.Type().Elem(), loss)
	}
	p.Elem().SetZero() // the codec would reuse the memory of a map or slice that the step may still need
	_, err = t.codec.Decode(p.UnsafePointer(), data)
	return err
}

// value returns the value of a field, or else its default. The old release may lack a field that a release in between has added.
func (r *StepRow) value(field string) (Value, bool) {
	if v, ok := r.row.Get(field); ok && field != "" {
		return v, true
	}
	name := r.row.resolve(field)
	for _, s := range r.row.class.Sources {
		if name != "" && r.row.class.nameOf(s) == name {
			return Value{Name: name, Was: s.Name, Type: s.Type, Data: s.initial()}, true
		}
	}
	if f := r.row.To.FieldByName(name); f != nil && f.Kind == do.FieldState {
		return Value{Name: name, Type: f.Type, Data: f.Initial()}, true
	}
	return Value{}, false
}

// Set is migrate.Row.Set.
func (r *StepRow) Set(field string, v any) error {
	err := r.set(field, v)
	if err != nil {
		err = fmt.Errorf("set %s: %w", field, err)
		r.failed = cmp.Or(r.failed, err)
	}
	return err
}

func (r *StepRow) set(field string, v any) error {
	switch n := v.(type) {
	case nil:
		return errors.New("nil is no value: use Delete")
	case int: // as an untyped constant is
		v = int64(n)
	}
	field, err := r.name(field)
	if err != nil {
		return err
	}
	t, err := r.types.of(reflect.TypeOf(v))
	if err != nil {
		return err
	}
	p := reflect.New(reflect.TypeOf(v))
	p.Elem().Set(reflect.ValueOf(v))
	data := t.codec.Append(nil, p.UnsafePointer())
	if err := t.typ.Check(data); err != nil {
		return err
	}
	r.row.Set(field, t.typ, data)
	set := &r.row.Values[r.row.index(field)]
	set.Step, r.unread = r.step, append(r.unread, set.Name)
	return nil
}

// goTypes has the types of the steps' variables, so that a million rows do not compile them a million times.
type goTypes map[reflect.Type]*goType

type goType struct {
	typ        *fields.Type // without limits, so that a step can read a value in order to clamp it
	codec      *fields.Codec
	converters map[origin]*converter
}

// origin is where values come from.
type origin struct {
	class *Class
	field string
	typ   *fields.Type
}

func (all *goTypes) of(rt reflect.Type) (*goType, error) {
	if t := (*all)[rt]; t != nil {
		return t, nil
	}
	typ, err := fields.TypeOf(rt, fields.Tag{})
	if err != nil {
		return nil, err
	}
	t := &goType{typ: typ.Bare(), converters: map[origin]*converter{}}
	if t.codec, err = fields.CodecOf(rt, t.typ); err != nil {
		return nil, err
	}
	if *all == nil {
		*all = goTypes{}
	}
	(*all)[rt] = t
	return t, nil
}

// from returns the converter for a value. The Go type may be that of the new class, whose members have been renamed.
func (t *goType) from(row *Row, v Value) *converter {
	key := origin{row.class, v.Name, v.Type}
	if c := t.converters[key]; c != nil {
		return c
	}
	from, to := Column{Type: v.Type}, Column{Type: t.typ}
	for _, s := range row.class.Sources {
		if s.Name == v.Was && s.Type == v.Type {
			from.Was = s.Was
		}
	}
	if f := row.To.FieldByName(v.Name); f != nil {
		to.Was = f.Was
	}
	t.converters[key] = newConverter(from, to, false)
	return t.converters[key]
}
