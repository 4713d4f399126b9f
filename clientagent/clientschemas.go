package clientagent

import "cmp"

// ClientSchemas counts the sessions by the fingerprint of the schema that their client was built with. A session that has come from
// another agent counts with the schema that it agreed on.
func (s *State) ClientSchemas() map[string]int {
	count := map[string]int{}
	for _, t := range s.sessions.order {
		if t.welcomed {
			count[cmp.Or(t.firstSchema, t.schema)]++
		}
	}
	return count
}
