// Package admin serves the admin API, on which the console and commands such as otpd object stand. Package api has its JSON shapes, and
// docs/operations/admin-api.md describes it for operators.
//
// This package has what all routes need: requests, operators, the audit log, questions to other daemons, and finding
// objects and players. Larger subjects are packages on top of it: accounts, gifts, history and moderation. Give a new
// subject such a package, and list it in package subjects. The scenarios in testdata play on all of them together.
//
// # Rules
//
//   - Every route is in a Subject, with the least role that may use it. The reference is generated from these.
//   - Any daemon answers for the whole cluster. What only one daemon knows is a Question, which it answers for the others. A single
//     daemon asks itself.
//   - Values of fields leave the API only through Show, which hides private and secret ones.
//   - A player is resolved by Request.Account or Request.Player, and names are compared as in names.go.
//   - Every change runs inside Request.Audit.
//   - Work on the goroutine of a State or an agent takes about a millisecond at a time, so that players do not wait.
//   - Nothing runs while nobody asks, except that a daemon follows the mutes and the maintenance in the database.
package admin
