package main

import (
	"time"

	"github.com/otpd/otpd/do"
)

// none is the request or the answer of a call that needs none.
type none = struct{}

// Hero is a player's character. Each group of fields belongs to the file that it names.
type Hero struct {
	do.Object `do:"aimove"`

	Account do.ID  `do:"required,db,index"` // characters.go
	Slot    string `do:"required,db,unique"`
	Name    string `do:"required,db,broadcast,unique,nocase,max=16"`

	Stick do.Input[Stick] `do:"rate=30"` // movement.go
	Body  Body            `do:"required,broadcast,position,predicted,timed"`

	HP   int32          `do:"required,broadcast,default=100"` // combat.go
	XP   int32          `do:"required,db,broadcast,index"`
	Shot do.Event[Spot] `do:"broadcast"` // where it ended

	Gold  int32               `do:"required,db,ledger,ownrecv,default=20"` // bag.go
	Bag   map[string]int32    `do:"required,db,ledger,ownrecv"`
	Drink do.Call[none, none] `do:"ownsend,rate=5"`

	Sell do.Call[Offer, none]  `do:"ownsend,rate=2,timeout=30s"` // trade.go
	Ask  do.Call[string, bool] `do:"ownrecv,timeout=20s"`        // the player answers

	Party      []do.ID              `do:"required,ownrecv,watch"` // party.go; the other members
	Invite     do.Call[do.ID, none] `do:"ownsend,rate=2,timeout=30s"`
	LeaveParty do.Call[none, none]  `do:"ownsend,rate=2"`
	Descend    do.Call[none, none]  `do:"ownsend,rate=2"`
	GoHome     do.Call[none, none]  `do:"ownsend,rate=2"`

	Say       do.Event[string]      `do:"ownsend,broadcast,chat,rate=3,max=200"` // guild.go; Say needs no code
	Guild     string                `do:"required,broadcast"`
	JoinGuild do.Call[string, none] `do:"ownsend,chat,rate=2,pattern='[A-Za-z ]{0,20}'"`
	TellGuild do.Call[string, none] `do:"ownsend,chat,rate=3,max=200"`

	Friends     []do.ID              `do:"required,db,ownrecv,watch"` // friends.go
	FriendNames []string             `do:"required,db,ownrecv"`       // to show those who are offline
	Befriend    do.Call[do.ID, none] `do:"ownsend,rate=2,timeout=30s"`
	Unfriend    do.Call[do.ID, none] `do:"ownsend,rate=2"`
	Whisper     do.Call[Line, none]  `do:"ownsend,chat,rate=3"`
	Hear        do.Event[Line]       `do:"ownrecv"`

	Post    do.Call[Parcel, none]            `do:"ownsend,chat,rate=2"` // mail.go
	Inbox   do.Call[none, map[string]Parcel] `do:"ownsend,rate=5"`
	Collect do.Call[do.ID, none]             `do:"ownsend,rate=5"`

	Ranking do.Call[none, Board] `do:"ownsend,rate=2"` // leaderboard.go

	Queue    do.Call[bool, none] `do:"ownsend,rate=2"` // duel.go
	Queued   bool                `do:"required,ownrecv"`
	Since    time.Time           `do:"ram"` // when it was queued
	Opponent do.ID               `do:"required,ownrecv"`
	Wins     int32               `do:"required,db,broadcast"`

	Sneaking bool                `do:"required,hidden"` // rogue.go
	Sneak    do.Call[bool, none] `do:"ownsend,rate=2"`
	Band     uint32              `do:"required,broadcast,partyid"` // shared by a party, which sees its rogues
}

type HeroAI struct {
	Hero
	game *game
}

// OnBeforeLeave runs when the player logs out. Unlike OnDelete, it runs again if another hero leaves at the same time.
func (h *HeroAI) OnBeforeLeave(do.Location) error {
	h.leaveParty()
	return h.loseDuel()
}
