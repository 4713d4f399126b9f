package main

import (
	"github.com/otpd/otpd/ai"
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
}

// AvatarAI has the handlers for districts and houses.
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
}

// ProfileAI has the handlers for friends and whispers.
type ProfileAI struct {
	Profile
	game *game
}

// OnGenerate runs when the avatar enters the world, which is always in a district.
func (a *AvatarAI) OnGenerate() { a.setStatus("in town") }

func (a *AvatarAI) setStatus(status string) {
	if profile := ai.Find[Profile](a.game.repo, a.Profile); profile != nil {
		profile.Status = status
	}
}
