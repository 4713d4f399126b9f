package world

// The workloads of bench/crowd.
const (
	Walk    Workload = "walk"    // players on the grid turn, stop and jump, with positions in centimetres
	Wedding Workload = "wedding" // players and guests walk in circles, and all see each other
)

const (
	// Movers is the number of players and guests at a wedding.
	Movers = 1000
	// WeddingCells is the width of the square that they fill, in cells. Nine cells then have 40 movers on average.
	WeddingCells = 15
)
