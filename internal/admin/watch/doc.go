// Package watch gathers what operators see of the world in one daemon: its recent changes, the messages and the traffic of its state
// servers, and sums over the database. Package admin asks each daemon for these, hides private values, and merges the answers.
//
// # Rules
//
//   - A State has an observer only while the history is on, or somebody polls. Without one it does no work for this package.
//   - An observer runs inside Step. It takes only locks that no reader holds for long, and never waits for a reader.
//   - Everything is bounded: the history by time and bytes, a trace by messages and bytes, and both traces and traffic end when
//     nobody polls them.
//   - Secret values are never copied.
//
// # Where to read
//
// watch.go attaches observers, and reads objects without holding players up. trace.go says which request a change belongs to. history.go and trace.go
// each have what an observer does for them, and how that is read. sums.go needs no observer.
package watch
