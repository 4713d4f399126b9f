// Package database, for otpd's own packages, is the database role: it stores the fields with the keyword db.
//
// [State] is its core. Requests (wire.DBCreate, DBGet, DBSet, DBDelete, DBFind, DBWriteAll, SchemaGet, SchemaSet) come on the
// channel of the service, and each has exactly one answer. Without a context only questions and failures are answered.
// Requests about one object are done in order of arrival; those about many objects share a batch. wire.DBWriteAll
// is the batch of a State, whose groups of rows are each written as a whole or not at all.
// Counts, ranks, and sorted or filtered queries run in a lane of their own, and fail alone if they are too slow or too many (queue.go).
// A change is announced on the object's record channel before it is acknowledged. While the database is away,
// requests are refused and their senders try again. While it takes no writes, because it is read-only or its disk is full, reads are
// still served. The schema record only grows: a new schema is merged into it, written by compare-and-set, and announced.
//
// The core does no I/O. It returns [Work], which [Work.Run] does with a Backend. The outcome (wire.DBWorked, wire.DBSchemaIs)
// comes back as a message. [Server] is the shell: a participant of a director, with goroutines that run the work. Before that, a
// process takes over the cluster with [Begin].
//
// A [Backend] runs batches of operations ([Op]), each batch in one transaction, and gives each operation its own result.
// PostgreSQL and SQLite are in package sqldb. [Memory] is for simulations. Every backend passes the suite in package
// databasetest.
//
// If the backend is a [Numberer], every writing transaction has a number, and those of the last minute are kept. A database that has
// gone back, because a replica that was behind was promoted, gets them again before anything is served (txlog.go).
//
// A stored object is a row: its DoID, its class, a version that grows by one with each write, and a typed column for each db
// field. A field that was never set, or was removed, is absent (NULL), which differs from any value. Values are
// canonical msgpack, as in messages. A backend may keep them in another form, with the same limits everywhere:
//
//   - a time is kept to the microsecond, rounded down, as PostgreSQL does, wherever it is in a value;
//   - the negative zero of a float becomes zero, and each NaN becomes that of package math;
//   - a string with a NUL character is refused with ErrValue, wherever it is in a value, since PostgreSQL has no way to
//     hold one. State servers refuse it before anybody hears of it.
//
// Three things protect rows from outdated writers: the epoch of the object's partition, which a new owner raises, the
// expected row version, and expected values.
package database
