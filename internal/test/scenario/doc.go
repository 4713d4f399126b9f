// Package scenario runs scenarios: text files with commands and the messages that they cause. They are the first tests of every
// role, and serve as documentation.
//
//	# An avatar walks out of its zone. (rules 30, 32)
//
//	move avatar1 from=ai1 to=street/21
//	----
//	ai1 -> location street/20: ChangingLocation avatar1 street/20 -> street/21
//	avatar1 -> location street/21: EnterLocation avatar1 Avatar street/21 {Name:"Flippy" HP:15}
//
// A file is a list of blocks: lines of commands, a line of four dashes, and the expected output up to an empty line.
// A line that begins with spaces belongs to the command before it. Lines that begin with # are comments. Words of a
// command are separated by spaces; KEY=VALUE gives an argument, in which quotes and brackets keep spaces together.
//
// Each role defines its commands: [Walk] calls a function of the role's test with each [Command]. [World] has what most roles
// need: names for DoIDs and channels, values as text, and the requests to a state server. [Net] is a small message director: it
// delivers the messages between cores one after the other and prints them in the order in which they were sent.
//
// Walk can rewrite the expected output. Review the diff then.
package scenario
