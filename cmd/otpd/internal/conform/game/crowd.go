package game

import (
	"time"

	"github.com/otpd/otpd/do"
)

// Plaza has a grid whose distant cells are sent less often.
type Plaza struct {
	do.Object
	Ground do.Grid   `do:"required,broadcast,grid"`
	Detail do.Detail `do:"required,broadcast,detail"`
}

// Body is a position in centimetres, with its time.
type Body struct {
	X, Y float64 `do:"as=int32,scale=100"`
	At   time.Time
}

// Numbers has the other kinds of numbers.
type Numbers struct {
	F float32
	D float64
	B bool
	U uint64
}

// Row travels as one row of bytes, without a member of one byte.
type Row struct {
	A float64 `do:"as=int32,scale=100"`
	B float64 `do:"as=uint32"`
	C float64 `do:"as=int16,scale=10"`
	D float64 `do:"as=uint16"`
}

// Walker has a latest field for each way in which small values travel.
type Walker struct {
	do.Object
	Body    Body             `do:"ram,broadcast,latest,position"`
	Numbers Numbers          `do:"ram,broadcast,latest"`
	Row     Row              `do:"ram,broadcast,latest"`
	Packed  Packed           `do:"ram,broadcast,latest"`
	Item    Item             `do:"ram,broadcast,latest"`
	Int64   int64            `do:"ram,broadcast,latest"`
	Float64 float64          `do:"ram,broadcast,latest"`
	Bool    bool             `do:"ram,broadcast,latest"`
	Bytes   []byte           `do:"ram,broadcast,latest,max=300"`
	Text    string           `do:"ram,broadcast,latest,max=300"`
	List    []int16          `do:"ram,broadcast,latest,max=40"`
	Map     map[string]int64 `do:"ram,broadcast,latest,max=4,key='max=4'"`
}
