// Package aicore is the engine of an AI process: the objects that it sees, owns or runs, the game's handlers, and what
// it has asked the cluster. It is a pure core: a State does no I/O, and gets time and randomness from outside. Package
// ai drives a [State] in a process, and the simulation drives it without one:
//
//	s.Start(now)
//	s.Step(message, now)
//	s.Tick(now)                     at s.Next() at the latest
//	s.TakeOutput() []wire.Message
//
// Handlers run on the scheduler of package loop. Package repository has what an AI does like a client, such as applying
// a value to a Go object.
//
// # Where a feature goes
//
// The engine has a core, parts around that core, and packages on top. Take the first of these that fits:
//
//  1. A feature that has to see all AI processes or all objects, such as the choice of a pool's process, belongs in the
//     state server. The AI only asks it.
//  2. A feature that can be written with the API of package ai belongs on top of that, like ai/groups.
//  3. A feature that keeps rows of its own is a subpackage that implements [Feature], like scorekeeper. Package ai
//     attaches it, and it may use what this package exports. It hears of the rows that handlers write, but cannot
//     change or refuse them. To be called at other points it needs an interface of its own, like [Courier].
//  4. A feature that extends what the engine does already belongs with that: in the part that decides it, or else in
//     the file that the list below names. The time of handlers, for example, is measured in health.go.
//  5. Any other feature with state of its own is a new part.
//  6. Only a new kind of effect, or a new cause of a retry, changes the core: see op.go and retry.go.
//
// # Parts
//
// A part is a struct that owns its state. It embeds *env, which has the clock, the scheduler, the table of objects and
// the log, and it has a field for each other part that it uses. State.wireParts fills those in. A part may call the
// methods of an Object or a Handler that it is given, but never reaches the State through one, and a test checks that.
// What a part keeps for each object or handler is a struct in the part's file, which Object or Handler embeds.
//
// The core calls a part wherever the part has a say. These are the usual places:
//
//   - State.handle passes it its messages.
//   - stations.go lets it hold back, refuse or count handlers.
//   - Handler.gatherAll lets it check what a transaction has done. Ticks and the steps of visits do not come by there:
//     they leave by Handler.sendTick and Handler.sendUnstored. Object.takeChanges sees the changed fields of all.
//   - Object.Apply and Object.ReindexZone tell it of new values and locations.
//
// These are the parts:
//
//	part            decides                                 uses
//	zones           which zones are awake or held           clusterLink role grids handlers parkedHandlers
//	waking          whether a handler may wake a zone       zones parkedHandlers
//	parkedHandlers  when one goes on that may not           zones waking turns
//	loadFields      which stored objects players keep       clusterLink
//	playerInputs    when a player's next input is used      clusterLink handlers transits
//	lane            which steps need no Write               clusterLink reloads writes loans
//	loans           which steps bypass the State            clusterLink reloads role lane
//	leaving         when OnBeforeLeave runs                 clusterLink role handlers zones waking transits sessions
//	sessions        when a session's requests are done      clusterLink writes
//	transits        which AI runs an object that has moved  clusterLink zoneView
//	handBacks       what goes to the next AI                clusterLink role writes
//	draining        when waiting handlers have finished     writes handBacks
//	releases        when a pool's instance is given up      clusterLink draining transits lane loans
//	grids           what the grid of a parent is
//
// Some of the structs in the last column are no parts in this sense. clusterLink is the way out to the cluster, and
// turns has the lines of handlers. handlers holds the State, but only offers Spawn. The others, such as writes, role
// and zoneView, hold the whole State and use it freely. Make a part of such a struct when you rewrite it.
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
//	gate         what a handler waits for when it cannot go on yet. It opens once: see loop.Gate
//	line         the handlers of one object that have to start in their order. A turn is a place in it
//	doubt        an object's present values are not known here, as during a transaction
//	transit      it is not known yet which AI runs an object that has moved
//	stuck        said of a write that has had no answer for a second. Queued writes give way to it
//	held write   what ticks have changed on an object, and cannot send yet
//	held zone    a zone with a holder, such as a player. Only its objects may wake other zones
//	cause        in holders.go, on whose behalf a handler wakes zones. It has nothing to do with a retry's
//	parked       said of a handler that needs a sleeping zone, and may not wake it
//	stray        an untracked change: one of an object that no handler has found or named
//	suspect      said of an object that may have a stray of a failed handler. In suspects.go and isolation.go,
//	             said of a message or job that may have crashed a process
//	doomed       said of a write that is likely to be refused, and of an object whose parent was deleted
//	lane         the array with the unanswered sets of ticks and inputs
//	loan         the right to send the steps of one field straight to the agents
//	report       the set that tells the State the newest of those steps
//	last handler OnDisable or OnDelete, which runs when its object has left the table
//
// # Files
//
// The engine, and what is built on it:
//
//	state.go         State, and how its parts are wired
//	config.go        its settings
//	env.go           what every part may use
//	dispatch.go      Step, Tick and TakeOutput, and which part gets a message
//	features.go      what packages on top of the engine need of it
//	embedding.go     how such a package finds the engine of an ai.Repository
//
// The life of a handler, in the order for reading:
//
//	handler.go       Handler: how it starts, sends what it did, and ends
//	stations.go      where the parts have a say in that life
//	run.go           what belongs to one run
//	retry.go         the causes of a retry, their table, and the count of runs
//	retrylog.go      the metric of retries, and their explanation in dev mode
//	line.go          the order of the waiting handlers of an object
//	wait.go          waits for answers inside a run
//	storedwait.go    which waits may follow a stored change
//	confirm.go       answers that wait for the database
//	context.go       what a handler's context tells
//	calls.go         incoming calls: checks, middleware, overload and tracing
//	errors.go        errors about a game's handlers
//	doubt.go         objects in doubt, and the held writes of ticks
//
// What a handler does:
//
//	objectlink.go    Save, Commit, Move, Delete, events and calls
//	op.go            ops, and how changed fields become ops
//	rows.go          inserted and removed rows
//	request.go       requests to States, sessions and the database
//	create.go        Create
//	lostchanges.go   a handler that goes on after a refused CreateWait
//	activate.go      Activate
//	open.go          Open, and loading an object for whoever needs it
//	loadfields.go    loadFields: the objects that the load fields of players name
//	transact.go      Transact, which changes rows in the database directly
//	conditions.go    what such a transaction expects of its rows
//	footprint.go     waiting until rows are stored
//	loadrows.go      reading many rows at once
//	unstored.go      persistent objects whose rows are still being written
//	lasthandler.go   what may still change on an object that is gone
//	last.go          writing the changes of objects that are gone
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
//	ledger.go        a write's cause, for the ledger
//	message.go       what the method of a durable message may do
//	atstart.go       which messages Start and Restore may send
//	jobrun.go        what the run of a job has done, and the end of the job
//	isolation.go     lets a message or job run alone that may have crashed the last process
//	reach.go         what a handler has touched in other processes
//
// How that is sent:
//
//	write.go         writes, and their answers
//	sendwrite.go     the message that a write becomes
//	order.go         which earlier writes a write follows
//	unanswered.go    the open writes of each object
//	withdraw.go      stuck writes
//
// Timers and ticks:
//
//	timer.go         timers
//	starts.go        what a handler starts, as a part of its transaction
//	starter.go       what a timer or a Do knows of the run that has started it
//	tick.go          game loops, and Atomic
//	spread.go        TickEach, which is spread over its period
//	visit.go         its visits
//	skimmed.go       the large fields that they do not compare
//
// Objects:
//
//	object.go        Object: the record of one object
//	apply.go         values from others, and the beginning and end of an object
//	interest.go      zoneView: the zones that this AI watches
//	openings.go      its requests for their objects
//	takeover.go      objects that come from another AI, or go there
//	reloads.go       asking States again after a lost link
//	review.go        reviews of clients' values, and events to this process
//	uberdog.go       serving and calling UberDOGs
//	limits.go        the game's limits on what clients send
//
// Their places and positions:
//
//	places.go        objects by parent and zone
//	near.go          objects by position
//	stamp.go         the times and teleports of timed positions
//	slowsteps.go     telling agents which objects a slow tick walks
//	trail.go         their last half second
//	rewind.go        objects by where they were
//	grids.go         grids: those of the parents that are here
//	fargrids.go      those of other parents
//	sharedmaps.go    taking some cells of a map
//	walk.go          steps on a grid
//	cells.go         the cells of new objects, and of those that a tick has moved
//
// Zones that sleep:
//
//	sleeping.go      zones: which zones are awake, their hooks, and the wait for them
//	heldzones.go     which of them are held
//	waking.go        waking: what becomes of a handler that needs a sleeping zone
//	holders.go       on whose behalf it may wake one
//	spills.go        handlers that have woken a zone all the same
//	surroundings.go  what a look needs to be complete
//	terrain.go       what OnZoneGenerate creates across its border
//	parked.go        parkedHandlers: the handlers that may not
//	goods.go         those of them that must not be dropped
//	tending.go       resetting and listing the zones of a parent
//
// Inputs, and the fast paths of steps:
//
//	inputs.go        playerInputs: the inputs of players
//	pace.go          how fast late ones catch up
//	inputqueue.go    telling their sender that they are queued
//	lane.go          lane: the fast path for ticks and inputs
//	loans.go         loans: by which steps bypass the State
//	reports.go       those steps, and what the State is told of them
//	reportpace.go    when a report is due
//	loaninputs.go    the inputs that bypass it
//	bypass.go        the messages with those steps
//
// Leaving and handing over:
//
//	leaving.go       leaving: OnBeforeLeave, at a change of map and at a logout
//	sessionwork.go   sessions: the handlers for which a logout waits
//	transit.go       transits: objects on their way to another AI
//	tenure.go        OnRunHere, and the timers that end when another process runs the object
//	handback.go      handBacks: returning calls and events for the next AI, in order
//	draining.go      draining: letting waiting handlers finish before work leaves
//	release.go       releases: giving up one instance of a pool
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
// The process in its cluster:
//
//	linklost.go      clusterLink, and what follows when it is lost
//	restore.go       when the game's Restore runs
//	shards.go        which partitions share a State
//	level.go         asking for the world's level
//	schema.go        offering the game's schema, and keeping the cluster's
//	role.go          being the AI of a role, one process after the other
//	roleclasses.go   which classes a role needs
//	rolemove.go      a role that moves to another daemon
//	deadline.go      how long a game that stops may wait
//	inherit.go       the open writes of the role's previous process
//	trial.go         withholding what a game sends until it has started
//	pool.go          a seat in a pool, and its load
//	placing.go       asking which process of a pool gets an instance
//	passing.go       gathering the instances that come from other seats
//	suspects.go      the build, by which crashes are recorded
//
// Help for a game's author:
//
//	health.go        slow handlers and panics
//	mistakes.go      code that compiles and does nothing
//	advice.go        warnings about code that may be intended
//	callsite.go      the line of the game that advice is about
//	refunds.go       advice on a refund that an error undoes
//	waitloops.go     advice on a loop whose waits compare ever more objects
//	queryadvice.go   advice on a query that lacks an index
//
// # Handlers
//
// All code of the game runs in handlers: the On methods of behaviours, timers, and functions given to Do. A handler
// runs on a coroutine, so it can wait for a call, a commit or an interest while others run. Only one runs at a time, on
// the loop, in an order that only the input decides. Handlers are atomic, as package ai explains.
//
// # Last writes
//
// If an AI has unsaved changes of db fields when an object goes, they are written before OnDisable or OnDelete runs,
// and the changes of these handlers follow. The handlers have 5 s for waits. Until they end, the object can be saved
// and committed, but nothing else. Such writes are repeated while the database is away, and activating the object again
// in this AI waits for them.
package aicore
