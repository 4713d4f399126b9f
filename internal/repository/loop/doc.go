// Package loop runs a game's handlers one at a time, and lets them wait. It knows no objects: the engines of an AI and
// of a client each bring their own [Handler].
//
// A handler runs on a coroutine, so it can wait for a call or a timer while other handlers run. Only one coroutine or
// the loop itself runs at a time, in an order that only the input decides. [Scheduler] and [Timers] read no clock, so a
// simulation can drive them. [Loop] drives them in a process, and is the only part that other goroutines may call.
//
// # Files
//
//	handler.go    what the scheduler needs of a handler, and keeps for it
//	scheduler.go  the queue of what can run now, and the coroutines
//	thread.go     coroutines in a game that locks threads
//	timer.go      the clock, and what happens later
//	wait.go       waits for an answer, a time, or work on another goroutine
//	gate.go       waits of handlers that cannot go on yet
//	context.go    a handler's context, and the deadlines of waits
//	delivery.go   whether a request that has no answer may have been carried out
//	errors.go     the errors of the loop and of waits
//	loop.go       Loop: Run, Poll, Do and DoWait
//	watch.go      a loop that is slow, stuck or never run
//	owner.go      the check of dev mode that objects are used on the loop
package loop
