// Package do has the nouns of the field: ids, channels, locations, versions, and the schema of classes. It knows no message, no
// network and no clock.
//
// # Glossary
//
//   - DistributedObject, object: something of the world that several processes see. It has a class and fields.
//   - DoID ([ID]): the name of an object, for ever; the id of a deleted object is never used again.
//   - Well-known id ([WellKnown]): a small number as DoID, for roots and UberDOGs.
//   - Partition ([Partition]): the part of all objects that one State holds; it is written in the DoID.
//   - Incarnation ([Incarnation]): one life of an object in memory. Messages of an older one are dropped.
//   - Version ([Version]): incarnation, n, m: how new a view of an object is.
//   - Class ([Class]): what the objects of a kind have in common: parents, and fields with their numbers.
//   - Schema ([Schema]): the ordered set of classes of a cluster, with its UberDOG bindings.
//   - Parent, zone ([Zone]), location ([Location]): an object is in a zone below a parent, which is an object.
//     Moving a parent sends nothing to its children: their location does not change (rule 34).
//   - Channel ([Channel]): a typed address to which messages are sent; who subscribed to it gets them.
//   - Interest: a client's wish to see the objects in some zones below a parent. It has a handle.
//   - Zone graph: the tree of objects and their zones, with what objects declare of the zones below them: a grid of cells
//     ([Grid]), and edges ([Edge]), the doors between zones. An interest can follow an object over it.
//   - Auto-interest: an interest in zones below an object that opens by itself for clients that see the object (rule 163).
//   - Opening: what happens between asking for an interest and its being complete.
//   - Owner: the session or AI that an object belongs to. Being owner and seeing an object are independent (rule 55).
//   - AI, AI channel: the process that runs an object's game logic, and the channel on which it hears of it.
//     Explicit when it was set, implicit when it was learnt from the parent (rule 41).
//   - UberDOG: a global object without state at a well-known id, served by processes, reachable without interest.
//     An anonymous one is reachable before login.
//   - District, shard: one copy of the world's population space; an object below which an AI keeps its zones.
//   - Owner view (OV): the second view that an owner has of what it owns, apart from the visible one (rule 158).
//   - Generate: an object enters a view. Disable: it leaves that view and may come back. Delete: it is gone from
//     the world. The three are never used for one another.
//   - Activate: a database object comes to life in memory. Dormant: it is only in the database.
//   - Session object: an object that is deleted with the client session it belongs to.
//
// # Fields
//
//   - State field: a value that an object has. It is required, ram or db, or any of them together.
//   - Event: an update that is sent and not stored (rule 21). Call: an event that has exactly one answer: a result, an
//     error, gone, or outcome unknown. One side answers it. With ownrecv that is the object's owner, and AIs may call
//     it; else it is the object's AI, and AIs may call it, and clients by clsend and ownsend. A call of an UberDOG is
//     answered by the process that serves it.
//   - Input ([Input]): what the owner presses during one step of the game. The AI uses each once, in order, and sets the predicted field.
//   - Molecular: a name for several fields that are set together (rules 60 to 62).
//   - Gone: what a removed field leaves in its place, so that no number moves.
//
// # Keywords
//
// The keywords in a field's tag say where its value is stored, who receives changes, and who may make them: see [fields.Keyword]. The most
// frequent ones are required, ram and db, broadcast and ownrecv, clsend and ownsend:
//
//	HP  int16  `do:"required,db,broadcast"`       // kept in memory and in the database; everybody who sees the object hears of it
//	Pos Vec2   `do:"ram,broadcast,ownsend,latest"` // the owner moves; only the newest position counts
//
// Words with a value (min=, max=, pattern=, default=, rate=, ...) are constraints: see [fields.Tag]. The client agent checks them before a
// set enters the cluster, and the state server checks them again.
//
// The tag of the embedded Object is about the whole class: see [Traits] for aimove, private and autodelete.
//
// A call may take 10 s. Give one that waits for a player more, as in do:"ownsend,timeout=60s". Its handler has the same deadline.
//
// # Parties
//
// A field with the keyword party is for the players of one group, such as the health of an avatar. The field with the keyword
// partyid says which group that is, and only AIs set it:
//
//	Party  uint32 `do:"required,broadcast,partyid"` // 0: none
//	Health int16  `do:"ram,party"`
//
// An object is in the party whose number it has, and whoever owns an object is in that object's party. So an AI forms a party by
// giving some avatars the same number. From then on each player hears of the party fields of all objects in the party that it sees,
// and is shown their present values. To show members in other zones, name them in a field with the keyword watch.
//
// A player who leaves the party hears of no further changes. The values that its client has are not taken back. The owner of an object
// counts as a member even if the object is in no party, and AIs that watch the zone see party fields like any other.
//
// # Classes in Go
//
// A class is a struct that embeds [Object], or other classes, first, and whose members have `do:"..."` tags. A [Registry] checks
// the declarations and makes the schema. Its errors name class and member, and say what to write instead. [New] makes an object.
// Its map fields are empty and not nil, so they can be written to. A second type, the behaviour, embeds the class and says how a
// process treats its objects: see [Registry.Behave].
//
// Servers need none of this: for them a [Class] read from a schema's text is enough ([ParseSchema]).
package do
