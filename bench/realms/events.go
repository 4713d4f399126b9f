package realms

import "fmt"

// Event is something that happens to a map. Its server prints a line for each.
type Event string

// A map is started and stopped with its role. It is created only if the cluster does not have it.
const (
	Started Event = "started"
	Stopped Event = "stopped"
	Created Event = "created"
)

// Line returns what is printed for the map with a number.
func (e Event) Line(number int) string { return fmt.Sprintf("realms: map %d was %s\n", number, e) }
