// Package do is what a game declares its classes with. The name stands for "distributed object": a part of the world,
// such as a player or a chest, that the server and its clients share. [Concepts] is the introduction.
//
// # Declaring a class
//
// A class is a struct that first embeds [Object], or other classes. Its members have `do:"..."` tags, which say where
// a value is stored, who receives it and who may change it. [Keywords] lists the words that you can use in them.
//
//	type Lamp struct {
//		do.Object
//		Fuel  int16           `do:"required,db,broadcast"` // stored, and sent to everybody who sees the lamp
//		On    bool            `do:"ram,broadcast,ownsend"` // kept in memory; the lamp's owner may set it
//		Blink do.Event[uint8] `do:"broadcast"`             // sent, and not kept
//	}
//
// Add your classes to a [Registry], which checks them and builds the game's schema. To give a class handlers, embed it
// in a second type, its behaviour: see [Registry.Behave].
//
// # What a game uses
//
//   - Objects: [Object] has the methods that all objects share, and [Traits] lists the words of its tag. [New] returns
//     an object with its defaults, and with empty maps instead of nil ones. [As] finds one of an object's classes.
//   - Fields other than plain values: [Event], [Call], [Message], [Alarm], [Input] with [Origin],
//     [Molecular] and [Gone].
//     [EntryChange] tells a handler which entry of a map has changed.
//   - Registering: [NewRegistry], [Registry.Class], [Registry.Behave] and [Registry.UberDOG].
//   - Ids and places: [ID], [ParseID], [WellKnown], [Location] and [Zone]. [Grid], [Edge] and [Detail] lay out a map.
//   - Addressing players: a [Channel], such as [Account], [Group] or [AllClients].
//   - Inspecting a class while the game runs: [Class], [Field] and [Field.Has].
//
// # What you can skip
//
// The daemon uses the same vocabulary as games, so this package also has the addresses of its components: Partition,
// Shards, Range, Kind, Role, Incarnation, and channels such as Control. Schema, Class and Field describe classes
// completely, for servers and tools that have no Go types.
//
// # Glossary
//
//   - Object, DistributedObject: a part of the world that several processes see. It has a class and fields.
//   - DoID ([ID]): an object's permanent id. It is never reused.
//   - Well-known id ([WellKnown]): a small number used as a DoID, for roots and UberDOGs.
//   - Partition ([Partition]): a group of objects that one state server holds. It is encoded in the DoID.
//   - Incarnation ([Incarnation]): one lifetime of an object in memory. Messages of an older incarnation are dropped.
//   - Version ([Version]): how recent a view of an object is.
//   - Class ([Class]): the parent classes and numbered fields that objects of one kind share.
//   - Schema ([Schema]): the ordered set of a cluster's classes, with its UberDOG bindings.
//   - Location ([Location]): a parent object and a [Zone] below it. Moving a parent does not change the locations of its children,
//     so they receive no message.
//   - Channel ([Channel]): a typed address. Its subscribers receive the messages that are sent to it.
//   - Interest: a subscription to the objects in some zones of a parent. It has a handle, and is opening until all of them have arrived.
//   - Zone graph: the tree of objects and their zones, with grids of cells ([Grid]) and doors between zones ([Edge]). An interest can
//     follow an object through it.
//   - Auto-interest: an interest in an object's zones that opens automatically for clients that see the object.
//   - Owner: the session or AI that an object belongs to. Owning an object and seeing it are independent.
//   - AI, AI channel: the process that runs an object's game logic, and the channel on which it receives the object's updates. The AI is
//     explicit if it was set, and implicit if it was inherited from the parent.
//   - UberDOG: a global, stateless service at a well-known id, which clients reach without an interest. An anonymous one can be called
//     before login.
//   - District: one copy of the game's map, an object below which an AI keeps its zones.
//   - Owner view (OV): a second view that a client has of an object that it owns, separate from the visible one.
//   - Generate: an object enters a view. Disable: it leaves that view and may return. Delete: it is removed from the world.
//   - Activate: load a stored object into memory. An inactive object exists only in the database.
//   - Session object: an object that is deleted when its client's session ends.
//   - State field: a value of an object. It is required, ram or db, or a combination.
//   - Event ([Event]): a message that is delivered but not stored.
//   - Call ([Call]): a request with exactly one answer: a result, an error, "gone" or "outcome unknown".
//   - Durable message ([Message]): a stored request to a stored object, which takes effect exactly once.
//   - Alarm ([Alarm]): a durable message without an argument, of which an object has at most one of each kind.
//   - Input ([Input]): the owner's controls during one step of the game. The AI applies each input once, in order.
//   - Molecular field ([Molecular]): a name for several fields that are set together.
//   - Gone ([Gone]): the placeholder for a removed field, which keeps the numbers of later fields unchanged.
//
// [Concepts]: https://github.com/otpd/otpd/blob/main/docs/games/concepts.md
// [Keywords]: https://github.com/otpd/otpd/blob/main/docs/games/keywords.md
package do
