// Command herd is the game of wide_linux_test.go. "herd watch ADDRESS PIN" is its client in Go.
package main

import (
	"context"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

// Gate lets everybody in.
type Gate struct {
	do.Object
	Enter do.Call[bool, bool] `do:"clsend"`
}

// Meadow has the sheep in zone 1, and the bales in the further zones.
type Meadow struct {
	do.Object
	Public []do.Zone `do:"required,broadcast,open,default=[1]"`
}

// Sheep walks all the time.
type Sheep struct {
	do.Object
	Name string `do:"required,broadcast"`
	Wool int32  `do:"required,broadcast"`
	Pos  Pos    `do:"required,broadcast,latest,position,timed"`
}

// Pos is in metres and degrees.
type Pos struct {
	X, Y    float64 `do:"as=int32,scale=100"`
	Heading float64 `do:"as=uint16,scale=10,mod=360"`
	At      time.Time
}

// Bale is in memory and in the database, and never changes.
type Bale struct {
	do.Object `do:"persistent"`
	Name      string `do:"required,broadcast,db"`
	Weight    int32  `do:"required,broadcast,db"`
}

type gateAI struct {
	Gate
	repo *ai.Repository
}

var gateID, meadowID = do.WellKnown(1), do.WellKnown(2)

func main() {
	if len(os.Args) == 4 && os.Args[1] == "watch" {
		log.Fatal(watch(os.Args[2], os.Args[3]))
	}

	flags := flag.NewFlagSet("herd", flag.ContinueOnError)
	sheep := flags.Int("sheep", 0, "how many objects move")
	bales := flags.Int("bales", 0, "how many objects are stored")
	restore := func(ctx context.Context, repo *ai.Repository) error { return fill(ctx, repo, *sheep, *bales) }
	server.Main(server.Game{
		Name: "herd", Classes: classes, Start: start, Restore: restore, Flags: flags,
		Restartable: true,
	})
}

func classes(r *do.Registry) error {
	return errors.Join(r.Class(Meadow{}), r.Class(Sheep{}), r.Class(Bale{}),
		r.UberDOG(gateID, Gate{}, true), r.Behave(func() *gateAI { return &gateAI{} }))
}

func start(repo *ai.Repository) error {
	ai.TickEach(repo, time.Second/20, walk)
	return repo.Serve(gateID, &gateAI{repo: repo})
}

func (g *gateAI) OnEnter(ctx context.Context, _ bool) (bool, error) {
	return true, g.repo.Session(ai.CallerOf(ctx).Channel).Establish(ctx)
}

func fill(ctx context.Context, repo *ai.Repository, sheep, bales int) error {
	if ai.Find[Meadow](repo, meadowID) != nil {
		return nil
	}

	err := repo.CreateWait(ctx, do.New[Meadow](), ai.Place{ID: meadowID})
	for i := 0; i < sheep && err == nil; i++ {
		pos := Pos{X: rand.Float64() * 100, Y: rand.Float64() * 100, Heading: rand.Float64() * 359}
		err = repo.Create(&Sheep{Name: fmt.Sprint("sheep ", i), Pos: pos}, do.Location{Parent: meadowID, Zone: 1})
	}

	go stack(repo, bales)
	return err
}

// stack creates bales in zones of 100, each zone in a handler of its own.
func stack(repo *ai.Repository, bales int) {
	for zone := range bales / 100 {
		err := repo.DoWait(context.Background(), func(context.Context) (err error) {
			for i := 0; i < 100 && err == nil; i++ {
				bale := &Bale{Name: fmt.Sprint("bale ", zone*100+i), Weight: rand.Int32N(1000)}
				err = repo.Create(bale, do.Location{Parent: meadowID, Zone: do.Zone(2 + zone)})
			}
			return err
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println("the meadow is full")
}

func walk(_ context.Context, s *Sheep, dt time.Duration) error {
	s.Pos.Heading = math.Mod(s.Pos.Heading+rand.Float64()*10, 359)
	sin, cos := math.Sincos(s.Pos.Heading * math.Pi / 180)
	s.Pos.X += 3 * cos * dt.Seconds()
	s.Pos.Y += 3 * sin * dt.Seconds()
	return nil
}

func watch(address, pin string) error {
	registry := do.NewRegistry()
	if err := classes(registry); err != nil {
		return err
	}

	hash, err := hex.DecodeString(pin)
	if err != nil {
		return err
	}

	repo, err := client.Dial(context.Background(), address, client.Config{
		Registry: registry, TLS: client.Pinned([32]byte(hash)), Login: login,
	})
	if err != nil {
		return err
	}

	frame := 0
	repo.Every(time.Second/60, func(context.Context) error {
		repo.Timeline().Advance()
		all := client.Draw[Sheep, Pos](repo.Timeline())
		sum := 0.0
		for _, drawn := range all {
			sum += drawn.Position.X + drawn.Position.Y
		}

		if frame++; frame%60 == 0 {
			fmt.Println("draws", len(all), "at", sum)
		}
		return nil
	})
	return repo.Run(context.Background())
}

func login(ctx context.Context, repo *client.Repository) error {
	gate, err := client.UberDOG[Gate](repo, gateID)
	if err != nil {
		return err
	}
	if _, err := gate.Enter.Call(ctx, true); err != nil {
		return err
	}

	_, err = repo.AddInterest(meadowID, 1)
	return err
}
