package clientagent

// ClientSchemas counts the sessions by the fingerprint of the schema that their client has said hello with.
func (s *State) ClientSchemas() map[string]int {
	count := map[string]int{}
	for _, t := range s.sessions.order {
		if t.welcomed {
			count[t.schema]++
		}
	}
	return count
}
