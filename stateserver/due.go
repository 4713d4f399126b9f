package stateserver

// Next returns when the State needs its next Tick, in Unix nanoseconds. It is 0 if nothing is due.
func (s *State) Next() int64 {
	next := int64(0)
	at := func(t int64) {
		if next == 0 || t < next {
			next = max(t, 1)
		}
	}
	for _, t := range [...]int64{s.rows.due(), s.requests.due()} {
		if t != 0 {
			at(t)
		}
	}
	if s.calls.deadlines.Len() > 0 {
		at(s.calls.deadlines.First().deadline)
	}
	if ends := &s.roles.ends; ends.Len() > 0 {
		at(ends.At(ends.First()))
	}
	if len(s.loose.jumped) > 0 {
		at(s.now)
	}
	if s.sleepers.until != 0 {
		at(s.sleepers.until)
	}
	if s.roles.again != 0 {
		at(s.roles.again)
	}
	if len(s.moves.order) > 0 {
		at(s.moves.order[0].until)
	}
	if due := &s.coordinator.due; due.Len() > 0 {
		at(due.At(due.First()))
	}
	if due := &s.participant.due; due.Len() > 0 {
		at(due.At(due.First()))
	}
	if due := &s.autoDeletes.due; due.Len() > 0 && s.images.serves && !s.images.partial {
		at(due.At(due.First()))
	}
	if s.asked != 0 {
		at(s.askedAt + schemaRetry)
	}
	if s.cfg.IdleUnload > 0 && len(s.rows.all) > 0 {
		at(s.nextIdle)
	}
	if words := &s.waits.words; words.Len() > 0 {
		at(words.At(words.First()))
	}
	return next
}

// Written reports whether nothing waits to be written, and no answer is awaited from the database.
func (s *State) Written() bool { return s.rows.unsaved+len(s.requests.open) == 0 }

// Idle reports whether nothing waits to be written, and no answer about writes is awaited from the database, an AI or another
// State.
func (s *State) Idle() bool {
	return s.Written() && s.waits.words.Len()+len(s.coordinator.open)+len(s.participant.open) == 0
}
