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
	Account   do.ID `do:"required,db,index"`
	Profile   do.ID `do:"required,db,broadcast"`
	Coins     int32 `do:"required,db,ownrecv,min=0"`

	GoOut   do.Call[none, none]   `do:"ownsend,rate=2"`
	Visit   do.Call[do.ID, none]  `do:"ownsend,rate=2"`
	Furnish do.Call[Piece, do.ID] `do:"ownsend,rate=5"`
	Sell    do.Call[do.ID, none]  `do:"ownsend,rate=5"`

	Hats []string             `do:"required,db,broadcast"`
	Buy  do.Call[Order, none] `do:"ownsend,rate=5"`

	Day      calendar.Day          `do:"required,db,ownrecv"`
	CheckIns int32                 `do:"required,db,ownrecv"`
	CheckIn  do.Call[string, none] `do:"ownsend,rate=2,max=64"`

	LastCatch time.Time           `do:"required,db,ownrecv"`
	Trophies  []string            `do:"required,db,ownrecv"` // the weeks that the player has won
	Fish      do.Call[none, none] `do:"ownsend,rate=2"`
	Award     do.Message[string]
}

// AvatarAI has the handlers for districts, houses, the shop and rewards.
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

	Inbox    []Line                `do:"required,db,ownrecv"`
	Received uint32                `do:"required,db"` // the number of the newest line
	Whisper  do.Call[Draft, none]  `do:"ownsend,chat,rate=2"`
	MarkRead do.Call[uint32, none] `do:"ownsend,rate=10"`
	Deliver  do.Message[Line]

	Clan  do.ID                 `do:"required,db,ownrecv,watch,load"`
	Found do.Call[string, none] `do:"ownsend,rate=1,minlen=1,max=24"`
	Join  do.Call[do.ID, none]  `do:"ownsend,rate=2"`
	Leave do.Call[none, none]   `do:"ownsend,rate=2"`
	Post  do.Call[string, none] `do:"ownsend,chat,rate=2,minlen=1,max=200"`

	Sights []do.ID `do:"required,ownrecv,watch"` // what every player sees
	Forget do.Message[do.ID]
}

// ProfileAI has the handlers for friends, whispers and clans.
type ProfileAI struct {
	Profile
	game *game
}

// OnGenerate shows the player the shop and the town.
func (p *ProfileAI) OnGenerate() { p.Sights = []do.ID{shopID, townID} }

// OnGenerate runs when the avatar enters the world, which is always in a district.
func (a *AvatarAI) OnGenerate() { a.setStatus("in town") }

func (a *AvatarAI) setStatus(status string) {
	if profile := ai.Find[Profile](a.game.repo, a.Profile); profile != nil {
		profile.Status = status
	}
}
