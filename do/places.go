package do

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
)

// addPlaceFields gives a persistent class PlaceField and ParentField.
func (c *Class) addPlaceFields() error {
	if !c.traits.Persistent {
		c.rowFields = c.fields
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
		field(decl.PlaceField, "otpd_place", "string", fields.DB|fields.Index),
		field(decl.ParentField, "otpd_parent", "bool", fields.DB))
	return nil
}

// addPlaceMark adds the class PlaceMark to a schema that needs it.
func (s *Schema) addPlaceMark() error {
	switch c := s.byName[decl.PlaceMark]; {
	case !s.traits.Persistent && s.traits.Paged == 0:
		return nil
	case c == nil:
		return s.addClasses([]decl.Class{{Name: decl.PlaceMark, Traits: decl.Traits{Persistent: true}}})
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

// matchZoneHook takes a method if it is one of bridge.ZoneHooks.
func (b *matcher) matchZoneHook(method reflect.Method) (ok bool, err error) {
	i := slices.Index(bridge.ZoneHooks[:], method.Name)
	switch {
	case i < 0:
		return false, nil
	case b.plan.class.traits.Paged == 0:
		return true, fmt.Errorf("%w: the zones of %s never sleep: give its do.Object a tag like `do:\"paged=30s\"`", ErrSchema, b.plan.class)
	case b.side != SideAI && b.side != SideAny:
		return true, fmt.Errorf("%w: only the AI hears of zones, and this is a %s behaviour", ErrSchema, b.side)
	}
	b.Zones[i], err = newHandler(method, reflect.TypeFor[Zone](), nil, false)
	return true, err
}
