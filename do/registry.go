package do

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/tracking"
)

// Registry collects the Go types of a game: its classes, including those of UberDOGs, and the behaviours of one process. Use
// NewRegistry to make one. It must be complete before a repository is made with it. A registration that returns an error has no
// effect.
type Registry struct {
	decls  []decl.Class
	types  map[string]reflect.Type // by class name
	schema func() *Schema          // builds the schema of what is registered now, once
	shared bridge.Registry
	step   int // of the schema

	// draft grows with each registration, and finds its errors. It is never handed out, since a Schema is immutable.
	draft *Schema

	hasMessages bool     // a class declares a Message, or a behaviour has a hook of accounts
	hookMarks   []string // see messagekind.HookMark
}

// NewRegistry returns an empty Registry.
func NewRegistry() *Registry {
	r := &Registry{types: make(map[string]reflect.Type), draft: &Schema{byName: make(map[string]*Class)}}
	r.shared.Behaviours = make(map[bridge.BehaviourKey]*bridge.Behaviour)
	r.shared.ByType = make(map[reflect.Type]*bridge.Behaviour)
	r.schema = sync.OnceValue(r.build)
	return r
}

// build makes the schema of what is registered.
func (r *Registry) build() *Schema {
	decls := r.decls
	if r.hasMessages {
		decls = slices.Concat(decls, []decl.Class{messageRowDecl()}, r.hookMarkDecls())
	}

	s, err := newSchema(decls, r.draft.uberdogs, r.step)
	if err != nil {
		panic(err) // the draft has accepted the same declarations
	}
	return s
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
	return r.class(rt, Binding{ID: id, Class: className(rt), Anonymous: anonymous})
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
	var decls []decl.Class
	var added []*bridge.Behaviour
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
		if err := own.checkClass(); err != nil {
			return err
		}
		b, err := matchMethods(own, SideAny, nil)
		if err != nil {
			return err
		}
		added = append(added, b)
	}
	marks := hookMarksOf(added...)
	if err := r.checkMessageRowName(p, marks); err != nil {
		return err
	}
	if err := r.draft.extend(decls, bindings); err != nil {
		return err
	}
	r.decls, r.schema = append(r.decls, decls...), sync.OnceValue(r.build)
	r.hasMessages = r.hasMessages || len(p.Messages) > 0
	r.addHookMarks(marks)
	for _, b := range added {
		name := b.Plan.Class.(*Class).name
		r.types[name] = b.Plan.Type
		r.shared.Behaviours[bridge.BehaviourKey{Class: name, Side: uint8(SideAny)}] = b
		r.shared.ByType[b.Plan.Type] = b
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
//	OnBeforeErase                     func([ctx]) [error]: of AIs; the object is about to be deleted with its account
//	OnAccountRenamed                  func([ctx,] name string) [error]: of AIs; see docs/games/accounts.md for both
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
		r.shared.ByType[rt].Guessed = true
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
	key := bridge.BehaviourKey{Class: p.class.name, Side: uint8(side)}
	if o := r.shared.Behaviours[key]; o != nil && side != SideAny {
		err := fmt.Errorf("do: behaviour %s: %w: class %s has the %s behaviour %s already", rt.Name(), ErrSchema,
			p.class, side, o.Plan.Type.Name())
		for _, q := range []*tracking.Plan{&p.Plan, o.Plan} {
			if n := len(q.Layers); n > 2 && bare(q.Layers[n-2].GoType) {
				return fmt.Errorf("%w. If %s is a class, call Class before Behave", err, q.Layers[n-2].GoType.Name())
			}
		}
		return err
	}
	if side == SideAI {
		if err := p.checkAI(b); err != nil {
			return err
		}
	}
	marks := hookMarksOf(b)
	if err := r.checkMessageRowName(p, marks); err != nil {
		return err
	}
	if r.types[p.class.name] == nil {
		if err := r.class(p.types[p.class.name]); err != nil {
			return err
		}
	} else if r.types[p.class.name] != p.types[p.class.name] {
		return fmt.Errorf("do: behaviour %s: %w: %v and %v have the same name", rt.Name(), ErrSchema, r.types[p.class.name], p.types[p.class.name])
	}
	r.addHookMarks(marks)
	r.shared.Behaviours[key] = b
	r.shared.ByType[rt] = b
	return nil
}

// sideOf returns the side that a type's name tells.
func sideOf(name string) Side {
	for _, s := range []Side{SideAI, SideUberDOG, SideOwner} {
		if strings.HasSuffix(name, bridge.Suffix(uint8(s))) {
			return s
		}
	}
	return SideClient
}
