package do

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/messagekind"
)

// Message is a member of a class that AIs send to a stored object, wherever that is: in any process, in a sleeping
// zone, offline, or only a row. It is kept in the database until it is delivered, and takes effect exactly once.
//
//	type Hero struct {
//		do.Object
//		Gold int64 `do:"required,db"`
//		Pay  do.Message[int64]
//	}
//
//	func (h *HeroAI) OnPay(gold int64) { h.Gold += gold }
//
// A message exists if the transaction that sends it does, and it is removed in the transaction of its On method. Send
// it through the object, through a row that a query has returned, or through the result of ai.To.
//
// If the target is gone when the message is due, a method such as OnPayGone(gold int64, sender do.ID) gets it instead,
// and can send the goods back. A behaviour with OnPay needs that method, which may be empty, unless T is an empty
// struct. Such a message is removed if it has neither a target nor that method.
//
// T is any type that a field can have, except a [Map]. A tag is optional: it may have limits, secret, was= and
// operator=. Clients know nothing of messages, and they take no field numbers. See
// https://github.com/otpd/otpd/blob/main/docs/games/messages.md.
type Message[T any] struct{ messageHandle }

// Send sends the message with the rest of the running handler's transaction. It does not wait.
func (m *Message[T]) Send(arg T) error {
	_, err := m.SendAt(time.Time{}, arg)
	return err
}

// SendAt is Send for a message that is delivered at a time, or as soon as possible after it. It returns an id, with
// which ai.Cancel takes the message back. A handler that runs again gets another id.
//
// In Start and Restore, which run again and again, a time in the future fails the handler, unless that also stores
// something else. Use an [Alarm] there.
//
// A target gets its messages in the order of their times, also of those in the past. The zero time means now.
func (m *Message[T]) SendAt(at time.Time, arg T) (ID, error) {
	if err := m.checkAttached(); err != nil {
		return ID{}, err
	}

	kind := m.member.Kind
	if err := m.member.Limits.Check(m.member.Codec.Append(nil, unsafe.Pointer(&arg))); err != nil {
		return ID{}, m.in.Sender.NoteFailure(ID{}, fmt.Errorf("do: send %s to %s: %w", kind, m.in.ID, err))
	}

	id, err := m.in.Sender.SendMessage(m.in.ID, kind, arg, at)
	return id, m.in.Sender.NoteFailure(ID{}, err)
}

func (*Message[T]) argument() reflect.Type { return reflect.TypeFor[T]() }

// messageHandle is all that a Message or an Alarm contains: it says which member of which object it is.
type messageHandle struct {
	in     *instance
	member *tracking.Message
}

// checkAttached fails unless the member belongs to an object of an AI, or to a copy of one.
func (m *messageHandle) checkAttached() error {
	if m.in == nil {
		return fmt.Errorf("do: send a message: %w: it was not made by New", ErrDetached)
	}
	if m.in.Sender == nil {
		return fmt.Errorf("do: send %s: %w: only AIs send messages, through an object, a row that was read, "+
			"or ai.To", m.member.Kind, ErrDetached)
	}
	return nil
}

// messageArgOf returns the T of a Message[T], an empty struct for an Alarm, or nil for any other type.
func messageArgOf(rt reflect.Type) reflect.Type {
	// A struct that embeds a Message has its methods, too.
	if rt.Kind() != reflect.Struct || rt.PkgPath() != objectType.PkgPath() {
		return nil
	}
	if m, ok := reflect.New(rt).Interface().(interface{ argument() reflect.Type }); ok {
		return m.argument()
	}
	return nil
}

// message reads a member of a class that is a Message. base is the offset of the class in the plan's type.
func (w *walker) message(class *decl.Class, f reflect.StructField, base uintptr) error {
	if err := checkMember(f, true); err != nil {
		return err
	}
	if err := checkName(f.Name); err != nil {
		return err
	}
	tag, err := fields.ParseTag(f.Tag.Get("do"))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSchema, err)
	}
	if hasFieldWords(tag) {
		return fmt.Errorf(
			"%w: the tag of a message has only limits for its argument, secret, operator= and was=", ErrSchema)
	}

	m := &tracking.Message{Offset: base + f.Offset, Kind: &messagekind.Kind{
		Class: class.Name, ClassWas: class.Was, Name: f.Name, Was: tag.Was,
		Secret: tag.Secret, Alarm: f.Type == reflect.TypeFor[Alarm](), Arg: messageArgOf(f.Type),
	}}
	if fields.IsSorted(m.Kind.Arg) {
		return fmt.Errorf("%w: the argument of a message cannot be a do.Map: use %v",
			ErrSchema, fields.PlainType(m.Kind.Arg))
	}

	m.Limits, err = fields.TypeOf(m.Kind.Arg, tag)
	if err == nil {
		m.Codec, err = fields.CodecOf(m.Kind.Arg, m.Limits.Bare())
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSchema, err)
	}

	w.plan.Messages = append(w.plan.Messages, m)
	return grantMessage(class, m.Kind, m.Limits, tag)
}

// hasFieldWords reports whether a tag has words that make no sense on a message.
func hasFieldWords(t fields.Tag) bool {
	return t.Keywords != 0 || t.Words != 0 || t.HasDefault || t.Rate != 0 || t.Of != nil || t.ThenBy != nil ||
		t.Timeout != 0 || t.Save != 0 || t.Redefines || t.Idle || t.Timed || t.PerClass || t.RowOnly || t.Load
}

// checkMessageNames refuses a name that would stand for two members. A stored message has nothing else to tell them
// apart, so that includes earlier names.
func (p *plan) checkMessageNames() error {
	taken := make(map[string]bool)
	for _, m := range p.Messages {
		if p.class.byName[m.Kind.Name] != nil {
			return fmt.Errorf("do: class %s: message %s: %w: a field has that name, too", p.class, m.Kind, ErrSchema)
		}

		for _, name := range []string{m.Kind.Name, m.Kind.Was} {
			if name != "" && taken[name] {
				return fmt.Errorf("do: class %s: message %s: %w: %s is, or was, the name of another message",
					p.class, m.Kind, ErrSchema, name)
			}
			taken[name] = true
		}
	}
	return nil
}

// messageRowDecl declares the class of stored messages. Package messagerow says what its fields mean. Programs of
// several releases share it, so it may only grow at its end.
func messageRowDecl() decl.Class {
	class := decl.Class{Name: messagekind.RowClass}
	add := func(name string, rt reflect.Type, text string) {
		// All tags and types are below, and a test registers them.
		tag, _ := fields.ParseTag("required,db" + text)
		t, _ := fields.TypeOf(rt, tag)
		class.Fields = append(class.Fields, decl.Field{
			Name: name, Keywords: tag.Keywords, Type: t, Secret: tag.Secret, Indexes: decl.Indexes{ThenBy: tag.ThenBy},
		})
	}

	id, text, moment := reflect.TypeFor[ID](), reflect.TypeFor[string](), reflect.TypeFor[time.Time]()
	name := fmt.Sprintf(",maxlen=%d", maxName)
	args, long := fmt.Sprintf(",maxlen=%d", messagekind.MaxArgs), fmt.Sprintf(",maxlen=%d", messagekind.MaxText)
	add("Target", id, ",index,thenby=Next")
	add("TargetClass", text, ",index,thenby=Next"+name)
	add("Kind", text, name)
	add("Args", text, args)
	add("SecretArgs", text, ",secret"+args)
	add("Due", moment, "")
	add("Next", moment, ",index")
	add("State", text, ",index"+name)
	add("Tries", reflect.TypeFor[uint32](), "")
	add("Error", text, long)
	add("Sender", id, "")
	add("SenderHandler", text, long)
	add("SenderAccount", id, ",index")
	return class
}

// checkMessageRowName refuses a game's class with the name of the class of stored messages, if the game has messages.
func (r *Registry) checkMessageRowName(p *plan, hookMarks []string) error {
	named := r.types[messagekind.RowClass] != nil || p.types[messagekind.RowClass] != nil
	if named && (r.hasMessages || len(p.Messages) > 0 || len(hookMarks) > 0) {
		return fmt.Errorf("do: class %s: %w: otpd needs that name for messages: rename the class",
			messagekind.RowClass, ErrSchema)
	}
	return nil
}
