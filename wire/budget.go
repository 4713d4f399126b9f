package wire

// How a game limits the traffic to one client.

// MinBudget is the least budget of a session, in bytes a second.
const MinBudget = 1000

// SetBudget limits the traffic to a client. Beyond the limit, latest values come less often.
//
//	UberDOG, AI → the session
type SetBudget struct {
	Context uint32
	Bytes   uint32 // a second; 0: as the agent is configured
}

// Type implements Body.
func (*SetBudget) Type() Type       { return 5710 }
func (m *SetBudget) String() string { return text(m) }

// Facts implements Body.
func (m *SetBudget) Facts() Facts { return Facts{Kind: Request, Context: m.Context} }

func (m *SetBudget) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "bytes", &m.Bytes)
}
