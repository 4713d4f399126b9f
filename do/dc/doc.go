// Package dc reads .dc files, the schema language of Panda3D, Astron and the servers before them, and converts them to our schema
// and from that to Go. https://github.com/otpd/otpd/blob/main/docs/games/schema.md has the whole mapping as a table.
//
// [Read] reads one or more files in order, as one text, into a [File], which has everything that counts for the other readers.
// From a File come
//
//   - [File.Schema], the classes as this project has them, with a [Notice] for everything in the files that has no
//     place here and is left out or said differently: nothing is dropped in silence;
//   - [File.PandaHash] and [File.AstronHash], the 32-bit numbers by which clients and servers of those projects
//     know whether they have the same files;
//   - [GoSource], the Go declarations of a schema.
//
// The result of [do.Schema.Text] is also a .dc file. What .dc cannot express is in structured comments (//! and a space). Read
// understands these and returns the same schema. [PandaText] is that text as Panda3D's own reader takes it.
//
// # What is read
//
// The whole language is supported: keyword, import, typedef, struct and dclass with several parents, switch, atomic, molecular
// and parameter fields, every built-in type (including int16array and its relatives), ranges, divisors, modulus, arrays, defaults
// with lists and repetition, both kinds of comments, hexadecimal numbers and strings, and escapes within quotes. Names must be
// declared before they are used.
//
// Errors wrap [do.ErrSchema] and start with file, line and column.
package dc
