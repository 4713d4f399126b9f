// Package wire is the protocol: every message between the roles and every frame of the client link, with its number,
// its Go struct, its layout and its codec.
//
// # Messages
//
// A [Message] has recipients, a sender and a [Body], which is a pointer to one of the structs of this package. Each struct is
// documented in one place:
//
//   - the comment: what it is for, and in its last line who sends it to whom
//   - Type: its number
//   - Facts: whether it is a request or an answer, of which object, and what it waits for. Roles, repositories and tests go by
//     that where they pass messages on, keep them waiting, refuse or count them
//   - code: its members in the order of the layout. The one method encodes, decodes, prints and documents the message
//
// The list of all messages is in numbers.go. https://github.com/otpd/otpd/blob/main/docs/games/protocol.md is generated
// from all this, and a test checks it.
//
// Everything is encoded in msgpack. A message is an array of number, recipients, sender, body and an optional [Trace]. A body,
// and every struct in it, is an array of its members. An absent id, location, channel or version is nil. Field values stay
// encoded: see package fields.
//
// Within a process messages are passed as they are. Neither a message nor its bytes are ever changed after it was sent.
//
// # The client link
//
// A [Frame] is an array of its number and members. A stream is a sequence of frames. A datagram has one or more whole ones. The
// most frequent frames have functions of their own, which allocate nothing: [AppendClientUpdate], [ParseClientSet].
//
// [JSON] is the same for clients that read and write JSON, with names instead of numbers.
//
// # Bad input
//
// Decoding never panics and allocates at most a small multiple of the input. The following are errors: a proper prefix of a
// message, trailing bytes, too few or too many members, numbers out of range, and text that is not UTF-8.
//
// # Text
//
// String of every message is one line. A [Printer] returns the same line with names and typed values:
//
//	avatar1 -> location street/20: EnterLocation avatar1 Avatar street/20 {Name:"Flippy" HP:15}
package wire
