package server_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"testing"
	"testing/fstest"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
)

type Orchard struct{ do.Object }

var orchardID = do.WellKnown(1)

var orchardGame = server.Game{
	Name:    "orchard",
	Classes: func(r *do.Registry) error { return r.Class(Orchard{}) },
	Restore: func(ctx context.Context, repo *ai.Repository) error {
		if ai.Find[Orchard](repo, orchardID) != nil {
			return nil
		}
		fmt.Println("planting the orchard")
		return repo.CreateWait(ctx, do.New[Orchard](), ai.Place{ID: orchardID})
	},
	Page: fstest.MapFS{"index.html": {Data: []byte("Welcome to the orchard")}}, // usually embedded files
}

// A whole server starts on free ports, creates its world, serves its page, and stops.
func ExampleStart() {
	data, err := os.MkdirTemp("", "orchard")
	if err != nil {
		log.Panic(err)
	}
	defer os.RemoveAll(data)

	srv, err := server.Start(context.Background(), orchardGame,
		"--data", data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
	if err != nil {
		log.Panic(err)
	}

	response, err := http.Get("http://" + srv.Addr())
	if err != nil {
		log.Panic(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(string(page))

	if err := srv.Stop(); err != nil {
		log.Panic(err)
	}
	// Output:
	// planting the orchard
	// Welcome to the orchard
}

// A test runs the same Game in a simulated cluster. When the daemon loses the world, Restore creates it again.
func ExampleGame_Run() {
	registry := do.NewRegistry()
	if err := orchardGame.Classes(registry); err != nil {
		log.Fatal(err)
	}
	t := new(exampleT)
	world := otpdtest.New(t, registry)
	defer t.end()

	world.Start("game", func(ctx context.Context) error { return orchardGame.Run(ctx, ai.Config{}) })
	world.Settle()

	fmt.Println("the daemon crashes")
	world.RestartDaemon()
	world.Advance(10 * time.Second)
	// Output:
	// planting the orchard
	// the daemon crashes
	// planting the orchard
}

// exampleT stands in for the *testing.T that package otpdtest needs, because an example has none.
type exampleT struct {
	testing.TB
	end func()
}

func (*exampleT) Helper()                           {}
func (*exampleT) Failed() bool                      { return false }
func (t *exampleT) Cleanup(end func())              { t.end = end }
func (*exampleT) Logf(format string, args ...any)   { fmt.Printf(format+"\n", args...) }
func (*exampleT) Errorf(format string, args ...any) { fmt.Printf(format+"\n", args...) }
func (*exampleT) Fatalf(format string, args ...any) { log.Panicf(format, args...) }
