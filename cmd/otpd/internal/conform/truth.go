package conform

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// interest is an interest that is open: some zones below a parent, or those around an object.
type interest struct {
	parent  do.ID
	zones   []do.Zone
	follows do.ID
	outer   int
}

// state is an object as the state server or the client has it.
type state struct {
	class  *do.Class
	at     do.Location
	owned  bool              // by the client
	open   bool              // the client gets its watched fields
	values map[string]string // canonical texts; a field without a value is missing
	stored fields.Map        // of the state server
}

// text returns the value of a field. One without a value counts as its default.
func (s *state) text(f *do.Field) string {
	if v, ok := s.values[f.Name]; ok {
		return v
	}
	return f.Type.Text(f.Initial())
}

// seenAs is text for an object of the state server and a field of the client's schema, whose type may be shorter.
func (s *state) seenAs(f *do.Field) string {
	if v, ok := s.stored.Get(f.Number); ok && s.class.Field(f.Number).Name == f.Name {
		if short, err := f.Reshape(s.class.Field(f.Number), v, nil); err == nil {
			return f.Type.Text(short)
		}
	}
	return s.text(f)
}

// marked returns the encoded value of the field with a keyword such as grid, or nil.
func (s *state) marked(k fields.Keyword) []byte {
	if s == nil || s.class.Marked(k) == nil {
		return nil
	}
	v, _ := s.stored.Get(s.class.Marked(k).Number)
	return v
}

// truth returns the objects in the state server's memory.
func (p *play) truth(ctx context.Context) (map[do.ID]*state, error) {
	objects, err := p.world.daemon.Truth(ctx)
	if err != nil {
		return nil, err
	}
	all := map[do.ID]*state{}
	for _, o := range objects {
		id, err1 := do.ParseID(o.ID)
		at, err2 := do.ParseLocation(o.Location)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		s := &state{
			class: p.world.registry.Schema().Class(o.Class), at: at, owned: o.Owner == p.world.logic.player().String(),
			values: map[string]string{}, stored: o.Fields,
		}
		for it := s.stored.Iter(); it.Next(); {
			f := s.class.Field(it.Number())
			s.values[f.Name] = f.Type.Text(it.Value())
		}
		all[id] = s
	}
	return all, nil
}

// view returns the objects that the client has.
func (p *play) view(ctx context.Context) (map[do.ID]*state, error) {
	text, err := p.command(ctx, message{"do": "view"})
	if err != nil {
		return nil, fmt.Errorf("view: %w", err)
	}
	var objects []struct {
		ID, Parent do.ID
		Class      string
		Zone       do.Zone
		Owned      bool
		Values     map[string]json.RawMessage
	}
	if err := json.Unmarshal(text, &objects); err != nil {
		return nil, fmt.Errorf("view: %w", err)
	}
	all := map[do.ID]*state{}
	for _, o := range objects {
		s := &state{class: p.driver.suite.schema.Class(o.Class), at: do.Location{Parent: o.Parent, Zone: o.Zone}, owned: o.Owned, values: map[string]string{}}
		if s.class == nil || all[o.ID] != nil {
			return nil, fmt.Errorf("view: %s is there twice, or its class %q is not in the client's schema", p.identify(o.ID).name, o.Class)
		}
		for _, f := range s.class.Stored() {
			if v, ok := o.Values[f.Name]; ok {
				s.values[f.Name] = canonical(f.Type, v)
			}
		}
		all[o.ID] = s
	}
	return all, nil
}

// covered returns the locations that the client's interests show. It shares no code with the client agent.
func (p *play) covered(truth map[do.ID]*state) map[do.Location]bool {
	covered := map[do.Location]bool{}
	cover := func(parent do.ID, zones []do.Zone) {
		for _, z := range zones {
			covered[do.Location{Parent: parent, Zone: z}] = true
		}
	}
	for _, in := range p.interests {
		cover(in.parent, in.zones)
		for s, level := truth[in.follows], 0; s != nil && !s.at.IsZero() && level <= in.outer; s, level = truth[s.at.Parent], level+1 {
			covered[s.at] = true
			if grid, err := fieldset.ParseGrid(truth[s.at.Parent].marked(fields.Grid)); err == nil {
				cover(s.at.Parent, grid.Around(nil, s.at.Zone))
			}
		}
	}
	for before := -1; before < len(covered); {
		before = len(covered)
		for id, s := range truth {
			if zones, err := fieldset.ParseZones(s.marked(fields.Auto)); err == nil && covered[s.at] {
				cover(id, zones)
			}
		}
	}
	return covered
}

// watched returns the objects that the watch lists of the client's objects name, with the keywords of those lists.
func watched(truth map[do.ID]*state) map[do.ID]fields.Words {
	all := map[do.ID]fields.Words{}
	for _, s := range truth {
		for _, f := range s.class.Stored() {
			if !s.owned || !f.Keywords.Has(fields.Watch) {
				continue
			}

			list, _ := s.stored.Get(f.Number)
			n, rest, _ := fields.ReadArrayHeader(list)
			for range n {
				var id []byte
				id, rest, _ = fields.ReadBin(rest)
				all[do.ID(id)] |= fieldset.Words(f)
			}
		}
	}
	return all
}

// compare returns the differences between the client's view and what it must see.
func (p *play) compare(ctx context.Context) error {
	view, err := p.view(ctx)
	if err != nil {
		return err
	}
	truth, err := p.truth(ctx)
	if err != nil {
		return err
	}
	var wrong []string
	covered, watched := p.covered(truth), watched(truth)
	for id, want := range truth {
		o, got := p.identify(id), view[id]
		seen := covered[want.at] || watched[id] != 0
		if hidden, _, _ := fields.ReadBool(want.marked(fields.Hidden)); hidden {
			seen = watched[id].Has(fields.SeeHidden)
		}
		if !p.playing || p.ended || o.class == nil || (!seen && !want.owned) {
			continue
		}

		want.open = watched[id].Has(fields.SeeWatched)
		delete(view, id)
		if got == nil {
			wrong = append(wrong, o.name+" is missing")
		} else if err := p.same(o.name, got, want); err != nil {
			wrong = append(wrong, err.Error())
		}
	}
	for id := range view {
		wrong = append(wrong, p.identify(id).name+" should not be in view")
	}
	if len(wrong) > 0 {
		slices.Sort(wrong)
		return fmt.Errorf("the client's view is not the truth:\n%s", strings.Join(wrong, "\n"))
	}
	return nil
}

// same compares an object of the client with the state server's. A field that the client may not see must have no value.
func (p *play) same(name string, got, want *state) error {
	errs := []error{
		differs(name+"'s class", got.class.Name(), want.class.Name()),
		differs(name+"'s location", p.place(got.at), p.place(want.at)),
		differs(name+".owned", strconv.FormatBool(got.owned), strconv.FormatBool(want.owned)),
	}
	for _, f := range got.class.Stored() {
		if f.Keywords.Has(fields.Input) {
			continue // the client has what it sent last
		}
		shown, public := want, f.Keywords.ShownTo(fields.Views)
		if f.Keywords.Has(fields.Watched) {
			public = want.open
		}
		if !public && (!want.owned || !f.Keywords.ShownTo(fields.Owns)) {
			shown = &state{}
		}
		errs = append(errs, differs(name+"."+f.Name, got.text(f), shown.seenAs(f)))
	}
	return errors.Join(errs...)
}

func (p *play) place(l do.Location) string {
	return fmt.Sprintf("%s/%d", p.identify(l.Parent).name, l.Zone)
}

// shows waits until the client has an object as the arguments describe it.
func (p *play) shows(ctx context.Context, args []string) error {
	return p.describes(ctx, args, func(ctx context.Context, id do.ID) (*state, error) {
		all, err := p.view(ctx)
		return all[id], err
	})
}

// describes waits until an object fits the words after its name: PARENT/ZONE, owned, and Field=VALUE.
func (p *play) describes(ctx context.Context, args []string, get func(context.Context, do.ID) (*state, error)) error {
	o, err := p.named(args[0])
	if err != nil {
		return err
	}
	return p.eventually(ctx, func(ctx context.Context) error {
		s, err := get(ctx, o.id)
		if err == nil && s == nil {
			err = fmt.Errorf("%s is missing", o.name)
		}
		for i := 1; i < len(args) && err == nil; i++ {
			err = p.fits(o, s, args[i])
		}
		return err
	})
}

func (p *play) fits(o object, s *state, word string) error {
	name, text, isField := strings.Cut(word, "=")
	switch {
	case word == "owned":
		return differs(o.name+".owned", strconv.FormatBool(s.owned), "true")
	case !isField:
		return differs(o.name+"'s location", p.place(s.at), word)
	}
	f, err := o.field(name)
	if err != nil {
		return err
	}
	f = cmp.Or(s.class.FieldByName(name), f) // the server's type may be longer
	want, err := value(text)
	if err != nil {
		return err
	}
	return differs(o.name+"."+name, s.text(f), canonical(f.Type, want))
}

// encode returns the encoding of a JSON value, whatever the declared limits of its type.
func encode(t *fields.Type, text json.RawMessage) ([]byte, error) {
	var v any
	if err := fields.ParseJSON(text, &v); err != nil {
		return nil, err
	}
	form := fields.JSON{Parse: encodeScalar, Strict: true}
	return form.ParseValue(nil, t.Bare(), v)
}

func encodeScalar(dst []byte, t *fields.Type, v any) ([]byte, error) {
	text := fmt.Sprint(v)
	switch t.Kind() {
	case fields.KindString:
		if _, ok := v.(string); !ok {
			return nil, fmt.Errorf("%s is not a string", text)
		}
		return fields.AppendString(dst, text), nil
	case fields.KindBytes:
		b, err := hex.DecodeString(strings.TrimPrefix(text, "0x"))
		return fields.AppendBin(dst, b), err
	case fields.KindID:
		id, err := do.ParseID(text)
		return fields.AppendBin(dst, id[:]), err
	case fields.KindDuration:
		n, err := strconv.ParseInt(text, 10, 64)
		return fields.AppendInt(dst, n), err
	case fields.KindTime:
		at, err := time.Parse(time.RFC3339Nano, text)
		if at.IsZero() {
			return fields.AppendInt(dst, 0), err
		}
		if !time.Unix(0, at.UnixNano()).Equal(at) {
			return nil, fmt.Errorf("%s: %w", text, fields.ErrRange)
		}
		return fields.AppendInt(dst, at.UnixNano()), nil
	case fields.KindFloat32:
		f, err := strconv.ParseFloat(text, 32)
		return fields.AppendFloat32(dst, float32(f)), err
	case fields.KindFloat64:
		f, err := strconv.ParseFloat(text, 64)
		if math.IsNaN(f) {
			f = math.Float64frombits(0x7ff8 << 48) // the usual quiet NaN: Go's own has another payload
		}
		return fields.AppendFloat64(dst, f), err
	}
	b, err := t.ParseText(text)
	return append(dst, b...), err
}

// canonical returns a text that is the same for all JSON forms of a value, and equal to Type.Text of its encoding.
func canonical(t *fields.Type, text json.RawMessage) string {
	b, err := encode(t, text)
	if err != nil {
		return fmt.Sprintf("%s (not a %s: %v)", text, t, err)
	}
	return t.Text(b)
}

// brief shortens a long value for a message.
func brief(text string) string {
	const most = 120
	if len(text) <= most {
		return text
	}
	return fmt.Sprintf("%s... (%d bytes)", strings.ToValidUTF8(text[:most], ""), len(text))
}
