package belongings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// MaxRestored is the most rows that a restore changes. They are one transaction, which holds their objects.
const MaxRestored = 10_000

// Plan is what a restore does to an account and its belongings, or to some things.
type Plan struct {
	Account   Change
	Logins    string   // what becomes of the password and the tokens
	Items     []*Item  // the objects of the source, and then the newer ones
	Changes   []Change // for Commit, after Account
	Notes     []string
	Losses    []string // what cannot be restored as it was
	Obstacles []string // why it cannot be committed

	Messages []api.RestoredMessage
	Batch    int // for things: how many of Changes go into one transaction

	hooks []messagerow.Row // that are sent with the changes
}

// Item is what a restore does to one object. If it leaves the object alone, Old and New are the same, and may be nil.
type Item struct {
	Change
	Fate api.Fate
	Why  string

	saved *Saved // nil for a newer object
}

// Shown returns the object for people.
func (it *Item) Shown() *Row {
	if row := it.Row(); row != nil {
		return row
	}
	return it.saved.row()
}

func (it *Item) leave(fate api.Fate, why string) {
	it.New = it.Old
	it.Fate = fate
	it.Why = why
}

// planner is PlanRestore at work.
type planner struct {
	*World
	Plan
	api.RestoreOptions

	account do.ID
	source  *Source
	present *Set
	own     map[do.ID]*Row // present.Rows
	items   map[do.ID]*Item
	others  map[do.ID]*Row // the parents that have been read besides; nil for one without a row
}

func (w *World) newPlanner(source *Source, present *Set, options api.RestoreOptions) *planner {
	return &planner{
		World: w, RestoreOptions: options, source: source, present: present,
		own: byID(present.Rows), items: map[do.ID]*Item{}, others: map[do.ID]*Row{},
		Plan: Plan{Notes: slices.Clone(source.Notes), Losses: slices.Clone(source.Losses)},
	}
}

// PlanRestore compares a source with what belongs to its account at present.
func (w *World) PlanRestore(source *Source, present *Set, options api.RestoreOptions, now time.Time) (*Plan, error) {
	p := w.newPlanner(source, present, options)
	p.account = source.Account.ID

	if err := p.planAccount(now); err != nil {
		return nil, err
	}

	for _, saved := range parentsFirst(source.Objects, savedAndParent) {
		if err := p.planSaved(saved); err != nil {
			return nil, err
		}
	}
	if err := p.finish(); err != nil {
		return nil, err
	}

	p.planRenameHooks()
	p.checkSize()
	return &p.Plan, nil
}

func savedAndParent(s *Saved) (id, parent do.ID) { return s.ID, cmp.Or(s.at, new(do.Location)).Parent }

// finish completes a plan in which the objects of the source have been decided.
func (p *planner) finish() error {
	if err := p.planNewer(); err != nil {
		return err
	}

	for _, it := range p.Items {
		if it.Old == it.New {
			continue
		}
		if err := p.checkUnique(it); err != nil {
			return err
		}
		if it.Old != it.New && !it.isEmpty() {
			p.Changes = append(p.Changes, it.Change)
		}
	}
	if err := p.planMarks(); err != nil {
		return err
	}
	return p.planMessages()
}

func (p *planner) checkSize() {
	if len(p.Changes) > MaxRestored {
		p.Obstacles = append(p.Obstacles, fmt.Sprintf("%d rows would change, and the limit is %d: "+
			"leave out some classes with --skip, and restore them in a second run", len(p.Changes), MaxRestored))
	}
}

// parentsFirst orders objects so that each follows its parent, and otherwise keeps their order.
func parentsFirst[T any](objects []T, describe func(T) (id, parent do.ID)) (ordered []T) {
	waiting := make(map[do.ID]T, len(objects))
	for _, o := range objects {
		id, _ := describe(o)
		waiting[id] = o
	}

	for _, o := range objects {
		start := len(ordered)
		id, _ := describe(o)
		for next, ok := waiting[id]; ok; next, ok = waiting[id] {
			delete(waiting, id)
			ordered = append(ordered, next)
			_, id = describe(next)
		}
		slices.Reverse(ordered[start:])
	}
	return ordered
}

func (p *planner) add(id do.ID, it *Item) {
	p.items[id] = it
	p.Items = append(p.Items, it)
}

func (p *planner) skips(id do.ID, class *do.Class) bool {
	if class.Name() == LoginClass && p.KeepLogins && p.Account.Old != nil {
		return true
	}
	return slices.Contains(p.Skip, id.String()) || slices.Contains(p.Skip, class.Name())
}

// planSaved decides about an object of the source. Its parent in the source has been decided.
func (p *planner) planSaved(s *Saved) (err error) {
	it := &Item{saved: s}
	defer p.add(s.ID, it)

	if it.Old = p.own[s.ID]; it.Old == nil {
		it.Old, err = p.Get(s.ID)
		if err != nil {
			return err
		}
	}

	var holder do.ID
	if s.Class.Name() == LoginClass {
		holder, err = p.otherHolder(s.row().Text("Key"))
		if err != nil {
			return err
		}
	}

	switch {
	case !holder.IsZero():
		it.leave(api.FateSkipped, "the login leads to the account "+holder.String()+" now: unlink it there first")
	case p.skips(s.ID, s.Class):
		it.leave(api.FateSkipped, "")
	case it.Old != nil && it.Old.Class.Name() != s.Class.Name():
		it.leave(api.FateSkipped, "in the source, its id is that of a "+s.Class.Name())
	case it.Old != nil && p.own[s.ID] == nil && !p.Reclaim:
		it.leave(api.FateElsewhere, p.whereIs(it.Old))
	case it.Old == nil && p.leavesContainer(s):
		it.leave(api.FateSkipped, "it was inside of "+s.at.Parent.String()+", which is not restored")
	default:
		return p.planValues(it)
	}
	return nil
}

// leavesContainer reports whether an object was the player's only by being inside of one that does not come back.
func (p *planner) leavesContainer(s *Saved) bool {
	if s.at == nil || !persist.ComesWithZone(s.Class) || !idOf(s.Values[persist.AccountField(s.Class)]).IsZero() {
		return false
	}
	container := p.items[s.at.Parent]
	return container != nil && container.Old == container.New && p.own[s.at.Parent] == nil
}

func (p *planner) whereIs(row *Row) string {
	switch owner := row.Account(); {
	case !owner.IsZero() && owner != p.account:
		return "it belongs to the account " + owner.String() + " now"
	case owner.IsZero() && !row.Location().IsZero():
		return "it is at " + row.Location().String() + " now"
	case p.account.IsZero():
		return "it has no location"
	}
	return "the game does not count it among the player's belongings"
}

// planValues gives an object what it has in the source.
func (p *planner) planValues(it *Item) (err error) {
	s := it.saved
	base := &Row{ID: s.ID, Class: s.Class, Fields: fields.EmptyMap()}
	if it.Old != nil {
		it.Old, err = p.refresh(it.Old)
		if err != nil {
			return err
		}
		*base = *it.Old
	}

	it.New = s.onto(base)
	if s.Class.Traits().Persistent {
		if err := p.planPlace(it); err != nil {
			return err
		}
	}

	switch {
	case it.Old == nil:
		it.Fate = api.FateCreated
	case p.own[s.ID] == nil:
		it.Fate = api.FateReclaimed
		it.Why = cmp.Or(it.Why, p.whereIs(it.Old))
	case it.moves() || len(slices.DeleteFunc(Differing(it.Old, it.New), secret.Is)) > 0:
		// Secrets do not count, or a preview would confirm a guess.
		it.Fate = api.FateChanged
	default:
		it.Fate = api.FateSame
	}

	p.noteGaps(it)
	return nil
}

// noteGaps tells of the values that an object does not get back.
func (p *planner) noteGaps(it *Item) {
	s := it.saved
	for _, f := range StoredFields(s.Class) {
		if loss := s.losses[f]; loss != "" {
			p.Losses = append(p.Losses, fmt.Sprintf("%s of %s %s: %s", f.Name, s.Class, s.ID, loss))
		}

		if _, known := s.Values[f]; known || s.losses[f] != "" {
			continue
		}
		note := f.String() + " is not in the source"
		if secret.Is(f) {
			note = f.String() + " is secret, and not in the source"
		}

		switch {
		case it.Old != nil:
			note += ": it stays as it is"
		case secret.Is(f):
			note += ": objects that come back get its default"
		default:
			continue
		}
		if !slices.Contains(p.Notes, note) {
			p.Notes = append(p.Notes, note)
		}
	}
}

// planPlace puts a persistent object back where it was, if that place is still there.
func (p *planner) planPlace(it *Item) (err error) {
	s := it.saved
	usable := s.at != nil
	if usable && persist.ComesWithZone(s.Class) { // a login finds another place for the others
		usable, err = p.takes(s.at.Parent, s.ID)
		if err != nil {
			return err
		}
	}

	switch {
	case usable:
		it.New = it.New.at(*s.at)
	case it.Old == nil:
		it.New = it.New.at(do.Location{})
		if persist.ComesWithZone(s.Class) {
			it.Why = "its place is gone, so it has no location until the game activates it"
		}
	default:
		it.New = it.New.inPlaceOf(it.Old)
		if s.at != nil {
			it.Why = "it cannot go back to " + s.at.String() + ", and stays where it is"
		}
	}
	return nil
}

// takes reports whether a parent is there after the changes so far, and is not inside of the child.
func (p *planner) takes(parent, child do.ID) (bool, error) {
	seen := map[do.ID]bool{child: true}
	for id := parent; !id.IsZero(); {
		if seen[id] {
			return false, nil
		}
		if id.IsWellKnown() {
			break
		}
		seen[id] = true

		row, err := p.planned(id)
		if err != nil {
			return false, err
		}
		if row == nil || !row.Class.Traits().Persistent { // further up, that is where an avatar has last been
			return id != parent, nil
		}
		id = row.Location().Parent
	}
	return true, nil
}

// planned returns a row as it is after the changes so far, nil if there is none.
func (p *planner) planned(id do.ID) (row *Row, err error) {
	if it := p.items[id]; it != nil {
		return it.New, nil
	}

	row, known := p.others[id]
	if !known {
		row, err = p.Get(id)
		p.others[id] = row
	}
	return row, err
}

// planNewer decides about the belongings that the source does not have, from the inside out.
func (p *planner) planNewer() (err error) {
	occupied := map[do.ID]bool{}
	for _, row := range p.present.Foreign {
		if p.items[row.ID] == nil {
			occupied[row.Location().Parent] = true
		}
	}
	for _, it := range p.Items {
		if it.New != nil && persist.ComesWithZone(it.New.Class) {
			occupied[it.New.Location().Parent] = true
		}
	}

	rows := parentsFirst(p.present.Rows, func(r *Row) (id, parent do.ID) { return r.ID, r.Location().Parent })
	for _, row := range slices.Backward(rows) {
		if p.items[row.ID] != nil {
			continue
		}
		it := &Item{Change: Change{Old: row}, Fate: api.FateRemoved}
		p.add(row.ID, it)

		switch {
		case p.skips(row.ID, row.Class):
			it.leave(api.FateSkipped, "")
		case row.Class.Name() == LoginClass:
			it.Why = fmt.Sprintf("the login %s/%s was linked since", row.Text("Issuer"), row.Text("Subject"))
		case p.mayLack(row):
			it.leave(api.FateSkipped, "the source does not tell whether the player had it")
		case !p.RemoveNewer:
			it.leave(api.FateNewer, "")
		case occupied[row.ID]:
			it.leave(api.FateNewer, "something stays inside of it")
		default:
			it.Old, err = p.refresh(row)
			if err != nil {
				return err
			}
		}

		if it.New != nil {
			occupied[row.Location().Parent] = true
		}
	}
	return nil
}

// mayLack reports whether the source could lack a row even though the player had it then.
func (p *planner) mayLack(row *Row) bool {
	if slices.Contains(p.source.partial, row.Class) || messagerow.Is(row.Class) {
		return true
	}
	return !p.source.typed && persist.ComesWithZone(row.Class) && row.Account().IsZero()
}

// checkUnique looks for the unique values of an object that others have taken since.
func (p *planner) checkUnique(it *Item) error {
	if it.New == nil {
		return nil
	}
	class := it.New.Class
	changed := StoredFields(class)
	if it.Old != nil {
		changed = Differing(it.Old, it.New)
	}

	for _, f := range changed {
		value, ok := it.New.Fields.Get(f.Number)
		if !ok || !f.Keywords.Has(fields.Unique) {
			continue
		}
		holders, err := p.Find(class, f, value)
		if err != nil {
			return err
		}
		if len(holders) > 0 && !p.frees(holders[0].ID, f) {
			p.Obstacles = append(p.Obstacles, p.taken(it.New, f, holders[0].ID))
		}
	}
	return nil
}

// frees reports whether the restore takes an object's value in a field away.
func (p *planner) frees(id do.ID, f *do.Field) bool {
	it := p.items[id]
	return it != nil && it.Old != nil && (it.New == nil || slices.Contains(Differing(it.Old, it.New), f))
}

func (p *planner) taken(row *Row, f *do.Field, holder do.ID) string {
	what := f.String()
	if !secret.Is(f) {
		what = fmt.Sprintf("%s %.100s", f, wire.AppendFieldJSON(nil, f, row.Value(f)))
	}

	advice := fmt.Sprintf("add --set=%s.%s=VALUE or --skip=%[1]s", row.ID, f.Name)
	if it := p.items[holder]; it != nil && it.Fate == api.FateNewer && !p.RemoveNewer {
		return fmt.Sprintf("%s is taken by the player's newer object %s: add --remove-newer, or %s",
			what, holder, advice)
	}
	return fmt.Sprintf("%s is taken by %s: %s", what, holder, advice)
}

// planMarks keeps the zones inside of restored objects from being generated a second time.
func (p *planner) planMarks() error {
	for _, mark := range p.present.Marks {
		if it := p.items[mark.Location().Parent]; it.New == nil && !it.Old.live { // else its State sweeps them
			p.Changes = append(p.Changes, Change{Old: mark})
		}
	}

	class := p.Schema.Class(decl.PlaceMark)
	for _, it := range p.Items {
		if it.saved == nil || it.Old == it.New || len(it.saved.generated) == 0 {
			continue
		}
		marks, err := p.Below(class, []do.ID{it.New.ID})
		if err != nil {
			return err
		}

		marked := map[do.Zone]bool{}
		for _, mark := range marks {
			marked[mark.Location().Zone] = true
		}
		for _, zone := range it.saved.generated {
			if !marked[zone] {
				at := do.Location{Parent: it.New.ID, Zone: zone}
				mark := &Row{ID: wire.MarkID(at.Parent, at.String()), Class: class}
				p.Changes = append(p.Changes, Change{New: mark.at(at)})
			}
			marked[zone] = true
		}
	}
	return nil
}
