package clientagent

import "github.com/otpd/otpd/do"

// ClassOf returns the class of an UberDOG, or of an object that a session knows; otherwise nil. Only AgentConfig.Observer may call it,
// because it reads the State.
func (a *Agent) ClassOf(id do.ID) *do.Class {
	if o := a.state.objects.byID[id]; o != nil {
		return o.class
	}
	if schema := a.state.schema.current; schema != nil {
		for _, b := range schema.UberDOGs() {
			if b.ID == id {
				return schema.Class(b.Class)
			}
		}
	}
	return nil
}
