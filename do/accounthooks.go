package do

import (
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/messagekind"
)

// matchAccountHook takes a method if it is OnBeforeErase or OnAccountRenamed.
func (b *matcher) matchAccountHook(method reflect.Method, name string) (ok bool, err error) {
	class := b.plan.class
	kind := &messagekind.Kind{Class: class.name, ClassWas: class.Was(), Name: name, Hook: true}
	switch name {
	case messagekind.BeforeErase:
		kind.Arg = reflect.TypeFor[struct{}]()
	case messagekind.AccountRenamed:
		kind.Arg = reflect.TypeFor[string]()
	default:
		return false, nil
	}

	m, err := b.messageMethod(method, kind, false)
	if err != nil {
		return true, err
	}
	if err := checkHookOf(class, name); err != nil {
		return true, err
	}

	b.MessageSet.Methods = append(b.MessageSet.Methods, m)
	b.MessageSet.Gone = append(b.MessageSet.Gone, messagekind.Method{Kind: kind})
	return true, nil
}

// checkHookOf refuses a hook that otpd would never send to the objects of a class.
func checkHookOf(class *Class, hook string) error {
	isStored := func(f *Field) bool { return f.Keywords.Has(fields.DB) }
	if !slices.ContainsFunc(class.rowFields, isStored) {
		return fmt.Errorf("%w: only stored objects belong to an account, and %s has no db field", ErrSchema, class)
	}

	account := class.byName["Account"]
	isFound := account != nil && account.Kind == FieldState && account.Type.Kind() == fields.KindID &&
		account.Keywords.Any(fields.Index|fields.Unique)
	if hook == messagekind.AccountRenamed && !isFound {
		return fmt.Errorf("%w: a rename is told to the objects that name the account: "+
			"give %s the field Account do.ID `do:\"required,db,index\"`", ErrSchema, class)
	}

	if tooLong := len(messagekind.HookMark(class.name, hook)) - maxName; tooLong > 0 {
		return fmt.Errorf("%w: the name of a class with this method has at most %d bytes",
			ErrSchema, len(class.name)-tooLong)
	}
	return nil
}

// hookMarksOf returns the names of the classes that tell a cluster of the hooks of some behaviours.
func hookMarksOf(behaviours ...*bridge.Behaviour) (marks []string) {
	for _, b := range behaviours {
		for _, m := range b.MessageSet.Methods {
			if m.Hook {
				marks = append(marks, messagekind.HookMark(m.Class, m.Name))
			}
		}
	}
	return marks
}

// addHookMarks adds the marks of a registration that has succeeded to the schema.
func (r *Registry) addHookMarks(marks []string) {
	if len(marks) > 0 {
		r.hookMarks = append(r.hookMarks, marks...)
		r.hasMessages = true
		r.schema = sync.OnceValue(r.build)
	}
}

// hookMarkDecls declares the marks of all registered hooks. Types that were imported from a schema have some already.
func (r *Registry) hookMarkDecls() (decls []decl.Class) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(r.hookMarks))) {
		if r.types[name] == nil {
			decls = append(decls, decl.Class{Name: name})
		}
	}
	return decls
}
