// Package messagedirector is the implementation of [github.com/otpd/otpd/messagedirector], without the NATS server. That package
// documents the rules, aliases the exported names and supplies the server. Package ai and the server roles import this one, so
// that neither a game nor its tests link the server.
package messagedirector
