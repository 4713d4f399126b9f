package tables

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/operator/tablestore"
)

// Key is the type of a table's first column.
type Key interface {
	~string | ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// Table declares a table whose rows have the type T, and whose keys have the type K. It has no state, so it can be a
// package's variable, and all repositories of a process can share it.
type Table[K Key, T any] struct {
	name    string
	layout  func() (*sheet.Layout, error)
	shipped func() (*content[K, T], error)
}

// Of declares a table. Operators know it by its name, which has up to 63 lower-case letters, digits, - and _. Pushed
// versions are stored under that name, so keep it. Clients know it by the name of T, as in ItemTable.
//
// file is the CSV or JSON that is in force until a version is pushed. If it is nil, the table begins without rows.
// Mistakes in the arguments and in T are errors of [Table.Register].
func Of[K Key, T any](name string, file []byte) *Table[K, T] {
	t := &Table[K, T]{name: name}
	t.layout = sync.OnceValues(layoutOf[K, T])
	t.shipped = sync.OnceValues(func() (*content[K, T], error) {
		return t.contentOf(func(l *sheet.Layout) (*sheet.Sheet, error) {
			if file == nil {
				return &sheet.Sheet{Layout: l}, nil
			}
			return l.Read(file)
		})
	})
	return t
}

// validator is a row with the method Validate.
type validator[K Key, T any] interface{ Validate(all map[K]T) error }

func layoutOf[K Key, T any]() (*sheet.Layout, error) {
	row, key := reflect.TypeFor[T](), reflect.TypeFor[K]()
	l, err := sheet.LayoutOf(row)
	if err != nil {
		return nil, err
	}

	if first := row.Field(0); first.Name != l.Columns[0].Name || first.Type != key {
		return nil, fmt.Errorf("the first member of %v is the key, and has to have the type %v", row, key)
	}

	_, named := reflect.PointerTo(row).MethodByName("Validate")
	if _, fits := any(new(T)).(validator[K, T]); named && !fits {
		return nil, fmt.Errorf("the method of %v has to be Validate(all map[%v]%[1]v) error", row, key)
	}
	return l, nil
}

// Register adds the table to a game's classes. It fails if the shipped file has a bad cell.
func (t *Table[K, T]) Register(r *do.Registry) error {
	if err := t.register(r); err != nil {
		return fmt.Errorf("tables: register %s: %w", t.name, err)
	}
	return nil
}

func (t *Table[K, T]) register(r *do.Registry) error {
	if !tablestore.ValidName.MatchString(t.name) {
		return errors.New("a name begins with a letter, and has up to 63 lower-case letters, digits, - and _")
	}
	if _, err := t.shipped(); err != nil {
		return err
	}

	named := func(other tablestore.Declared) bool { return other.Name() == t.name }
	if slices.ContainsFunc(tablestore.DeclaredIn(r), named) {
		return errors.New("there is a table of that name already")
	}

	class := string(uberDOG[K, T]{}.ClassName())
	if r.Schema().Class(class) != nil {
		return fmt.Errorf("there is a class %s already: each table needs a struct of its own", class)
	}

	if err := tablestore.Register(r); err != nil {
		return err
	}
	if err := r.UberDOG(tablestore.ID(t.name), uberDOG[K, T]{}, false); err != nil {
		return err
	}
	if err := r.BehaveAs(do.SideUberDOG, func() *server[K, T] { return new(server[K, T]) }); err != nil {
		return err
	}

	binding.AddService(r, service[K, T]{t})
	return nil
}

// Get returns the row with a key. It does not wait, and is called on the repository's loop. The row is a copy, with
// its own slices and maps. Get panics if the table is not registered.
func (t *Table[K, T]) Get(r *ai.Repository, key K) (row T, ok bool) {
	c := t.inForce(r)
	i, ok := c.index[key]
	if !ok {
		return row, false
	}
	return c.row(i), true
}

// All yields the rows in the order of their file. Otherwise it is like [Table.Get].
func (t *Table[K, T]) All(r *ai.Repository) iter.Seq[T] {
	c := t.inForce(r)
	return func(yield func(T) bool) {
		for i := range c.rows {
			if !yield(c.row(i)) {
				return
			}
		}
	}
}

// Len returns the number of rows. Otherwise it is like [Table.Get].
func (t *Table[K, T]) Len(r *ai.Repository) int { return len(t.inForce(r).rows) }

// Push stores a CSV or JSON file as a new version, as an operator would, but without an entry in the audit log. It is
// meant for tests, and waits. The version starts at the time from, or at once if that is zero. The calling handler
// keeps seeing the version that it has read.
func (t *Table[K, T]) Push(ctx context.Context, r *ai.Repository, file []byte, from time.Time) error {
	k, _ := t.keeperIn(r)
	if _, err := k.push(ctx, tablestore.Request{Operator: "(game)", From: from}, file); err != nil {
		return fmt.Errorf("tables: push %s: %w", t.name, err)
	}
	return nil
}
