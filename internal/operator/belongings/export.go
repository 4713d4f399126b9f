package belongings

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/wire"
)

// ExportAll returns all that a running world has of an account, without secrets.
func (w *World) ExportAll(account do.ID, set *Set, now time.Time) (api.AccountExport, error) {
	export, err := w.ExportRows(account, set, now)
	if err != nil {
		return export, err
	}

	err = w.ExportTraces(account, set.Rows, func(page *api.AccountExport) error {
		export.SetAside = append(export.SetAside, page.SetAside...)
		export.Ledger = append(export.Ledger, page.Ledger...)
		return nil
	})
	return export, err
}

// ExportRows is ExportAll without what ExportTraces visits.
func (w *World) ExportRows(account do.ID, set *Set, now time.Time) (api.AccountExport, error) {
	row, err := w.Get(account)
	if row == nil {
		return api.AccountExport{}, cmp.Or[error](err, wire.CodeNoObject)
	}

	export := w.Export(row, set, now, false)
	export.Receipts, err = w.ReceiptsOf(account, set)
	if err != nil {
		return export, err
	}
	export.Scores, err = w.ScoresOf(account, set)
	if err != nil {
		return export, err
	}
	export.Messages, err = w.MessagesOf(account, IDs(set.Rows))
	return export, err
}

// Export returns the row of an account and its belongings as a document. Secrets are only for one that nobody is shown.
func (w *World) Export(account *Row, set *Set, now time.Time, secrets bool) api.AccountExport {
	e := exporter{secrets, map[string]api.ExportedClass{}}
	return api.AccountExport{
		Exported: now,
		Account:  summary(account, now),
		Objects:  e.objects(set),
		Stored:   &api.StoredForm{Step: w.Schema.Step(), Account: e.object(account), Classes: e.classes},
	}
}

// exporter collects the classes of the objects that it has exported.
type exporter struct {
	secrets bool
	classes map[string]api.ExportedClass
}

func (e *exporter) objects(set *Set) []api.ExportedObject {
	generated := map[do.ID][]do.Zone{}
	for _, mark := range set.Marks {
		at := mark.Location()
		generated[at.Parent] = append(generated[at.Parent], at.Zone)
	}

	objects := []api.ExportedObject{}
	for _, row := range set.Rows {
		o := e.object(row)
		o.Generated = slices.Compact(slices.Sorted(slices.Values(generated[row.ID])))
		objects = append(objects, o)
	}
	return objects
}

func (e *exporter) object(row *Row) api.ExportedObject {
	shown := slices.DeleteFunc(StoredFields(row.Class), func(f *do.Field) bool { return secret.Is(f) && !e.secrets })
	if _, known := e.classes[row.Class.Name()]; !known {
		e.classes[row.Class.Name()] = describe(row.Class, shown)
	}

	o := api.ExportedObject{ID: row.ID.String(), Class: row.Class.Name(), Fields: map[string]json.RawMessage{}}
	if at := row.Location(); !at.IsZero() {
		o.Location = at.String()
	}
	for _, f := range shown {
		if value, ok := row.Fields.Get(f.Number); ok {
			o.Fields[f.Name] = wire.AppendFieldJSON(nil, f, value)
		}
	}
	return o
}

func describe(c *do.Class, shown []*do.Field) api.ExportedClass {
	class := api.ExportedClass{Was: c.Was(), Persistent: c.Traits().Persistent, Fields: map[string]api.ExportedField{}}
	for _, f := range shown {
		field := api.ExportedField{Type: f.Type.Bare().String(), Was: f.Was}
		if f.Keywords.Has(fields.Required) && !f.Keywords.Has(fields.Unique) {
			field.Default = wire.AppendFieldJSON(nil, f, f.Initial())
		}
		class.Fields[f.Name] = field
	}
	return class
}
