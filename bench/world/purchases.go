package world

import "github.com/otpd/otpd/do"

// Purchases is the workload in which players make calls that change their own stored objects, at a given rate.
const Purchases Workload = "purchases"

// Customer belongs to one player. Only the game for Purchases has the class.
type Customer struct {
	do.Object
	Gold    int64                 `do:"required,db,ownrecv"`
	Potions int64                 `do:"required,db,ownrecv"`
	Buy     do.Call[int64, int64] `do:"ownsend,min=1"`
}
