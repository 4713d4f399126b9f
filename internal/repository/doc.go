// Package repository has what the engines of an AI and of a client must do alike. The engines themselves are in aicore
// and clientcore. Neither imports the other, and both run their handlers on package loop.
//
// Each engine embeds a [Record] in its own Object. A Record keeps values, and applies them to the game's struct, but
// runs no handler and sends nothing. Put code here only if both engines call it.
//
// # Own writes
//
// A writer does not receive its own value. Each write is acknowledged or refused instead. While a field has open
// writes, values that others set only become its confirmed value, in the State's order. An acknowledgement confirms the
// written value, and a refusal the value that it contains. When the last open write of a field is settled, the field
// gets its confirmed value. So all views converge, the writer's too.
//
// # Life
//
// An object is in the table as long as this side sees, owns or runs it. Each time it enters, OnGenerate runs once, and
// at the end either OnDisable, if it left the view and may come back, or OnDelete, if it is gone from the world. The
// order at the beginning is: required fields, OnGenerate, other fields (rule 156).
//
// # Files
//
//	record.go    the values of one object, in the record and in the game's struct
//	pending.go   fields with open writes, and the serials of latest values
//	entry.go     the values with which an object enters
//	grid.go      steps that leave a grid
//	hooks.go     the game's methods for an object's life, and the names of handlers
//	call.go      deadlines, checks and failures of calls
//	requests.go  the open requests of an engine
//	interest.go  the newest operation on an interest
//	arrivals.go  handlers that wait for an object
//	listings.go  which Go objects a list of a type has
//	heard.go     the events of objects, for tests and timelines
//	host.go      the simulated world that drives engines in a test
//	errors.go    the errors of both engines
package repository
