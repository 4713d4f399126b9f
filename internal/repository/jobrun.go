package repository

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// JobRun is one run of a job of package jobs. It learns whether the run has had an effect, and in dev mode it looks at
// what the run saves.
type JobRun struct {
	Name string
	Key  string // as the job was added
	Args string // JSON

	acted bool
}

// Attach makes the handler with this context report to the run.
func (j *JobRun) Attach(ctx context.Context) {
	if a, ok := ctx.Value(handlerKey{}).(*Handler); ok {
		a.job = j
	}
}

// HasActed reports whether the handler has saved, sent or offloaded something before it returned. Queries, pauses and
// writes that were refused as a conflict do not count.
func (j *JobRun) HasActed() bool { return j != nil && j.acted }

// setActed does nothing for a handler that is no job.
func (j *JobRun) setActed(acted bool) {
	if j != nil {
		j.acted = acted
	}
}

// noteActed records an effect, if there was one.
func (j *JobRun) noteActed(acted bool) { j.setActed(acted || j.HasActed()) }

// A job can run twice, so one that adds to a stored amount has to leave a record in the same transaction, which its
// second run finds. Only a second run could prove that it does. Dev mode judges by the changes instead, and takes
// whatever could be such a record for one, because wrong advice is worse than none.

// FieldChange is a change of a field. A nil value is an unset one.
type FieldChange struct {
	Field    *do.Field
	Old, New []byte
}

// finding is what a change of a field, or of one of its entries, may be.
type finding struct {
	field  *do.Field
	amount bool // a second run would add to it again
	record bool // it may tell a second run that the work is done
}

// WatchesJob reports whether the running handler is a job in dev mode.
func (s *State) WatchesJob() bool {
	a := s.running()
	return a != nil && a.job != nil && s.Config.Dev
}

// AdviseOfJob gives advice if the running handler is a job, and one of its transactions changes an amount and nothing
// that could be a record of that. The transaction consists of changes and ops.
func (s *State) AdviseOfJob(changes []FieldChange, ops []Op) {
	if !s.WatchesJob() {
		return
	}

	for i := range ops {
		switch p := &ops[i]; p.Kind {
		case OpRemove, OpDelete, OpUnset:
			if p.Mode == RowStrict { // an alarm can be cleared twice
				return
			}
		case OpInsert:
			if !messagerow.Is(p.Object.Class) { // a second run would only send a second message
				return
			}
		case OpSet:
			changes = append(changes, p.fieldChanges()...)
		}
	}

	job := s.running().job
	known := job.numbers()
	var findings []finding
	for _, c := range changes {
		findings = append(findings, c.judge(known)...)
	}

	// A change that may be either is taken for the record of the others. If there are none, it is an amount.
	i := slices.IndexFunc(findings, func(f finding) bool { return f.amount })
	if i < 0 || (len(findings) > 1 && slices.ContainsFunc(findings, func(f finding) bool { return f.record })) {
		return
	}

	s.Advise(fmt.Sprintf("the job %q changes %s, and nothing by which a second run would notice that. A job can run "+
		"twice, after a crash or when the database is slow. Send a message instead of the job: it takes effect "+
		"exactly once. Or record in the same transaction that the work is done", job.Name, findings[i].field))
}

// AdviseOfJobsStore is AdviseOfJob for a row that is about to be stored.
func (s *State) AdviseOfJobsStore(in *binding.Instance) {
	if !s.WatchesJob() || in.Object().ID().IsZero() { // the values of a row that was not read build on nothing
		return
	}

	var changes []FieldChange
	for _, p := range valuesOf(in) {
		old, _ := in.Saved(p.Number)
		changes = append(changes, FieldChange{Field: in.Object().Class().Field(p.Number), Old: old, New: p.Value})
	}
	s.AdviseOfJob(changes, nil)
}

// fieldChanges returns what a set changes.
func (p *Op) fieldChanges() (changes []FieldChange) {
	for _, old := range p.Old {
		if value, ok := p.Fields.Get(old.Field.Number); ok {
			changes = append(changes, FieldChange{Field: old.Field, Old: old.Value, New: value})
		}
	}
	for _, v := range p.rowOnly {
		changes = append(changes, FieldChange{Field: p.Object.Class.Field(v.number), Old: v.before, New: v.after})
	}
	return changes
}

// numbers returns the numbers in the job's arguments and key, such as that of the shift which it pays.
func (j *JobRun) numbers() (list []float64) {
	for part := range strings.FieldsFuncSeq(j.Key, func(r rune) bool { return r == '/' || r == ':' }) {
		if n, err := strconv.ParseFloat(part, 64); err == nil {
			list = append(list, n)
		}
	}

	args := json.NewDecoder(strings.NewReader(j.Args))
	for {
		token, err := args.Token()
		if err != nil {
			return list
		}
		if n, ok := token.(float64); ok {
			list = append(list, n)
		}
	}
}

// judge returns what a change may be. known has the numbers that the job was given.
func (c FieldChange) judge(known []float64) (findings []finding) {
	f := c.Field
	if !f.Keywords.Has(fields.DB) || f.Keywords.Has(fields.Position) || Equal(c.Old, c.New) {
		return nil
	}

	old := c.Old
	if old == nil {
		old = f.Type.Zero()
	}
	if !f.Type.HasEntries() || c.New == nil || fields.IsNil(c.New) || fields.IsNil(old) {
		return []finding{judgeValue(f, f.Type, old, c.New, known)}
	}

	for entry := range f.Type.EntryChanges(old, c.New) {
		if entry.Old == nil && f.Type.Kind() == fields.KindSlice { // an item, or the key of a job that is done
			findings = append(findings, finding{field: f, amount: true, record: true})
			continue
		}
		findings = append(findings, judgeValue(f, f.Type.Elem(), entry.Old, entry.New, known))
	}
	return findings
}

// smallestTime is the number from which a value is taken for a time or an id. As Unix seconds it is in 2001.
const smallestTime = 1e9

// judgeValue returns what the change of a value of type t may be, which is the field f or an entry of it.
func judgeValue(f *do.Field, t *fields.Type, before, after []byte, known []float64) finding {
	if !t.Numeric() || t.OneOf() != nil {
		return finding{field: f, record: true}
	}

	from, to := numberOf(t, before), numberOf(t, after)
	named := func(n float64) bool { return slices.Contains(known, n) }
	switch {
	case to == 0, math.Abs(to) >= smallestTime: // it clears what was pending, or notes a time
		return finding{field: f, record: true}
	case named(to), named(from): // it counts shifts or seasons, unless the job has named the difference
		return finding{field: f, record: true, amount: named(math.Abs(to - from))}
	}

	isPhase := t.Kind() == fields.KindInt8 || t.Kind() == fields.KindUint8
	return finding{field: f, amount: true, record: isPhase}
}

// numberOf returns a value of a numeric type. An unset one is 0.
func numberOf(t *fields.Type, value []byte) float64 {
	if value == nil || fields.IsNil(value) {
		return 0
	}
	n, _ := strconv.ParseFloat(t.Text(value), 64) // a numeric type has no other text
	return n
}
