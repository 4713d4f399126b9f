package do

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// Registry collects the Go types of a game: its classes, including those of UberDOGs, and the behaviours of one process. Use
// NewRegistry to make one. It must be complete before a repository is made with it. A registration that returns an error has no
// effect.
type Registry struct {
	decls      []ClassDecl
	types      map[string]reflect.Type // by class name
	draft      *Schema                 // grows with each registration and finds its errors; never handed out, since a Schema is immutable
	schema     func() *Schema          // builds the schema of what is registered now, once
	behaviours map[behaviourKey]*Behaviour
	byType     map[reflect.Type]*Behaviour
	clients    atomic.Bool // use it, too
	step       int
	steps      any

	hasMessages bool // a class declares a Message
}

type behaviourKey struct {
	class string
	side  Side
}

// NewRegistry returns an empty Registry.
func NewRegistry() *Registry {
	r := &Registry{
		types: make(map[string]reflect.Type), draft: &Schema{byName: make(map[string]*Class)},
		behaviours: make(map[behaviourKey]*Behaviour), byType: make(map[reflect.Type]*Behaviour),
	}
	r.schema = sync.OnceValue(r.build)
	return r
}

// build makes the schema of what is registered.
func (r *Registry) build() *Schema {
	decls := r.decls
	if r.hasMessages {
		decls = append(slices.Clip(decls), messageRowDecl())
	}

	s, err := NewSchema(decls, r.draft.uberdogs)
	if err != nil {
		panic(err) // the draft has accepted the same declarations
	}
	return s.WithStep(r.step)
}

// Schema returns the schema of the registered classes, in the order of registration. Parents that were not registered come before
// the class that embeds them.
func (r *Registry) Schema() *Schema { return r.schema() }

// Class registers a class, given as a value (Avatar{}) or a pointer, and the classes that it embeds.
//
// A subclass needs no field of its own: type Wall struct{ Placed }. Only this call tells it from a behaviour of Placed, so it must come
// before Behave of a type that embeds Wall. If it has handlers of its own, or its name ends in AI, UD or OV, it embeds do.Object first.
func (r *Registry) Class(v any) error {
	rt := structOf(v)
	if rt == nil {
		return fmt.Errorf("do: register %T: %w: want a class, like Avatar{}", v, ErrSchema)
	}
	return r.class(rt)
}

// UberDOG registers a class and binds it to a well-known id. An anonymous UberDOG can be reached before login.
func (r *Registry) UberDOG(id ID, v any, anonymous bool) error {
	rt := structOf(v)
	if rt == nil {
		return fmt.Errorf("do: register %T: %w: want a class, like Auth{}", v, ErrSchema)
	}
	return r.class(rt, Binding{ID: id, Class: rt.Name(), Anonymous: anonymous})
}

// structOf returns the struct type of a value or pointer, nil if it is neither.
func structOf(v any) reflect.Type {
	rt := reflect.TypeOf(v)
	if rt != nil && rt.Kind() == reflect.Pointer {
		rt = rt.Elem()
	}
	if rt == nil || rt.Kind() != reflect.Struct {
		return nil
	}
	return rt
}

// class registers the class rt with its ancestors and bindings. Each class is also its own behaviour, for processes that register
// none: its own methods are the handlers then.
func (r *Registry) class(rt reflect.Type, bindings ...Binding) error {
	p, err := classPlanOf(rt)
	if err != nil {
		return err
	}
	if p.types[p.class.name] != rt {
		return fmt.Errorf("do: class %s: %w: it declares nothing: embed do.Object first if it is a class, and use Behave if it is a behaviour of %s", rt.Name(), ErrSchema, p.class)
	}
	if err := r.checkMessageRowName(p); err != nil {
		return err
	}
	var decls []ClassDecl
	var added []*Behaviour
	for _, d := range p.decls {
		if other := r.types[d.Name]; other != nil && other != p.types[d.Name] {
			return fmt.Errorf("do: class %s: %w: %v and %v have the same name", d.Name, ErrSchema, other, p.types[d.Name])
		} else if other != nil {
			continue
		}
		decls = append(decls, d)
		if err := r.checkNoBehaviour(p.types[d.Name]); err != nil {
			return err
		}
		own, err := classPlanOf(p.types[d.Name])
		if err != nil {
			return err
		}
		b, err := matchMethods(own, SideAny, nil)
		if err != nil {
			return err
		}
		added = append(added, b)
	}
	if err := r.draft.extend(decls, bindings); err != nil {
		return err
	}
	r.decls, r.schema = append(r.decls, decls...), sync.OnceValue(r.build)
	r.hasMessages = r.hasMessages || len(p.messages) > 0
	for _, b := range added {
		r.types[b.Class().name] = b.plan.rt
		r.behaviours[behaviourKey{b.Class().name, SideAny}] = b
		r.byType[b.plan.rt] = b
	}
	return nil
}

// Behave registers a behaviour by a function that makes one, like func() *AvatarAI { return &AvatarAI{shop: s} }. The type embeds
// its class, which is registered, too. The end of its name says for which side it is, as in OTP: AI, UD (UberDOG), OV (owner
// view), and anything else for clients.
//
// Methods become handlers by their names. A method that starts with On, Clean or Validate and an upper-case letter, but matches
// nothing, is an error:
//
//	OnGenerate, OnDisable, OnDelete   func([ctx]) [error]
//	OnRunHere                         func([ctx]) [error]: of AIs; this process runs the object from now on
//	OnBeforeLeave                     func([ctx,] to do.Location) [error]: of AIs; see docs/games/leaving.md
//	OnOwnerAway, OnOwnerBack          func([ctx]) [error]: of AIs; the owner's client lost its connection, or came back
//	OnZoneGenerate, OnZoneWake,       func([ctx,] zone do.Zone) [error]: of the AI of a paged parent
//	OnZoneSleep
//	OnHP      of a state field        func([ctx,] old int16) [error]
//	OnSay     of an event             func([ctx,] text string) [error]
//	OnBuy     of a call               func([ctx,] req BuyRequest) (Receipt, error)
//	OnPay     of a Message            func([ctx,] gold int64) [error]: of AIs
//	OnStick   of an Input             func([ctx,] in Stick) [error]: of AIs, once for each input
//	OnWalk    of a molecular          func([ctx]) [error]
//	CleanName, ValidateName           func(string) (string, error), func(string) error: of fields with review
func (r *Registry) Behave(newBehaviour any) error {
	name := ""
	if ft := reflect.TypeOf(newBehaviour); ft != nil && ft.Kind() == reflect.Func && ft.NumIn() == 0 && ft.NumOut() == 1 && ft.Out(0).Kind() == reflect.Pointer {
		name = ft.Out(0).Elem().Name()
	}
	side := sideOf(name)
	err := r.BehaveAs(side, newBehaviour)
	if side != SideClient || name == "" {
		return err
	}
	rt := reflect.TypeOf(newBehaviour).Out(0).Elem()
	if err == nil {
		r.byType[rt].guessed = true
		return nil
	}
	if p, wrong := r.planOf(rt); wrong == nil {
		if _, wrong = matchMethods(p, SideAI, nil); wrong == nil {
			err = fmt.Errorf("%w. If it is for AIs, call it %sAI", err, name)
		}
	}
	return err
}

// BehaveAs is Behave for types whose names do not tell the side.
func (r *Registry) BehaveAs(side Side, newBehaviour any) error {
	fn := reflect.ValueOf(newBehaviour)
	if !fn.IsValid() || fn.Kind() != reflect.Func || fn.IsNil() || fn.Type().NumIn() != 0 || fn.Type().NumOut() != 1 ||
		fn.Type().Out(0).Kind() != reflect.Pointer || fn.Type().Out(0).Elem().Kind() != reflect.Struct {
		return fmt.Errorf("do: behaviour %T: %w: want a function like func() *AvatarAI", newBehaviour, ErrSchema)
	}
	rt := fn.Type().Out(0).Elem()
	p, err := r.planOf(rt)
	if err != nil {
		return err
	}
	b, err := matchMethods(p, side, fn.Call)
	if err != nil {
		return err
	}
	key := behaviourKey{p.class.name, side}
	if o := r.behaviours[key]; o != nil && side != SideAny {
		err := fmt.Errorf("do: behaviour %s: %w: class %s has the %s behaviour %s already", rt.Name(), ErrSchema, p.class, side, o.plan.rt.Name())
		for _, q := range []*plan{p, o.plan} {
			if n := len(q.layers); n > 2 && bare(q.layers[n-2].rt) {
				return fmt.Errorf("%w. If %s is a class, call Class before Behave", err, q.layers[n-2].rt.Name())
			}
		}
		return err
	}
	if r.types[p.class.name] == nil {
		if err := r.class(p.types[p.class.name]); err != nil {
			return err
		}
	} else if r.types[p.class.name] != p.types[p.class.name] {
		return fmt.Errorf("do: behaviour %s: %w: %v and %v have the same name", rt.Name(), ErrSchema, r.types[p.class.name], p.types[p.class.name])
	}
	r.behaviours[key] = b
	r.byType[rt] = b
	return nil
}

// Clients says that clients also use the registry, so that behaviours for clients are expected in it. Any goroutine may call it.
func (r *Registry) Clients() { r.clients.Store(true) }

// sideOf returns the side that a type's name tells.
func sideOf(name string) Side {
	for _, s := range []Side{SideAI, SideUberDOG, SideOwner} {
		if strings.HasSuffix(name, s.suffix()) {
			return s
		}
	}
	return SideClient
}

// Behaviour returns the behaviour of a class on a side. That is the class's own if none was registered for the side, and nil if
// the class is not known here.
func (r *Registry) Behaviour(class string, side Side) *Behaviour {
	if b := r.behaviours[behaviourKey{class, side}]; b != nil {
		return b
	}
	return r.behaviours[behaviourKey{class, SideAny}]
}

// BehaviourOf returns the behaviour with the type of target, a pointer to a struct.
func (r *Registry) BehaviourOf(target any) (*Behaviour, error) {
	if _, rt, ok := pointerOf(target); ok {
		if b := r.byType[rt]; b != nil {
			return b, nil
		}
	}
	return nil, fmt.Errorf("do: %T: %w: it is not registered: call Behave with a function that makes it, or Register of its package", target, ErrSchema)
}
