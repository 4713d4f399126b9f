package conform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// samples returns the Sample that the client writes. The first call creates it, and another one that the client reads.
func (p *play) samples(ctx context.Context) (object, error) {
	if o, err := p.named("written"); err == nil {
		return o, nil
	}
	for _, name := range []string{"written", "read"} {
		if err := p.gameCreate(ctx, []string{name, "Sample", "world/1"}); err != nil {
			return object{}, err
		}
	}
	if err := errors.Join(p.gameOpen(ctx, []string{"world/1"}), p.settle(ctx, nil)); err != nil {
		return object{}, err
	}
	return p.named("written")
}

// setOne has the client set one field. If the library refuses the value, the error is a *failure.
func (p *play) setOne(ctx context.Context, o object, field, word string) error {
	v, err := value(word)
	if err == nil {
		_, err = p.command(ctx, message{"do": "set", "id": o.id, "values": message{field: v}})
	}
	return err
}

// valid is Field VALUE...: each value travels from the client to the state server, and from the game to the client.
func (p *play) valid(ctx context.Context, args []string) error {
	o, err := p.samples(ctx)
	for i := 1; i < len(args) && err == nil; i++ {
		assignment := args[0] + "=" + args[i]
		if err = p.setOne(ctx, o, args[0], args[i]); err != nil {
			return fmt.Errorf("%s is refused: %w", args[i], err)
		}
		if err = withObject(gameSet)(p, ctx, []string{"read", assignment}); err == nil {
			err = p.gameHas(ctx, []string{"written", assignment})
		}
		if err == nil {
			err = p.shows(ctx, []string{"read", assignment})
		}
	}
	return err
}

// invalid is Field VALUE...: the library refuses each value at once, and keeps the old one and the session.
func (p *play) invalid(ctx context.Context, args []string) error {
	o, err := p.samples(ctx)
	if err != nil {
		return err
	}
	for _, word := range args[1:] {
		err := p.setOne(ctx, o, args[0], word)
		if err == nil {
			return fmt.Errorf("the client accepted %s", word)
		}
		if _, refused := errors.AsType[*failure](err); !refused {
			return err
		}
	}
	return p.eventually(ctx, p.compare)
}

// gridStep is FROM X Y TO: the avatar stands in the middle of cell FROM of "street", and the client sets its position. TO is the cell
// that it must be in then, or "outside" if the library must refuse the position.
func (p *play) gridStep(ctx context.Context, args []string) error {
	from, err := p.location("street/" + args[0])
	if err != nil {
		return err
	}
	truth, err := p.truth(ctx)
	if err != nil {
		return err
	}
	grid, err := fieldset.ParseGrid(truth[from.Parent].marked(fields.Grid))
	if err != nil {
		return err
	}
	x, y := grid.Centre(from.Zone)
	if err := withObject(gameMove)(p, ctx, []string{"me", p.place(from), fmt.Sprintf(`Pos={"X":%v,"Y":%v}`, x, y)}); err != nil {
		return err
	}
	if err := p.settle(ctx, nil); err != nil {
		return err
	}
	to := fmt.Sprintf(`{"X":%s,"Y":%s}`, args[1], args[2])
	err = p.setOne(ctx, p.identify(p.world.logic.avatar), "Pos", to)
	switch _, refused := errors.AsType[*failure](err); {
	case args[3] == "outside" && err == nil:
		return errors.New("the client accepted a position outside of the grid")
	case args[3] == "outside" && refused:
		err = nil
	case err == nil:
		err = p.gameHas(ctx, []string{"me", "street/" + args[3], "Pos=" + to})
	}
	if err != nil {
		return err
	}
	return p.settle(ctx, nil)
}

// smoothing is a vector for a smoother of one number. Times are in milliseconds.
type smoothing struct {
	Samples json.RawMessage `json:"samples"` // [time, place], in the order of their arrival; the first is a snapshot
	At      []float64       `json:"at"`
	Places  []float64       `json:"places"`
}

// parseSmoothing parses SAMPLES TIME=PLACE...
func parseSmoothing(args []string) (s smoothing, err error) {
	s.Samples, err = value(args[0])
	for _, word := range args[1:] {
		at, place, _ := strings.Cut(word, "=")
		t, err1 := strconv.ParseFloat(at, 64)
		v, err2 := strconv.ParseFloat(place, 64)
		s.At, s.Places, err = append(s.At, t), append(s.Places, v), errors.Join(err, err1, err2)
	}
	return s, err
}

func (p *play) smooth(ctx context.Context, args []string) error {
	want, err := parseSmoothing(args)
	if err != nil {
		return err
	}
	text, err := p.command(ctx, message{"do": "smooth", "samples": want.Samples, "at": want.At})
	if err != nil {
		return err
	}
	var got []float64
	if err := json.Unmarshal(text, &got); err != nil || len(got) != len(want.At) {
		return fmt.Errorf("the answer is %s, want %d numbers", brief(string(text)), len(want.At))
	}
	for i, v := range got {
		if math.Abs(v-want.Places[i]) > 1e-3 {
			return fmt.Errorf("at %v the place is %v, want %v", want.At[i], v, want.Places[i])
		}
	}
	return nil
}
