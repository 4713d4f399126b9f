// Package migration carries stored values over from one schema to another. It does no I/O: database/sqldb feeds it rows, and
// internal/daemon/migrate the objects that a daemon had in memory.
//
// The rules:
//
//   - Classes, fields and struct members are matched by name, or by was=. Their order and their encoding mean nothing.
//   - A number stays the same number. Times, durations, ids and bools become nothing else, except their text.
//   - What does not fit costs as little as possible: a member, or an entry of a list or map. The field then has the rest.
//   - Whenever the new value says less than the old one, the whole old value is set aside, and can be restored.
//   - A limit that an earlier release has tightened is not applied, unless Options.Tighten asks for that.
//   - An object is converted once, with its row, its unwritten changes and its values in memory together.
package migration
