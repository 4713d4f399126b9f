// Command floor is the server of package internal/rig/floor with the benchmark's states.
package main

import (
	"crypto/tls"
	"flag"
	"fmt"
	"log"
	"time"

	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/floor"
	"github.com/otpd/otpd/internal/transport"
)

func main() {
	listen, cert, key := flag.String("listen", "", "address"), flag.String("cert", "", "file"), flag.String("key", "", "file")
	workload, creatures := flag.String("workload", "", "grid, groups or template"), flag.Int("creatures", 0, "in each group")
	flag.Parse()
	pair, err := tls.LoadX509KeyPair(*cert, *key)
	if err != nil {
		log.Fatal(err)
	}
	cfg := floor.Config{
		Listen: transport.ListenConfig{Addr: *listen, TLS: transport.Serving(pair), Web: &transport.WebConfig{}},
		Tick:   time.Second / world.TickRate, Creatures: *creatures,
		State: func(b []byte, serial uint16, k int, ack uint32) []byte {
			return world.State{X: float32(serial), Y: float32(k), Ack: ack}.Append(b)
		},
	}
	switch world.Workload(*workload) {
	case world.Grid:
		cfg.Place = spread(world.GridArea)
	case world.Template:
		cfg.Place, cfg.Tick = spread(world.TemplateArea), time.Second/world.TemplateRate
	}
	if _, err := floor.Serve(cfg); err != nil {
		log.Fatal(err)
	}
	fmt.Println("READY")
	select {}
}

// spread places players on the grid, with so many square metres each.
func spread(area float64) func(int) (do.Zone, []do.Zone) {
	return func(n int) (do.Zone, []do.Zone) {
		at, _ := world.Ground().ZoneAt(world.Spot(n, area))
		return at, world.Ground().Around(nil, at)
	}
}
