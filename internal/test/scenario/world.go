package scenario

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/receipt"
	"github.com/otpd/otpd/wire"
)

// World has the names that a scenario uses.
type World struct {
	Schema  *do.Schema
	Printer *wire.Printer
	Spread  []do.Partition // objects without a Place are in these, in turn; none: they are in partition 1

	ids     map[string]do.ID
	parts   map[string]do.Partition
	classes map[do.ID]*do.Class
	count   uint64
}

// NewWorld returns a world without names, which knows the classes of UberDOGs. Without a schema there are none.
func NewWorld(schema *do.Schema) *World {
	w := &World{
		Schema:  schema,
		Printer: &wire.Printer{Schema: schema, Names: make(map[do.ID]string)},
		ids:     make(map[string]do.ID),
		parts:   make(map[string]do.Partition),
		classes: make(map[do.ID]*do.Class),
	}
	if schema != nil {
		for _, b := range schema.UberDOGs() {
			w.Is(b.ID, schema.Class(b.Class))
		}
	}
	return w
}

// Place sets the partition of an object. Call it before the name is used.
func (w *World) Place(name string, p do.Partition) { w.parts[name] = p }

// ID returns the ID of a name. New names get increasing IDs. "none" is the zero ID, and #4670 is a well-known one.
func (w *World) ID(name string) do.ID {
	if id, ok := w.ids[name]; ok {
		return id
	}
	if strings.HasPrefix(name, "#") || name == "none" || name == "" {
		id, _ := do.ParseID(name)
		return id
	}
	w.count++
	p, ok := w.parts[name]
	switch {
	case ok:
	case len(w.Spread) > 0:
		p = w.Spread[w.count%uint64(len(w.Spread))]
	default:
		p = 1
	}
	id := do.NewID(p, int64(w.count), w.count)
	if name == "addition" { // the transaction of an operator's addition
		id = receipt.ID(name, id, 0)
	}
	w.ids[name] = id
	w.Printer.Names[id] = name
	return id
}

// prefixes are the prefixes of the names of processes and sessions. Digits follow.
var prefixes = []struct {
	name    string
	channel func(do.ID) do.Channel
}{
	{"ai", do.AI},
	{"client", do.Session},
	{"agent", func(id do.ID) do.Channel { return do.ControlOf(do.RoleClientAgent, id) }},
	{"state", func(id do.ID) do.Channel { return do.ControlOf(do.RoleStateServer, id) }},
	{"uberdog", do.UberDOG},
}

// Channel returns the channel of an AI (ai1), a session (client1), an agent (agent1), a State (state1), or else an object.
// "database", "director" and "stateservers" are the channels of these services, and "none" is the zero Channel. There are also
// "location street/20" and "children street".
func (w *World) Channel(name string) (do.Channel, error) {
	switch name {
	case "", "none":
		return do.Channel{}, nil
	case "database":
		return do.Control(do.RoleDatabase), nil
	case "director":
		return do.Control(do.RoleDirector), nil
	case "stateservers":
		return do.Control(do.RoleStateServer), nil
	}
	if kind, rest, ok := strings.Cut(name, " "); ok {
		switch kind {
		case "location":
			l, err := w.Location(rest)
			return do.At(l), err
		case "children":
			return do.Children(w.ID(rest)), nil
		}
		return do.Channel{}, fmt.Errorf("no channel %q", name)
	}
	for _, p := range prefixes {
		digits, ok := strings.CutPrefix(name, p.name)
		if _, err := strconv.Atoi(digits); ok && err == nil {
			return p.channel(w.ID(name)), nil
		}
	}
	return do.ObjectChannel(w.ID(name)), nil
}

// Location parses PARENT/ZONE with the name of the parent, or "none".
func (w *World) Location(s string) (do.Location, error) {
	if s == "" || s == "none" {
		return do.Location{}, nil
	}
	parent, zone, _ := strings.Cut(s, "/")
	z, err := strconv.ParseUint(zone, 10, 32)
	if err != nil {
		return do.Location{}, fmt.Errorf("location %q: %w", s, err)
	}
	return do.Location{Parent: w.ID(parent), Zone: do.Zone(z)}, nil
}

// Zones parses a list such as 20,21.
func (w *World) Zones(s string) (zones []do.Zone, err error) {
	for word := range strings.SplitSeq(s, ",") {
		z, err := strconv.ParseUint(word, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("zone %q: %w", word, err)
		}
		zones = append(zones, do.Zone(z))
	}
	return zones, nil
}

// IDs parses a list of names with commas.
func (w *World) IDs(s string) (ids []do.ID) {
	for name := range strings.SplitSeq(s, ",") {
		ids = append(ids, w.ID(name))
	}
	return ids
}

// Class returns the class with this name.
func (w *World) Class(name string) (*do.Class, error) {
	if c := w.Schema.Class(name); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("no class %q", name)
}

// Is sets the class of an object, so that its fields have names.
func (w *World) Is(id do.ID, c *do.Class) {
	w.classes[id] = c
	w.Printer.Learn(id, c.Number())
}

// ClassOf returns the class that was set by Is.
func (w *World) ClassOf(id do.ID) (*do.Class, error) {
	if c := w.classes[id]; c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("the scenario has not said which class %s has", w.Printer.Names[id])
}

// Fields parses the arguments that are fields of the class. The keys in except are skipped.
func (w *World) Fields(c *do.Class, cmd *Command, except ...string) (fields.Map, error) {
	var pairs []fields.Pair
	for _, a := range cmd.Args {
		if a.Key == "" || slices.Contains(except, a.Key) {
			continue
		}
		n, v, err := w.Value(c, a)
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, fields.Pair{Number: n, Value: v})
	}
	return fields.MapOf(pairs...), nil
}

// Value parses HP=15. HP:raw=0x0f sets any bytes, also invalid ones. Bag:patch=[OLD NEW] is the patch between two values.
func (w *World) Value(c *do.Class, a Arg) (fields.Number, []byte, error) {
	name, raw := strings.CutSuffix(a.Key, ":raw")
	name, patch := strings.CutSuffix(name, ":patch")
	n, err := w.Number(c, name)
	if err != nil {
		return 0, nil, err
	}
	if raw {
		v, err := hex.DecodeString(strings.TrimPrefix(a.Value, "0x"))
		return n, v, err
	}
	if patch {
		v, err := patchOf(c.Field(n).Type, a.Value)
		return n, v, err
	}
	v, err := encode(c.Field(n), a.Value)
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w", name, err)
	}
	return n, v, nil
}

// Number returns the number of a field, which is given by name or as level.index.
func (w *World) Number(c *do.Class, name string) (fields.Number, error) {
	if f := c.FieldByName(name); f != nil {
		return f.Number, nil
	}
	level, index, ok := strings.Cut(name, ".")
	l, err1 := strconv.Atoi(level)
	i, err2 := strconv.Atoi(index)
	if !ok || err1 != nil || err2 != nil {
		return 0, fmt.Errorf("no field %s.%s", c.Name(), name)
	}
	return fields.NewNumber(l, i)
}

// encode parses a value. A string of one word needs no quotes. The values of a molecular are in brackets.
func encode(f *do.Field, text string) ([]byte, error) {
	if f == nil {
		return nil, fmt.Errorf("nobody knows the type: write :raw")
	}
	if f.Kind == do.FieldMolecular {
		return encodeParts(f, text)
	}
	return encodeType(f.Type, text)
}

func encodeType(t *fields.Type, text string) ([]byte, error) {
	if t.Kind() == fields.KindString && !strings.HasPrefix(text, `"`) {
		text = strconv.Quote(text)
	}
	return t.ParseText(text)
}

func encodeParts(f *do.Field, text string) ([]byte, error) {
	c, err := parseCommand("parts " + strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"))
	if err != nil {
		return nil, err
	}
	if len(c.Args) != len(f.Parts) {
		return nil, fmt.Errorf("%d values for %d parts", len(c.Args), len(f.Parts))
	}
	v := fields.AppendArrayHeader(nil, len(f.Parts))
	for i, part := range f.Parts {
		one, err := encodeType(part.Type, c.Args[i].Value)
		if err != nil {
			return nil, err
		}
		v = append(v, one...)
	}
	return v, nil
}

// patchOf returns the patch between the two values in a text such as [[1 2] [1 3]].
func patchOf(t *fields.Type, text string) ([]byte, error) {
	pair, err := fields.ParseType("[2]" + t.Bare().String())
	if err != nil {
		return nil, err
	}
	both, err := pair.ParseText(text)
	if err != nil {
		return nil, err
	}
	n, _ := fields.Skip(both[1:]) // after the header of the pair
	if patch := t.Diff(both[1:1+n], both[1+n:]); patch != nil {
		return patch, nil
	}
	return nil, fmt.Errorf("%s: the values are too short or too different for a patch", text)
}
