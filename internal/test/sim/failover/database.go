package failover

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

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
