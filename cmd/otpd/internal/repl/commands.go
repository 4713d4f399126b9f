package repl

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

type command struct {
	usage, help string
	run         func(s *session, ctx context.Context, args string) error
}

var (
	errUsage = errors.New("wrong arguments")
	errQuit  = errors.New("quit")
)

func commands() map[string]command {
	write := func(verb string) func(*session, context.Context, string) error {
		return func(s *session, ctx context.Context, args string) error { return s.write(ctx, verb, args) }
	}
	name := func(owned bool) func(*session, context.Context, string) error {
		return func(s *session, ctx context.Context, args string) error { return s.name(ctx, owned, args) }
	}
	return map[string]command{
		"call":    {"OBJECT.FIELD [VALUE]", "make a call, such as the game's login, and print its result", write("call")},
		"set":     {"OBJECT.FIELD VALUE", "set a field", write("set")},
		"send":    {"OBJECT.FIELD [VALUE]", "send an event", write("send")},
		"input":   {"OBJECT.FIELD VALUE DURATION", "hold an input for a while, at its rate", (*session).input},
		"own":     {"CLASS as NAME", "wait until you own an object of the class, and name it", name(true)},
		"find":    {"CLASS as NAME", "wait until others' objects of the class are in view, and name a random one", name(false)},
		"open":    {"PARENT [ZONE...]", "open an interest; an AI that names no zone opens all that have objects", (*session).open},
		"follow":  {"OBJECT", "open an interest that follows an object that you own", (*session).follow},
		"close":   {"", "close the newest interest", (*session).closeInterest},
		"move":    {"OBJECT PARENT ZONE", "move an object", (*session).move},
		"list":    {"[CLASS]", "list the objects in view", (*session).list},
		"get":     {"OBJECT[.FIELD]", "print an object or a field", (*session).get},
		"expect":  {"OBJECT.FIELD VALUE", "wait until a field has a value", (*session).expect},
		"watch":   {"[OBJECT|off]", "print changes and events as they happen", (*session).setWatch},
		"classes": {"[CLASS]", "list the classes, or the fields of one", (*session).classes},
		"sleep":   {"DURATION", "wait", (*session).pause},
		"timeout": {"DURATION", "how long the following commands wait at most; 10s by default", (*session).setTimeout},
		"help":    {"", "list the commands", (*session).help},
		"quit":    {"", "end the session", func(*session, context.Context, string) error { return errQuit }},
	}
}

func (s *session) help(context.Context, string) error {
	all := commands()
	for _, verb := range slices.Sorted(maps.Keys(all)) {
		s.print(fmt.Sprintf("%-34s %s", verb+" "+all[verb].usage, all[verb].help))
	}
	s.print("OBJECT is a name, an id, or a class with one object in view. Values are JSON. Tab completes.")
	return nil
}

// target returns the object and the field of OBJECT.FIELD for a command.
func (s *session) target(ctx context.Context, verb, path string) (*object, *do.Field, error) {
	name, fieldName, ok := strings.Cut(path, ".")
	if !ok {
		return nil, nil, errUsage
	}
	o, err := s.fetch(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	f, err := findField(o.Class, fieldName)
	if err == nil && commandFor(f) != verb {
		err = fmt.Errorf("use %s for %s.%s", commandFor(f), o.Class, f.Name)
	}
	return o, f, err
}

func parseValue(text string) (value any, err error) {
	if err := fields.ParseJSON([]byte(text), &value); err != nil {
		return nil, fmt.Errorf(`%w; text needs straight double quotes, as in "hello"`, err)
	}
	return value, nil
}

func (s *session) write(ctx context.Context, verb, args string) error {
	path, text := cutWord(args)
	o, f, err := s.target(ctx, verb, path)
	if err != nil {
		return err
	}
	if text == "" && verb == "set" {
		return errUsage
	}
	var value any
	if text != "" {
		if value, err = parseValue(text); err != nil {
			return err
		}
	}
	encoded, err := wire.ParseFieldJSON(f, value)
	if err != nil {
		return &refusal{wire.CodeMalformed, err.Error()}
	}

	set := fields.MapOf(fields.Pair{Number: f.Number, Value: encoded})
	change := api.ReplChange{Verb: "set", Object: o.ID, Fields: hex.EncodeToString(set)}
	if verb == "call" {
		change.Verb = "call"
	}
	result, err := s.askAudited(ctx, change, func(r request) { s.peer.write(r, o, f, encoded) })
	if err != nil || verb != "call" {
		return err
	}

	s.result = wire.AppendValueJSON(nil, f.Reply, result)
	s.print(string(s.result))
	return nil
}

var naming = regexp.MustCompile(`^(\S+)\s+as\s+([A-Za-z_]\w*)$`)

func (s *session) name(ctx context.Context, owned bool, args string) error {
	m := naming.FindStringSubmatch(args)
	if m == nil {
		return errUsage
	}
	if m[2] == "n" || m[2] == "result" {
		return fmt.Errorf("$%s has a meaning of its own: choose another name", m[2])
	}
	class, err := findClass(s.schema, m[1])
	if err != nil {
		return err
	}
	return s.await(ctx, func() error {
		all := slices.DeleteFunc(s.inView(class), func(o *object) bool { return o.known.owned != owned })
		switch {
		case len(all) > 0 && owned:
			s.names[m[2]] = all[len(all)-1].ID
		case len(all) > 0:
			s.names[m[2]] = all[rand.IntN(len(all))].ID
		case owned:
			return fmt.Errorf("you own no %s", m[1])
		default:
			return fmt.Errorf("no %s is in view", m[1])
		}
		return nil
	})
}

// place parses PARENT ZONE...
func (s *session) place(args string) (parent do.ID, zones []do.Zone, err error) {
	name, rest := cutWord(args)
	for word := range strings.FieldsSeq(rest) {
		z, err := strconv.ParseUint(word, 10, 32)
		if err != nil {
			return do.ID{}, nil, fmt.Errorf("%q is not a zone number", word)
		}
		zones = append(zones, do.Zone(z))
	}
	s.peer.run(func() { parent, err = s.idOf(name) })
	return parent, zones, err
}

func (s *session) open(ctx context.Context, args string) error {
	parent, zones, err := s.place(args)
	if err != nil {
		return err
	}
	if len(zones) == 0 && !s.isAI() {
		return errors.New("a player has to name the zones")
	}

	_, err = s.ask(ctx, func(r request) { s.peer.open(r, parent, zones) })
	return err
}

func (s *session) follow(ctx context.Context, args string) error {
	o, err := s.fetch(ctx, args)
	if err != nil {
		return err
	}
	p, isPlayer := s.peer.(*player)
	if !isPlayer {
		return errOnlyPlayers
	}

	_, err = s.ask(ctx, func(r request) { p.follow(r, o) })
	return err
}

func (s *session) closeInterest(ctx context.Context, _ string) error {
	_, err := s.ask(ctx, func(r request) {
		switch p, isPlayer := s.peer.(*player); {
		case !s.peer.hasInterest():
			r.finish(errors.New("no interest is open"))
		case !isPlayer:
			r.finish(errOnlyPlayers)
		default:
			p.closeInterest(r)
		}
	})
	return err
}

func (s *session) move(ctx context.Context, args string) error {
	name, rest := cutWord(args)
	if len(strings.Fields(rest)) != 2 {
		return errUsage
	}
	o, err := s.fetch(ctx, name)
	if err != nil {
		return err
	}
	parent, zones, err := s.place(rest)
	if err != nil {
		return err
	}
	if parent.IsZero() || parent == o.ID {
		return &refusal{wire.CodeMalformed, "the parent has to be another object"}
	}

	to := do.Location{Parent: parent, Zone: zones[0]}
	change := api.ReplChange{Verb: "move", Object: o.ID, Location: to.String()}
	_, err = s.askAudited(ctx, change, func(r request) { s.peer.move(r, o, to) })
	return err
}

func (s *session) list(_ context.Context, name string) error {
	class, err := findClass(s.schema, name)
	if err != nil && name != "" {
		return err
	}

	s.peer.run(func() {
		all := s.inView(class)
		for _, o := range all {
			s.print(s.describe(o))
		}
		switch {
		case len(all) > 0:
		case s.peer.hasInterest():
			s.print("nothing is in view")
		case s.isAI():
			s.print("nothing is in view: no interest is open. Try open #1, with the id of your world")
		default:
			s.print("nothing is in view: no interest is open. Log in, then use follow or open")
		}
	})
	return nil
}

// describe returns an object's line in a list. It uses the view.
func (s *session) describe(o *object) string {
	text := o.Class.Name() + " " + o.ID.String()
	if !o.At.IsZero() {
		text += " at " + o.At.String()
	}
	if name := s.nameOf(o); name != o.ID.String() && !o.UberDOG {
		text += " as " + name
	}
	if o.known.owned {
		text += " (yours)"
	}
	return text
}

func (s *session) get(ctx context.Context, path string) error {
	name, _, one := strings.Cut(path, ".")
	o, err := s.fetch(ctx, name)
	if err != nil {
		return err
	}

	return s.withView(func() error {
		if one {
			value, err := s.read(path)
			if err == nil {
				s.print(string(value))
			}
			return err
		}

		s.print(s.describe(o))
		for _, f := range o.Class.Stored() {
			if value := o.value(f); value != nil {
				s.print(fmt.Sprintf("  %s %s", f.Name, wire.AppendFieldJSON(nil, f, value)))
			}
		}
		return nil
	})
}

// refetchEvery is how often an AI asks for a value that it expects.
const refetchEvery = 50 * time.Millisecond

func (s *session) expect(ctx context.Context, args string) error {
	path, text := cutWord(args)
	name, _, ok := strings.Cut(path, ".")
	if text == "" || !ok {
		return errUsage
	}
	want, err := parseValue(text)
	if err != nil {
		return err
	}
	check := func() error {
		value, err := s.read(path)
		if have, _ := parseValue(string(value)); err == nil && !reflect.DeepEqual(exact(have), exact(want)) {
			err = fmt.Errorf("%s is %.200s, not %s", path, value, text)
		}
		return err
	}
	if !s.isAI() {
		return s.await(ctx, check)
	}
	for end := time.Now().Add(s.timeout); ; {
		if _, err := s.fetch(ctx, name); err != nil {
			return err
		}
		err := s.withView(check)
		if err == nil || time.Now().After(end) {
			return err
		}
		if err := s.sleep(ctx, refetchEvery); err != nil {
			return err
		}
	}
}

// exact gives the numbers of a JSON value one spelling, so that 5.0 equals 5.
func exact(value any) any {
	switch v := value.(type) {
	case json.Number:
		if f, _, err := big.ParseFloat(v.String(), 10, 128, big.ToNearestEven); err == nil {
			return json.Number(f.Text('p', 0))
		}
	case []any:
		list := make([]any, len(v))
		for i := range v {
			list[i] = exact(v[i])
		}
		return list
	case map[string]any:
		object := make(map[string]any, len(v))
		for name := range v {
			object[name] = exact(v[name])
		}
		return object
	}
	return value
}

func (s *session) setWatch(_ context.Context, what string) error {
	return s.withView(func() (err error) {
		s.watchAll = what == ""
		s.watched = do.ID{}
		if what != "" && what != "off" {
			s.watched, err = s.idOf(what)
		}
		return err
	})
}

func (s *session) classes(_ context.Context, name string) error {
	if name == "" {
		for _, c := range s.schema.Classes() {
			line := c.Name()
			for _, u := range s.schema.UberDOGs() {
				if u.Class == c.Name() {
					line += " (UberDOG " + u.ID.String() + ")"
				}
			}
			s.print(line)
		}
		return nil
	}
	c, err := findClass(s.schema, name)
	for i := 0; err == nil && i < len(c.Fields()); i++ {
		s.print(describeField(c.Fields()[i]))
	}
	return err
}

func (s *session) pause(ctx context.Context, args string) error {
	d, err := parseDuration(args)
	if err != nil {
		return err
	}
	return s.sleep(ctx, d)
}

func (s *session) setTimeout(_ context.Context, args string) error {
	d, err := parseDuration(args)
	if err == nil {
		s.timeout = d
	}
	return err
}

// idOf returns the id of a name that the script gave, of an id with or without quotes, of an UberDOG's class, or of a class of which
// one object is in view. It uses the view.
func (s *session) idOf(name string) (do.ID, error) {
	if id, ok := s.names[name]; ok {
		return id, nil
	}
	for _, prefix := range []string{"", "#"} { // 7 is #7, as in the other commands of otpd
		if id, err := do.ParseID(prefix + strings.Trim(name, `"`)); err == nil {
			return id, nil
		}
	}
	for id, o := range s.uberdogs {
		if o.Class.Name() == name {
			return id, nil
		}
	}

	class := s.schema.Class(name)
	if class == nil {
		return do.ID{}, fmt.Errorf("%q is neither a name given by own or find, nor an id, nor a class", name)
	}
	all := s.inView(class)
	if len(all) != 1 {
		const advice = "use find %[2]s as NAME, or an id from list"
		return do.ID{}, fmt.Errorf("%d objects of class %s are in view: "+advice, len(all), name)
	}
	return all[0].ID, nil
}

// object returns an object in view, or an UberDOG. It uses the view.
func (s *session) object(name string) (*object, error) {
	id, err := s.idOf(name)
	if err != nil {
		return nil, err
	}
	if o := s.find(id); o != nil {
		return o, nil
	}
	return nil, fmt.Errorf("%s is not in view", name)
}

// fetch returns an object. An AI first asks for its present values, since it may read any object and hears only of broadcast fields.
func (s *session) fetch(ctx context.Context, name string) (o *object, err error) {
	var id do.ID
	s.peer.run(func() {
		id, err = s.idOf(name)
		o = s.find(id)
	})
	if err != nil {
		return nil, err
	}

	if p, isAI := s.peer.(*process); isAI && (o == nil || !o.UberDOG) {
		if _, err := s.ask(ctx, func(r request) { p.lookUp(r, id) }); err != nil {
			return nil, err
		}
		p.run(func() { o = s.find(id) })
	}
	if o == nil {
		return nil, fmt.Errorf("%s is not in view", id)
	}
	return o, nil
}

// read returns the value of OBJECT.FIELD, or of a member of it. It uses the view.
func (s *session) read(path string) (json.RawMessage, error) {
	name, rest, _ := strings.Cut(path, ".")
	fieldName, members, _ := strings.Cut(rest, ".")
	o, err := s.object(name)
	if err != nil {
		return nil, err
	}
	f, err := findField(o.Class, fieldName)
	if err != nil {
		return nil, err
	}
	if value := o.value(f); value != nil {
		return member(wire.AppendFieldJSON(nil, f, value), members)
	}
	return nil, fmt.Errorf("%s.%s: %w", name, f.Name, errUnset)
}

var errUnset = errors.New("it has not been set, or this session may not see it")

// member follows a path such as Items.0.Name into a value.
func member(value json.RawMessage, path string) (json.RawMessage, error) {
	if value == nil {
		return nil, errors.New("there is no value yet")
	}
	for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '.' }) {
		var object map[string]json.RawMessage
		var list []json.RawMessage
		if json.Unmarshal(value, &object) == nil && object[name] != nil {
			value = object[name]
		} else if i, err := strconv.Atoi(name); err == nil && json.Unmarshal(value, &list) == nil && i >= 0 && i < len(list) {
			value = list[i]
		} else {
			return nil, fmt.Errorf("no member %q in %.80s", name, value)
		}
	}
	return value, nil
}

func classNames(s *do.Schema) (names []string) {
	for _, c := range s.Classes() {
		names = append(names, c.Name())
	}
	return names
}

func findClass(s *do.Schema, name string) (*do.Class, error) {
	if c := s.Class(name); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("there is no class %q: the game has %s", name, strings.Join(classNames(s), ", "))
}

func findField(c *do.Class, name string) (*do.Field, error) {
	if f := c.FieldByName(name); f != nil {
		return f, nil
	}
	return nil, fmt.Errorf("%s has no field %q: it has %s", c, name, strings.Join(fieldNames(c, ""), ", "))
}

// fieldNames lists the fields that a command applies to, or all if it is not one for fields of one kind.
func fieldNames(c *do.Class, command string) (names []string) {
	for _, f := range c.Fields() {
		if !slices.Contains([]string{"set", "send", "call", "input"}, command) || commandFor(f) == command {
			names = append(names, f.Name)
		}
	}
	return names
}

// commandFor returns the command that writes a field.
func commandFor(f *do.Field) string {
	switch {
	case f.Kind == do.FieldCall:
		return "call"
	case f.Kind == do.FieldEvent:
		return "send"
	case f.Keywords.Has(fields.Input):
		return "input"
	}
	return "set"
}

func describeField(f *do.Field) string {
	value := f.Type
	if f.Keywords.Has(fields.Input) {
		value = value.Members()[1].Type.Elem() // the command takes one input, and numbers them itself
	}
	text := fmt.Sprintf("%-5s %s %s", commandFor(f), f.Name, describeType(value))
	if f.Reply != nil {
		text += " -> " + describeType(f.Reply)
	}
	switch {
	case f.OwnerAnswers() || !f.Settable():
		return text
	case f.Keywords.SettableBy(fields.Views):
		return text + " (clients: all)"
	}
	return text + " (clients: owner)"
}

// describeType shows a type in the shape of its JSON values, with the names of /schema.json.
func describeType(t *fields.Type) string {
	if t == nil {
		return "[...]"
	}
	switch t.Kind() {
	case fields.KindStruct:
		var members []string
		for _, m := range t.Members() {
			members = append(members, fmt.Sprintf("%q:%s", m.Name, describeType(m.Type)))
		}
		return "{" + strings.Join(members, ",") + "}"
	case fields.KindMap:
		return "{string:" + describeType(t.Elem()) + "}"
	case fields.KindSlice, fields.KindArray:
		return "[" + describeType(t.Elem()) + "]"
	case fields.KindPacked:
		return "float"
	case fields.KindInt64, fields.KindUint64:
		_, hi := t.Range()
		if most, err := strconv.ParseFloat(hi, 64); err != nil || most >= 1<<53 {
			return "bigint"
		}
		return "int"
	case fields.KindInt8, fields.KindInt16, fields.KindInt32, fields.KindUint8, fields.KindUint16, fields.KindUint32:
		return "int"
	}
	return t.Kind().String()
}
