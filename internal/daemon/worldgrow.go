package daemon

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// asleep returns the objects of a file for the States of a new world. Their values have the types of schema, which may have grown.
func asleep(remains *stateserver.Remains, c *worldfile.Content, schema *do.Schema) (*wire.Replica, error) {
	before, written := schema, schema
	if c.Schema != "" {
		var err error
		if before, err = do.ParseSchema([]byte(c.Schema)); err != nil {
			return nil, err
		}
	}
	if do.Grow(before, schema) != before {
		if !c.Ended { // the file of a killed daemon need not name all classes and fields that it has values of
			return nil, errors.New("types have grown, and the last daemon did not shut down cleanly")
		}
		written = before
	}
	for _, r := range c.Replicas {
		remains.Add(r)
	}
	left, err := remains.Asleep(written, !c.Ended)
	if err != nil || c.Ended && written == schema {
		return left, err
	}
	for i := range left.Images {
		img := &left.Images[i]
		img.Entry.Fields, err = grownValues(img.Entry.Fields, written.ByNumber(img.Entry.Class), schema.ByNumber(img.Entry.Class))
		if len(img.Row) > 0 && err == nil {
			row := img.Row[0]
			row.Fields, err = grownValues(row.Fields, written.ByNumber(row.Class), schema.ByNumber(row.Class))
			img.Row = []wire.RowImage{row}
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", img.Entry.DO, err)
		}
	}
	return left, nil
}

// grownValues converts the values of an object from one version of its class to another, and checks them.
func grownValues(values fields.Map, from, to *do.Class) (fields.Map, error) {
	var grown []fields.Pair
	for it := values.Iter(); from != nil && to != nil && it.Next(); {
		was, f := from.Field(it.Number()), to.Field(it.Number())
		if was == nil || f == nil || f.CheckForm(it.Value()) == nil {
			continue
		}
		v, err := f.Reshape(was, it.Value(), nil)
		if err == nil {
			err = f.CheckForm(v)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f, err)
		}
		grown = append(grown, fields.Pair{Number: f.Number, Value: v})
	}
	if grown == nil {
		return values, nil
	}
	return fields.Merge(values, fields.MapOf(grown...)), nil
}
