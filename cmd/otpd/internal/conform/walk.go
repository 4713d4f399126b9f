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
)

// frameTime is the time between two frames of a walk, in milliseconds.
const frameTime = 20

// restTime is long enough for any smoother to come to rest.
const restTime = 4000

// walk is an object that moves by 1 in each millisecond, and a smoother that draws it while its samples arrive.
type walk struct {
	latency float64
	fixed   bool
	ahead   float64 // of the smoother
	rests   bool    // frames go on for restTime after the last sample
	speed   bounds  // between two frames
	late    bounds  // how far the last frame is behind
	beyond  bounds  // how far the object is drawn past its last sample

	samples     [][2]float64
	now, place  float64
	direction   float64
	checkedFrom float64 // the time from which the lower bound of the speed counts
}

type bounds struct{ min, max float64 }

func (b *bounds) parse(text string) error {
	_, err := fmt.Sscanf(text, "%g,%g", &b.min, &b.max)
	return err
}

// add adds one word of the step to the walk.
func (w *walk) add(word string) (err error) {
	switch name, text, _ := strings.Cut(word, "="); name {
	case "latency":
		w.latency, err = strconv.ParseFloat(text, 64)
	case "speed":
		err = w.speed.parse(text)
	case "late":
		err = w.late.parse(text)
	case "beyond":
		err = w.beyond.parse(text)
	case "ahead":
		w.ahead, err = strconv.ParseFloat(text, 64)
	case "rest":
		w.rests = true
	case "fixed":
		w.fixed = true
	case "check":
		w.checkedFrom = w.now + w.latency
	case "turn":
		w.direction = -w.direction
	case "stop":
		var pause float64
		pause, err = strconv.ParseFloat(text, 64)
		w.now += pause
	default:
		err = w.addSamples(word)
	}
	return err
}

// addSamples adds the samples of GAP or GAP*COUNT.
func (w *walk) addSamples(word string) error {
	text, times, _ := strings.Cut(word, "*")
	gap, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(cmp.Or(times, "1"))
	if err != nil {
		return err
	}

	for range n {
		w.now += gap
		w.place += gap * w.direction
		w.samples = append(w.samples, [2]float64{w.now, w.place})
	}
	return nil
}

// events returns samples and frames in the order in which the smoother gets them, and the times of the frames.
func (w *walk) events() (events [][]float64, frames []float64) {
	events = [][]float64{{0, 0}}
	// No frame falls on a sample.
	for now, rest := 1.0, w.samples; len(rest) > 0 || (w.rests && now < w.now+restTime); now += frameTime {
		for len(rest) > 0 && rest[0][0]+w.latency <= now {
			events = append(events, rest[0][:])
			rest = rest[1:]
		}
		events = append(events, []float64{now})
		frames = append(frames, now)
	}
	return events, frames
}

// check compares the places of all frames with the bounds.
func (w *walk) check(frames, places []float64) error {
	const rounding = 0.005

	for i := 1; i < len(frames); i++ {
		speed := math.Abs(places[i]-places[i-1]) / frameTime
		if speed > w.speed.max+rounding {
			return fmt.Errorf("at %v the object jumps: its speed is %.2f", frames[i], speed)
		}
		if frames[i-1] >= w.checkedFrom && speed < w.speed.min-rounding {
			return fmt.Errorf("at %v the object freezes: its speed is %.2f", frames[i], speed)
		}
	}

	if beyond := math.Round(slices.Max(places) - w.place); w.rests && (beyond < w.beyond.min || beyond > w.beyond.max) {
		return fmt.Errorf("the object is drawn %v past its last sample", beyond)
	}

	last := len(frames) - 1
	late := math.Round((w.place-places[last])*w.direction + frames[last] - w.now)
	if late < w.late.min || late > w.late.max {
		return fmt.Errorf("at the end the object is %v ms late", late)
	}
	return nil
}

func (p *play) walk(ctx context.Context, args []string) error {
	unbounded := bounds{max: math.Inf(1)}
	w := walk{latency: 50, direction: 1, speed: unbounded, late: unbounded}
	for _, word := range args {
		if err := w.add(word); err != nil {
			return fmt.Errorf("%s: %w", word, err)
		}
	}

	events, frames := w.events()
	command := message{"do": "draw", "events": events, "fixed": w.fixed}
	if w.ahead != 0 {
		command["ahead"] = w.ahead
	}
	text, err := p.command(ctx, command)
	if err != nil {
		return err
	}

	var places []float64
	err = json.Unmarshal(text, &places)
	if err != nil || len(places) != len(frames) || len(frames) == 0 {
		return fmt.Errorf("the answer is %s, want %d numbers", brief(string(text)), len(frames))
	}
	return w.check(frames, places)
}
