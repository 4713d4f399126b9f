package wire

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// jsonIDMost is how long the id of a request may be, since it is kept until the answer.
const jsonIDMost = 100

// Parse returns the frame of what a client has sent. If that has a mistake, it returns what to answer instead.
func (j *JSON) Parse(text []byte) (frame, answer []byte) {
	var m jsonMessage
	err := fields.ParseJSON(text, &m)
	if !utf8.Valid(text) { // the decoder has replaced such bytes, except in the id
		if err = errors.New("the message is not valid UTF-8"); !utf8.Valid(m.ID) {
			m.ID = nil
		}
	}
	if err == nil {
		err = j.expects(m.Method)
	}
	if err == nil && len(m.ID) > jsonIDMost {
		err = fmt.Errorf("an id of %d bytes: at most %d", len(m.ID), jsonIDMost)
	}
	if err == nil {
		if frame, err = j.parse(&m); err == nil {
			return frame, nil
		}
	}
	m.Message, m.Error = nil, &jsonError{CodeMalformed, err.Error()}
	return nil, m.append(nil)
}

func (j *JSON) parse(m *jsonMessage) ([]byte, error) {
	object, name, ok := strings.Cut(m.Method, ".")
	if !ok {
		return j.parseFrame(m)
	}
	ref, o, err := j.object(object)
	if err != nil {
		return nil, err
	}
	f := o.FieldByName(name)
	if f == nil {
		return nil, fmt.Errorf("%s has no field %q", o, name)
	}
	if f.OwnerAnswers() {
		return answerCall(m, f)
	}
	value, err := ParseFieldJSON(f, m.Message)
	if err != nil {
		return nil, err
	}
	if f.Kind == do.FieldCall {
		return AppendFrame(nil, &ClientCall{Call: j.ask(m, f.Reply), Ref: ref, Field: f.Number, Args: value}), nil
	}
	return AppendFrame(nil, j.set(&ClientSet{Context: j.ask(m, nil), Ref: ref, Fields: oneField(f.Number, value)})), nil
}

// answerCall returns the answer to a call that the client got as the owner of an object.
func answerCall(m *jsonMessage, f *do.Field) ([]byte, error) {
	var a ClientAnswer
	err := json.Unmarshal(m.ID, &a.Call)
	if m.Error != nil {
		a.Code, a.Text = cmp.Or(m.Error.Code, CodeHandler), m.Error.Text
	} else if err == nil {
		if a.Result, err = parseJSON(f.Reply, m.Message); err == nil {
			err = f.Reply.Check(a.Result)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("answer to %s: %w", f, err)
	}
	return AppendFrame(nil, &a), nil
}

// ask notes a request, and returns the number by which it is answered.
func (j *JSON) ask(m *jsonMessage, reply *fields.Type) uint32 {
	if j.asked == nil {
		j.asked = map[uint32]jsonRequest{}
	}
	j.last++
	j.asked[j.last] = jsonRequest{method: m.Method, id: m.ID, reply: reply}
	return j.last
}

// object finds what a client calls by an id, or by a class of which it knows one object, or which is that of an UberDOG.
func (j *JSON) object(name string) (Ref, *do.Class, error) {
	if j.Schema == nil {
		return 0, nil, CodeNotReady
	}
	id, err := do.ParseID(name)
	for _, b := range j.Schema.UberDOGs() {
		if b.Class == name || err == nil && b.ID == id {
			return UberDOGRef(b.ID.Number()), j.Schema.Class(b.Class), nil
		}
	}
	found := j.objects[id]
	if err != nil {
		for _, o := range j.objects {
			if c := j.class(o.class); c == nil || c.Name() != name {
				continue
			}
			if found != nil {
				return 0, nil, fmt.Errorf("there are several objects of class %s: name one by its id", name)
			}
			found = o
		}
	}
	if found == nil || j.class(found.class) == nil {
		return 0, nil, fmt.Errorf("you know no object %q", name)
	}
	return AliasRef(found.alias), j.class(found.class), nil
}

// parseFrame returns the frame that the method names.
func (j *JSON) parseFrame(m *jsonMessage) ([]byte, error) {
	at := slices.IndexFunc(frames, func(s spec[FrameType, Frame]) bool { return s.from == fromClient && s.name == "Client"+m.Method })
	if at < 0 {
		return nil, fmt.Errorf("no method %q: want OBJECT.FIELD, or a frame such as AddInterest", m.Method)
	}
	given, ok := m.Message.(map[string]any)
	if !ok && m.Message != nil {
		return nil, fmt.Errorf("%s: the message is no object", m.Method)
	}
	r := jsonReader{j: j, given: maps.Clone(given), out: fields.AppendUint([]byte{fixArray + 1}, uint64(frames[at].number))}
	frames[at].empty().code(&coder{mode: describing, sink: &r})
	if r.err == nil && len(r.given) > 0 {
		r.err = fmt.Errorf("no member %q: there are %s", slices.Min(slices.Collect(maps.Keys(r.given))), strings.Join(r.names, ", "))
	}
	var f Frame
	if r.err == nil {
		f, _, r.err = NextFrame(r.out)
	}
	if r.err == nil {
		f, r.err = j.complete(m, f, r.asks)
	}
	if r.err != nil {
		return nil, fmt.Errorf("%s: %w", m.Method, r.err)
	}
	return AppendFrame(nil, f), nil
}

// complete checks a frame that a client has written, notes it, and returns the one that the agent gets.
func (j *JSON) complete(m *jsonMessage, f Frame, asks bool) (Frame, error) {
	if f, ok := f.(*ClientMove); ok {
		alias, _ := f.Ref.Alias()
		switch id, _ := j.byAlias(alias); {
		case f.Location.Parent.IsZero():
			return nil, errors.New(`location is missing: want "parent/zone"`)
		case f.Location.Parent == id:
			return nil, errors.New("location: an object cannot be its own parent")
		}
	}
	if asks {
		j.ask(m, nil)
	}
	switch f := f.(type) {
	case *ClientHello:
		return j.greet(f), nil
	case *ClientReturn:
		return j.comeBack(f)
	case *ClientSet:
		return j.set(f), nil
	case *ClientMove:
		return j.move(f, false), nil
	case *ClientPing:
		j.pings = append(j.pings, m.ID)
	}
	return f, nil
}

// jsonReader is the sink that encodes the members of a frame from those of an object. What is left out is 0, false or empty.
type jsonReader struct {
	j     *JSON
	given map[string]any // and not yet read
	names []string       // that it may have
	asks  bool
	class *do.Class
	out   []byte
	err   error
}

func (r *jsonReader) nested(string, coded) { r.err = errors.New("not in JSON") } // no client sends one
func (r *jsonReader) closeList()           {}

func (r *jsonReader) openList(name string, element any) {
	r.member(name, reflect.New(reflect.SliceOf(reflect.TypeOf(element))).Elem().Interface())
}

func (r *jsonReader) member(name string, member any) {
	if r.err != nil {
		return
	}
	r.out[0]++
	if name == "context" {
		r.asks, r.out = true, fields.AppendUint(r.out, uint64(r.j.last+1))
		return
	}
	if _, ok := member.(Ref); ok {
		name = "do"
	}
	v := r.given[name]
	delete(r.given, name)
	r.names = append(r.names, name)
	if r.out, r.err = r.append(member, v); r.err != nil {
		r.err = fmt.Errorf("%s: %w", name, r.err)
	}
}

func (r *jsonReader) append(member, v any) ([]byte, error) {
	text, isText := v.(string)
	if !isText && v != nil {
		switch member.(type) {
		case Ref, do.ID:
			return nil, errors.New(`want a string with an id, such as "#1000"`)
		case do.Location:
			return nil, errors.New(`want a string "parent/zone", such as "#1000/7"`)
		}
	}
	switch member.(type) {
	case Ref:
		ref, class, err := r.j.object(text)
		r.class = class
		return fields.AppendInt(r.out, int64(ref)), err
	case do.ID:
		id, err := do.ParseID(cmp.Or(text, "none"))
		return appendID(r.out, id), err
	case do.Location:
		at, err := do.ParseLocation(cmp.Or(text, "none"))
		return appendLocation(r.out, at), err
	case fields.Map:
		return r.fields(v)
	case fields.Number, rawValue:
		return nil, errors.New("use the method OBJECT.FIELD")
	}
	value, err := parseJSON(plainType(member), v)
	return append(r.out, value...), err
}

func (r *jsonReader) fields(v any) ([]byte, error) {
	object, ok := v.(map[string]any)
	if !ok && v != nil {
		return nil, errors.New("no object")
	}
	var pairs []fields.Pair
	for name, v := range object {
		f := r.class.FieldByName(name)
		if f == nil {
			return nil, fmt.Errorf("%s has no field %q", r.class, name)
		}
		if f.Kind == do.FieldCall {
			return nil, fmt.Errorf("%s is a call: use the method OBJECT.%[1]s", name)
		}
		value, err := ParseFieldJSON(f, v)
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
	}
	return append(r.out, fields.MapOf(pairs...)...), nil
}

// plainJSON is how JSON clients have values: numbers and bools as such, and the rest as text. An int from 2^53 on is text, too, because
// JavaScript has no such number. Both forms are read.
var plainJSON = fields.JSON{Append: appendPlain, Parse: parsePlain, Strict: true}

// exact is below where a float64 has all ints.
const exact = 1 << 53

func appendPlain(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
	n, err := fields.Skip(b)
	if err != nil {
		return nil, nil, err
	}
	v, rest, kind := b[:n], b[n:], t.Kind()
	if kind == fields.KindDuration {
		t, kind = intJSON, fields.KindInt64 // nanoseconds
	}

	switch kind {
	case fields.KindString:
		s, _, _ := fields.ReadString(v)
		return appendMarshaled(dst, string(s)), rest, nil
	case fields.KindID:
		var id do.ID
		s, _, _ := fields.ReadBin(v)
		copy(id[:], s)
		return quoteFrom(append(dst, id.String()...), len(dst)), rest, nil
	}

	out = t.AppendText(dst, v)
	switch text := out[len(dst):]; {
	case kind == fields.KindBytes, kind == fields.KindTime, string(text) == "NaN":
		out = quoteFrom(out, len(dst))
	case string(text) == "+Inf":
		out = append(dst, `"Infinity"`...)
	case string(text) == "-Inf":
		out = append(dst, `"-Infinity"`...)
	case kind == fields.KindInt64, kind == fields.KindUint64:
		if f, _ := strconv.ParseFloat(string(text), 64); math.Abs(f) >= exact {
			out = quoteFrom(out, len(dst))
		}
	}
	return out, rest, nil
}

// quoteFrom puts the end of a text in quotes. That end needs no escapes.
func quoteFrom(text []byte, from int) []byte {
	return append(slices.Insert(text, from, '"'), '"')
}

func parsePlain(dst []byte, t *fields.Type, v any) ([]byte, error) {
	text, isText := v.(string)
	switch v.(type) {
	case []any, map[string]any, nil:
		return nil, fmt.Errorf("a value expected for %s", t)
	case json.Number, bool:
		text = fmt.Sprint(v)
	}
	switch t.Kind() {
	case fields.KindString:
		if !isText {
			return nil, fmt.Errorf("%s is no text", text)
		}
		return fields.AppendString(dst, text), nil
	case fields.KindID:
		id, err := do.ParseID(text)
		return fields.AppendBin(dst, id[:]), err
	case fields.KindDuration:
		t = intJSON // nanoseconds
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && strings.ContainsAny(text, ".eE") && f == math.Trunc(f) && math.Abs(f) < exact {
		text = strconv.FormatInt(int64(f), 10) // many languages write 15.0 for 15
	}
	encoded, err := t.ParseText(text)
	return append(dst, encoded...), errors.Unwrap(err)
}

var (
	textJSON = plainType("")
	intJSON  = plainType(int64(0))
)

// plainType returns the type of a member of a frame that is a number, a string, a bool, bytes, or a list of numbers.
func plainType(member any) *fields.Type {
	of := reflect.TypeOf(member)
	name := of.Kind().String()
	if of.Kind() == reflect.Slice {
		if name = "[]" + of.Elem().Kind().String(); name == "[]uint8" {
			name = "bytes"
		}
	}
	t, err := fields.ParseType(name)
	if err != nil {
		panic(err) // a member that JSON cannot have yet: a test finds it
	}
	return t
}

// AppendValueJSON appends an encoded value of t as JSON clients get it, or null if it is none.
func AppendValueJSON(dst []byte, t *fields.Type, value []byte) []byte {
	if t.Bare().Check(value) != nil {
		return append(dst, "null"...)
	}
	dst, _, _ = plainJSON.AppendValue(dst, t, value) // it was checked
	return dst
}

// AppendFieldJSON is AppendValueJSON for the value or argument of a field. That of a molecular is an object of its parts.
func AppendFieldJSON(dst []byte, f *do.Field, value []byte) []byte {
	if f.Kind != do.FieldMolecular {
		return AppendValueJSON(dst, f.Type, value)
	}
	if f.CheckForm(value) != nil {
		return append(dst, "null"...)
	}
	sep := byte('{')
	_ = f.Split(value, func(part *do.Field, v []byte) { // it was checked
		dst = append(strconv.AppendQuote(append(dst, sep), part.Name), ':')
		dst, sep = AppendValueJSON(dst, part.Type, v), ','
	})
	return append(dst, '}')
}

// ParseFieldJSON returns the encoding of a value that a client gives to a field, and checks its constraints. v is a result of
// fields.ParseJSON; nil is the zero value of the type.
func ParseFieldJSON(f *do.Field, v any) (value []byte, err error) {
	if f.Kind != do.FieldMolecular {
		value, err = parseJSON(f.Type, v)
	} else {
		parts, _ := v.(map[string]any)
		value = fields.AppendArrayHeader(nil, len(f.Parts))
		for _, p := range f.Parts {
			one, ok := parts[p.Name]
			if !ok {
				return nil, fmt.Errorf("%s: part %s is missing", f.Name, p.Name)
			}
			var encoded []byte
			if encoded, err = parseJSON(p.Type, one); err != nil {
				break
			}
			value = append(value, encoded...)
		}
	}
	if err == nil {
		err = f.Check(value)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name, err)
	}
	return value, nil
}

func parseJSON(t *fields.Type, v any) ([]byte, error) {
	if v == nil {
		return t.Zero(), nil
	}
	return plainJSON.ParseValue(nil, t, v)
}
