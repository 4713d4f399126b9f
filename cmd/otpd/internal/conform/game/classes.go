// Package game has the classes of the conformance suite's test game, as clients know them, and converts their values to and from JSON.
package game

import (
	"errors"
	"time"

	"github.com/otpd/otpd/do"
)

// Land is a plain parent. The root of the world is one.
type Land struct{ do.Object }

// Street has a grid below it.
type Street struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

// House has doors, and zones that open for everybody who sees it.
type House struct {
	do.Object
	Doors []do.Edge `do:"required,broadcast,edges"`
	Porch []do.Zone `do:"required,broadcast,auto"`
}

// Pos is a position on a Street.
type Pos struct{ X, Y float32 }

// Avatar is what a player owns.
type Avatar struct {
	do.Object
	Name    string                  `do:"required,broadcast,max=24"`
	Mood    string                  `do:"ram,broadcast,ownsend,airecv,max=16"`
	Level   int32                   `do:"ram,broadcast,ownsend,airecv,min=0,max=99"`
	Motto   string                  `do:"ram,broadcast,ownsend,review,max=32"` // the game trims it, and refuses "rude"
	Gold    int64                   `do:"required,ownrecv"`
	Secret  string                  `do:"ram"`
	Pos     Pos                     `do:"ram,broadcast,ownsend,latest,position"`
	Say     do.Event[string]        `do:"broadcast,ownsend,airecv,max=200"`
	Whisper do.Event[string]        `do:"ownrecv"`
	Buy     do.Call[int32, int64]   `do:"ownsend"` // takes a price from Gold, and returns the rest
	Ask     do.Call[string, string] `do:"ownrecv"` // the driver answers with "!" appended, and refuses "fail"
}

// Bell is what everybody can use.
type Bell struct {
	do.Object
	Rings  int32                   `do:"required,broadcast"`
	Note   string                  `do:"ram,broadcast,clsend,airecv"`
	Height int32                   `do:"required,broadcast,default=7"`
	Pitch  int32                   `do:"ram,broadcast"`
	Volume int32                   `do:"ram,broadcast"`
	Tune   do.Molecular            `do:"of=Pitch|Volume"`
	Swing  int32                   `do:"ram,broadcast,latest"`
	Ring   do.Event[string]        `do:"broadcast,clsend,airecv"`
	Echo   do.Call[string, string] `do:"clsend"`
}

// Gong inherits from Bell.
type Gong struct {
	Bell
	Size int32 `do:"required,broadcast"`
}

// Pedal is one input of a Kart.
type Pedal struct {
	X int8 `do:"min=-100,max=100"`
}

// Ride is what the inputs change.
type Ride struct {
	X, Y  float32
	At    time.Time // when the game made the last step
	Input uint32
}

// Kart is steered by inputs.
type Kart struct {
	do.Object
	Pedal    do.Input[Pedal]      `do:"rate=30"`
	Ride     Ride                 `do:"required,broadcast,position,predicted"`
	Patience do.Call[bool, int32] `do:"ownsend,timeout=10m"` // returns the minutes until its deadline, rounded up
}

// Drive is the step of a Kart, as drivers predict it.
func Drive(r Ride, p Pedal) Ride {
	r.X = float32(float64(r.X) + float64(p.X)/10)
	return r
}

// Dungeon is a private parent.
type Dungeon struct {
	do.Object `do:"private"`
}

// Hero is moved by the game alone, and has its owner watch other objects.
type Hero struct {
	do.Object `do:"aimove"`
	Friends   []do.ID `do:"required,ownrecv,watch"`
}

// Lamp is the class that differs between the schemas of the server.
type Lamp struct {
	do.Object
	Lit  bool            `do:"ram,broadcast,clsend"`
	Buy  do.Event[int32] `do:"clsend"`
	Sell do.Event[int32] `do:"clsend"`
	Dim  int32           `do:"ram,broadcast,max=10"`
}

// Packed is a struct that travels as one row of bytes.
type Packed struct {
	X float64 `do:"as=int16,scale=10"`
	H float64 `do:"as=uint16,scale=100,mod=360"`
	B float32 `do:"as=int8"`
}

// Item is a struct within lists and maps.
type Item struct {
	Name  string `do:"max=4"`
	Count int64
	At    Pos
}

// Sample has a field for each type and each kind of constraint, for the vectors.
type Sample struct {
	do.Object
	Bool     bool             `do:"ram,broadcast,clsend"`
	Int8     int8             `do:"ram,broadcast,clsend"`
	Int16    int16            `do:"ram,broadcast,clsend"`
	Int32    int32            `do:"ram,broadcast,clsend"`
	Int64    int64            `do:"ram,broadcast,clsend"`
	Uint8    uint8            `do:"ram,broadcast,clsend"`
	Uint16   uint16           `do:"ram,broadcast,clsend"`
	Uint32   uint32           `do:"ram,broadcast,clsend"`
	Uint64   uint64           `do:"ram,broadcast,clsend"`
	Percent  int64            `do:"ram,broadcast,clsend,min=0,max=100"`
	Huge     int64            `do:"ram,broadcast,clsend,min=-9007199254740993,max=9007199254740993"`
	Prime    uint16           `do:"ram,broadcast,clsend,oneof=2|3|5"`
	Float32  float32          `do:"ram,broadcast,clsend"`
	Float64  float64          `do:"ram,broadcast,clsend"`
	Share    float64          `do:"ram,broadcast,clsend,min=0,max=1"`
	Tenths   float64          `do:"ram,broadcast,clsend,as=int16,scale=10"`
	Heading  float64          `do:"ram,broadcast,clsend,as=uint16,scale=100,mod=360"`
	Packed   Packed           `do:"ram,broadcast,clsend"`
	String   string           `do:"ram,broadcast,clsend"`
	Short    string           `do:"ram,broadcast,clsend,min=1,max=8"`
	Suit     string           `do:"ram,broadcast,clsend,oneof=clubs|hearts"`
	Bytes    []byte           `do:"ram,broadcast,clsend"`
	Key      []byte           `do:"ram,broadcast,clsend,min=2,max=4"`
	Time     time.Time        `do:"ram,broadcast,clsend"`
	Duration time.Duration    `do:"ram,broadcast,clsend"`
	Pause    time.Duration    `do:"ram,broadcast,clsend,min=0s,max=1m"`
	Ref      do.ID            `do:"ram,broadcast,clsend"`
	Pair     [2]bool          `do:"ram,broadcast,clsend"`
	List     []int16          `do:"ram,broadcast,clsend"`
	Few      []int32          `do:"ram,broadcast,clsend,max=2,elem='min=1,max=9'"`
	Map      map[string]int64 `do:"ram,broadcast,clsend"`
	Tags     map[string]bool  `do:"ram,broadcast,clsend,max=2,key='max=3'"`
	Item     Item             `do:"ram,broadcast,clsend"`
	Items    []Item           `do:"ram,broadcast,clsend"`
	Either   string           `do:"ram,broadcast,clsend,pattern='a|bc|'"`
	AnyCase  string           `do:"ram,broadcast,clsend,pattern='(?i)(task)?'"`
	Letters  string           `do:"ram,broadcast,clsend,pattern='\\pL*'"`
	Greek    string           `do:"ram,broadcast,clsend,pattern='\\p{Greek}*'"`
	Alpha    string           `do:"ram,broadcast,clsend,pattern='[[:alpha:]]*'"`
	Slug     string           `do:"ram,broadcast,clsend,pattern='[\\w-.]*\\-?'"`
	Spaces   string           `do:"ram,broadcast,clsend,pattern='\\s*'"`
	Digits   string           `do:"ram,broadcast,clsend,pattern='\\d*'"`
	One      string           `do:"ram,broadcast,clsend,pattern='.?'"`
}

// Gate is the UberDOG that logs players in. A login gives the session the avatar.
type Gate struct {
	do.Object
	Login do.Call[string, bool] `do:"clsend"`
}

// Board is an UberDOG that needs a login.
type Board struct {
	do.Object
	Echo do.Call[string, string] `do:"clsend"`
	News do.Event[string]        `do:"ownrecv"`
}

// GateID is the id of the Gate.
func GateID() do.ID { return do.WellKnown(1) }

// BoardID is the id of the Board.
func BoardID() do.ID { return do.WellKnown(3) }

// Register registers the classes that all schemas have in common: all but Lamp and Crate.
func Register(r *do.Registry) error {
	return errors.Join(
		r.Class(Land{}), r.Class(Street{}), r.Class(House{}), r.Class(Avatar{}), r.Class(Bell{}), r.Class(Gong{}), r.Class(Sample{}),
		r.Class(Chest{}), r.Class(Kart{}), r.Class(Dungeon{}), r.Class(Hero{}),
		r.Class(Walker{}), r.Class(Plaza{}), r.Class(Thief{}), r.Class(Guard{}), r.Class(Archer{}), r.Class(Arrow{}),
		r.UberDOG(GateID(), Gate{}, true), r.UberDOG(BoardID(), Board{}, false),
	)
}

// Registry returns a new registry with the schema of clients.
func Registry() (*do.Registry, error) {
	r := do.NewRegistry()
	return r, errors.Join(Register(r), r.Class(Lamp{}), r.Class(Crate{}))
}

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
