// Package leanlink has connections to an agent that take a tenth of the CPU time of quic-go's, so that one core can play
// thousands of clients. It is for load, not for clients of games.
//
// quic-go does the handshake. After it, a Conn encrypts, acknowledges and repeats packets itself:
//
//   - It acknowledges as quic-go does: every second packet at once, others after 25 ms or with what is sent anyway.
//   - It sends at the moment that its caller says, and neither limits nor measures what is in flight. So it is only good
//     for a few hundred bytes at a time.
//   - It has one stream, which it opened, and datagrams. What comes is passed to a function on the goroutine that read it.
//
// All packets of a moment leave by one system call, and are read by one, where the system has that.
package leanlink
