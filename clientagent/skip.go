package clientagent

import "time"

// SkipSilence tells the State that its next Tick will jump ahead by d, as the clock of a test can. That time does not
// count as the silence of any client.
func (s *State) SkipSilence(d time.Duration) {
	for _, t := range s.sessions.byID {
		t.conn.heard += int64(d)
		t.conn.progress += int64(d)
		t.conn.overdue.spoke += int64(d)
	}
}
