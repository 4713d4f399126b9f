// Package courier sends and delivers durable messages. It is a pure core on top of a [aicore.State].
//
// A durable message is a row (package messagerow). Its sender inserts it, and the transaction of its effect removes it.
// That alone makes it take effect once, however many processes try. Everything else here is about time and work.
//
// A process delivers to the objects that it runs. For each method, one process is the dispatcher. It delivers to rows,
// and tells the AIs of other objects.
//
// # Files
//
//	config.go    has its settings
//	courier.go   starts it, and exchanges notices with the others
//	send.go      inserts the row, and tells all couriers when that is committed
//	cancel.go    removes it again
//	alarm.go     sets and clears the one message that an alarm is
//	claims.go    decides which processes are dispatchers
//	sweep.go     lets a dispatcher find the rows that nobody has been told of, or whose time has come
//	parked.go    keeps those out of the way that wait for a closed map
//	queue.go     lets targets take turns, and limits how much goes on at once
//	visit.go     works through the messages of one target, in order
//	locate.go    finds the target, and wakes its zone
//	route.go     finds the method of a message, or the process that has it
//	batch.go     runs the methods of some messages in one transaction
//	row.go       does that on a target that is not in memory
//	gone.go      does that without a target, or removes a message that carries nothing
//	hooks.go     leaves out the hook of an account if its target was sold
//	actions.go   refuses an operator's message if its target has changed, or its method fails
//	failed.go    records and counts the messages that could not be delivered
//	suspects.go  runs messages alone that may have crashed a process, and parks those that have
//	advice.go    warns in dev mode of a message for which no process has a method
//	requests.go  asks the database and the States
//
// Its tests play whole games, in internal/test/economy and internal/test/games.
package courier
