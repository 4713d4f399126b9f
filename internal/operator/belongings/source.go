package belongings

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/wire"
)

// Source is an export, converted to the present schema.
type Source struct {
	Account *Saved // nil in a source of things
	Objects []*Saved
	Notes   []string
	Losses  []string // what cannot be restored as it was, apart from those of each object

	typed    bool        // it describes its classes
	password bool        // the account had one
	partial  []*do.Class // some of the account's rows of these classes may be missing

	messages []api.Message // they are only listed

	// Of a source of things, as in api.SavedThings.
	zones      map[do.Location]do.ID
	wholeZones bool
}

// Saved is an object in a Source.
type Saved struct {
	ID     do.ID
	Class  *do.Class
	Values map[*do.Field][]byte // nil: it had no value. The source says nothing about a field without an entry

	losses    map[*do.Field]string
	at        *do.Location // nil: the source does not say
	generated []do.Zone
}

func (s *Saved) row() *Row { return s.onto(&Row{ID: s.ID, Class: s.Class}) }

// onto returns a copy of a row with the saved values.
func (s *Saved) onto(row *Row) *Row {
	for f, value := range s.Values {
		row = row.With(f.Number, value)
	}
	return row
}

// sourceClass converts the objects of one class.
type sourceClass struct {
	to      *do.Class // nil: the game has no such class any more
	form    api.ExportedClass
	columns map[string]sourceColumn
}

type sourceColumn struct {
	migration.Carried
	from *fields.Type
}

// ReadSource converts an export by the rules of migrations. An error says that the export is damaged, and quotes no
// value.
func ReadSource(schema *do.Schema, e *api.AccountExport) (*Source, error) {
	s := &Source{typed: e.Stored != nil, password: e.Account.Password, messages: e.Messages}
	stored := e.Stored
	if stored == nil {
		stored = guessForm(schema, e)
		s.Notes = append(s.Notes, "the export does not describe its classes, like those of release 0.4.0: "+
			"it may lack nested objects, and its values are taken to have today's meaning")
	}

	classes, err := s.readClasses(schema, stored)
	if err != nil {
		return nil, err
	}
	s.Account, err = readObject(classes, &stored.Account)
	if err != nil {
		return nil, fmt.Errorf("the account: %w", err)
	}
	if !isAccount(s.Account) || s.Account.ID.String() != e.Account.ID {
		return nil, errors.New("the account lacks its name, has a value that does not fit, or has two ids")
	}

	if err := s.readObjects(classes, e.Objects, map[do.ID]bool{s.Account.ID: true}); err != nil {
		return nil, err
	}

	for _, o := range stored.Omitted {
		s.partial = append(s.partial, migration.CarryClasses(map[string]string{o.Class: ""}, schema)[o.Class])
		s.Notes = append(s.Notes, fmt.Sprintf("in the backup, %s.%s points to the player in %d more rows: "+
			"if these belong to the player, add --include=%[1]s.%[2]s", o.Class, o.Field, o.Rows))
	}
	return s, nil
}

// readObjects fills s.Objects. seen has the ids that are taken.
func (s *Source) readObjects(classes map[string]*sourceClass, objects []api.ExportedObject, seen map[do.ID]bool) error {
	for i := range objects {
		saved, err := readObject(classes, &objects[i])
		switch {
		case err != nil:
			return fmt.Errorf("object %d: %w", i+1, err)
		case seen[saved.ID]:
			return fmt.Errorf("object %d: %s is listed twice", i+1, saved.ID)
		case saved.Class == nil:
		case messagerow.Is(saved.Class): // a game has listed it among the belongings. It would take effect again
			s.Notes = append(s.Notes, "the message "+saved.ID.String()+" is left out: no message is ever restored")
		case saved.Class.Name() == "Account" || isMark(saved.Class):
			return fmt.Errorf("object %d: no %s can belong to an account", i+1, saved.Class)
		default:
			s.Objects = append(s.Objects, saved)
		}
		seen[saved.ID] = true
	}
	return nil
}

func isAccount(s *Saved) bool {
	return s.Class != nil && s.Class.Name() == "Account" && len(s.losses) == 0 && s.row().Text("Name") != ""
}

// Mentioned returns the ids of all objects, and of their parents.
func (s *Source) Mentioned() []do.ID {
	var ids []do.ID
	if s.Account != nil {
		ids = append(ids, s.Account.ID)
	}
	for at := range s.zones {
		ids = append(ids, at.Parent)
	}
	for _, o := range s.Objects {
		ids = append(ids, o.ID)
		if o.at != nil {
			ids = append(ids, o.at.Parent)
		}
	}
	return ids
}

// HasCharacter reports whether an object that names the account has a name or an id.
func (s *Source) HasCharacter(text string) bool {
	return slices.ContainsFunc(s.Objects, func(o *Saved) bool {
		row := o.row()
		return row.Account() == s.Account.ID && (o.ID.String() == text || strings.EqualFold(row.Text("Name"), text))
	})
}

// Digest is the same for sources with the same objects. Secrets do not count, so it tells nothing about them.
func (s *Source) Digest() string {
	sum := sha256.New()
	for _, o := range s.Objects {
		fmt.Fprint(sum, o.ID)
		for _, f := range slices.DeleteFunc(StoredFields(o.Class), secret.Is) {
			fmt.Fprintf(sum, "%x", o.Values[f])
		}
	}
	return fmt.Sprintf("%.6x", sum.Sum(nil))
}

// guessForm describes an export that does not do so itself. Its values are taken to have the present types.
func guessForm(schema *do.Schema, e *api.AccountExport) *api.StoredForm {
	form := &api.StoredForm{
		Step: schema.Step(), Account: accountObject(&e.Account), Classes: map[string]api.ExportedClass{},
	}
	for _, o := range append(slices.Clip(e.Objects), form.Account) {
		if _, known := form.Classes[o.Class]; !known {
			form.Classes[o.Class] = api.ExportedClass{Fields: map[string]api.ExportedField{}}
		}
		for name := range o.Fields {
			form.Classes[o.Class].Fields[name] = api.ExportedField{}
		}
	}
	return form
}

func (s *Source) readClasses(schema *do.Schema, stored *api.StoredForm) (map[string]*sourceClass, error) {
	if stored.Step < schema.Step() {
		s.Losses = append(s.Losses, fmt.Sprintf("the source has been through the game's migration steps up to %d, "+
			"and the world up to %d: run the game's migrate up --replace on a copy of the backup, and use that",
			stored.Step, schema.Step()))
	}

	was := map[string]string{}
	for name, form := range stored.Classes {
		was[name] = form.Was
	}
	present := migration.CarryClasses(was, schema)

	classes := map[string]*sourceClass{}
	for _, name := range slices.Sorted(maps.Keys(stored.Classes)) {
		k := &sourceClass{form: stored.Classes[name], columns: map[string]sourceColumn{}}
		classes[name] = k

		to := present[name]
		if to == nil || (len(StoredFields(to)) == 0 && !to.Traits().Persistent) {
			s.Losses = append(s.Losses, fmt.Sprintf("the game stores no class %.60q: its objects are left out", name))
			continue
		}

		k.to = to
		if err := s.readColumns(k); err != nil {
			return nil, err
		}
	}
	return classes, nil
}

func (s *Source) readColumns(k *sourceClass) error {
	var columns []migration.Column
	for _, name := range slices.Sorted(maps.Keys(k.form.Fields)) {
		column := migration.Column{Name: name, Was: k.form.Fields[name].Was}
		if s.typed {
			var err error
			column.Type, err = fields.ParseType(k.form.Fields[name].Type)
			if err != nil {
				return fmt.Errorf("the type of %s.%.60s: %w", k.to, name, err)
			}
		}
		columns = append(columns, column)
	}

	for i, carried := range migration.Carry(columns, StoredFields(k.to)) {
		k.columns[columns[i].Name] = sourceColumn{carried, columns[i].Type}
		if carried.Field == nil {
			s.Notes = append(s.Notes, fmt.Sprintf("%s has no stored field %.60q any more: its values are left out",
				k.to, columns[i].Name))
		}
	}
	return nil
}

func readObject(classes map[string]*sourceClass, o *api.ExportedObject) (*Saved, error) {
	id, err := do.ParseID(o.ID)
	if err != nil || id.IsZero() {
		return nil, fmt.Errorf("%.60q is not an id", o.ID)
	}
	k := classes[o.Class]
	if k == nil {
		return nil, fmt.Errorf("the class %.60q is not described", o.Class)
	}

	s := &Saved{ID: id, Class: k.to, Values: map[*do.Field][]byte{}, losses: map[*do.Field]string{}}
	if k.to == nil {
		return s, nil
	}
	for _, name := range slices.Sorted(maps.Keys(o.Fields)) {
		if _, known := k.columns[name]; !known {
			return nil, fmt.Errorf("the field %.60q is not described", name)
		}
	}

	for name, column := range k.columns {
		text := o.Fields[name]
		if text == nil || string(text) == "null" {
			text = k.form.Fields[name].Default
		}
		if column.Field != nil {
			s.readValue(column, text)
		}
	}

	if k.to.Traits().Persistent && (k.form.Persistent || o.Location != "") {
		at, err := do.ParseLocation(o.Location)
		if err != nil && o.Location != "" {
			return nil, fmt.Errorf("%.60q is not a location", o.Location)
		}
		s.at = &at
		s.generated = o.Generated
	}
	return s, nil
}

// readValue converts one value. text is nil if the object had none.
func (s *Saved) readValue(c sourceColumn, text json.RawMessage) {
	f := c.Field
	if text == nil {
		s.Values[f] = nil
		return
	}

	from := c.from
	if from == nil {
		from = f.Type
	}
	value, err := parseValue(from.Bare(), text)
	if err != nil || from.HoldsNUL(value) {
		s.losses[f] = "does not fit"
		return
	}

	value, loss := c.Convert(value)
	if value != nil {
		s.Values[f] = value
	}
	if loss != "" {
		s.losses[f] = loss
	}
}

func parseValue(t *fields.Type, text json.RawMessage) ([]byte, error) {
	var v any
	if err := fields.ParseJSON(text, &v); err != nil {
		return nil, err
	}
	return wire.ParseFieldJSON(&do.Field{Class: new(do.Class), Kind: do.FieldState, Type: t}, v)
}

// Replace gives a field another value than the source has.
func (s *Saved) Replace(f *do.Field, value []byte) {
	s.Values[f] = value
	delete(s.losses, f)
}
