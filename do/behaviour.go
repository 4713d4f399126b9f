package do

// Side says in which process a behaviour is used. This decides what its handlers can receive.
type Side uint8

// The sides.
const (
	SideAny     Side = iota // the class's own methods, if no behaviour is registered
	SideClient              // what clients see
	SideAI                  // the game's logic
	SideUberDOG             // serves a global object
	SideOwner               // the owner's view, which differs from the visible one
)

func (s Side) String() string {
	return [...]string{"class", "client", "AI", "UberDOG", "owner view"}[min(s, SideOwner)]
}
