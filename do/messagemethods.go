package do

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/messagekind"
)

// matchMessage takes a method if it is the On method of a message.
func (b *matcher) matchMessage(method reflect.Method, name string) (ok bool, err error) {
	kind := b.messageNamed(name)
	if kind == nil {
		return false, nil
	}

	m, err := b.messageMethod(method, kind, false)
	b.MessageSet.Methods = append(b.MessageSet.Methods, m)
	return true, err
}

// matchGone takes a method if it is the one for a message whose target is gone.
func (b *matcher) matchGone(method reflect.Method, name string) (ok bool, err error) {
	name, ok = strings.CutSuffix(name, messagekind.GoneSuffix)
	kind := b.messageNamed(name)
	if !ok || kind == nil {
		return false, nil
	}

	m, err := b.messageMethod(method, kind, true)
	b.MessageSet.Gone = append(b.MessageSet.Gone, m)
	return true, err
}

// checkGoneMethods refuses a type that takes a message with an argument, and does not say what becomes of that argument
// if the target is gone.
func (b *matcher) checkGoneMethods() error {
	var missing []string
	for _, m := range b.MessageSet.Methods {
		isOfKind := func(gone messagekind.Method) bool { return gone.Kind == m.Kind }
		if m.HasArgument() && !slices.ContainsFunc(b.MessageSet.Gone, isOfKind) {
			missing = append(missing, fmt.Sprintf("On%s%s(_ %s, sender do.ID)", m.Name, messagekind.GoneSuffix, m.Arg))
		}
	}
	if len(missing) == 0 {
		return nil
	}

	return fmt.Errorf("%w: a message with an argument needs a method that gets it if its target is gone: add %s. "+
		"It may be empty if nothing has to be sent back. If another behaviour or program has that method, do the same "+
		"as there", ErrSchema, strings.Join(missing, " and "))
}

// messageNamed returns a message of the class, or nil.
func (b *matcher) messageNamed(name string) *messagekind.Kind {
	for _, kind := range b.MessageSet.Kinds {
		if kind.Name == name {
			return kind
		}
	}
	return nil
}

// messageMethod checks the signature func([ctx,] argument, sender) [error]. Only the method for a target that is gone
// takes the sender. An alarm has no argument, but its On method may take the time for which it was due.
func (b *matcher) messageMethod(
	method reflect.Method, kind *messagekind.Kind, takesSender bool,
) (messagekind.Method, error) {
	m := messagekind.Method{Kind: kind}
	if b.side != SideAI && b.side != SideAny {
		return m, fmt.Errorf("%w: only AIs get the message %s, and this is a %s behaviour", ErrSchema, kind, b.side)
	}

	var want []reflect.Type
	takesArg := kind.HasArgument() || (!kind.Alarm && !kind.Hook)
	if takesArg {
		want = append(want, kind.Arg)
	}
	if takesSender {
		want = append(want, reflect.TypeFor[ID]())
	}

	params := slices.Collect(method.Type.Ins())[1:]
	m.Reads = len(params) > 0 && params[0] == contextType
	if m.Reads {
		params = params[1:]
	}
	mayTakeDue := kind.Alarm && !takesSender
	takesDue := mayTakeDue && len(params) > 0
	if takesDue {
		want = append(want, reflect.TypeFor[time.Time]())
	}

	fails := method.Type.NumOut() == 1 && method.Type.Out(0) == errorType
	if method.Type.IsVariadic() || !slices.Equal(params, want) || (method.Type.NumOut() > 0 && !fails) {
		shape := wantedOfMessage(want)
		if mayTakeDue {
			shape = "func([context.Context,] [due time.Time]) [error]"
		}
		return m, fmt.Errorf("%w: it is %s, want %s", ErrSchema, signature(method.Type), shape)
	}

	m.Call = func(ctx context.Context, target any, d messagekind.Delivery) (err error) {
		args := []reflect.Value{reflect.ValueOf(target)}
		if m.Reads {
			args = append(args, reflect.ValueOf(ctx))
		}
		if takesArg {
			args = append(args, d.Arg.Elem())
		}
		if takesDue {
			args = append(args, reflect.ValueOf(d.Due))
		}
		if takesSender {
			args = append(args, reflect.ValueOf(ID(d.Sender)))
		}

		results := method.Func.Call(args)
		if fails {
			err, _ = results[0].Interface().(error)
		}
		return err
	}
	return m, nil
}

// wantedOfMessage returns the signature of a message's method with some parameters.
func wantedOfMessage(params []reflect.Type) string {
	if len(params) == 0 {
		return wanted(nil, nil, false)
	}

	var names []string
	for _, t := range params {
		names = append(names, t.String())
	}
	return "func([context.Context,] " + strings.Join(names, ", ") + ") [error]"
}
