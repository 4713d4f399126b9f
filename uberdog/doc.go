// Package uberdog serves a game's global objects, which exist once and in no zone: authentication, a friends list, a chat
// filter, a matchmaker.
//
// An UberDOG is declared like any class, and bound to a well-known id:
//
//	type Realm struct {
//		do.Object
//		Enter do.Call[Entrance, Arrival] `do:"clsend"`
//	}
//
//	err := registry.UberDOG(do.WellKnown(4671), Realm{}, false) // true: can be called before login
//
// A process serves it with a second type, whose On methods answer:
//
//	func (u *RealmUD) OnEnter(ctx context.Context, e Entrance) (Arrival, error) {
//		who := uberdog.CallerOf(ctx) // the session's channel, and its account
//		...
//	}
//
//	err := uberdog.Serve(repo, do.WellKnown(4671), &RealmUD{...})
//
// # Stateless
//
// No state server knows an UberDOG: it has no location, and clients need no interest to reach it. So its class can
// have events and calls, but no state fields. An UberDOG that keeps its data in the database or in objects can be taken over by
// another process at any time.
//
// # Several processes
//
// Several processes can serve one id. Each of them gets every event. A call goes to one of them: always the same one for a given
// caller, as long as the set of processes stays the same, so that a caller's calls stay in order. A process that serves the id
// handles its own calls. When a process ends, later calls go to the others. Calls that it had not answered are not repeated, and
// fail with an unknown outcome as soon as its end is known.
//
// To choose the process by the session's data or the call's argument, see [ai.Repository.Route].
package uberdog
