package tables

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/wire"
)

// uberDOG is the class by which clients and operators reach a table. It is not anonymous, so agents refuse clients that
// have not logged in. It is in the schema like any class, so the code that is generated for clients has its types.
type uberDOG[K Key, T any] struct {
	do.Object
	// Pages returns the names of the pages of the version in force, in their order.
	Pages do.Call[struct{}, []string] `do:"clsend,rate=20"`
	// Page returns the rows of a page. It fails with the code NoObject if that is not in the version in force. The rate
	// is above the number of pages that a table can have.
	Page do.Call[string, page[K, T]] `do:"clsend,max=32,rate=200"`
	// Changed tells clients to call Pages. It also reaches those that have not logged in, so it carries nothing.
	Changed do.Event[struct{}] `do:"broadcast"`

	Operate do.Call[tablestore.Piece, tablestore.Piece] `do:"ai,secret,timeout=1m"`
	// Pushed tells all processes of the game that the history has changed.
	Pushed do.Event[struct{}] `do:"ai,airecv"`
}

// ClassName names the class after the table's struct.
func (uberDOG[K, T]) ClassName() binding.ClassName {
	return binding.ClassName(reflect.TypeFor[T]().Name() + "Table")
}

// page has some rows of a table.
type page[K Key, T any] []T

// SentAs keeps the columns without clrecv out of the schema, and out of every encoded page.
func (page[K, T]) SentAs() binding.SentType {
	layout, _ := sheet.LayoutOf(reflect.TypeFor[T]()) // Register has checked it
	return binding.SentType{Type: reflect.SliceOf(layout.Shown)}
}

// server is the behaviour of a table's UberDOG. Every process that has the table serves it.
type server[K Key, T any] struct {
	uberDOG[K, T]
	keeper    *keeper[K, T]
	exchanges map[uint64]*exchange // by ticket
}

func (s *server[K, T]) OnPages(struct{}) ([]string, error) {
	c := s.keeper.inForce()
	if !c.sheet.Columns[0].Shown {
		return nil, &wire.Error{Code: wire.CodeDenied, Text: "this table has no columns with clrecv"}
	}
	return c.names, nil
}

func (s *server[K, T]) OnPage(name string) (page[K, T], error) {
	rows, ok := s.keeper.inForce().pages[name]
	if !ok {
		return nil, &wire.Error{Code: wire.CodeNoObject, Text: "the table has changed: call Pages again"}
	}
	return rows, nil
}

func (s *server[K, T]) OnPushed(struct{}) { s.keeper.follow() }

// Download returns the rows of the version in force to a Go client, which has logged in and has registered the table.
// The columns without clrecv are zero. It waits, and is called in a handler. A client that players get declares the
// table without its file, which has all columns.
func (t *Table[K, T]) Download(ctx context.Context, c *client.Repository) ([]T, error) {
	const tries = 3

	dog, err := client.UberDOG[uberDOG[K, T]](c, tablestore.ID(t.name))
	if err != nil {
		return nil, fmt.Errorf("tables: download %s: %w", t.name, err)
	}

	for try := 1; ; try++ {
		rows, err := dog.download(ctx)
		if err == nil {
			return rows, nil
		}
		if try == tries || !errors.Is(err, wire.CodeNoObject) {
			return nil, fmt.Errorf("tables: download %s: %w", t.name, err)
		}
	}
}

func (u *uberDOG[K, T]) download(ctx context.Context) (all []T, _ error) {
	names, err := u.Pages.Call(ctx, struct{}{})
	if err != nil {
		return nil, err
	}

	for _, name := range names {
		rows, err := u.Page.Call(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}
