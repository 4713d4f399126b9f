package wire

import "github.com/otpd/otpd/do"

// A game's HTTP routes: daemons take requests on the players' port, and AI processes answer them.

// RoutesChannel returns the channel on which AI processes with routes hear AskRoutes.
func RoutesChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5680)) }

// GatewaysChannel returns the channel on which daemons hear Routes.
func GatewaysChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5681)) }

// StartingChannel returns a channel without messages. An AI process subscribes to it until it has sent its Routes.
func StartingChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5682)) }

// AskRoutes asks every AI process that has routes for its Routes.
//
//	daemon → RoutesChannel
type AskRoutes struct{}

// Type implements Body.
func (*AskRoutes) Type() Type { return 5680 }

// Facts implements Body.
func (*AskRoutes) Facts() Facts     { return Facts{} }
func (m *AskRoutes) String() string { return text(m) }
func (*AskRoutes) code(*coder)      {}

// Routes lists all routes of an AI process. Its sender takes requests for as long as its channel is subscribed.
//
//	AI → GatewaysChannel, or the sender of AskRoutes
type Routes struct {
	Name     string   // its role, or else its name. The routes of ended processes with this name are forgotten
	Patterns []string // as for Go's http.ServeMux
}

// Type implements Body.
func (*Routes) Type() Type { return 5681 }

// Facts implements Body.
func (*Routes) Facts() Facts     { return Facts{} }
func (m *Routes) String() string { return text(m) }

func (m *Routes) code(c *coder) {
	c.string("name", &m.Name)
	list(c, "patterns", &m.Patterns, 1, func(c *coder, pattern *string) { c.string("pattern", pattern) })
}

// HTTPRequest is a whole request to a route, which HTTPResponse answers. It is never sent again.
//
//	daemon → sender of Routes
type HTTPRequest struct {
	Context  uint32
	Deadline int64  // unix nanoseconds
	Remote   string // the client's address and port
	Head     []byte // the request line and the header, as in HTTP/1.1
	Body     []byte
}

// Type implements Body.
func (*HTTPRequest) Type() Type { return 5682 }

// Facts implements Body.
func (m *HTTPRequest) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }
func (m *HTTPRequest) String() string { return text(m) }

func (m *HTTPRequest) code(c *coder) {
	num(c, "context", &m.Context)
	c.int("deadline", &m.Deadline)
	c.string("remote", &m.Remote)
	c.bytes("head", &m.Head)
	c.bytes("body", &m.Body)
}

// HTTPResponse is the whole answer of a route.
//
//	AI → sender of HTTPRequest
type HTTPResponse struct {
	Context uint32
	Status  uint32
	Header  []byte // as in HTTP/1.1, with the empty line
	Body    []byte
}

// Type implements Body.
func (*HTTPResponse) Type() Type { return 5683 }

// Facts implements Body.
func (m *HTTPResponse) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }
func (m *HTTPResponse) String() string { return text(m) }

func (m *HTTPResponse) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "status", &m.Status)
	c.bytes("header", &m.Header)
	c.bytes("body", &m.Body)
}
