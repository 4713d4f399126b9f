package database

import (
	"cmp"
	"fmt"
	"time"

	"github.com/otpd/otpd/wire"
)

// refusal says that the database takes no writes, because it is read-only or its disk is full. Reads go on, and each write is
// refused. A probe asks regularly whether writes are possible again, so that the state is known even if nobody writes.
type refusal struct {
	code  wire.Code // CodeReadOnly, CodeDiskFull, or CodeOK if it takes writes
	text  string
	probe uint32 // number of the running probe, or 0
	next  int64  // when to probe

	table   string // why one table refuses writes, while others do not
	tableAt int64  // when it last did
}

// tableRefusal is how long the refusal of one table counts. Writers try again sooner than that.
const tableRefusal = 5 * time.Second

// tableRefused reports whether a single table has refused writes lately.
func (s *State) tableRefused() bool {
	return s.refusal.code == wire.CodeOK && s.refusal.table != "" && s.now-s.refusal.tableAt < int64(tableRefusal)
}

// probeEvery is the time between two probes.
const probeEvery = time.Second

// takesNone reports whether a code says that the database takes no writes.
func takesNone(code wire.Code) bool { return code == wire.CodeReadOnly || code == wire.CodeDiskFull }

// refusesWrites notes that the database has refused a write.
func (s *State) refusesWrites(code wire.Code, text string) {
	if s.refusal.code == wire.CodeOK {
		s.refusal.next = s.now + int64(probeEvery)
	}
	s.refusal.code, s.refusal.text = code, text
}

// takesWrites notes that the database takes writes.
func (s *State) takesWrites() { s.refusal.code, s.refusal.text = wire.CodeOK, "" }

// heedRefusals counts the errors in the results of a batch, and notes whether the database took its writes.
func (s *State) heedRefusals(b *batch, results []wire.DBResult) {
	wrote, refused := false, false
	for r, results := range b.with(results) {
		for i := range results {
			switch res := &results[i]; {
			case r.postponed:
			case res.Code == wire.CodeReadOnly && res.Class != wire.AnyClass:
				s.counters.Refusals++
				s.refusal.table, s.refusal.tableAt = res.Text, s.now
			case res.Code == wire.CodeDBError:
				s.counters.Errors++
				s.counters.LastError = fmt.Sprintf("%s %s: %s", r.op.Kind, cmp.Or(r.DO, atFault(res).DO), res.Text)
			case takesNone(res.Code):
				refused = true
				s.counters.Refusals++
				s.refusesWrites(res.Code, res.Text)
			case res.Code == wire.CodeOK && r.op.Kind.writes():
				wrote = true
			}
		}
	}
	if wrote && !refused {
		s.takesWrites()
	}
}

// probe starts a probe if one is due.
func (s *State) probe() {
	if r := &s.refusal; r.code != wire.CodeOK && r.probe == 0 && s.now >= r.next {
		r.probe = s.number()
		s.work = append(s.work, Work{Number: r.probe, Kind: WorkProbe})
	}
}

// probed handles the result of a probe.
func (s *State) probed(b *wire.DBWorked, out *wire.Outbox) {
	s.refusal.probe, s.refusal.next = 0, s.now+int64(probeEvery)
	switch {
	case b.Code == wire.CodeOK:
		s.takesWrites()
	case takesNone(b.Code):
		s.refusal.code, s.refusal.text = b.Code, b.Text
	default:
		s.away = true
		s.counters.Failures++
		s.giveUp(b.Text, out)
	}
}
