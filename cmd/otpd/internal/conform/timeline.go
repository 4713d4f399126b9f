package conform

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
)

type archerAI struct{ game.Archer }

func (a *archerAI) OnShot(s game.Shot) { a.Aimed = time.Since(s.Seen).Abs() < time.Hour }

func (p *play) shoot(ctx context.Context, args []string) (request, error) {
	o, err := p.named(args[0])
	if err != nil {
		return request{}, err
	}

	shot := message{"do": "shoot", "id": o.id}
	if len(args) > 1 {
		shot["arrows"] = json.Number(args[1])
	}
	return p.send(ctx, shot, request{})
}

// figure is an object that a timeline draws.
type figure struct {
	ID, Parent do.ID
	X          float64
}

// figure parses OBJECT:PARENT:X.
func (p *play) figure(word string) (figure, error) {
	parts := strings.Split(word, ":")
	if len(parts) != 3 {
		return figure{}, fmt.Errorf("%s is not OBJECT:PARENT:X", word)
	}
	o, _ := p.named(parts[0]) // "launched" is no object
	parent, err := p.named(parts[1])
	if err != nil {
		return figure{}, err
	}

	x, err := strconv.ParseFloat(parts[2], 64)
	return figure{ID: o.id, Parent: parent.id, X: x}, err
}

// drawn asks the driver what its timeline draws.
func (p *play) drawn(ctx context.Context, advance bool) (all []figure, err error) {
	text, err := p.command(ctx, message{"do": "drawn", "advance": advance})
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("drawn: %w", err)
	}
	return all, nil
}

// draws is [still] [sorted] OBJECT:PARENT:X...
func (p *play) draws(ctx context.Context, args []string) error {
	still := len(args) > 0 && args[0] == "still"
	if still {
		args = args[1:]
	}

	sorted := len(args) > 0 && args[0] == "sorted"
	if sorted {
		args = args[1:]
	}

	var want []figure
	for _, word := range args {
		f, err := p.figure(word)
		if err != nil {
			return err
		}
		want = append(want, f)
	}

	return p.eventually(ctx, func(ctx context.Context) error {
		got, err := p.drawn(ctx, !still)
		if err != nil {
			return err
		}
		if sorted {
			slices.SortFunc(got, func(a, b figure) int { return cmp.Compare(a.X, b.X) })
		}
		return differs("the frame", fmt.Sprint(got), fmt.Sprint(want))
	})
}

// script makes the cues of a playback: one object moves by 1 in each millisecond.
type script struct {
	cues []game.Cue
	next game.Cue

	now             float64 // when the server sends the next cue, by the client's local clock
	epoch           float64 // the server's time at the local time 0
	skew            float64 // the error of the client's estimate of that
	latency, jitter float64
	frame           float64 // the local time of the next one
}

// send adds the frames until a cue arrives, and then the cue.
func (s *script) send(what string) {
	arrival := s.now + s.latency + s.jitter*float64(len(s.cues)*7%11)/10
	for ; s.frame < arrival; s.frame += frameTime {
		s.emit("frame", s.frame)
	}

	s.next.At = s.epoch + s.now
	s.emit(what, max(arrival, s.next.Local))
}

func (s *script) emit(what string, local float64) {
	s.next.Do = what
	s.next.Local = local
	s.next.Server = s.epoch + s.skew + local
	s.next.RoundTrip = 2 * s.latency
	s.cues = append(s.cues, s.next)
}

// add adds one word of the step, without its count.
func (s *script) add(word string) error {
	name, text, _ := strings.Cut(word, "=")
	n, err := strconv.ParseFloat(cmp.Or(text, "0"), 64)
	if err != nil {
		return err
	}

	switch name {
	case "enter", "leave", "later", "launch":
		s.send(name)
	case "step":
		s.now += n
		s.next.X += n
		s.send("add")
	case "move":
		s.next.Parent++
		s.send(name)
	case "mark":
		s.next.Teleports = int(n)
		s.next.X += 1000
	case "input":
		s.next.Input = uint32(n)
	case "interval":
		s.next.Interval = &n
	case "speed":
		s.next.Speed = n
	case "leads":
		s.next.Leads = true
	case "stop":
		s.now += n
	case "hide":
		s.frame += n
	case "latency":
		s.latency = n
	case "jitter":
		s.jitter = n
	case "skew":
		s.skew = n
	case "clock":
		s.epoch += n
	default:
		return fmt.Errorf("unknown word %q", name)
	}
	return nil
}

// playback compares the core of the driver's timeline with that of the Go client, frame by frame.
func (p *play) playback(ctx context.Context, args []string) error {
	s := script{epoch: 1e7, latency: 50, frame: 1.37} // no frame falls on a cue
	for _, arg := range slices.Concat(args, []string{"stop=1000", "later"}) {
		word, times, _ := strings.Cut(arg, "*")
		n, err := strconv.Atoi(cmp.Or(times, "1"))
		for ; err == nil && n > 0; n-- {
			err = s.add(word)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", arg, err)
		}
	}

	text, err := p.command(ctx, message{"do": "playback", "cues": s.cues})
	if err != nil {
		return err
	}
	want := game.Replay(s.cues)
	var got [][]float64
	if err := json.Unmarshal(text, &got); err != nil || len(got) != len(want) {
		return fmt.Errorf("the answer is %s, want %d frames", brief(string(text)), len(want))
	}

	for i := range want {
		if !slices.EqualFunc(got[i], want[i], func(a, b float64) bool { return math.Abs(a-b) < 0.01 }) {
			return fmt.Errorf("frame %d is %.2f, want %.2f", i, got[i], want[i])
		}
	}
	return nil
}
