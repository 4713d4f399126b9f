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
// restart, objects are restored (restore.go). An AI between two processes has a mailbox, from RestAI until WakeAI (roles.go).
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
// # Where to read
//
// testdata/ tells one story per file. state.go has the State and its switch; object.go how an object lies in memory;
// place.go which objects are where. The State is composed of parts that own their fields: remotes.go, waits.go, moves.go, rows.go, requests.go,
// inactive.go, bundle.go, calls.go, autodelete.go, coordinator.go and participant.go begin with what each part knows. observer.go is how operators look in. Each other file has one concern. run.go is
// the goroutine around it.
package stateserver
