package conform

import (
	"context"
	"encoding/hex"
	"fmt"
	"strconv"
	"time"

	"github.com/otpd/otpd/wire"
)

// walkers are the objects of the step "small". The last one is a value behind, so that a frame has records that repeat
// the differences before them, and records that do not.
var walkers = []string{"walker1", "walker2", "walker3"}

// walkerValue returns the value that a walker gets in a turn.
func walkerValue(values []string, turn, walker int) string {
	if walker == len(walkers)-1 {
		turn = max(0, turn-1)
	}
	return values[turn]
}

// small is Field VALUE...: ticks set each value in turn, and the client must show it.
func (p *play) small(ctx context.Context, args []string) error {
	field, values := args[0], args[1:]
	for turn := range values {
		assign := func(_, walker int) string { return field + "=" + walkerValue(values, turn, walker) }
		if err := p.tick(ctx, time.Millisecond, 1, walkers, assign); err != nil {
			return err
		}

		for i, name := range walkers {
			if err := p.shows(ctx, []string{name, assign(0, i)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// smallVector is a sequence of Small frames on a stream, for a decoder that starts without bases.
type smallVector struct {
	Field  string       `json:"field"` // of Walker
	Frames []smallFrame `json:"frames"`
}

type smallFrame struct {
	Bytes  string   `json:"bytes"` // in hex, as are the values
	Serial uint16   `json:"serial"`
	Values []string `json:"values"` // of the aliases 1, 2 and 3
}

// addSmall adds the frames in which the values of a step "small" can travel. Their serials wrap around.
func (v *vectors) addSmall(walker object, args []string) error {
	f, err := walker.field(args[0])
	if err != nil {
		return err
	}

	vector := smallVector{Field: f.Name}
	bases := make([][]byte, len(walkers))
	for turn := range args[1:] {
		frame := smallFrame{Serial: uint16(turn - 1)}
		var records []byte
		var before *wire.SmallRecord

		for i, base := range bases {
			text, err := value(walkerValue(args[1:], turn, i))
			if err != nil {
				return err
			}
			bases[i], err = encode(f.Type, text)
			if err != nil || len(bases[i]) > wire.MaxSmallValue { // such a value comes in another frame
				return err
			}

			record := &wire.SmallRecord{Alias: uint32(1 + i), Field: f.Number, Serial: frame.Serial, Value: bases[i]}
			if base != nil {
				record.Diff, _ = wire.AppendDiff(nil, 1, base, record.Value) // without one it is whole
			}
			records = record.Append(records, before)
			before = record
			frame.Values = append(frame.Values, hex.EncodeToString(record.Value))
		}

		frame.Bytes = hex.EncodeToString(wire.AppendFrame(nil, &wire.ClientSmall{Records: records}))
		vector.Frames = append(vector.Frames, frame)
	}

	v.Small = append(v.Small, vector)
	return nil
}

// swing returns a bell's value in a tick. The steps are uneven, so a difference that is added to a wrong base gives a
// value that was never set.
func swing(name string, tick int) int { return tick*tick*tick + int(name[0])*tick }

// gameSwing is TICKS BELL...
func (p *play) gameSwing(ctx context.Context, args []string) error {
	ticks, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}

	first, bells := p.swings+1, args[1:]
	p.swings += ticks
	return p.tick(ctx, 20*time.Millisecond, ticks, bells, func(tick, bell int) string {
		return fmt.Sprint("Swing=", swing(bells[bell], first+tick))
	})
}

// swung waits until the client has reported the last value of each bell. Those before it must have been set, too.
func (p *play) swung(ctx context.Context, bells []string) error {
	for _, name := range bells {
		last := fmt.Sprint(name, ".Swing=", swing(name, p.swings))
		for tick := 1; tick < p.swings; {
			got, err := p.next(ctx, &p.loose, name+".Swing", last)
			if err != nil {
				return err
			}

			for tick <= p.swings && got != strconv.Itoa(swing(name, tick)) {
				tick++
			}
			if tick > p.swings {
				return fmt.Errorf("%s.Swing=%s was never set, or was reported after a newer value", name, got)
			}
		}
	}
	return nil
}

func (p *play) gameBudget(ctx context.Context, args []string) error {
	budget, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	return p.world.repo.DoWait(ctx, func(ctx context.Context) error { return p.world.session().SetBudget(ctx, budget) })
}
