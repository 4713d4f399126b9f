package do

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
)

// This file has what only a game's Go types must obey. A schema's text is free of these rules and of their words, so
// that stored schemas still parse, and a class that adds such a word keeps its fingerprint.

// goWords are the words in the tag of an Object that are in no schema.
type goWords struct {
	manualRow    bool
	noSubclasses bool
}

// cutGoWords takes them out of a tag.
func cutGoWords(tag string) (words goWords, rest string) {
	others := slices.DeleteFunc(strings.Split(tag, ","), func(word string) bool {
		switch strings.TrimSpace(word) {
		case "manualrow":
			words.manualRow = true
		case "nosubclasses":
			words.noSubclasses = true
		default:
			return false
		}
		return true
	})
	return words, strings.Join(others, ",")
}

// checkGoWords refuses such words on a field that has no use for them.
func checkGoWords(tag fields.Tag) error {
	if tag.PerClass && !tag.Keywords.Has(fields.Unique) {
		return fmt.Errorf("%w: perclass needs unique", ErrSchema)
	}
	if tag.RowOnly && tag.Keywords&kept != fields.DB {
		return fmt.Errorf("%w: rowonly needs db, without required or ram", ErrSchema)
	}
	if tag.Load && !tag.Keywords.Has(fields.Watch) {
		return fmt.Errorf("%w: load needs watch", ErrSchema)
	}
	return nil
}

// checkClass refuses a class whose stored fields would not do what their tags suggest.
func (p *plan) checkClass() error {
	class := p.class
	if class.traits.Persistent && p.ManualRow {
		return fmt.Errorf("do: class %s: %w: otpd inserts and removes persistent rows: leave out manualrow",
			class, ErrSchema)
	}
	if class.traits.Subclasses && p.NoSubclasses {
		return fmt.Errorf("do: class %s: %w: choose one of subclasses and nosubclasses", class, ErrSchema)
	}
	if err := p.CheckActive(); err != nil && class.traits.Persistent {
		return fmt.Errorf("do: class %s: %w: it is persistent, but %w", class, ErrSchema, err)
	}

	for i := range p.Members {
		m := &p.Members[i]
		if f := fieldOf(m); f.Keywords.Has(fields.Unique) && f.Class != class && !m.PerClass {
			return fmt.Errorf("do: class %s: %w: it inherits the unique field %s, but each class has its own table, "+
				"so a %[1]s could have the same value as a %[4]s. If that is fine, add perclass to the field's tag. "+
				"Otherwise keep the value in one class without subclasses", class, ErrSchema, f, f.Class)
		}
	}
	return nil
}

// checkAI refuses the behaviour of an AI that would run on wrong values, or for the wrong class.
func (p *plan) checkAI(b *bridge.Behaviour) error {
	name := p.Type.Name()
	if err := p.CheckActive(); err != nil && needsActiveObject(b) {
		return fmt.Errorf("do: behaviour %s: %w: it has handlers for active objects, but %w", name, ErrSchema, err)
	}

	meant, _ := strings.CutSuffix(name, bridge.Suffix(uint8(SideAI)))
	for _, l := range p.Layers[1:] {
		if l.GoType.Name() == meant && meant != p.class.name && onlyEmbeds(l.GoType) {
			return fmt.Errorf("do: behaviour %s: %w: its objects would be of class %s, because %s declares no field. "+
				"If %[4]s is a class, call Class(%[4]s{}) before Behave. Otherwise call the behaviour %[3]sAI",
				name, ErrSchema, p.class, meant)
		}
	}
	return nil
}

// onlyEmbeds reports whether a layer of a behaviour has no member besides the next layer.
func onlyEmbeds(layer reflect.Type) bool { return layer.NumField() == 1 }

// needsActiveObject reports whether a behaviour has other handlers than the methods of messages, which also run on
// rows.
func needsActiveObject(b *bridge.Behaviour) bool {
	hooks := []*handler{
		b.OnGenerate, b.OnDisable, b.OnDelete, b.OnBeforeLeave, b.OnRunHere, b.OnOwnerAway, b.OnOwnerBack,
	}
	all := slices.Concat(hooks, b.Zones[:], b.On, b.Clean, b.Validate)
	return len(b.Entries) > 0 || slices.ContainsFunc(all, func(h *handler) bool { return h != nil })
}
