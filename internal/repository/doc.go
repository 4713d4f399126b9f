// Package repository is what the cores of AIs and clients share: the objects that a process sees, owns or runs, its open requests, and the
// game's handlers. It is a pure core: no I/O, no clock, no randomness of its own.
//
// [State] has the common part. Package aicore connects it to a director, by wire messages, and package clientcore to an agent, by frames.
// Neither imports the other. Both are driven in the same way, by a process or by a simulation:
//
//	ai.Start(now)                          client.Start(now)
//	ai.Step(message, now)                  client.Receive(bytes, datagram, now)
//	ai.Tick(now)                           client.Tick(now)
//	ai.TakeOutput() []wire.Message         client.TakeOutput() Output
//
// Next returns when Tick is due at the latest. [Loop] calls all of these: it has Run, Poll, Do and DoWait of both packages.
//
// # Parts
//
//	scheduler      runs handlers on coroutines, so that they can wait
//	requests       has everything without an answer, by the context that the answer will carry
//	Object         is the record of one object: values, open writes, Go object
//	writes         sends the effects of handlers, and settles them by their answers
//	strays         finds changes of objects that no handler has named
//	doubt          makes the handlers of an object wait until its present values are known
//	transit        makes them wait until it is known which AI runs an object that has moved
//
// # Handlers
//
// All code of the game runs in handlers: the On methods of behaviours, timers, and functions given to Do. A handler runs on a
// coroutine, so it can wait for a call, a commit or an interest while others run. Only one runs at a time, on the loop, in an order
// that only the input decides. The handlers of an AI are atomic, as package ai explains. A client's changes are judged one by one.
//
// # Own writes
//
// A writer does not receive its own value. Each write is acknowledged or refused instead. While a field has open writes, values that
// others set only become its confirmed value, in the State's order. An acknowledgement confirms the written value, and a refusal the
// value that it contains. When the last open write of a field is settled, the field gets its confirmed value. So all views converge,
// the writer's too. A client's latest values are acknowledged by serial, and repeated on the stream after 200 ms.
//
// # Life
//
// An object is in the table as long as this side sees, owns or runs it. Each time it enters, OnGenerate runs once, and at the end either
// OnDisable, if it left the view and may come back, or OnDelete, if it is gone from the world. The order at the beginning is: required
// fields, OnGenerate, other fields (rule 156).
//
// If an AI has unsaved changes of db fields when the object goes, they are written before OnDisable or OnDelete runs, and the changes of
// these handlers follow. The handlers have 5 s for waits. Until they end, the object can be saved and committed, but nothing else. Such
// writes are repeated while the database is away, and activating the object again in this AI waits for them.
package repository
