package repl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
)

// idOf returns the id of a name that the script gave, of an id with or without quotes, of an UberDOG's class, or of a class of which
// one object is in view. Its caller holds mu.
func (s *session) idOf(name string) (string, error) {
	if id, ok := s.names[name]; ok {
		return id, nil
	}
	if id, err := do.ParseID(strings.Trim(name, `"`)); err == nil {
		return id.String(), nil
	}
	for id, o := range s.uberdogs {
		if o.class.Name() == name {
			return id, nil
		}
	}
	if s.schema.Class(name) == nil {
		return "", fmt.Errorf("%q is neither a name given by own or find, nor an id, nor a class", name)
	}
	all := s.inView(name)
	if len(all) != 1 {
		return "", fmt.Errorf("%d objects of class %s are in view: use find %[2]s as NAME, or an id from list", len(all), name)
	}
	return all[0].id, nil
}

// object returns an object in view, or an UberDOG. Its caller holds mu.
func (s *session) object(name string) (*object, error) {
	id, err := s.idOf(name)
	if err != nil {
		return nil, err
	}
	if o := cmp.Or(s.uberdogs[id], s.objects[id]); o != nil {
		return o, nil
	}
	return nil, fmt.Errorf("%s is not in view", name)
}

// fetch returns an object. An AI first asks for its present values, since it may read any object and hears only of broadcast fields.
func (s *session) fetch(ctx context.Context, name string) (*object, error) {
	s.mu.Lock()
	id, err := s.idOf(name)
	s.mu.Unlock()
	if err == nil && s.isAI && s.uberdogs[id] == nil {
		_, err = s.ask(ctx, "AddInterest", map[string]any{"handle": lookUp, "parent": id})
	}
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.object(id)
}

// read returns the value of OBJECT.FIELD, or of a member of it. Its caller holds mu.
func (s *session) read(path string) (json.RawMessage, error) {
	name, rest, _ := strings.Cut(path, ".")
	fieldName, members, _ := strings.Cut(rest, ".")
	o, err := s.object(name)
	if err != nil {
		return nil, err
	}
	f, err := findField(o.class, fieldName)
	if err != nil {
		return nil, err
	}
	if value := o.value(f); value != nil {
		return member(value, members)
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
