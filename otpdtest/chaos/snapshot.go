package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore/storedargs"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// Snapshot is the whole world at one moment. It has all of a transaction or nothing. Read it with [All] and [Waiting].
type Snapshot struct {
	t        *trial
	cfg      *config
	now      time.Time
	objects  map[do.ID]object
	messages []messagerow.Row // by Due
	journal  []*entry

	erased         map[do.ID]classRow // with an account
	knowsDeletions *bool
}

// object is an object in memory, a row, or both.
type object struct {
	class    *do.Class
	location do.Location
	owner    do.Channel
	loaded   bool
	row      fields.Map
	memory   fields.Map // takes precedence, but lacks the fields that are only in the database
}

// Message is a message that has not been delivered.
type Message[T any] struct {
	Target do.ID
	Due    time.Time
	Arg    T
}

// Now returns the time of the snapshot, by the world's clock.
func (s *Snapshot) Now() time.Time { return s.now }

// Succeeded returns how often an action has returned nil so far, for all players together. What its calls have stored
// is in the snapshot, whatever has crashed since.
func (s *Snapshot) Succeeded(action string) (n int) {
	if s.cfg.Actions[action] == nil {
		s.t.Fatalf("Succeeded: the test has no action %q, only %q", action, slices.Sorted(maps.Keys(s.cfg.Actions)))
	}

	for _, e := range s.journal {
		for _, err := range e.outcomes {
			if e.action == action && err == nil {
				n++
			}
		}
	}
	return n
}

// InMemory reports whether an object is loaded, and not only a row.
func (s *Snapshot) InMemory(id do.ID) bool { return s.objects[id].loaded }

// WithDeleted returns a snapshot that also has what was erased with a player's account: its objects with their last
// values, and the messages to them. Use it to add up goods, and s itself to look for ids that lead nowhere.
func (s *Snapshot) WithDeleted() *Snapshot {
	*s.knowsDeletions = true

	all := *s
	all.objects, all.messages, all.erased = maps.Clone(s.objects), slices.Clone(s.messages), nil
	for _, id := range slices.SortedFunc(maps.Keys(s.erased), do.ID.Compare) {
		row := s.erased[id]
		if _, isBack := s.objects[id]; isBack {
			continue
		}

		all.objects[id] = objectOf(row.Class, row.Row)
		if row.Class == messagerow.ClassIn(s.cfg.schema) {
			all.messages = append(all.messages, messageOf(row.Row))
		}
	}
	sortByDue(all.messages)
	return &all
}

// All returns a copy of each object of T's class and its subclasses, in the order of their ids. An object that is in
// memory has its present values, and any other has those of its row.
func All[T any](s *Snapshot) []*T {
	in, err := binding.Bind(new(T))
	if err != nil || s.cfg.schema.Class(in.Object().Class().Name()) == nil {
		s.t.fail("usage", fmt.Sprintf("%s is not a class of the game", reflect.TypeFor[T]()))
		return nil
	}

	var all []*T
	for _, id := range slices.SortedFunc(maps.Keys(s.objects), do.ID.Compare) {
		o := s.objects[id]
		if !repository.IsA(o.class, in.Object().Class().Name()) {
			continue
		}

		target := do.New[T]()
		if err := o.copyTo(target, id); err != nil {
			s.t.Errorf("read %s %s: %v", o.class, id, err)
		}
		all = append(all, target)
	}
	return all
}

func (o object) copyTo(target any, id do.ID) error {
	in, err := binding.Bind(target)
	if err != nil {
		return err
	}
	in.Attach(id, o.class, nil)
	in.SetLocation(o.location)
	in.SetOwner(o.owner)

	for _, values := range []fields.Map{o.row, o.memory} {
		for it := values.Iter(); it.Next(); {
			if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
				return err
			}
		}
	}
	return nil
}

// Waiting returns the messages of one kind that have not been delivered, in the order of their times. kind has the
// class that declares the message and its name, as in "Hero.Gain". T is its argument, or struct{} for an alarm.
func Waiting[T any](s *Snapshot, kind string) []Message[T] {
	switch arg := s.cfg.arguments[kind]; arg {
	case reflect.TypeFor[T]():
	case nil:
		s.t.Fatalf("Waiting: the game handles no message %q, only %q", kind, slices.Sorted(maps.Keys(s.cfg.arguments)))
	default:
		s.t.Fatalf("Waiting: the argument of %s is %s, not %s", kind, arg, reflect.TypeFor[T]())
	}

	var all []Message[T]
	for _, row := range s.messages {
		if row.Name() != kind {
			continue
		}

		m := Message[T]{Target: row.Target, Due: row.Due}
		if err := storedargs.DecodeMessage(row.JSON(), &m.Arg); err != nil {
			s.t.Fatalf("Waiting: read the argument of %s: %v", kind, err)
		}
		all = append(all, m)
	}
	return all
}

// snapshot reads the database and the daemon's memory. They may differ by the transactions that are under way.
func (w *world) snapshot() *Snapshot {
	s := &Snapshot{t: w.t, cfg: w.cfg, now: w.Now(), objects: map[do.ID]object{}, messages: w.messages()}
	s.journal, s.erased, s.knowsDeletions = w.journal, maps.Clone(w.data.erased), &w.knowsDeletions

	for _, class := range w.cfg.schema.Classes() {
		for _, row := range w.rows(class) {
			s.objects[row.ID] = objectOf(class, row)
		}
	}

	for _, e := range w.control.InMemory() {
		s.objects[e.DO] = object{
			class: w.cfg.schema.ByNumber(e.Class), location: e.Location, owner: e.Owner,
			row: s.objects[e.DO].row, memory: e.Fields, loaded: true,
		}
	}
	return s
}

func objectOf(class *do.Class, row database.Row) object {
	o := object{class: class, row: row.Fields}
	if class.Traits().Persistent {
		o.location = wire.StoredAt(row.Fields)
	}
	return o
}

// messages returns all messages in the database, by Due.
func (w *world) messages() (all []messagerow.Row) {
	class := messagerow.ClassIn(w.cfg.schema)
	if class == nil {
		return nil
	}

	for _, row := range w.rows(class) {
		if m := messageOf(row); !m.IsNote() {
			all = append(all, m)
		}
	}
	sortByDue(all)
	return all
}

func sortByDue(messages []messagerow.Row) {
	slices.SortStableFunc(messages, func(a, b messagerow.Row) int { return a.Due.Compare(b.Due) })
}

// rows returns the rows of a class, without those of its subclasses.
func (w *world) rows(class *do.Class) (all []database.Row) {
	for op := (database.Op{Kind: database.OpList, Class: class, All: true}); ; op.After = all[len(all)-1].ID {
		results, err := w.data.Memory.Do(context.Background(), w.cfg.schema, []database.Op{op})
		if err == nil {
			err = results[0].Err
		}
		if err != nil && !errors.Is(err, database.ErrClass) {
			w.t.Errorf("read the rows of %s: %v", class, err)
			return nil
		}

		if len(results[0].Rows) == 0 {
			return all
		}
		all = append(all, results[0].Rows...)
	}
}
