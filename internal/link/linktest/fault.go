package linktest

import "time"

// Fault is what is wrong with a path. The zero value is a healthy one.
type Fault struct {
	Closed   bool          // connections are closed, new ones at once. UDP packets are lost
	ToServer bool          // nothing arrives at the listener, and nobody is told. TCP delivers it when the fault ends
	ToClient bool          // the same in the other direction
	Delay    time.Duration // in each direction
}

// Reversed returns the fault with its directions swapped.
func (f Fault) Reversed() Fault {
	f.ToServer, f.ToClient = f.ToClient, f.ToServer
	return f
}

func (f Fault) silent(toServer bool) bool { return toServer && f.ToServer || !toServer && f.ToClient }
