package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

// Greeter is an UberDOG: a global object that clients call by its well-known id.
type Greeter struct {
	do.Object
	Greet do.Call[string, string] `do:"clsend,max=24"`
}

// GreeterUD is the Greeter on the server.
type GreeterUD struct{ Greeter }

func (*GreeterUD) OnGreet(name string) (string, error) { return "Hello, " + name, nil }

var greeterID = do.WellKnown(1)

var greeterGame = server.Game{
	Name: "greeter",
	Classes: func(r *do.Registry) error {
		const anonymous = true // clients may call it before they log in
		return errors.Join(
			r.UberDOG(greeterID, Greeter{}, anonymous),
			r.Behave(func() *GreeterUD { return &GreeterUD{} }),
		)
	},
	Start: func(repo *ai.Repository) error { return repo.Serve(greeterID, do.New[GreeterUD]()) },
}

// A client connects to a real server on this machine, and calls an UberDOG.
func ExampleDial() {
	ctx := context.Background()
	srv, stop := startGreeter(ctx)
	defer stop()

	registry := do.NewRegistry()
	if err := greeterGame.Classes(registry); err != nil {
		log.Panic(err)
	}
	repo, err := client.Dial(ctx, srv.Addr(), client.Config{
		Registry: registry,
		TLS:      client.Pinned(srv.Pin()), // the server's certificate is self-signed
		Timeout:  time.Minute,
	})
	if err != nil {
		log.Panic(err)
	}

	// Run runs the client's handlers until its context ends. A game with a loop of its own calls Poll instead.
	playing, quit := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- repo.Run(playing) }()

	err = repo.DoWait(ctx, func(ctx context.Context) error {
		greeter, err := client.UberDOG[Greeter](repo, greeterID)
		if err != nil {
			return err
		}
		greeting, err := greeter.Greet.Call(ctx, "Ann")
		fmt.Println(greeting)
		return err
	})
	if err != nil {
		fmt.Println(err)
	}

	quit()
	<-ended
	// Output: Hello, Ann
}

// startGreeter starts the server on free ports, with its data in a temporary directory.
func startGreeter(ctx context.Context) (srv *server.Server, stop func()) {
	data, err := os.MkdirTemp("", "greeter")
	if err != nil {
		log.Panic(err)
	}
	srv, err = server.Start(ctx, greeterGame,
		"--data", data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
	if err != nil {
		log.Panic(err)
	}

	return srv, func() {
		defer os.RemoveAll(data)
		if err := srv.Stop(); err != nil {
			fmt.Println(err)
		}
	}
}
