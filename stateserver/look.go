package stateserver

import "github.com/otpd/otpd/do"

// Unsaved reports whether the object has changes that its row lacks.
func (o Object) Unsaved() bool { return o.o.row() != nil && o.o.row().pending() }

// ChildCount returns how many children an object of this State has, here and in other States.
func (s *State) ChildCount(id do.ID) int {
	if f := s.families[id]; f != nil {
		return f.members + f.away
	}
	return 0
}
