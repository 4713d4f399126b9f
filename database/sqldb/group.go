package sqldb

import (
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// A group of writes (database.OpGroup) is part of a batch, which is one transaction anyway. So its parts are sent like single
// writes, and share statements with others.

// compileGroup appends the job of a group.
func (b *batch) compileGroup(op *database.Op, result *database.Result, epochs map[do.Partition]uint32, classes map[do.ID]string) error {
	if err := database.CheckParts(op); err != nil {
		return err
	}
	g := &job{op: op, result: result, parts: make([]*job, 0, len(op.Parts))}
	results := make([]database.Result, len(op.Parts))
	for i := range op.Parts {
		part := &op.Parts[i]
		err := checkEpoch(part, epochs)
		var j *job
		if err == nil && part.Class != nil {
			if row := bulkRowOf(b.d, b.tables.of(part.Class), part); row != nil {
				results[i].Class = part.Class
				j = &job{op: part, result: &results[i], row: row} // most never need statements of their own: see complete
			}
		}
		if err == nil && j == nil {
			j, err = b.job(part, &results[i], classes)
		}
		if err != nil {
			return blame(result, part, &results[i], err)
		}
		j.grouped = true
		g.parts = append(g.parts, j)
	}
	for i := range op.Parts {
		if part := &op.Parts[i]; part.Kind == database.OpCreate {
			noteClass(classes, part.ID, results[i].Class)
		}
	}
	b.jobs = append(b.jobs, g)
	return nil
}

// complete makes the statements of a set that was expected to share one.
func (j *job) complete(d dialect) error {
	if j.row == nil || j.statements != nil {
		return nil
	}
	return j.set(d, j.row.table)
}

// reset forgets the outcome of an attempt that was undone.
func (j *job) reset() {
	if j.result.Err, j.result.Committed, j.missed = nil, false, false; j.script == nil { // a script may have been refused in advance
		*j.result = database.Result{Class: j.result.Class}
	}
	for _, p := range j.parts {
		p.reset()
	}
}

// finishParts sets the result of a group whose parts are done.
func (j *job) finishParts() {
	j.result.Committed = true
	j.result.Rows = make([]database.Row, len(j.parts))
	for i, p := range j.parts {
		j.result.Rows[i] = database.Row{ID: p.op.ID, Version: p.result.Version}
	}
}

// blame makes the error of a part that of the whole, and names the part in the result.
func blame(result *database.Result, part *database.Op, r *database.Result, err error) error {
	result.Class, result.Version, result.Field, result.Fields = r.Class, r.Version, r.Field, r.Fields
	result.Rows = []database.Row{{ID: part.ID, Version: r.Version, Fields: r.Fields}}
	return fmt.Errorf("%s %s: %w", part.Kind, part.ID, err)
}

// spread replaces groups by their parts.
func spread(jobs []*job) (all []*job) {
	for _, j := range jobs {
		j.reset()
		if all = append(all, j.parts...); j.parts == nil {
			all = append(all, j)
		}
	}
	return all
}
