// Package daemon runs the server roles in one process: a director with its bus, the database role, state servers and client
// agents, and the admin port. `otpd run`, the demo and the benchmarks use it.
//
// Start returns when clients can connect. Wait returns when the daemon has ended, with the reason. Stop ends it in order: the
// agents (which tell their clients), the state servers (which write unsaved changes), the database role, and the bus.
package daemon
