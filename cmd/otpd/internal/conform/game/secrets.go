package game

import "github.com/otpd/otpd/do"

// Thief can hide, and has fields that only some clients get.
type Thief struct {
	do.Object
	Sneaks bool             `do:"required,hidden"`
	Steps  int32            `do:"ram,broadcast,latest"`
	Coins  int32            `do:"required,watched"`
	Loot   map[string]int32 `do:"ram,watched"`
	Pulse  int32            `do:"ram,watched,latest"`
}

// Guard reveals thieves, or their watched fields, to its owner.
type Guard struct {
	do.Object
	Spots    []do.ID `do:"required,ownrecv,watch,seehidden"`
	Searches []do.ID `do:"required,ownrecv,watch,seewatched"`
}
