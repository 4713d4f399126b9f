// Command chat is a chat room for browsers. index.html is its page, and plain.html is the same page without a library.
//
//	go run ./examples/chat    # then open http://127.0.0.1:7198
package main

import (
	"context"
	"embed"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

// Line is what somebody said.
type Line struct {
	Name string `do:"minlen=1,max=24"`
	Text string `do:"minlen=1,max=200"`
}

// Room shows the last 50 lines to everybody who sees it, and accepts new ones.
type Room struct {
	do.Object
	Lines []Line         `do:"ram,broadcast,max=50"`
	Say   do.Event[Line] `do:"clsend,airecv,chat,rate=5"`
}

// RoomAI has the server's handlers for a Room.
type RoomAI struct{ Room }

func (r *RoomAI) OnSay(l Line) {
	r.Lines = append(r.Lines, l)
	r.Lines = r.Lines[max(0, len(r.Lines)-50):]
}

// House is the root of the world, and the parent of the room.
type House struct {
	do.Object
	Open []do.Zone `do:"required,broadcast,open,default=[1]"` // clients may look into zone 1
}

// Door lets everybody in.
type Door struct {
	do.Object
	Enter do.Call[struct{}, bool] `do:"clsend"`
}

type DoorUD struct {
	Door
	repo *ai.Repository
}

func (d *DoorUD) OnEnter(ctx context.Context, _ struct{}) (bool, error) {
	return true, d.repo.Session(ai.CallerOf(ctx).Channel).Establish(ctx)
}

// furnish creates the house and the room, unless they exist.
func furnish(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[House](repo, house()) == nil {
		if err := repo.CreateWait(ctx, do.New[House](), ai.Place{ID: house()}); err != nil {
			return err
		}
	}
	if len(ai.FindAll[RoomAI](repo)) > 0 {
		return nil
	}
	return repo.CreateWait(ctx, do.New[RoomAI](), ai.Place{At: do.Location{Parent: house(), Zone: 1}})
}

func house() do.ID { return do.WellKnown(2) }
func door() do.ID  { return do.WellKnown(1) }

func classes(r *do.Registry) error {
	return errors.Join(r.Class(House{}), r.Class(Room{}), r.UberDOG(door(), Door{}, true),
		r.Behave(func() *RoomAI { return &RoomAI{} }), r.Behave(func() *DoorUD { return &DoorUD{} }))
}

func start(repo *ai.Repository) error { return uberdog.Serve(repo, door(), &DoorUD{repo: repo}) }

//go:embed *.html
var page embed.FS

func main() {
	server.Main(server.Game{
		Name: "chat", Page: page, Classes: classes, Start: start, Restore: furnish,
		AI: ai.Config{HangTimeout: 5 * time.Second}, Restartable: true,
	})
}
