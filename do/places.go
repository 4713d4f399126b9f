package do

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

// These two fields, for otpd's own packages, are in the row of a persistent object besides those of its class. Class.Field and Class.RowFields
// know them; no Go type, client or entry does.
const (
	// PlaceField is the column otpd_place: the object's location, as Location.String writes it.
	PlaceField = fields.MaxNumber - 1
	// ParentField is the column otpd_parent: true once a persistent object has been below this one. Only then are its children looked for.
	ParentField = fields.MaxNumber
)

// PlaceMark, for otpd's own packages, is the name of a class that otpd adds to a schema with persistent or paged classes. Its rows are never
// objects. They say which zones have been generated, and below which deleted objects there are still rows to remove.
const PlaceMark = "PlaceMark"

// RowFields, for otpd's own packages, is Fields, with PlaceField and ParentField if the class is persistent.
func (c *Class) RowFields() []*Field {
	if !c.traits.Persistent {
		return c.fields
	}
	return c.rowFields
}

// ComesWithZone, for otpd's own packages, reports whether the objects of the class are loaded, and deleted, with the place where they are. That
// is so if it is persistent, unless it has an AccountField and lacks the word onmap.
func (c *Class) ComesWithZone() bool {
	return c.traits.Persistent && (c.traits.OnMap || c.AccountField() == nil)
}

// AccountField, for otpd's own packages, returns the field that says which account an object belongs to: a db field
// Account that is a do.ID. It returns nil if the class has none.
func (c *Class) AccountField() *Field {
	f := c.byName["Account"]
	if f == nil || !f.Keywords.Has(fields.DB) || f.Type == nil || f.Type.Kind() != fields.KindID {
		return nil
	}
	return f
}

// addPlaceFields gives a persistent class PlaceField and ParentField.
func (c *Class) addPlaceFields() error {
	if !c.traits.Persistent {
		return nil
	}
	if len(c.linear) == fields.MaxLevels {
		return fmt.Errorf("%w: a persistent class is at most %d classes deep", ErrSchema, fields.MaxLevels-1)
	}
	field := func(n fields.Number, name, typ string, words fields.Keyword) *Field {
		t, _ := fields.ParseType(typ) // it is one of the two below
		return &Field{Number: n, Name: name, Class: c, Kind: FieldState, Keywords: words, Type: t, Slot: -1, initial: t.Zero()}
	}
	c.rowFields = append(slices.Clip(c.fields),
		field(PlaceField, "otpd_place", "string", fields.DB|fields.Index), field(ParentField, "otpd_parent", "bool", fields.DB))
	return nil
}

// addPlaceMark adds the class PlaceMark to a schema that needs it.
func (s *Schema) addPlaceMark() error {
	switch c := s.byName[PlaceMark]; {
	case !s.traits.Persistent && s.traits.Paged == 0:
		return nil
	case c == nil:
		return s.addClasses([]ClassDecl{{Name: PlaceMark, Traits: Traits{Persistent: true}}})
	case !c.traits.Persistent || len(c.fields) > 0:
		return fmt.Errorf("do: class %s: %w: otpd needs that name for persistent objects and paged zones: rename the class", c, ErrSchema)
	}
	return nil
}

// checkPeriod checks the time of a word, which is 0 if there is none.
func checkPeriod(word string, d time.Duration) error {
	if d != 0 && (d < time.Second || d > time.Hour) {
		return fmt.Errorf("%w: %s=%s: allowed is 1s to 1h", ErrSchema, word, d)
	}
	return nil
}

// zoneHooks are the methods by which the AI of a paged parent hears of its zones.
var zoneHooks = [...]string{"OnZoneGenerate", "OnZoneWake", "OnZoneSleep"}

// matchZoneHook takes a method if it is one of zoneHooks.
func (b *Behaviour) matchZoneHook(method reflect.Method) (ok bool, err error) {
	i := slices.Index(zoneHooks[:], method.Name)
	switch {
	case i < 0:
		return false, nil
	case b.plan.class.traits.Paged == 0:
		return true, fmt.Errorf("%w: the zones of %s never sleep: give its do.Object a tag like `do:\"paged=30s\"`", ErrSchema, b.plan.class)
	case b.side != SideAI && b.side != SideAny:
		return true, fmt.Errorf("%w: only the AI hears of zones, and this is a %s behaviour", ErrSchema, b.side)
	}
	b.zones[i], err = newHandler(method, reflect.TypeFor[Zone](), nil, false)
	return true, err
}

// ZoneHook calls OnZoneGenerate, OnZoneWake or OnZoneSleep by its name, if the behaviour has it.
func (b *Behaviour) ZoneHook(ctx context.Context, in *Instance, name string, zone Zone) (err error) {
	if h := b.zones[slices.Index(zoneHooks[:], name)]; h != nil {
		_, err = h.invoke(ctx, in, unsafe.Pointer(&zone))
	}
	return err
}
