package clientcore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// The agent may send a patch in the place of a map or list. Its base is the last value of the field that came on the
// stream, whatever the client has written since.

// keepBases keeps the values of an entry that can be the bases of patches.
func keepBases(o *Object, entry fields.Map) {
	for it := entry.Iter(); o.Class.Patchable() && it.Next(); {
		if f := o.Class.Field(it.Number()); f != nil && f.Patchable() {
			keepBase(o, f, it.Value())
		}
	}
}

func keepBase(o *Object, f *do.Field, value []byte) {
	if len(value) < fields.MinPatchBase {
		delete(o.bases, f.Number)
		return
	}
	if o.bases == nil {
		o.bases = make(map[fields.Number][]byte)
	}
	o.bases[f.Number] = append(o.bases[f.Number][:0], value...)
}

// wholeValue returns the value that an update has for a patchable field, which is the next base.
func wholeValue(o *Object, f *do.Field, value []byte) (_ []byte, err error) {
	if f.Type.IsPatch(value) {
		if value, err = f.Type.Patch(o.bases[f.Number], value); err != nil {
			return nil, fmt.Errorf("%s of %s: %w", f, o.ID, err)
		}
	}
	keepBase(o, f, value)
	return value, nil
}
