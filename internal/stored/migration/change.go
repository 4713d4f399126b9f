package migration

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/wire"
)

// Options are what a Change knows besides its two schemas. The zero value is valid.
type Options struct {
	Steps Steps  // of the game that offers the schema
	Hook  *Hook  // New replaces it if steps are pending
	World *World // the objects in memory, if any
	// Earlier is the last stored schema that had the offered classes, if they are rolled back to. It knows which renames they had been through.
	Earlier *do.Schema
	// Retired returns the columns of a table that only earlier schemas have had fields for.
	Retired func(class string) []Column
	// Tighten also applies the limits that earlier releases have tightened, which resets the values beyond them.
	Tighten bool
	// Unmarked says that the cluster's schema does not tell which limits those are, so any may be one.
	Unmarked bool
}

// Change converts the objects of one schema to another. It is used once, by one goroutine: Class.Row for each row, then Finish,
// MarkParents, Marks and RecordGrids.
type Change struct {
	From *do.Schema
	// To is the schema to store: the offered one, with the other classes of From that still fit, and with the was= of earlier renames.
	To      *do.Schema
	Classes []*Class // of To, if they continue a class or a table

	options Options
	byOld   map[*do.Class]*Class
	renamed map[string]string // the new names of classes
	left    []string          // classes that do not fit with the others any more
	hints   []string
	loose   []LooseLimit
	world   worldChange
	places  places
	regrids Steps // the pending ones
}

// Column describes stored values.
type Column struct {
	Name    string
	Type    *fields.Type
	Was     map[string]string // as do.Field.Was
	Default []byte
	Secret  bool
}

// ColumnOf describes the values of a state field.
func ColumnOf(f *do.Field) Column {
	return Column{Name: f.Name, Type: f.Type, Was: f.Was, Default: f.Default, Secret: f.Secret}
}

func (c Column) initial() []byte {
	if c.Default != nil {
		return c.Default
	}
	return c.Type.Zero()
}

// New plans the change from a cluster's schema to an offered one.
func New(from, offered *do.Schema, o Options) (*Change, error) {
	hook, err := o.Steps.hook(from, offered)
	if err != nil {
		return nil, err
	}
	o.Hook = cmp.Or(hook, o.Hook)
	c := &Change{From: from, options: o, byOld: map[*do.Class]*Class{}, renamed: map[string]string{}}
	c.places = places{
		parents: map[do.ID]string{}, generated: map[stepZone]struct{}{},
		tombs: map[do.ID]struct{}{}, oldGrids: map[do.ID]string{},
	}
	for _, s := range o.Steps {
		if s.Regrid != nil && hook != nil && s.Number > from.Step() {
			c.regrids = append(c.regrids, s)
		}
	}
	offered = withEarlierNames(offered, o.Earlier)
	classes := match(classNames(from), classNames(offered), o.Earlier != nil)
	sources := map[string]*do.Class{}
	for i, j := range classes.source {
		if name := offered.Classes()[i].Name(); j >= 0 {
			sources[name], c.renamed[from.Classes()[j].Name()] = from.Classes()[j], name
		}
	}
	offered = c.keepLooseLimits(offered, sources)
	others, err := c.withNewNames(offered)
	if err != nil {
		return nil, fmt.Errorf("rename classes: %w", err)
	}
	next, left := evolve.Replace(others, offered)
	c.left = left

	// Planned twice: the first plan finds the was= that To has to keep, and the second one is about the classes of To.
	var decls []decl.Class
	for i, class := range next.Classes() {
		d := declOf(class)
		if i < len(classes.was) {
			d.Was = classes.was[i]
		} else {
			sources[d.Name] = from.Class(d.Name)
		}
		for _, t := range c.newClass(sources[d.Name], class, class).Targets {
			if t.Field.Class == class {
				d.Fields[t.Field.Number.Index()].Was = t.was
			}
		}
		decls = append(decls, d)
	}
	if c.To, err = evolve.NewSchema(decls, next.UberDOGs()); err != nil {
		return nil, err
	}
	c.To = evolve.WithStep(c.To, max(from.Step(), offered.Step())) // it never goes back, so that no step runs twice
	for i, class := range c.To.Classes() {
		if k := c.newClass(sources[class.Name()], next.Classes()[i], class); k.From != nil || len(k.Sources) > 0 {
			c.Classes, c.byOld[k.From] = append(c.Classes, k), k
		}
	}
	c.hintAtClasses(offered, classes)
	if later := LaterSteps(from, offered); later != "" {
		c.hints = append(c.hints, later)
	}
	c.world.begin(o.World)
	return c, nil
}

// withEarlierNames returns s with the was= of a schema that has the same classes, and may be nil.
func withEarlierNames(s, earlier *do.Schema) *do.Schema {
	if earlier == nil {
		return s
	}
	var decls []decl.Class
	for _, class := range s.Classes() {
		d, before := declOf(class), earlier.Class(class.Name())
		d.Was = cmp.Or(d.Was, before.Was())
		for i, f := range evolve.Own(before) {
			if len(f.Was) > 0 {
				d.Fields[i].Was = maps.Clone(f.Was)
				maps.Copy(d.Fields[i].Was, evolve.Own(class)[i].Was)
			}
		}
		decls = append(decls, d)
	}
	with, err := evolve.NewSchema(decls, s.UberDOGs())
	if err != nil { // the tags have been rewritten since, and count
		return s
	}
	return evolve.WithStep(with, s.Step())
}

func classNames(s *do.Schema) (list []named) {
	for _, c := range s.Classes() {
		list = append(list, named{name: c.Name(), was: c.Was()})
	}
	return list
}

func declOf(c *do.Class) decl.Class {
	d := decl.Class{
		Name: c.Name(), Fields: slices.Clone(evolve.Own(c)), Traits: decl.Traits(c.OwnTraits()), Was: c.Was(),
	}
	for _, p := range c.Parents() {
		d.Parents = append(d.Parents, p.Name())
	}
	return d
}

// withNewNames returns From with its classes renamed, and without those whose name another class takes.
func (c *Change) withNewNames(offered *do.Schema) (*do.Schema, error) {
	name := func(old string) string { return cmp.Or(c.renamed[old], old) }
	displaced := func(old string) bool { return c.renamed[old] == "" && offered.Class(old) != nil }
	var decls []decl.Class
	for _, class := range c.From.Classes() {
		d := declOf(class)
		if displaced(d.Name) {
			continue
		}
		if d.Name != name(d.Name) {
			d.Name, d.Was = name(d.Name), ""
		}
		for i := range d.Parents {
			d.Parents[i] = name(d.Parents[i])
		}
		for i, f := range d.Fields {
			if f.Keywords.Has(fields.Limit) && f.Default != nil {
				d.Fields[i].Default = c.renameKeys(f.Type, f.Default)
			}
		}
		decls = append(decls, d)
	}
	uberdogs := slices.DeleteFunc(slices.Clone(c.From.UberDOGs()), func(u do.Binding) bool { return displaced(u.Class) })
	for i := range uberdogs {
		uberdogs[i].Class = name(uberdogs[i].Class)
	}
	return evolve.NewSchema(decls, uberdogs)
}

// renameKeys gives the classes in the value of a limit field their new names.
func (c *Change) renameKeys(t *fields.Type, value []byte) []byte {
	if t.Kind() != fields.KindMap {
		return value
	}
	limits := map[string][]byte{}
	for entry := range slices.Chunk(parts(t, value), 2) {
		name, _, _ := fields.ReadString(entry[0])
		limits[cmp.Or(c.renamed[string(name)], string(name))] = entry[1]
	}
	var list [][]byte
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		list = append(list, fields.AppendString(nil, name), limits[name])
	}
	return whole(t, list)
}

func (c *Change) renamesClasses() bool {
	for old, name := range c.renamed {
		if old != name {
			return true
		}
	}
	return false
}

// hintAtClasses finds new classes with the stored fields of one that is no longer offered.
func (c *Change) hintAtClasses(offered *do.Schema, m *matching) {
	shape := func(class *do.Class) (text string) {
		for _, f := range class.Fields() {
			if f.Kind == do.FieldState && f.Keywords.Has(fields.DB) {
				text += f.Name + " " + f.Type.Bare().String() + ";"
			}
		}
		return text
	}
	unused := map[string]string{}
	for j, class := range c.From.Classes() {
		if !m.taken[j] {
			unused[shape(class)] = class.Name()
		}
	}
	delete(unused, "")
	for i, class := range offered.Classes() {
		if old := unused[shape(class)]; m.source[i] < 0 && old != "" {
			c.hints = append(c.hints, hint("the class "+class.Name(), old))
		}
	}
}

// Class returns the conversion of a class of From, nil if To has none for it.
func (c *Change) Class(from *do.Class) *Class { return c.byOld[from] }

// PendingValues returns the steps of an offered schema that have not run, or else the first rename that it asks for, or
// rolls back. Merging the schemas would lose values, even if they are compatible.
func PendingValues(have, offered *do.Schema) string {
	if steps := PendingSteps(have, offered); steps != "" {
		return steps
	}
	if have == nil || !hasWas(have) && !hasWas(offered) {
		return ""
	}
	c := &Change{}
	for i, j := range match(classNames(have), classNames(offered), false).source {
		if j < 0 {
			continue
		}
		from, to := have.Classes()[j], offered.Classes()[i]
		if from.Name() != to.Name() {
			return fmt.Sprintf("class %s is renamed to %s", from, to)
		}
		for _, t := range c.newClass(from, to, to).Targets {
			switch {
			case t.Source == nil:
			case t.Source.Name != t.Field.Name:
				return fmt.Sprintf("class %s: field %s is renamed to %s", to, t.Source.Name, t.Field.Name)
			case len(t.converter.renames) > 0:
				return fmt.Sprintf("class %s: field %s: the member %s", to, t.Field.Name, t.converter.renames[0])
			}
		}
	}
	return ""
}

func hasWas(s *do.Schema) bool { return strings.Contains(string(s.Text()), `was="`) }

// Hint returns a sentence for the refusal of a schema, with ". " before it, if it may have a rename without was= or needs locations; or "".
func Hint(have, offered *do.Schema) string {
	c := &Change{}
	for _, to := range offered.Classes() {
		if from := have.Class(to.Name()); from != nil {
			k := c.newClass(from, to, to)
			if k.needsLocations() {
				return ". If " + to.Name() + " has rows, a step has to give them their locations: see package migrate"
			}
			if hints := k.hints(); len(hints) > 0 {
				return ". I" + hints[0][1:] + ", which keeps the values"
			}
		}
	}
	return ""
}

// Job is a migration or a restore, for sqldb.Backend.Migrate. It is done in one transaction.
type Job struct {
	// Schema is the offered schema. The database sets World, Earlier and Retired of the Options.
	Schema *do.Schema
	Options
	// Unbind drops the UberDOGs that Schema does not have: clients would wait for their answers.
	Unbind bool

	// Restore, if it is not nil, is done instead of a migration.
	Restore *Restore

	Expect uint64 // the version of the schema record, 0 for any
	DryRun bool   // only read, beside running daemons
	// Keeper has the objects that were in memory. With one, the job is refused while a daemon runs, and takes over all partitions.
	Keeper   Keeper
	Progress func(Progress) // is called after each page of rows; may be nil
}

// Progress says how far a job has come with one table.
type Progress struct {
	Class       string // empty for the values that are set aside
	Done, Total int64
}

// Keeper reads and writes the objects that daemons have saved from their memory. Both methods are called again if the transaction is.
type Keeper interface {
	// Load returns nil if nothing was saved.
	Load(Stopped) (*World, error)
	// Save prepares the world for the daemon that follows the epoch. It returns what the database has to keep for a cluster, or nil.
	Save(epoch uint32, schema *do.Schema, world *World) (snapshot []byte, err error)
}

// Stopped is a database as its last daemon has left it.
type Stopped struct {
	Cluster    do.ID
	Partitions []do.Partition
	Epoch      uint32 // the highest
	Served     uint32 // the last epoch that has served; the later ones are those of starts that were killed or refused
	Level      wire.Level
	Schema     *do.Schema
	Snapshots  []Snapshot
	Committed  func(tx do.ID) (bool, error)
}

// Snapshot is a saved shard, with the partitions for which it is valid.
type Snapshot struct {
	Partitions []do.Partition
	Data       []byte
}

// Result is what a job has done, or would do.
type Result struct {
	Version  uint64    `json:"schema_version"`
	Report   *Report   `json:"report,omitempty"`
	Restored []Outcome `json:"values,omitempty"`
	Unbound  []string  `json:"unbound,omitempty"` // classes of UberDOGs
	// Earlier is the number of values that were set aside before.
	Earlier int64 `json:"set_aside_earlier,omitempty"`
	// InMemory is the number of saved objects that the next daemon gets, or -1 if no world was found.
	InMemory int `json:"objects_in_memory"`
}

// Aside is an old value that a migration could not carry over completely.
type Aside struct {
	Class string
	ID    do.ID
	// Column has the old type. Its Name is the present one of the field.
	Column
	Value []byte
	Why   string
	// Orphan says that another field has taken the name. The value waits until a migration makes a new field with it.
	Orphan bool

	// What the migration has left in the field, so that a later change can be told from it. LeftValue is nil if it left nothing.
	Left      Column
	LeftValue []byte
}
