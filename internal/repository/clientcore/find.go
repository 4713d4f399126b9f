package clientcore

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
)

// types finds Go objects by their type.
type types struct {
	listings repository.Listings
	byType   map[reflect.Type]objectSet // has no empty sets
	found    map[reflect.Type][]*Object // results of ofType since byType has changed
}

type objectSet map[*Object]struct{}

func sortByID(all iter.Seq[*Object]) []*Object {
	return slices.SortedFunc(all, func(a, b *Object) int { return a.ID.Compare(b.ID) })
}

func newTypes(registry *do.Registry) types {
	return types{
		listings: repository.NewListings(registry),
		byType:   make(map[reflect.Type]objectSet), found: make(map[reflect.Type][]*Object),
	}
}

func (ts *types) add(o *Object) {
	t := o.Instance.GoType()
	if ts.byType[t] == nil {
		ts.byType[t] = make(objectSet)
	}
	ts.byType[t][o] = struct{}{}
	clear(ts.found)
}

func (ts *types) remove(o *Object) {
	t := o.Instance.GoType()
	delete(ts.byType[t], o)
	if len(ts.byType[t]) == 0 {
		delete(ts.byType, t)
	}
	clear(ts.found)
}

// ofType returns the objects that are listed as a *T, in the order of their ids.
func ofType[T any](ts *types) []*Object {
	all, ok := ts.found[reflect.TypeFor[T]()] // a game asks in each frame
	if ok {
		return all
	}

	all = sortByID(func(yield func(*Object) bool) {
		for _, set := range ts.byType {
			for o := range set {
				if !repository.Listed[T](&ts.listings, &o.Record) {
					break // nor are the others of its type
				}
				if !yield(o) {
					return
				}
			}
		}
	})
	ts.found[reflect.TypeFor[T]()] = all
	return all
}

// FindAll returns the Go objects that are listed as a *T, in the order of their ids. Objects of other types cost
// nothing.
func FindAll[T any](c *Client) (all []*T) {
	if err := c.types.listings.Ambiguous[reflect.TypeFor[T]()]; err != nil {
		delete(c.types.listings.Ambiguous, reflect.TypeFor[T]()) // or it would be reported in each frame
		c.Report(fmt.Errorf("repository: list: %w", err))
	}

	listed := ofType[T](&c.types)
	for _, o := range listed {
		if o.UberDOG || o.Deferred {
			continue
		}
		if all == nil {
			all = make([]*T, 0, len(listed))
		}
		o.use()
		t, _ := do.As[T](o.Instance.Target())
		all = append(all, t)
	}
	return all
}

// OfSubclass reports whether target is an object of a subclass of T.
func OfSubclass[T any](c *Client, target any) bool {
	in, err := binding.Bind(target)
	if err != nil {
		return false
	}
	o := c.Objects[in.Object().ID()]
	return o != nil && c.types.listings.BaseOf(new(T), &o.Record) != nil
}

// Find returns the Go object of id, or nil if it is not here, not generated yet, or has none.
func (c *Client) Find(id do.ID) any {
	o := c.Objects[id]
	if o == nil || o.Instance == nil || o.Deferred {
		return nil
	}
	o.use()
	return o.Instance.Target()
}

// Owns reports whether the client owns an object.
func (c *Client) Owns(id do.ID) bool {
	o := c.Objects[id]
	return o != nil && o.Owned
}

// Sorted returns all objects in the order of their ids.
func (c *Client) Sorted() []*Object { return sortByID(maps.Values(c.Objects)) }

// View returns copies of all objects in the order of their ids.
func (c *Client) View() []repository.ObjectView {
	out := make([]repository.ObjectView, 0, len(c.Objects))
	for _, o := range c.Sorted() {
		out = append(out, o.view())
	}
	return out
}

// ViewOf returns a copy of one object, or false.
func (c *Client) ViewOf(id do.ID) (repository.ObjectView, bool) {
	o := c.Objects[id]
	if o == nil {
		return repository.ObjectView{}, false
	}
	return o.view(), true
}

func (o *Object) view() repository.ObjectView {
	v := o.View()
	v.Declared = o.Declared
	v.Pending = v.Pending || o.moves > 0
	return v
}

// EverOwned returns the objects that the client owns or has owned, in the order of their ids.
func (c *Client) EverOwned() []*Object { return sortByID(maps.Keys(c.everOwned)) }

// Related waits until all objects of a list are generated, and returns their Go objects in the order of the list. Zero
// ids are skipped, and nil in the result (rule 170). With an error, the result has the objects that are here, and nil
// for the others. It is a save point.
func (c *Client) Related(ctx context.Context, ids ...do.ID) ([]any, error) {
	d := &c.Scheduler
	err := d.SavePoint("wait for objects")
	// An object may have left while the handler waited for another one, so all must be here one after the other without
	// a wait.
	for i, here, end := 0, 0, d.Deadline(ctx); err == nil && here < len(ids); {
		if ids[i].IsZero() || c.Find(ids[i]) != nil {
			i, here = (i+1)%len(ids), here+1
			continue
		}
		here, err = 0, c.arrivals.WaitFor(ctx, d, ids[i], end)
	}
	out := make([]any, len(ids))
	for i, id := range ids {
		if !id.IsZero() {
			out[i] = c.Find(id)
		}
	}
	return out, err
}
