// Package aicore is the pure core of an AI process. [AI] connects a [repository.State] to a director: it takes wire messages by Step,
// and returns what it wants to send by TakeOutput. Package ai runs it in a process, and the simulation runs it without one.
//
// # Parts
//
//	schemaSync     offers the game's schema, and keeps that of the cluster
//	creations      makes objects
//	zoneView       opens zones; clients leave that to their agent
//	role           makes this process the AI of a role, one process after the other
//	trial          withholds what a game sends until it has started
//	pool           finds a free seat among the roles of a pool, reports its load, and releases instances
//	arrivals       gathers the instances that come from other seats
//	takeovers      wait until objects that were given to this AI have entered
//	transactions   change rows in the database directly
//	lastWrites     writes what the AI has changed on objects that are gone
//	reloads        asks States again after a link was lost
//	restorer       lets the game create lost objects again
//	courier        sends and delivers durable messages, in a package of its own
//	scorekeeper    has the changes of leaderboards applied, likewise
//	mistakes       finds code that compiles and does nothing
package aicore
