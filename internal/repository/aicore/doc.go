// Package repository is the engine of an AI process, of which clients use a part: the objects that a process sees, owns
// or runs, its open requests, and the game's handlers. It is a pure core: no I/O, no clock, no randomness of its own.
// Build a new feature as a package on top of it, as package courier is.
//
// [State] has the common part. Package aicore connects it to a director, by wire messages, and package clientcore to an agent, by frames.
// Neither imports the other. Both are driven in the same way, by a process or by a simulation:
//
//	ai.Start(now)                          client.Start(now)
//	ai.Step(message, now)                  client.Receive(bytes, datagram, now)
//	ai.Tick(now)                           client.Tick(now)
//	ai.TakeOutput() []wire.Message         client.TakeOutput() Output
//
// Next returns when Tick is due at the latest. [loop.Loop] calls all of these: it has Run, Poll, Do and DoWait of both packages.
//
// # Glossary
//
//	handler      a piece of the game's code, from when it is due until its outcome is known
//	run          one execution of a handler. An undone run may be followed by another
//	retry        the step from one run to the next. It has a cause, which may count towards a limit of three runs
//	tick         a handler of a game loop. It never waits, has one run, and is no transaction
//	visit        the part of a tick of TickEach for one object. It is a transaction, except for its steps
//	step         a change of a latest field or a position
//	start        a timer or a Do that waits for the transaction of its starter
//	copy         a Go object whose fields nothing saves, such as a row that was read
//	op           one effect of a run that has not been sent, such as a set or a move
//	save point   a wait inside a run. It first sends the ops so far, which must not be stored unless it commits
//	write        the ops that leave as one message, and are applied or refused together
//	sent         said of a run that has done something which cannot be undone. It is the last one
//	gate         what a handler waits for when it cannot go on yet. It opens once
//	line         the handlers of one object that have to start in their order. A turn is a place in it
//	doubt        an object's present values are not known here, as during a transaction
//	transit      it is not known yet which AI runs an object that has moved
//	stuck        said of a write that has had no answer for a second. Queued writes give way to it
//	held write   what ticks have changed on an object, and cannot send yet
//	held zone    a zone with a holder, such as a player. Only its objects may wake other zones
//	cause        in holders.go, on whose behalf a handler wakes zones. It has nothing to do with a retry's
//	parked       said of a handler that needs a sleeping zone, and may not wake it
//	stray        an untracked change: one of an object that no handler has found or named
//	lane         the array with the unanswered sets of ticks and inputs
//	loan         the right to send the steps of one field straight to the agents
//	report       the set that tells the State the newest of those steps
//	last handler OnDisable or OnDelete, which runs when its object has left the table
//
// # Files
//
// The life of a handler, in the order for reading:
//
//	handler.go       Handler: how it starts, sends what it did, and ends
//	run.go           what belongs to one run
//	retry.go         the causes of a retry, their table, and the count of runs
//	retrylog.go      the metric of retries, and their explanation in dev mode
//	line.go          the order of the waiting handlers of an object
//	wait.go          waits for answers inside a run
//	storedwait.go    which waits may follow a stored change
//	confirm.go       answers that wait for the database
//	context.go       a handler's context
//	calls.go         incoming calls: checks, middleware, overload and tracing
//	errors.go        errors, and what a caller is told of them
//
// What a handler may have to wait for:
//
//	doubt.go         objects in doubt, and the held writes of ticks
//	transit.go       objects on their way to another AI
//	tenure.go        OnRunHere, and the timers that end when another process runs the object
//	handback.go      returning calls and events for the next AI, in order
//	lull.go          letting waiting handlers finish before work leaves the process
//	release.go       giving up one instance of a pool
//	leaving.go       OnBeforeLeave, at a change of map and at a logout
//	withdraw.go      stuck writes
//
// Who hears the events of hidden objects:
//
//	reveals.go       what was revealed a moment ago
//	listeners.go     for whom agents keep an event
//	grants.go        an event follows the writes that have made its listeners
//	eventorder.go    events among the changes that hide or reveal
//	secrecy.go       events that a later reveal must not overtake
//	sight.go         withdrawals, which leave ahead of what they hide
//	ejections.go     Eject and Drop, which are such withdrawals
//
// What a handler does, and how that is sent:
//
//	link.go          Save, Commit, Move, Delete, events and calls
//	op.go            ops, and how changed fields become ops
//	rows.go          inserted and removed rows
//	sessionwork.go   the handlers for which a logout waits
//	lasthandler.go   what may still change on an object that is gone
//	copies.go        copies, which a handler must not change
//	failedcalls.go   a transaction that goes on after a call has failed
//	storedobjects.go a Create that lacks its row, and a Delete that leaves it
//	parents.go       a Create or Move below a parent that another process has
//	rowfold.go       several writes of the row of a message in one transaction
//	rowids.go        ids of messages in a row that was inserted before they were sent
//	lastvalues.go    the values with which OnDisable and OnDelete begin
//	expect.go        what a deletion expects of its objects
//	strays.go        untracked changes
//	publicreply.go   which part of an error a caller is told
//	torn.go          transactions that have lost a change
//	write.go         writes, and their answers
//	order.go         which earlier writes a write follows
//	unanswered.go    the open writes of each object
//	lane.go          the fast path for ticks and inputs
//	loans.go         the loans by which steps bypass the State
//	reports.go       those steps, and what the State is told of them
//	reportpace.go    when a report is due
//	loaninputs.go    the inputs that bypass it
//	ledger.go        a write's cause, for the ledger
//	message.go       what the method of a durable message may do
//	atstart.go       which messages Start and Restore may send
//	jobrun.go        what the run of a job has done, and the end of the job
//	isolation.go     lets a message or job run alone that may have crashed the last process
//	reach.go         what a handler has touched in other processes
//
// Timers, ticks and inputs:
//
//	timer.go         timers
//	starts.go        what a handler starts, as a part of its transaction
//	starter.go       what a timer or a Do knows of the run that has started it
//	tick.go          game loops, and Atomic
//	spread.go        TickEach, which is spread over its period
//	visit.go         its visits
//	skimmed.go       the large fields that they do not compare
//	inputs.go        the inputs of players
//	pace.go          how fast late ones catch up
//	inputqueue.go    telling their sender that they are queued
//	limits.go        the game's limits on what clients send
//
// Objects:
//
//	state.go         State, with its requests and what it knows of shards
//	object.go        the record of one object
//	apply.go         values from others, and the beginning and end of an object
//	generate.go      the cache of Go objects, and deferred OnGenerate
//	mirror.go        records of a game without Go types
//	ownerview.go     owner views
//	places.go        objects by parent and zone
//	near.go          objects by position
//	stamp.go         the times and teleports of timed positions
//	slowsteps.go     telling agents which objects a slow tick walks
//	trail.go         their last half second
//	rewind.go        objects by where they were
//	walk.go          steps on a grid
//	cells.go         the cells of new objects, and of those that a tick has moved
//
// Zones that sleep:
//
//	sleeping.go      which zones are awake, their hooks, and the wait for them
//	heldzones.go     which of them are held
//	holders.go       which handlers may wake zones
//	parked.go        the handlers that may not
//	goods.go         those of them that must not be dropped
//	spills.go        handlers that have woken a zone all the same
//	surroundings.go  what a look needs to be complete
//	terrain.go       what OnZoneGenerate creates across its border
//
// The loop, and help for a game's author:
//
//	host.go          the simulated world that drives loops in a test
//	heard.go         what such a world and a timeline hear of objects
//	health.go        slow handlers and panics
//	advice.go        warnings about code that may be intended
//	callsite.go      the line of the game that advice is about
//	refunds.go       advice on a refund that an error undoes
//	waitloops.go     advice on a loop whose waits compare ever more objects
//	queryadvice.go   advice on a query that lacks an index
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
package aicore
