package game

import (
	"cmp"
	"math"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/clientcore/playback"
)

// Shot is one input of an Archer.
type Shot struct {
	Seen time.Time
}

// Stance is a position with a mark for teleports, which scenarios set themselves.
type Stance struct {
	X, Y      float64
	At        time.Time
	Teleports uint8
	Input     uint32
}

// Archer is drawn by a timeline.
type Archer struct {
	do.Object
	Shot   do.Input[Shot]   `do:"rate=30"`
	Stance Stance           `do:"required,broadcast,position,predicted"`
	Aimed  bool             `do:"required,broadcast"` // the last input's Seen was of the past hour
	Shout  do.Event[string] `do:"broadcast"`
}

// Cause names the input that has made an Arrow.
type Cause struct {
	By    do.ID
	Input uint32
}

// Arrow is an Archer's projectile.
type Arrow struct {
	do.Object
	Stance Stance `do:"required,broadcast,latest,position"`
	Origin Cause  `do:"required,broadcast"`
}

// Cue is one call of a timeline's core, in the command playback.
type Cue struct {
	Do        string  `json:"do"`
	Local     float64 `json:"local"`
	Server    float64 `json:"server"`
	RoundTrip float64 `json:"roundTrip"`
	At        float64 `json:"at"`
	X         float64 `json:"x"`
	Teleports int     `json:"teleports"`
	Input     uint32  `json:"input"` // 0: the position is not predicted
	Parent    int     `json:"parent"`

	// Only for drivers with the ability timing.
	Interval *float64 `json:"interval,omitempty"` // as the server tells it; missing: it tells none
	Speed    float64  `json:"speed,omitempty"`    // of a launch; 0: 1
	Leads    bool     `json:"leads,omitempty"`    // of a launch
}

// flight returns the flight of a launch, whose position is its age times its speed. All launches are one volley.
func (c Cue) flight() playback.Flight {
	return playback.Flight{
		Path:  func(age float64) any { return age * cmp.Or(c.Speed, 1) },
		Used:  func() bool { return true },
		Leads: c.Leads,
		Apart: func(a, b any) float64 { return math.Abs(a.(float64) - b.(float64)) },
	}
}

// Replay answers the command playback as the Go client does. Each frame is the drawn time, the number of functions
// that have run, and then key, parent and position of each track.
func Replay(cues []Cue) (frames [][]float64) {
	var (
		p        playback.Playback
		track    *playback.Track
		launched []*playback.Track // that have no object yet
		ran      float64
	)
	linear := func(a, b any, f float64) any { return a.(float64) + (b.(float64)-a.(float64))*f }

	for _, cue := range cues {
		c := playback.Clock{Local: cue.Local, Server: cue.Server, RoundTrip: cue.RoundTrip}
		sample := playback.Sample{
			At: cue.At, Teleports: cue.Teleports, Value: cue.X, Steered: cue.Input > 0, Input: cue.Input,
		}

		if track != nil && cue.Interval != nil {
			track.Interval = *cue.Interval
		}

		switch cue.Do {
		case "launch":
			launched = append(launched, p.Launch(c, cue.Parent, cue.flight()))
		case "enter":
			var first *playback.Track
			if len(launched) > 0 {
				first, launched = launched[0], launched[1:]
			}
			track = p.Enter(c, cue.Parent, sample, first)
		case "add":
			p.Add(c, track, sample)
		case "move":
			track.Move(c, cue.Parent)
		case "leave":
			p.Leave(c, track)
		case "later":
			p.Later(c, func() { ran++ })
		case "frame":
			p.Advance(c)
			frame := []float64{p.Now, ran}
			for _, t := range p.Tracks {
				parent, x := t.At(p.Now, linear)
				frame = append(frame, float64(t.Key), float64(parent.(int)), x.(float64))
			}
			frames = append(frames, frame)
		}
	}
	return frames
}
