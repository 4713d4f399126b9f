package tavern

import (
	"errors"
	"fmt"
	"math"

	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// Vec2 is a position on the ground, in metres, with the time when its owner was there, in unix microseconds of the owner's
// clock. Clients need that time, and not the time of arrival, to draw avatars.
type Vec2 struct {
	X, Y float32
	At   int64
}

// Avatar is a player's body. Its position is relative to its parent: the street, or a tavern.
type Avatar struct {
	do.Object
	Name    string `do:"required,db,broadcast,max=24"`
	HP      int16  `do:"required,db,broadcast,min=0,max=100,default=100"`
	Pos     Vec2   `do:"ram,broadcast,ownsend,latest,position"` // newest wins: may travel unreliably
	Gold    int64  `do:"required,db,ownrecv,min=0,default=10000"`
	Account do.ID  `do:"required,db,unique"` // whose it is: one each
	// Say is heard by all who see the avatar.
	Say do.Event[string] `do:"broadcast,ownsend,airecv,minlen=1,max=200,rate=5"`
	// Buy buys a drink: it is paid and served, or neither.
	Buy do.Call[Order, Receipt] `do:"ownsend,rate=10"`
	// Work is a shift in the kitchen: it is paid later, and for certain.
	Work      do.Call[Shift, Promise] `do:"ownsend,rate=10"`
	Shift     int64                   `do:"required,db"` // the last that was worked
	PaidShift int64                   `do:"required,db"` // up to which all are paid
	// Mugs are what players trade in. A player who has posted a price sells one to any player who pays it, by the buyer's Trade.
	// Either both get their part, or nothing happens.
	Mugs  int32                `do:"required,db,ownrecv,min=0,default=4"`
	Asks  int32                `do:"ram,broadcast,ownsend,airecv,min=0,max=1000"` // the price of a mug, 0: none is for sale
	Trade do.Call[Offer, Deal] `do:"ownsend,rate=10"`
}

// Order is what an avatar buys from the keg.
type Order struct {
	Item string `do:"max=24"`
}

// Receipt says what was paid, and what is left.
type Receipt struct {
	Item     string
	Paid     int64
	GoldLeft int64
}

// Offer is what a buyer wants from another avatar, at the price that its player has posted.
type Offer struct {
	Seller do.ID
	Mugs   int32 `do:"min=1,max=100"`
	Price  int32 `do:"min=1,max=1000"` // of one
}

// Deal says what was paid, and what the buyer has now.
type Deal struct {
	Paid     int64
	GoldLeft int64
	Mugs     int32
}

// Shift says nothing more.
type Shift struct {
	Word string `do:"max=24"`
}

// Promise says what a shift will pay.
type Promise struct {
	Shift int64
	Wage  int64
}

// Street is the root of the world. Its zones are the cells of the ground.
type Street struct {
	do.Object
	Name   string  `do:"required,broadcast,max=24"`
	Ground do.Grid `do:"required,broadcast,grid"`
}

// Tavern is a house on the street. Its inside is the zone Inside below it. Avatars enter and leave by the door, and see the
// street from inside.
type Tavern struct {
	do.Object
	Name  string    `do:"required,broadcast,max=24"`
	Pos   Vec2      `do:"required,broadcast"` // of its door
	Doors []do.Edge `do:"required,broadcast,edges,max=4"`
}

// Keg sells drinks, in a tavern or beside the street.
type Keg struct {
	do.Object
	Pos   Vec2   `do:"required,broadcast"`
	Beer  string `do:"required,broadcast,max=24"`
	Level uint8  `do:"required,broadcast,max=100,default=100"` // percent
}

// Lamp lights the street.
type Lamp struct {
	do.Object
	Pos Vec2 `do:"required,broadcast"`
	On  bool `do:"required,broadcast,default=true"`
}

// Bell hangs beside a tavern's door. Everybody who sees it may ring it and hears it ring.
type Bell struct {
	do.Object
	Pos   Vec2             `do:"required,broadcast"`
	Rings int64            `do:"required,broadcast,max=1000000"`
	Ring  do.Event[string] `do:"broadcast,clsend,airecv,max=24,rate=5"`
}

// Realm gives players an avatar after their login.
type Realm struct {
	do.Object
	// Enter brings the account's avatar to the street, a new one the first time; it goes when the session ends.
	Enter do.Call[Entrance, Arrival] `do:"clsend,rate=5"`
	// Leave takes it off the street without ending the session.
	Leave do.Call[Departure, Arrival] `do:"clsend,rate=5"`
}

// Entrance is the argument of Enter. The name counts only the first time.
type Entrance struct {
	Name string `do:"minlen=1,max=24"`
}

// Departure says nothing more.
type Departure struct {
	Word string `do:"max=24"`
}

// Arrival says where the avatar is.
type Arrival struct {
	Avatar do.ID
	Parent do.ID
	Zone   do.Zone
	Pos    Vec2
	Gold   int64
}

// RealmID is the id of the Realm UberDOG.
func RealmID() do.ID { return do.WellKnown(4671) }

// Classes registers the game's classes and UberDOGs, which clients and AI share.
func Classes(r *do.Registry) error {
	for _, c := range []any{Street{}, Tavern{}, Keg{}, Lamp{}, Avatar{}} {
		if err := r.Class(c); err != nil {
			return fmt.Errorf("tavern: %w", err)
		}
	}
	if err := r.UberDOG(RealmID(), Realm{}, false); err != nil {
		return fmt.Errorf("tavern: %w", err)
	}
	// What was added later stands at the end.
	if err := errors.Join(auth.Register(r), jobs.Register(r), r.Class(Bell{})); err != nil {
		return fmt.Errorf("tavern: %w", err)
	}
	return nil
}

// StreetID is the root of the world.
func StreetID() do.ID { return do.WellKnown(1000) }

// Inside is the zone in a tavern.
const Inside do.Zone = 1

// Speed is how fast bots run, in metres per second, so that even a short demo crosses zones.
const Speed = 12.0

// The street is 200 x 200 m; one sees the cells around one's own.
const (
	cells     = 8
	cell      = 25.0
	firstZone = 2000
)

// Ground is the street's grid of zones.
func Ground() do.Grid {
	return do.Grid{Start: firstZone, Cols: cells, Rows: cells, Cell: cell, Radius: 1, Hysteresis: 2}
}

// Bounds limits the street on both axes, from -Bounds to +Bounds.
const Bounds = cells * cell / 2

// InTavern returns the location inside a tavern.
func InTavern(id do.ID) do.Location { return do.Location{Parent: id, Zone: Inside} }

// site is the place of a tavern.
type site struct {
	name string
	zone do.Zone
}

// sites are the taverns, one in each quarter.
func sites() []site {
	at := func(col, row int) do.Zone { return firstZone + do.Zone(row*cells+col) }
	return []site{
		{"The Lost Packet", at(1, 1)},
		{"The Warm Cache", at(6, 1)},
		{"The Third Replica", at(1, 6)},
		{"The Quiet Quorum", at(6, 6)},
	}
}

// door is where the site's tavern is entered: the middle of its cell.
func (s site) door() (x, y float64) { return Ground().Centre(s.zone) }

// nearestSite is the site closest to (x, y).
func nearestSite(x, y float64) site {
	all := sites()
	best, least := all[0], math.Inf(1)
	for _, s := range all {
		sx, sy := s.door()
		if d := math.Hypot(sx-x, sy-y); d < least {
			best, least = s, d
		}
	}
	return best
}

// Price returns the price of an item on the menu.
func Price(item string) (gold int64, ok bool) {
	for _, m := range menu() {
		if m.item == item {
			return m.gold, true
		}
	}
	return 0, false
}

// offer is a line of the menu.
type offer struct {
	item string
	gold int64
}

func menu() []offer { return []offer{{"water", 1}, {"beer", 3}, {"stout", 5}, {"mead", 8}} }
