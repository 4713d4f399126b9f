package migration

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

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
