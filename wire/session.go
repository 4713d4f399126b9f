package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Messages to a client agent about one session, sent to the session's channel.

// SessionState is the state of a session.
type SessionState uint8

// The states of a session.
const (
	StateNew         SessionState = 0 // may send only Hello
	StateAnonymous   SessionState = 1 // may call only anonymous UberDOGs
	StateEstablished SessionState = 2
)

// String is "new", "anonymous" or "established".
func (s SessionState) String() string {
	return enumName(s, "state", []string{StateNew: "new", StateAnonymous: "anonymous", StateEstablished: "established"})
}

// SetState changes a session's state in any direction. Lowering it closes the session's interests.
//
//	UberDOG, AI → the session
type SetState struct {
	Context uint32
	State   SessionState
}

func (*SetState) Type() Type       { return TypeSetState }
func (m *SetState) String() string { return text(m) }
func (m *SetState) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *SetState) code(c *coder) {
	num(c, "context", &m.Context)
	enum(c, "state", &m.State, StateNew, StateEstablished)
}

// SetClientID binds a session to an account, which identifies it in calls and gives it a second channel.
//
//	UberDOG, AI → the session
type SetClientID struct {
	Context uint32
	Account do.ID
}

func (*SetClientID) Type() Type       { return 1001 }
func (m *SetClientID) String() string { return text(m) }
func (m *SetClientID) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *SetClientID) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("account", &m.Account)
}

// Eject tells the client why its session ends, then closes the connection. From an object, it only stops the session's
// view and requests, until an AI repeats it. From an AI, it waits for the replies to the session's calls, unless the
// reason is LoggedInElsewhere. Both waits together take at most a second.
//
//	UberDOG, AI, state server → the session
type Eject struct {
	Context uint32
	Reason  Reason
	Text    string
}

func (*Eject) Type() Type       { return TypeEject }
func (m *Eject) String() string { return text(m) }
func (m *Eject) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *Eject) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "reason", &m.Reason)
	c.string("text", &m.Text)
}

// Drop closes the connection without telling the client. It waits like an Eject.
//
//	UberDOG, AI, state server → the session
type Drop struct{ Context uint32 }

func (*Drop) Type() Type       { return TypeDrop }
func (m *Drop) String() string { return text(m) }
func (m *Drop) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }
func (m *Drop) code(c *coder)  { num(c, "context", &m.Context) }

// GetNetworkAddress asks for a client's address. Answered by NetworkAddress.
//
//	UberDOG, AI → the session
type GetNetworkAddress struct{ Context uint32 }

func (*GetNetworkAddress) Type() Type       { return 1006 }
func (m *GetNetworkAddress) String() string { return text(m) }
func (m *GetNetworkAddress) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }
func (m *GetNetworkAddress) code(c *coder)  { num(c, "context", &m.Context) }

// NetworkAddress answers GetNetworkAddress.
//
//	agent → asker
type NetworkAddress struct {
	Context uint32
	Remote  string
	Local   string
	Away    bool   // the client has no connection, and may come back
	Silent  uint32 // milliseconds since anything came from the client, or since its rest has ended
	Agent   string // where the client finds its session, as host:port; empty: it cannot be sent there
}

func (*NetworkAddress) Type() Type       { return 1007 }
func (m *NetworkAddress) String() string { return text(m) }
func (m *NetworkAddress) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *NetworkAddress) code(c *coder) {
	num(c, "context", &m.Context)
	c.string("remote", &m.Remote)
	c.string("local", &m.Local)
	c.bool("away", &m.Away)
	num(c, "silent", &m.Silent)
	c.string("agent", &m.Agent)
}

// DeclareObject tells a client of an object that it does not see.
//
//	UberDOG, AI → the session
type DeclareObject struct {
	Context uint32
	DO      do.ID
	Class   uint32
}

func (*DeclareObject) Type() Type       { return 1010 }
func (m *DeclareObject) String() string { return text(m) }
func (m *DeclareObject) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *DeclareObject) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.class(&m.Class)
}

// UndeclareObject undoes DeclareObject.
//
//	UberDOG, AI → the session
type UndeclareObject struct {
	Context uint32
	DO      do.ID
}

func (*UndeclareObject) Type() Type       { return 1011 }
func (m *UndeclareObject) String() string { return text(m) }
func (m *UndeclareObject) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }
func (m *UndeclareObject) code(c *coder)  { c.about(&m.Context, &m.DO) }

// Announce brings an event to all addressed clients, even to those that do not know its object.
//
//	AI → all clients
type Announce struct {
	DO     do.ID
	Class  uint32
	Fields fields.Map
}

func (*Announce) Type() Type       { return 5132 }
func (m *Announce) String() string { return text(m) }
func (m *Announce) Facts() Facts   { return Facts{DO: m.DO} }

func (m *Announce) code(c *coder) {
	c.id("do", &m.DO)
	c.class(&m.Class)
	c.fields("fields", &m.Fields)
}

// OwnerAway tells that the client which owns an object has lost its connection, or has come back. The State passes it on to the
// object's AI.
//
//	agent → the object, state server → its AI
type OwnerAway struct {
	DO   do.ID
	Away bool
}

func (*OwnerAway) Type() Type       { return 5133 }
func (m *OwnerAway) String() string { return text(m) }
func (m *OwnerAway) Facts() Facts   { return Facts{DO: m.DO} }

func (m *OwnerAway) code(c *coder) {
	c.id("do", &m.DO)
	c.bool("away", &m.Away)
}

// AddSessionObject deletes an object when the session ends, and ends the session when the object is deleted.
//
//	UberDOG, AI → the session
type AddSessionObject struct {
	Context uint32
	DO      do.ID
}

func (*AddSessionObject) Type() Type       { return 1012 }
func (m *AddSessionObject) String() string { return text(m) }
func (m *AddSessionObject) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }
func (m *AddSessionObject) code(c *coder)  { c.about(&m.Context, &m.DO) }

// RemoveSessionObject undoes AddSessionObject.
//
//	UberDOG, AI → the session
type RemoveSessionObject struct {
	Context uint32
	DO      do.ID
}

func (*RemoveSessionObject) Type() Type       { return 1013 }
func (m *RemoveSessionObject) String() string { return text(m) }
func (m *RemoveSessionObject) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }
func (m *RemoveSessionObject) code(c *coder)  { c.about(&m.Context, &m.DO) }

// SetFieldsSendable sets which fields of one object a session may set, besides those allowed by keywords.
//
//	UberDOG, AI → the session
type SetFieldsSendable struct {
	Context uint32
	DO      do.ID
	Fields  []fields.Number
}

func (*SetFieldsSendable) Type() Type       { return 1014 }
func (m *SetFieldsSendable) String() string { return text(m) }
func (m *SetFieldsSendable) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *SetFieldsSendable) code(c *coder) {
	c.about(&m.Context, &m.DO)
	list(c, "fields", &m.Fields, 1, plainField)
}

// OpenChannel subscribes the session to a channel.
//
//	UberDOG, AI → the session
type OpenChannel struct {
	Context uint32
	Channel do.Channel
}

func (*OpenChannel) Type() Type       { return 1100 }
func (m *OpenChannel) String() string { return text(m) }
func (m *OpenChannel) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *OpenChannel) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("channel", &m.Channel)
}

// CloseChannel undoes OpenChannel.
//
//	UberDOG, AI → the session
type CloseChannel struct {
	Context uint32
	Channel do.Channel
}

func (*CloseChannel) Type() Type       { return 1101 }
func (m *CloseChannel) String() string { return text(m) }
func (m *CloseChannel) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *CloseChannel) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("channel", &m.Channel)
}

// SessionPostRemove is routed when the session ends, for any reason.
//
//	UberDOG, AI → the session
type SessionPostRemove struct {
	Context uint32
	Message Message
}

func (*SessionPostRemove) Type() Type       { return 1110 }
func (m *SessionPostRemove) String() string { return text(m) }
func (m *SessionPostRemove) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *SessionPostRemove) code(c *coder) {
	num(c, "context", &m.Context)
	c.message("message", &m.Message)
}

// ClearSessionPostRemoves removes all messages of SessionPostRemove.
//
//	UberDOG, AI → the session
type ClearSessionPostRemoves struct{ Context uint32 }

func (*ClearSessionPostRemoves) Type() Type       { return 1111 }
func (m *ClearSessionPostRemoves) String() string { return text(m) }
func (m *ClearSessionPostRemoves) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }
func (m *ClearSessionPostRemoves) code(c *coder)  { num(c, "context", &m.Context) }

// SessionInterest opens or changes an interest from the server. The client needs no permission. Answered by
// SessionInterestDone.
//
//	UberDOG, AI → the session
type SessionInterest struct {
	Context uint32
	Handle  uint16
	Parent  do.ID
	Zones   []do.Zone
}

func (*SessionInterest) Type() Type       { return TypeSessionInterest }
func (m *SessionInterest) String() string { return text(m) }
func (m *SessionInterest) Facts() Facts   { return Facts{Request, m.Context, m.Parent, Never} }

func (m *SessionInterest) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
}

// SessionFollow opens an interest that follows an object of the session, like ClientFollow. Answered by SessionInterestDone.
//
//	UberDOG, AI → the session
type SessionFollow struct {
	Context uint32
	Handle  uint16
	DO      do.ID
	Outer   uint8 // how many levels of parents above are included
}

func (*SessionFollow) Type() Type       { return 5130 }
func (m *SessionFollow) String() string { return text(m) }
func (m *SessionFollow) Facts() Facts   { return Facts{Request, m.Context, m.DO, Never} }

func (m *SessionFollow) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
	c.id("do", &m.DO)
	num(c, "outer", &m.Outer)
}

// PermitInterest sets which interests a session may open below one parent, besides those allowed by the agent's policy.
//
//	UberDOG, AI → the session
type PermitInterest struct {
	Context uint32
	Parent  do.ID
	Zones   []do.Zone
	All     bool // every zone; without All and Zones the permission ends
}

func (*PermitInterest) Type() Type       { return 5131 }
func (m *PermitInterest) String() string { return text(m) }
func (m *PermitInterest) Facts() Facts   { return Facts{Request, m.Context, m.Parent, Never} }

func (m *PermitInterest) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	c.bool("all", &m.All)
}

// RemoveSessionInterest closes an interest from the server.
//
//	UberDOG, AI → the session
type RemoveSessionInterest struct {
	Context uint32
	Handle  uint16
}

func (*RemoveSessionInterest) Type() Type       { return 1203 }
func (m *RemoveSessionInterest) String() string { return text(m) }
func (m *RemoveSessionInterest) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *RemoveSessionInterest) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
}

// SessionInterestDone answers SessionInterest, SessionFollow and RemoveSessionInterest.
//
//	agent → asker
type SessionInterestDone struct {
	Context uint32
	Handle  uint16
}

func (*SessionInterestDone) Type() Type       { return 1204 }
func (m *SessionInterestDone) String() string { return text(m) }
func (m *SessionInterestDone) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *SessionInterestDone) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
}

// SetSessionData keeps a text on the session under a name, until the session ends. An empty one removes it.
//
//	UberDOG, AI → the session
type SetSessionData struct {
	Context uint32
	Name    string
	Value   string
}

func (*SetSessionData) Type() Type       { return 5134 }
func (m *SetSessionData) String() string { return text(m) }
func (m *SetSessionData) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *SetSessionData) code(c *coder) {
	num(c, "context", &m.Context)
	c.string("name", &m.Name)
	c.string("value", &m.Value)
}

// GetSessionData asks for what is kept on the session. Answered by SessionData.
//
//	UberDOG, AI → the session
type GetSessionData struct{ Context uint32 }

func (*GetSessionData) Type() Type       { return 5135 }
func (m *GetSessionData) String() string { return text(m) }
func (m *GetSessionData) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }
func (m *GetSessionData) code(c *coder)  { num(c, "context", &m.Context) }

// SessionData answers GetSessionData.
//
//	agent → asker
type SessionData struct {
	Context uint32
	Data    []byte // a map of strings, as the value of a field
}

func (*SessionData) Type() Type       { return 5136 }
func (m *SessionData) String() string { return text(m) }
func (m *SessionData) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *SessionData) code(c *coder) {
	num(c, "context", &m.Context)
	c.value("data", &m.Data)
}
