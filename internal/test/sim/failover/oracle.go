package failover

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// oracle has what owners have released. Clients check themselves that they hear each event once, each answer once, and versions in order.
type oracle struct {
	versions map[do.ID]do.Version
	buf      []byte
}

func text(v int64) string { return strconv.FormatInt(v, 10) }

// images returns all that a State knows.
func (w *world) images(s *stateserver.State) string {
	all := s.Images().All()
	w.buf = wire.AppendMessage(w.buf[:0], &wire.Message{To: []do.Channel{director}, Body: all})
	return string(w.buf)
}

// tookRecord checks that a standby has no hole, and has what its owner had at the record.
func (w *world) tookRecord(s *daemon, b *wire.LogRecord, want string) {
	if s.record == nil && !b.First || s.record != nil && b.Number != s.record.Number+1 {
		w.problem("record %d is acknowledged over a hole", b.Number)
	}
	if s.record != nil && b.Settled > s.record.Settled {
		s.settles = append(s.settles, w.steps)
	}
	s.record = b
	if w.count.Records++; w.images(s.reader.State()) != want { // one record has all objects of so small a world
		w.problem("after record %d the standby has %v", b.Number, s.reader.State().Images().All())
	}
}

// released checks that an owner with a successor releases only what that one has, or what may be lost.
func (w *world) released(d *daemon, m *wire.Message) {
	lone := false
	switch b := m.Body.(type) {
	case *wire.Update:
		if lone = b.Latest; b.Version.Compare(w.versions[b.DO]) > 0 {
			w.versions[b.DO] = b.Version
		}
	case *wire.Done:
		lone = b.Latest
	}
	if s := w.row.standby; s != nil && s.of == d && m.Stamp.Number > s.record.Sent {
		if w.count.Ahead++; !lone {
			w.problem("%v is released before the standby has it", m)
		}
	}
	if d.heir != nil && m.Stamp.Number > d.heir.Sent && !lone {
		w.problem("two owners release: the old one %v", m)
	}
}

// promoted checks that nobody has heard what the new owner does not have.
func (w *world) promoted(d *daemon, p *stateserver.Promotion) {
	w.count.Again, w.count.Kept = w.count.Again+len(p.Again), w.count.Kept+len(p.Inputs)
	d.log.State().Scan(func(o stateserver.Scanned) {
		if o.Version.Compare(w.versions[o.ID]) < 0 {
			w.problem("%v has version %v, and %v was released", o.ID, o.Version, w.versions[o.ID])
		}
	})
	for _, c := range w.clients {
		if i, _ := slices.BinarySearch(d.settles, c.willAt+1); c.dead && (c.willAt == 0 || len(d.settles)-i < 3) {
			c.excused = true
		}
	}
}

// judge checks the world when it has come to rest.
func (w *world) judge() {
	objects := map[do.ID]stateserver.Scanned{}
	w.row.owner.log.State().Scan(func(o stateserver.Scanned) { objects[o.ID] = o })
	is := func(values fields.Map, n fields.Number, want int64) bool {
		v, _ := values.Get(n)
		return bytes.Equal(v, fields.AppendInt(nil, want))
	}
	for _, c := range w.clients {
		if c.dead {
			w.judgeWill(c, objects)
			continue
		}
		if len(c.open) > 0 {
			w.problem("%v has no answer to %v", c.self, c.open)
		}
		if !is(objects[c.active].Fields, fieldGold, c.gold) || !is(w.db.row(c.active).values, fieldGold, c.gold) || !is(w.db.row(c.dormant).values, fieldGold, c.stored) {
			w.problem("the gold of %v is not %d and %d", c.self, c.gold, c.stored)
		}
		if slices.ContainsFunc(c.made, func(id do.ID) bool { return objects[id].AI != c.self }) {
			w.problem("an object of %v is missing", c.self)
		}
		for _, of := range w.clients {
			if pos, _ := objects[of.active].Fields.Get(fieldPos); !bytes.Equal(pos, c.pos[of.active]) {
				w.problem("%v sees %v at %v instead of %v", c.self, of.active, c.pos[of.active], pos)
			}
			if !of.dead && c.heard[of.active] != of.said {
				w.problem("%v has heard %d of %d events", c.self, c.heard[of.active], of.said)
			}
		}
	}
}

func (w *world) judgeWill(c *client, objects map[do.ID]stateserver.Scanned) {
	if c.excused {
		return
	}
	w.count.Wills++
	for _, o := range objects {
		if o.AI == c.self {
			w.problem("%v has outlived its AI", o.ID)
		}
	}
}
