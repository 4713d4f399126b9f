// Package stateserver, for otpd's own packages, holds the objects of a world: their fields, where they are, who owns them and which AI runs them.
// It knows no game and no client; it gets messages, and each message causes others.
//
// # The story
//
// An AI sends Create to the channel of the new object. The State that has the object's partition keeps it, tells the
// parent, and shows it with EnterLocation to the watchers of the zone. A set arrives (SetFields): all of it is checked
// against the class, then all of it is stored and one Update goes to everybody concerned, with the version after it;
// the writer gets Done. The object moves (SetLocation): the old zone hears ChangingLocation, the new zone gets
// EnterLocation with all that is needed to draw it. An agent opens a zone (GetZonesObjects): it gets the list of who
// is there, with versions, and the entries. The object is deleted (DeleteRAM), and with it everything below it.
// Objects of the database come to life with Activate; what is set of their db fields is written behind,
// and what one handler has set in several rows is written together.
//
// # Rules
//
//   - [State.Step] is the only way in. A State does no I/O, reads no clock, starts no goroutine and draws no random
//     number; the same messages cause the same messages.
//   - Each request gets exactly one answer: Done (only if the request had a context), a result, or Failed. A request that
//     is refused changes nothing.
//   - Children in other partitions than their parent's are the normal case. Within one State parent and child meet
//     inside Step; across States the child tells the parent with ChangingLocation, the parent answers LocationAck, and
//     only then does the child send EnterLocation: who is in a view is in the parent's list.
//   - A message waits while its object is blocked: because it is being loaded, its class is not known, a unique value of it is
//     being accepted, the parents above its new place are looked at in other States, or a transaction holds it. Messages for one
//     object are handled in the order of their arrival. A bundle waits for all of its objects.
//   - Stored bytes are copies. What was sent is never changed.
//
// An object is active while it is in memory, and inactive while it has only its row (inactive.go). Only zones sleep and wake. After a
// restart, objects are restored (restore.go). An AI between two processes rests, from RestAI until WakeAI (roles.go).
// The object of a player who has left departs until its AI has run OnBeforeLeave (departures.go).
//
// # Places
//
// The row of a persistent object knows its location (persistent.go). paging.go wakes zones and puts them to sleep, and zonereads.go is each
// State's part in that.
//
// # Another State goes on
//
// Images of a State say all that another one needs to go on in its place: images.go makes them and notes what changes, imagetake.go takes
// them in. They are how a world is kept while its daemon is down (restore.go), and what a standby gets: log.go makes the records and
// holds the outputs, logreader.go takes them in, and loose.go has the exception for latest fields. standby.go has their shells.
//
// # Files
//
// testdata/ tells one story per file. The State is composed of parts that own their fields, and the file of each part
// begins with what it knows.
//
// The core, in the order for reading:
//
//	state.go        State, and the switch of its Step
//	config.go       its settings, and what all parts share
//	object.go       how an object lies in memory
//	place.go        which objects are where
//	waits.go        messages that cannot be handled yet
//	schema.go       classes, and waiting for a newer schema
//	revive.go       fields that have come back into the schema
//
// The life of an object:
//
//	create.go       creation, and why a parent refuses a child
//	fields.go       sets, and their updates
//	calls.go        calls, and sets that an AI reviews
//	query.go        questions about objects and zones
//	delete.go       deletion, with everything below the object
//	autodelete.go   instances that go when their last player has left
//	ondemand.go     stored objects that are unloaded when no AI needs them
//	departures.go   avatars that wait for OnBeforeLeave
//
// Parents and children:
//
//	moves.go        whether an object may get another parent
//	clientmoves.go  what only a State can check of the move of a client
//	probe.go        the search for a cycle, across States
//	remotes.go      parents and children in different States
//	resync.go       what they compare when a partition has a new owner
//
// Ticks and inputs:
//
//	seteach.go      the sets of a whole tick, and the end of an owner's inputs
//	serials.go      the serial of an object's latest fields
//	loans.go        lending a field to its AI, whose steps then bypass the State
//	reports.go      what the AI reports during a loan
//	passengers.go   moves that wait for the loans below their objects
//
// Secrets:
//
//	hidden.go       hiding an object first, and showing it again
//	withdrawals.go  publishing what withdraws rights ahead of the rest
//	withdrawnfirst.go  the same between the States of a transaction
//	listeners.go    the events of an object that was just revealed
//
// Who runs an object:
//
//	ai.go           its AI and its owner
//	roles.go        the process of each role
//	mail.go         the calls and events that wait while an object changes hands
//	keptimages.go   an image for each of these, and for those of UberDOGs
//	handback.go     waiting for those that its last AI returns
//	backlog.go      sending an AI its objects page by page
//	rolestart.go    keeping the objects and messages of a role that fails to start
//	poolscan.go     the processes of a pool, for operators
//	pools.go        choosing the process of a pool for an instance
//	trees.go        which objects make up an instance
//	heirs.go        choosing the next process for each instance of one that has ended
//	evening.go      choosing instances that pass between living processes
//	passing.go      giving instances to their heir
//
// Transactions:
//
//	bundle.go       the changes of one handler, applied together
//	expect.go       what a deletion expects of its objects
//	confirm.go      replies that wait for the database
//	unique.go       unique values, which the database has to accept first
//	coordinator.go  leading a two-phase commit
//	participant.go  taking part in one
//	indoubt.go      finding a decision that has not arrived
//
// Rows:
//
//	rows.go         what is known of each row, and who waits for it
//	batch.go        writing all dirty rows at once
//	postponed.go    fields with save=, which are written later
//	requests.go     other requests to the database
//	inactive.go     stored objects that are not in memory, and their activation
//	lastwrites.go   what an AI writes after an object has left memory
//	causes.go       who has asked for a change, for the ledger
//	notes.go        the changes that a dirty row keeps for the ledger
//
// Persistent objects, and zones that sleep:
//
//	persistent.go   rows that know their location
//	paging.go       leading a zone through waking and falling asleep
//	zonereads.go    each State's part in that
//	reasons.go      why a zone is awake
//	awake.go        rows that keep their zone awake
//	capacity.go     the limit of things in a zone
//	grids.go        keeping the geometry of a grid that has stored cells
//	resets.go       resetting a sleeping zone
//	sweep.go        the rows that go with a deleted parent
//
// Restarts and standbys:
//
//	images.go       making images, and noting what changes
//	imagetake.go    taking them in
//	journal.go      what a daemon's journal gets, and what is refused while it has failed
//	restore.go      a world that comes back from its images
//	log.go          the records for a standby, and the outputs that wait for it
//	logreader.go    the core of a standby
//	loose.go        latest fields, which are logged more cheaply
//
// The shell:
//
//	run.go          Server, the goroutine that owns a State
//	standby.go      Standby, which follows a Server and can take its place
//	observer.go     how operators look in
package stateserver
