package game

import "github.com/otpd/otpd/do"

// Chest has maps and lists whose entries change.
type Chest struct {
	do.Object
	Items map[string]int32 `do:"ram,broadcast,clsend"`
	Log   []string         `do:"ram,broadcast"`
	Slots [4]string        `do:"required,broadcast"`
	Notes map[string]int32 `do:"ram,ownrecv"`
	Open  bool             `do:"ram,broadcast"`
}

// Stack is a struct that has a further member in one schema of the server.
type Stack struct {
	Kind  string
	Count int32
}

// Crate has longer types in that schema.
type Crate struct {
	do.Object
	Top   Stack            `do:"ram,broadcast,clsend"`
	Pile  []Stack          `do:"ram,broadcast,clsend"`
	Rack  [2]Stack         `do:"required,broadcast,clsend"`
	Named map[string]Stack `do:"ram,broadcast,clsend"`
	Drop  do.Event[Stack]  `do:"broadcast,clsend"`
}
