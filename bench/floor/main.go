// Command floor is the barest server that the load generator can play against: the sockets, TLS and QUIC as otpd opens them, and a loop that
// encodes each zone once in a tick and writes it to those who see it. It has no objects, checks nothing and repeats nothing, and nobody
// changes zone. What it costs, any server on these libraries costs.
package main

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/otpd/otpd/bench/world"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/wire"
)

const (
	parts     = 10                   // into which a tick is spread
	readEvery = 2 * time.Millisecond // as an agent gathers input
)

type floor struct {
	area      float64 // for each player on the grid; 0: groups
	creatures int

	mu sync.Mutex
	// Guarded by mu.
	zones   [2000]zone
	used    []*zone
	count   int // of players
	playing bool
}

type zone struct {
	players []*player
	serial  uint16
	frames  []byte // of its last tick
}

type player struct {
	link.Conn
	sees []do.Zone
	ack  uint32
}

func main() {
	f, rate := &floor{}, flag.Int("rate", world.TickRate, "ticks in a second")
	listen, cert, key := flag.String("listen", "", "address"), flag.String("cert", "", "file"), flag.String("key", "", "file")
	flag.Float64Var(&f.area, "area", 0, "square metres for each player on a grid; 0: groups")
	flag.IntVar(&f.creatures, "creatures", 0, "in each group")
	flag.Parse()
	pair := must(tls.LoadX509KeyPair(*cert, *key))
	listener, poller := must(link.Listen(link.ListenConfig{Addr: *listen, TLS: link.Serving(pair), Web: &link.WebConfig{}})), must(link.NewPoller())
	go f.tick(time.Second / time.Duration(*rate))
	go func() {
		for {
			if !must(poller.Poll()) {
				time.Sleep(readEvery)
			}
		}
	}()
	fmt.Println("READY")
	for {
		p := &player{Conn: must(listener.Accept(context.Background()))}
		if poller.Add(p.Conn, wire.MaxClientFrame, func(b []byte, _ error) { f.take(p, b) }) == nil {
			go f.read(p, link.NewReader(p, wire.MaxClientFrame).Next)
			go f.read(p, func() ([]byte, error) { return p.ReceiveDatagram(context.Background()) })
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func (f *floor) read(p *player, next func() ([]byte, error)) {
	for b, err := next(); err == nil; b, err = next() {
		f.take(p, b)
	}
}

// take handles a player's frames. Of inputs it reads only the number of the last.
func (f *floor) take(p *player, b []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(b) > 0 {
		if set, n, err := wire.ParseClientSetLatest(b); err == nil {
			first, inputs, _ := fields.ReadUint(set.Value[1:])
			count, _, _ := fields.ReadArrayHeader(inputs)
			p.ack, f.playing, b = uint32(first)+uint32(count)-1, true, b[n:]
			continue
		}
		frame, n, err := wire.NextFrame(b)
		switch frame := must(frame, err).(type) {
		case *wire.ClientHello:
			p.say(&wire.ClientWelcome{Schema: frame.Schema, Partitions: 1})
		case *wire.ClientCall:
			group, _, _ := fields.ReadUint(frame.Args)
			f.place(p, do.Zone(group))
			p.say(&wire.ClientEnterOwner{Alias: 1, DO: world.ID(), Fields: fields.EmptyMap()})
			p.say(&wire.ClientInterestDone{Context: 1, Handle: 1})
		}
		b = b[n:]
	}
}

func (p *player) say(f wire.Frame) { _, _ = p.Write(wire.AppendFrame(nil, f)) }

func (f *floor) place(p *player, at do.Zone) {
	if p.sees = []do.Zone{at}; f.area > 0 {
		at, _ = world.Ground().ZoneAt(world.Spot(f.count, f.area))
		p.sees = world.Ground().Around(nil, at)
	}
	z := &f.zones[at]
	if z.players, f.count = append(z.players, p), f.count+1; len(z.players) == 1 {
		f.used = append(f.used, z)
	}
}

// tick writes each part of the zones once in a period.
func (f *floor) tick(period time.Duration) {
	var w wire.LatestWriter
	var b []byte
	for n, start := 0, time.Now(); ; n++ {
		time.Sleep(time.Until(start.Add(time.Duration(n) * period / parts)))
		f.mu.Lock()
		for i := n % parts; i < len(f.used) && f.playing; i += parts {
			z := f.used[i]
			z.serial++
			w.Reset()
			b = b[:0]
			for k := range len(z.players) + f.creatures {
				state, at := world.State{X: float32(z.serial), Y: float32(k)}, len(b)
				if k < len(z.players) {
					state.Ack = z.players[k].ack
				}
				b = state.Append(b)
				w.Add(wire.ClientLatest{Alias: uint32(k + 1), Serial: z.serial, Field: 1, Value: b[at:]})
			}
			frames, _ := w.Frames()
			z.frames = append(z.frames[:0], frames...)
			for _, p := range z.players {
				b = b[:0]
				for _, seen := range p.sees {
					b = append(b, f.zones[seen].frames...)
				}
				if p.Datagrams() {
					_ = p.SendDatagram(b)
				} else if !p.TryWrite(b) {
					_, _ = p.Write(b)
				}
			}
		}
		f.mu.Unlock()
	}
}
