// Package clientcore is the pure core of a game's client. [Client] connects a [State] to an agent: it takes frames by Receive,
// and returns what it wants to send by TakeOutput. Package client runs it behind a connection, and the simulation runs it without one.
//
// # Parts
//
//	agentLink      is one connection; the session, the Client itself, has the objects, interests and calls
//	latestSender   sends latest values as datagrams, and repeats them on the stream
//	handles        are the interests
//	beforeLogin    keeps requests from overtaking the login
//	Clock          estimates the server's time
package clientcore
