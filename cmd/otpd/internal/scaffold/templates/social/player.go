package main

import (
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/calendar"
	"github.com/otpd/otpd/do"
)

// Avatar is the part of a player that those nearby see.
type Avatar struct {
	do.Object `do:"aimove"`
	Account   do.ID  `do:"required,db,index"`
	Profile   do.ID  `do:"required,db,broadcast"`
	Name      string `do:"required,db,broadcast,max=100"`

	Body  Body                 `do:"required,broadcast,position,predicted,timed"`
	Stick do.Input[Stick]      `do:"rate=30"`
	Host  Person               `do:"required,ownrecv"` // whose house the avatar is in; zero in town
	GoOut do.Call[none, none]  `do:"ownsend,rate=2"`
	Visit do.Call[do.ID, none] `do:"ownsend,rate=2"`

	Say  do.Call[string, none] `do:"ownsend,chat,rate=2,minlen=1,max=400"`
	Hear do.Event[Speech]      `do:"ownrecv"`

	Coins  int32                 `do:"required,db,ownrecv,min=0"`
	Bag    []Item                `do:"required,db,ownrecv"`
	Bought uint32                `do:"required,db"` // the number of the newest item
	Hat    Item                  `do:"required,db,broadcast"`
	Buy    do.Call[Order, none]  `do:"ownsend,rate=5"`
	Sell   do.Call[uint32, none] `do:"ownsend,rate=5"`
	Wear   do.Call[uint32, none] `do:"ownsend,rate=5"`

	Furnish do.Call[Placement, do.ID] `do:"ownsend,rate=5"`
	PickUp  do.Call[do.ID, none]      `do:"ownsend,rate=5"`

	Day      calendar.Day          `do:"required,db,ownrecv"`
	CheckIns int32                 `do:"required,db,ownrecv"`
	CheckIn  do.Call[string, none] `do:"ownsend,rate=2,max=64"`

	LastCatch time.Time               `do:"required,db,ownrecv"`
	Trophies  []string                `do:"required,db,ownrecv"` // the weeks that the player has won
	Fish      do.Call[none, none]     `do:"ownsend,rate=2"`
	Anglers   do.Call[none, []Angler] `do:"ownsend,rate=2"`
	Award     do.Message[string]
}

// AvatarAI has the handlers for walking, nearby chat, houses, the shop and rewards.
type AvatarAI struct {
	Avatar
	game *game
}

// Profile is the part of a player that friends see from anywhere. It has no location.
type Profile struct {
	do.Object `do:"aimove"`
	Account   do.ID  `do:"required,db,unique"`
	House     do.ID  `do:"required,db"`
	Name      string `do:"required,db,broadcast,ownrecv,max=100"`
	Status    string `do:"required,broadcast,ownrecv,max=40"`

	Friends  []do.ID              `do:"required,db,ownrecv,watch"`
	Requests []do.ID              `do:"required,db,ownrecv"` // who has asked this player
	Befriend do.Call[do.ID, none] `do:"ownsend,rate=2"`
	Unfriend do.Call[do.ID, none] `do:"ownsend,rate=2"`

	Blocked []do.ID                 `do:"required,db,ownrecv"`
	Block   do.Call[do.ID, none]    `do:"ownsend,rate=2"`
	Unblock do.Call[do.ID, none]    `do:"ownsend,rate=2"`
	Names   do.Call[none, []Person] `do:"ownsend,rate=2"`

	LastReport time.Time                `do:"required,db"`
	Report     do.Call[Complaint, none] `do:"ownsend,rate=2"`

	Inbox    []Line                `do:"required,db,ownrecv"`
	Received uint32                `do:"required,db"` // the number of the newest line
	Whisper  do.Call[Draft, none]  `do:"ownsend,chat,rate=2"`
	MarkRead do.Call[uint32, none] `do:"ownsend,rate=10"`
	Deliver  do.Message[Line]

	Clan  do.ID                 `do:"required,db,ownrecv,watch,load"`
	Found do.Call[string, none] `do:"ownsend,chat,rate=1,minlen=1,max=48"` // others read the name
	Join  do.Call[string, none] `do:"ownsend,rate=2,minlen=1,max=48"`
	Leave do.Call[none, none]   `do:"ownsend,rate=2"`
	Post  do.Call[string, none] `do:"ownsend,chat,rate=2,minlen=1,max=400"`

	Sights []do.ID `do:"required,ownrecv,watch"` // what every player sees
	Forget do.Message[do.ID]
}

// ProfileAI has the handlers for friends, blocking, reports, whispers and clans.
type ProfileAI struct {
	Profile
	game *game
}

// Person is the id of a profile, with the name to show for it.
type Person struct {
	ID   do.ID
	Name string
}

func (p *Profile) person() Person { return Person{p.ID(), p.Name} }

// OnGenerate shows the player the town's calendar.
func (p *ProfileAI) OnGenerate() { p.Sights = []do.ID{townID} }

// OnGenerate runs when the avatar enters its first district, and again after each update of the game.
func (a *AvatarAI) OnGenerate() {
	if a.Body.X == 0 && a.Body.Y == 0 { // that is in the fountain, so the avatar is new
		a.arrive(a.Location(), Person{})
	}
}

func (a *AvatarAI) setStatus(status string) {
	if profile := ai.Find[Profile](a.game.repo, a.Profile); profile != nil {
		profile.Status = status
	}
}
