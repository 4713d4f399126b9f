package stateserver

import (
	"slices"

	"github.com/otpd/otpd/wire"
)

// group is a set of rows that must be written together, because one bundle has changed them. All their unwritten changes are
// included, and so are the groups of those. After a crash, the database has either everything that a handler has set or nothing
// of it, and nothing that was based on lost changes.
type group struct {
	members []*rowWriter // each has something to write
}

// maxGroup limits the rows of one group. Groups are not joined if the result would be larger.
const maxGroup = 10_000

// tie makes the collected changes of some writers one group.
func tie(writers []*rowWriter) {
	var first *rowWriter
	for _, w := range writers {
		switch {
		case w == nil || len(w.dirty) == 0 || w == first:
		case first == nil:
			first = w
		default:
			tieTwo(first, w)
		}
	}
}

func tieTwo(a, b *rowWriter) {
	for _, w := range [...]*rowWriter{a, b} {
		if w.group == nil {
			w.group = &group{members: []*rowWriter{w}}
		}
	}
	into, from := a.group, b.group
	if len(into.members) < len(from.members) {
		into, from = from, into
	}
	if into == from || len(into.members)+len(from.members) > maxGroup {
		return
	}
	for _, w := range from.members {
		w.group = into
	}
	into.members = append(into.members, from.members...)
}

// sendGroup writes the changes of the members, unless an earlier write of one of them is still under way.
func (rs *rows) sendGroup(g *group, out *wire.Outbox) {
	if !slices.ContainsFunc(g.members, func(w *rowWriter) bool { return w.request != 0 }) {
		rs.postGroup(g, out)
	}
}

// postGroup sends all changes of the members that the database may not have yet.
func (rs *rows) postGroup(g *group, out *wire.Outbox) {
	all := &wire.DBWriteAll{Context: rs.ask(&dbRequest{group: g}), Writes: make([]wire.DBWrite, len(g.members))}
	for i, w := range g.members {
		w.inFlight, w.dirty, w.group = w.dirty, nil, nil
		w.turn++
		w.request = all.Context
		set := &all.Writes[i]
		set.Kind, set.DO, set.Class, set.Epoch = wire.DBWriteSet, w.id, w.class, rs.cfg.Epoch
		set.Row = w.row
		set.Fields, set.Delete = split(w.inFlight)
	}
	out.SendTo(database, rs.self, all)
}

// groupWritten handles the answer to a DBWriteAll. The error is about values that the database never takes.
func (rs *rows) groupWritten(b *wire.DBWritten, out *wire.Outbox) error {
	r := rs.answered(b.Context)
	if r == nil || r.group == nil || len(b.Rows) != len(r.group.members) {
		return nil
	}
	rs.backoff = 0
	for i, w := range r.group.members {
		rs.counters.Writes++
		delete(rs.refusing, w.class)
		w.row = b.Rows[i]
		rs.note(w.id)
		var lost wire.DBLost
		if at := slices.IndexFunc(b.Lost, func(l wire.DBLost) bool { return l.DO == w.id }); at >= 0 {
			lost = b.Lost[at]
		}
		if lost.Code != wire.CodeOK {
			rs.lose(w, lost.Code, lost.Text, out)
		} else {
			rs.landed(w, wire.CodeOK, "", out)
		}
	}
	if len(b.Lost) == 0 {
		return nil
	}
	return errLost(b.Lost[0].DO, b.Lost[0].Code, b.Lost[0].Text)
}

// groupRefused handles the refusal of a group, of which nothing was written. If the database names one row as the cause, the
// others are written without it, since its table may take no writes for long.
func (rs *rows) groupRefused(r *dbRequest, code wire.Code, text string, out *wire.Outbox) {
	members := slices.Clone(r.group.members)
	if code == wire.CodeEpoch || len(members) == 1 && !passes(code) {
		for _, w := range members {
			rs.lose(w, code, text, out)
		}
		return
	}
	var one *rowWriter
	if i := slices.IndexFunc(members, func(w *rowWriter) bool { return w.id == r.fault }); i >= 0 && code != wire.CodeConflict {
		one = members[i]
		members = slices.Delete(members, i, i+1)
	}
	if one == nil && !passes(code) {
		for _, w := range members {
			rs.post(w, out)
		}
		return
	}
	for _, w := range members {
		rs.again(w, code)
	}
	tie(members)
	switch {
	case code == wire.CodeConflict:
	case one == nil:
		rs.backOff()
		for _, w := range members {
			rs.notTaken(w, code, text, out)
		}
	case passes(code):
		rs.again(one, code)
		rs.backOff()
		rs.notTaken(one, code, text, out)
	default:
		rs.post(one, out)
	}
}
