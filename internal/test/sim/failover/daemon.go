package failover

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// row is the shard's row in the database. It changes by compare-and-set.
type row struct {
	epoch   uint32
	owner   *daemon
	standby *daemon // nil: none
}

// daemon is first a standby, and then perhaps the owner.
type daemon struct {
	*node
	name do.ID

	// As a standby.
	of      *daemon
	reader  *stateserver.LogReader
	listens func() bool // nil before the first record
	record  *wire.LogRecord
	settles []int // the steps at which records have settled more
	out     wire.Outbox

	// As an owner.
	log      *stateserver.Log
	standbys []*daemon
	round    func() bool // nil: none is open
	swap     func()      // the next step of a swap; nil: none is under way
	inbox    []wire.Message
	heir     *wire.LogRecord // the last one that its successor took in; nil: it has none
}

func config(epoch uint32) stateserver.Config {
	return stateserver.Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: epoch, AnswerTimeout: forever}
}

func (w *world) newDaemon() *daemon {
	d := &daemon{name: do.WellKnown(100 + uint64(len(w.daemons)))}
	d.node, w.daemons = w.join(d.step), append(w.daemons, d)
	return d
}

// attach starts a standby for the owner d.
func (d *daemon) attach() {
	s := d.w.newDaemon()
	s.of, s.reader = d, stateserver.NewLogReader(s.name, config(0))
	s.reader.Start(&s.out)
	s.route(s.out.Messages...)
	s.out.Reset()
	s.post(d.node, func() {
		if d.swap != nil {
			s.kill()
			return
		}
		d.standbys = append(d.standbys, s)
		d.log.Attach(s.name)
		d.flush()
	})
}

// detach has the owner go on without a standby, if it can take it out of the row.
func (d *daemon) detach(s *daemon) {
	if row := &d.w.row; row.owner == d {
		if row.standby == s {
			row.standby = nil
		}
		d.standbys = slices.DeleteFunc(d.standbys, func(o *daemon) bool { return o == s })
		d.log.Detach(s.name)
		d.flush()
		s.kill()
	}
}

func (d *daemon) step(m wire.Message) {
	switch {
	case d.reader != nil:
		d.follow(m)
	case d.swap != nil:
		d.inbox = append(d.inbox, m)
	case !d.log.Repeated(&m):
		_ = d.log.Step(m) // refusals are answers
		if d.w.rand.IntN(2) == 0 {
			d.flush()
		}
	}
}

// follow is step for a standby. It reports whether that goes on.
func (d *daemon) follow(m wire.Message) bool {
	if d.listens != nil && d.listens() {
		d.reader.Listens()
	}
	if err := d.reader.Step(m, &d.out); err != nil {
		d.w.count.Holes++
		d.kill()
		return false
	}
	for _, m := range d.out.Messages {
		if m.To[0] == director {
			d.route(m)
			d.listens = d.sync()
			continue
		}
		for range d.w.copies() {
			d.post(d.of.node, func() {
				d.of.log.Acknowledged(&m)
				d.of.flush()
			})
		}
	}
	d.out.Reset()
	return true
}

// flush sends what the owner's log has ready.
func (d *daemon) flush() {
	w := d.w
	records, outputs := d.log.Ready(w.now)
	for i, m := range records {
		s, want := d.standbys[i], w.images(d.log.State())
		if !w.calm && w.row.standby != s && w.rand.IntN(200) == 0 && !m.Body.(*wire.LogRecord).Complete {
			continue // the bus loses nothing, but a shell might. A complete standby might then fail together with its owner
		}
		for range w.copies() {
			d.post(s.node, func() {
				b := m.Body.(*wire.LogRecord)
				if s.reader != nil && s.follow(m) && (s.record == nil || s.record.Number < b.Number) {
					w.tookRecord(s, b, want)
				}
			})
		}
	}
	for i := range outputs {
		w.released(d, &outputs[i])
	}
	d.route(outputs...)
	d.log.Advance()
}

// tick has an owner do what is due.
func (d *daemon) tick() {
	w := d.w
	switch {
	case d.swap != nil:
		d.swap()
	case d.round == nil && len(d.standbys) > 0 && (d.log.AwaitsRound() || w.rand.IntN(3) == 0):
		d.log.BeginRound()
		d.round = d.sync()
	case d.round != nil && d.round():
		d.round = nil
		d.log.Settle()
	}
	if d.dead {
		return
	}
	if d.swap == nil {
		_ = d.log.Step(wire.Message{Body: &wire.Tick{Unix: w.now}})
	}
	d.flush()
	for i, status := range d.log.Standbys(w.now) {
		if s := d.standbys[i]; status.Complete && w.row.owner == d && w.row.standby == nil {
			w.row.standby = s
		}
	}
	if i := slices.IndexFunc(d.standbys, func(s *daemon) bool { return d.buried[s.node] }); i >= 0 && d.swap == nil {
		d.detach(d.standbys[i])
	}
}

// beginSwap takes the steps of stateserver.Server.Pause, and has the standby of the row promoted.
func (d *daemon) beginSwap() {
	w, s := d.w, d.w.row.standby
	when := func(is func() bool, next func()) {
		d.swap = func() {
			switch {
			case w.row.owner != d:
			case w.rand.IntN(30) == 0 || slices.ContainsFunc(d.standbys, func(s *daemon) bool { return s.dead }):
				d.resume()
			case is():
				next()
			}
		}
	}
	d.round = nil
	when(d.log.Idle, func() {
		when(d.sync(), func() {
			d.log.Stopped()
			when(d.log.Idle, func() {
				w.count.Swaps++
				s.promote()
				d.kill()
			})
		})
	})
}

func (d *daemon) resume() {
	d.log.Continue()
	inbox := d.inbox
	d.swap, d.inbox = nil, nil
	for _, m := range inbox {
		d.step(m)
	}
}

// promote makes the standby of the row the owner.
func (d *daemon) promote() {
	w := d.w
	w.row.owner, w.row.standby, d.of.heir = d, nil, d.record
	_ = d.reader.Step(wire.Message{Body: &wire.Tick{Unix: w.now}}, &d.out)
	p, err := d.reader.Promote(w.row.epoch)
	if err != nil {
		w.problem("promote: %v", err)
		return
	}
	d.reader, d.log = nil, p.Log
	d.route(p.Again...)
	d.log.Start()
	w.promoted(d, &p)
	d.flush()
	d.route(p.Resign)
	for _, m := range p.Inputs {
		d.step(m)
	}
	d.tick()
}

// database is the database role and its rows. Every id has a row.
type database struct {
	*node
	rows map[do.ID]storedRow
}

type storedRow struct {
	writes uint64 // its version is one more
	values fields.Map
}

var role = do.Control(do.RoleDatabase)

func newDatabase(w *world) *database {
	db := &database{rows: map[do.ID]storedRow{}}
	db.start(w)
	return db
}

func (db *database) start(w *world) {
	db.node = w.join(db.serve)
	db.subscribe(&wire.AddChannels{Channels: []do.Channel{role}})
}

// restart replaces the role by one that has had no message.
func (db *database) restart() {
	db.kill()
	for _, n := range db.w.nodes { // a standby is promoted only after it has buried the owner's daemon
		n.table.Leave(n.members[db.index])
	}
	db.start(db.w)
}

func (db *database) row(id do.ID) storedRow {
	if r, ok := db.rows[id]; ok {
		return r
	}
	return storedRow{values: set(fieldGold, 0)}
}

// write returns the row's next version, or why it is not written.
func (db *database) write(id do.ID, epoch uint32, version uint64, values fields.Map) (uint64, wire.Code) {
	switch r := db.row(id); {
	case epoch < db.w.row.epoch:
		return 0, wire.CodeEpoch
	case version != 0 && version != r.writes+1:
		return 0, wire.CodeConflict
	default:
		db.rows[id] = storedRow{r.writes + 1, fields.Merge(r.values, values)}
		return r.writes + 2, wire.CodeOK
	}
}

func (db *database) serve(m wire.Message) {
	var answer wire.Body
	switch b := m.Body.(type) {
	case *wire.DBGet:
		r := db.row(b.DO)
		answer = &wire.DBObject{Context: b.Context, DO: b.DO, Row: r.writes + 1, Fields: r.values}
	case *wire.DBSet:
		version, code := db.write(b.DO, b.Epoch, b.Row, b.Fields)
		if answer = (&wire.Done{Context: b.Context, Of: b.Type(), DO: b.DO, Row: version}); code != wire.CodeOK {
			answer = &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: code}
		}
	case *wire.DBWriteAll:
		answer = db.writeAll(b)
	default:
		db.w.problem("the database is asked %v", b)
		return
	}
	db.route(wire.Message{To: []do.Channel{m.From}, From: role, Body: answer})
}

func (db *database) writeAll(b *wire.DBWriteAll) wire.Body {
	for _, w := range b.Writes {
		switch {
		case w.Epoch < db.w.row.epoch:
			return &wire.Failed{Context: b.Context, Of: b.Type(), Code: wire.CodeEpoch}
		case w.Row != 0 && w.Row != db.row(w.DO).writes+1:
			return &wire.Failed{Context: b.Context, Of: b.Type(), DO: w.DO, Code: wire.CodeConflict}
		}
	}
	written := &wire.DBWritten{Context: b.Context}
	for _, w := range b.Writes {
		version, _ := db.write(w.DO, w.Epoch, w.Row, w.Fields)
		written.Rows = append(written.Rows, version)
	}
	return written
}
