// Package admin serves the admin API, on which the console and commands such as otpd object stand. Package api has its JSON shapes, and
// docs/operations/admin-api.md describes it for operators.
//
// # Rules
//
//   - Every route is in the table of server.go, with the least role that may use it. The reference is generated from that table.
//   - Any daemon answers for the whole cluster. What only one daemon knows is a Question, which it answers for the others. A single
//     daemon asks itself.
//   - Values of fields leave this package only through Show, which hides private and secret ones.
//   - A player is resolved by Request.account or Request.player, and names are compared as in names.go.
//   - Every change runs inside Request.Audit.
//   - Work on the goroutine of a State or an agent takes about a millisecond at a time, so that players do not wait.
//   - Nothing runs while nobody asks, except that a daemon follows the mutes and the maintenance in the database.
package admin
