package do

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/messagekind"
)

// This file has the rules of operator=, which docs/operations/actions.md explains.

// grantField adds the right in the tag of a field to its class.
func (w *walker) grantField(class *decl.Class, f *decl.Field, tag fields.Tag) error {
	if tag.Operator == "" {
		return nil
	}

	var why string
	switch {
	case tag.Secret:
		why = secretToOperators
	case f.Kind == FieldEvent, f.Kind == FieldMolecular, f.Keywords.Has(fields.Input):
		why = "operator= is for state fields, calls and messages"
	case f.Kind == FieldState:
		w.readable++
		if w.readable > messagekind.MaxSeenFields {
			why = fmt.Sprintf("at most %d state fields of a class can have operator=", messagekind.MaxSeenFields)
		}
	case tag.Operator == viewerLevel:
		why = viewersOnlyRead
	case f.Keywords.Has(fields.OwnRecv):
		why = "a player answers a call with ownrecv, so it cannot have operator="
	case f.Keywords.Any(clients) && decl.HasOperatorMember(f.Type):
		why = "a player could put any name into the member Operator: give operators a call of their own"
	}
	if why != "" {
		return fmt.Errorf("%w: %s", ErrSchema, why)
	}

	class.Rights = append(class.Rights, decl.Right{Member: f.Name, Level: tag.Operator})
	return nil
}

const (
	viewerLevel       = "viewer"
	viewersOnlyRead   = "viewers only read: give an action operator=moderator, or a higher level"
	secretToOperators = "no operator sees what is secret: choose one of secret and operator="
)

// grantMessage is grantField for a message whose argument has the type arg.
func grantMessage(class *decl.Class, kind *messagekind.Kind, arg *fields.Type, tag fields.Tag) error {
	if tag.Operator == "" {
		return nil
	}

	why := unfitForOperators(kind.Arg)
	switch {
	case tag.Secret:
		why = secretToOperators
	case kind.Alarm:
		why = "an alarm cannot have operator=: declare a message that sets it"
	case tag.Operator == viewerLevel:
		why = viewersOnlyRead
	}
	if why != "" {
		return fmt.Errorf("%w: %s", ErrSchema, why)
	}

	class.Rights = append(class.Rights, decl.Right{Member: kind.Name, Level: tag.Operator, Arg: arg})
	return nil
}

// unfitForOperators returns why a daemon must not write a message's argument of a Go type, or "". The daemon has no Go
// types, so it would show what the game keeps out of JSON, and it cannot record the renames of members.
func unfitForOperators(t reflect.Type) string {
	const hidden = "%s may hide a secret from operators by %s, so a message with it cannot have operator="

	pointer := reflect.PointerTo(t)
	switch {
	case t == reflect.TypeFor[ID](), t == reflect.TypeFor[time.Time]():
		return ""
	case pointer.Implements(reflect.TypeFor[json.Marshaler]()):
		return fmt.Sprintf(hidden, t, "MarshalJSON")
	case pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return fmt.Sprintf(hidden, t, "MarshalText")
	case t.Kind() == reflect.Array, t.Kind() == reflect.Slice, t.Kind() == reflect.Map:
		return unfitForOperators(t.Elem())
	case t.Kind() != reflect.Struct:
		return ""
	}

	for member := range t.Fields() {
		tag, err := fields.ParseTag(member.Tag.Get("do"))
		if err != nil || !member.IsExported() { // do:"-", since the type was checked
			continue
		}

		if member.Tag.Get("json") == "-" {
			return fmt.Sprintf(hidden, member.Name, `json:"-"`)
		}
		if _, reused := t.FieldByName(tag.Was); reused {
			return fmt.Sprintf("%s is a member, and was the name of %s: with operator=, give it a new name",
				tag.Was, member.Name)
		}
		if why := unfitForOperators(member.Type); why != "" {
			return why
		}
	}
	return ""
}

// validRights returns those of a class's rights that grant something. The others are no error: a field stays secret in
// a cluster once a release has declared it so, and a migration may remove one.
func (c *Class) validRights(declared []decl.Right) []decl.Right {
	return slices.DeleteFunc(slices.Clone(declared), func(r decl.Right) bool {
		f := c.byName[r.Member]
		if r.Arg != nil {
			return f != nil || checkName(r.Member) != nil
		}
		return f == nil || f.Class != c || f.Secret || f.retired() || (f.Kind != FieldState && f.Kind != FieldCall)
	})
}
