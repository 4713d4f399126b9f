package aicore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Insert has a row created with the db fields of target, together with what else the running handler does.
func (cs *creations) Insert(target any) (do.ID, error) {
	class, values, err := cs.rowOf(target)
	if err != nil {
		return do.ID{}, fmt.Errorf("repository: insert: %w", err)
	}
	if !slices.ContainsFunc(class.Fields(), func(f *do.Field) bool { return f.Keywords.Has(fields.DB) }) {
		return do.ID{}, fmt.Errorf("repository: insert %s: %w: it has no db field", class, &wire.Error{Code: wire.CodeNotDB})
	}
	id, err := cs.newID(Place{})
	if err == nil {
		err = cs.a.InsertRow(id, class, values)
	}
	if err != nil {
		return do.ID{}, fmt.Errorf("repository: insert %s: %w", class, err)
	}
	return id, nil
}

// rowOf returns the class of a Go object that is in no repository, and the values of its db fields.
func (cs *creations) rowOf(target any) (*do.Class, fields.Map, error) {
	a := cs.a
	in, _, class, err := cs.creatable(target)
	if err != nil {
		return nil, nil, err
	}
	a.mistakes.checkDefaults(in, true)
	a.Builder.Reset()
	if err := in.Entry(&a.Builder); err != nil {
		return nil, nil, err
	}
	a.NoteCopy(in, "its row has the values that it had when it was inserted; set them before")
	return class, slices.Clone(a.Builder.Map().Filter(func(n fields.Number) bool {
		f := class.Field(n)
		return f != nil && f.Keywords.Has(fields.DB)
	})), nil
}

// rowWrite returns an insertion or removal as a bundle has it. A row that was read may be of an heir of the class that the handler named.
func rowWrite(p *repository.Op) wire.DBWrite {
	w := wire.DBWrite{Kind: wire.DBWriteCreate, DO: p.Object.ID, Class: p.Class, Row: p.Row, Fields: p.Fields}
	if p.Kind == repository.OpRemove {
		w.Kind = wire.DBWriteDelete
	}
	if p.Row != 0 {
		w.Class = wire.AnyClass
	}
	return w
}
