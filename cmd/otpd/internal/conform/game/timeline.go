package game

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/playback"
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
}

// Replay answers the command playback as the Go client does. Each frame is the drawn time, the number of functions
// that have run, and then key, parent and position of each track.
func Replay(cues []Cue) (frames [][]float64) {
	var (
		p               playback.Playback
		track, launched *playback.Track
		ran             float64
	)
	linear := func(a, b any, f float64) any { return a.(float64) + (b.(float64)-a.(float64))*f }

	for _, cue := range cues {
		c := playback.Clock{Local: cue.Local, Server: cue.Server, RoundTrip: cue.RoundTrip}
		sample := playback.Sample{
			At: cue.At, Teleports: cue.Teleports, Value: cue.X, Steered: cue.Input > 0, Input: cue.Input,
		}

		switch cue.Do {
		case "launch":
			launched = p.Launch(c, cue.Parent, func(age float64) any { return age }, func() bool { return true })
		case "enter":
			track = p.Enter(c, cue.Parent, sample, launched)
			launched = nil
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
