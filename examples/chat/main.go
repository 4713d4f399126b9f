// Command chat is a room for browsers: this program, and index.html. plain.html is the same page without a library.
//
//	go run ./cmd/otpd run --dev                          # the server
//	go run ./examples/chat file:otpd-data/join.url       # the room: open http://127.0.0.1:8000
package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"net/http"
	"os"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/clients/typescript"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog"
)

// Line is what somebody said.
type Line struct {
	Name string `do:"minlen=1,max=24"`
	Text string `do:"minlen=1,max=200"`
}

// Room shows the last lines to all who are in it, and takes new ones.
type Room struct {
	do.Object
	Lines []Line         `do:"ram,broadcast,max=50"`
	Say   do.Event[Line] `do:"clsend,airecv,rate=5"`
}

// RoomAI is the room as this program runs it.
type RoomAI struct{ Room }

func (r *RoomAI) OnSay(l Line) {
	r.Lines = append(r.Lines, l)
	r.Lines = r.Lines[max(0, len(r.Lines)-50):]
}

// House is where the room is.
type House struct{ do.Object }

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

// furnish puts the room into the world, where it is missing: at the beginning, and when it went with a daemon.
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

// run is the room, until ctx ends.
func run(ctx context.Context, url string) error {
	r, door := do.NewRegistry(), do.WellKnown(1)
	err := errors.Join(r.Class(House{}), r.Class(Room{}), r.UberDOG(door, Door{}, true),
		r.Behave(func() *RoomAI { return &RoomAI{} }), r.Behave(func() *DoorUD { return &DoorUD{} }))
	if err != nil {
		return err
	}
	repo, err := ai.Connect(ctx, ai.Config{Registry: r, URL: url, Name: "chat", Restore: furnish})
	if err != nil {
		return err
	}
	err = errors.Join(uberdog.Serve(repo, door, &DoorUD{repo: repo}), repo.Do(func(ctx context.Context) error { return furnish(ctx, repo) }))
	if err != nil {
		return err
	}
	return repo.Run(ctx)
}

//go:embed *.html
var page embed.FS

func main() {
	http.Handle("/", http.FileServerFS(page))
	http.HandleFunc("/otpd.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write(typescript.Client) // the browser may be gone
	})
	go func() { fmt.Fprintln(os.Stderr, http.ListenAndServe("127.0.0.1:8000", nil)) }()
	if err := run(context.Background(), os.Args[len(os.Args)-1]); err != nil {
		fmt.Fprintln(os.Stderr, "chat:", err)
		os.Exit(1)
	}
}
