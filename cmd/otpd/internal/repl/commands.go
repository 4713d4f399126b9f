package repl

import (
	"context"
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
	f, err := findField(o.class, fieldName)
	if err == nil && commandFor(f) != verb {
		err = fmt.Errorf("use %s for %s.%s", commandFor(f), o.class, f.Name)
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
	result, err := s.ask(ctx, o.id+"."+f.Name, value)
	switch {
	case err != nil:
	case verb == "call":
		s.result = result
		s.print(string(result))
	case verb == "set":
		s.mu.Lock()
		o.written[f.Name], err = json.Marshal(value)
		s.mu.Unlock()
	}
	return err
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
	if _, err := findClass(s.schema, m[1]); err != nil {
		return err
	}
	return s.await(ctx, func() error {
		all := slices.DeleteFunc(s.inView(m[1]), func(o *object) bool { return o.owned != owned })
		switch {
		case len(all) > 0 && owned:
			s.names[m[2]] = all[len(all)-1].id
		case len(all) > 0:
			s.names[m[2]] = all[rand.IntN(len(all))].id
		case owned:
			return fmt.Errorf("you own no %s", m[1])
		default:
			return fmt.Errorf("no %s is in view", m[1])
		}
		return nil
	})
}

// place parses PARENT ZONE...
func (s *session) place(args string) (parent string, zones []uint32, err error) {
	name, rest := cutWord(args)
	for word := range strings.FieldsSeq(rest) {
		z, err := strconv.ParseUint(word, 10, 32)
		if err != nil {
			return "", nil, fmt.Errorf("%q is not a zone number", word)
		}
		zones = append(zones, uint32(z))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	parent, err = s.idOf(name)
	return parent, zones, err
}

func (s *session) open(ctx context.Context, args string) error {
	parent, zones, err := s.place(args)
	if err != nil {
		return err
	}
	if len(zones) == 0 && !s.isAI {
		return errors.New("a player has to name the zones")
	}
	return s.interest(ctx, "AddInterest", map[string]any{"parent": parent, "zones": zones})
}

func (s *session) follow(ctx context.Context, args string) error {
	o, err := s.fetch(ctx, args)
	if err != nil {
		return err
	}
	return s.interest(ctx, "Follow", map[string]any{"do": o.id})
}

func (s *session) interest(ctx context.Context, method string, body map[string]any) error {
	body["handle"] = s.handles + 1
	_, err := s.ask(ctx, method, body)
	if err == nil {
		s.handles++
	}
	return err
}

func (s *session) closeInterest(ctx context.Context, _ string) error {
	if s.handles == 0 {
		return errors.New("no interest is open")
	}
	_, err := s.ask(ctx, "RemoveInterest", map[string]any{"handle": s.handles})
	if err == nil {
		s.handles--
	}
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
	to := fmt.Sprintf("%s/%d", parent, zones[0])
	if _, err = s.ask(ctx, "Move", map[string]any{"do": o.id, "location": to}); err == nil {
		s.mu.Lock()
		o.location = to
		s.mu.Unlock()
	}
	return err
}

func (s *session) list(_ context.Context, class string) error {
	if _, err := findClass(s.schema, class); err != nil && class != "" {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.inView(class)
	for _, o := range all {
		s.print(s.describe(o))
	}
	switch {
	case len(all) > 0:
	case s.handles > 0:
		s.print("nothing is in view")
	case s.isAI:
		s.print("nothing is in view: no interest is open. Try open #1, with the id of your world")
	default:
		s.print("nothing is in view: no interest is open. Log in, then use follow or open")
	}
	return nil
}

// describe returns an object's line in a list. Its caller holds mu.
func (s *session) describe(o *object) string {
	text := o.class.Name() + " " + o.id
	if o.location != "" {
		text += " at " + o.location
	}
	if name := s.nameOf(o); name != o.id && s.uberdogs[o.id] == nil {
		text += " as " + name
	}
	if o.owned {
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
	s.mu.Lock()
	defer s.mu.Unlock()
	if one {
		value, err := s.read(path)
		if err == nil {
			s.print(string(value))
		}
		return err
	}
	s.print(s.describe(o))
	for _, f := range o.class.Fields() {
		if value := o.value(f); value != nil {
			s.print(fmt.Sprintf("  %s %s", f.Name, value))
		}
	}
	return nil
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
	if !s.isAI {
		return s.await(ctx, check)
	}
	for end := time.Now().Add(s.timeout); ; {
		if _, err := s.fetch(ctx, name); err != nil {
			return err
		}
		s.mu.Lock()
		err := check()
		s.mu.Unlock()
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

func (s *session) setWatch(_ context.Context, what string) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch what {
	case "":
		s.watch = "*"
	case "off":
		s.watch = ""
	default:
		s.watch, err = s.idOf(what)
	}
	return err
}

func (s *session) classes(_ context.Context, name string) error {
	if name == "" {
		for _, c := range s.schema.Classes() {
			line := c.Name()
			for id, o := range s.uberdogs {
				if o.class == c {
					line += " (UberDOG " + id + ")"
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
