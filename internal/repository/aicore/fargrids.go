package aicore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Walk is walk on the grid of a parent that this AI runs, owns, watches or has taken cells of.
func (s *State) Walk(x *do.Object) error {
	if at := x.Location(); !at.IsZero() && !s.KnowsParent(at.Parent) {
		return fmt.Errorf("repository: walk %s: %w: its parent %s, which has the grid", x.ID(), repository.ErrNoObject,
			at.Parent)
	}
	return s.walk(x)
}

// farGrids has the grids of parents that are not in this repository. One is asked for when a handler first sets a
// position below it, so that move comes a round trip late. Later ones leave with their handlers.
type farGrids struct {
	byParent map[do.ID]*farGrid
	sweepAt  int // number of entries at which old ones are dropped
}

type farGrid struct {
	grid    do.Grid // zero: there is none, or it is not known
	asked   int64
	waiting map[*Object]do.Location // where objects were when their positions were set; nil: no question is open
}

// farGridAge is after how long a grid is asked for again when it is used.
const farGridAge = int64(10 * time.Second)

// FarGrid returns what is known of the grid of o's parent, which is not here. If it learns better, it calls
// o.FollowPosition.
func (s *State) FarGrid(o *Object) (do.Grid, bool) {
	if !s.ClusterSchema.Marks().Has(fields.Grid) {
		return do.Grid{}, false
	}
	parent := o.At.Parent
	g := s.farGrids.byParent[parent]
	if g == nil {
		g = s.farGrids.add(parent, s.Now())
	}
	if g.waiting == nil && s.Now()-g.asked >= farGridAge {
		g.waiting = map[*Object]do.Location{}
		s.Spawn(&Handler{
			What: "grid",
			Task: func(ctx context.Context) error { s.askGrid(ctx, parent, g); return nil },
		})
	}
	if g.waiting != nil {
		g.waiting[o] = o.At
	}
	return g.grid, g.grid != do.Grid{}
}

func (fs *farGrids) add(parent do.ID, now int64) *farGrid {
	if len(fs.byParent) >= fs.sweepAt {
		maps.DeleteFunc(fs.byParent, func(_ do.ID, g *farGrid) bool {
			return g.waiting == nil && now-g.asked >= farGridAge
		})
		fs.sweepAt = 2*len(fs.byParent) + 64
	}
	fs.byParent[parent] = &farGrid{asked: now - farGridAge}
	return fs.byParent[parent]
}

// askGrid asks for a grid. If it is another than was known, the objects move whose positions were set meanwhile.
// Without an answer, what was known stays until the next question.
func (s *State) askGrid(ctx context.Context, parent do.ID, g *farGrid) {
	b, _ := s.Request(ctx, "grid of "+parent.String(), do.ObjectChannel(parent),
		func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: parent} })
	waiting, before := g.waiting, g.grid
	g.waiting, g.asked = nil, s.Now()
	all, ok := b.(*wire.GetAllResp)
	if !ok {
		return
	}
	g.grid = do.Grid{}
	if class := s.ClusterSchema.ByNumber(all.Entry.Class); class != nil && class.Marked(fields.Grid) != nil {
		value, _ := all.Entry.Fields.Get(class.Marked(fields.Grid).Number)
		if grid, err := fieldset.ParseGrid(value); err == nil {
			g.grid = grid
		}
	}
	if g.grid == before {
		return
	}
	for _, o := range slices.SortedFunc(maps.Keys(waiting), func(x, y *Object) int { return x.ID.Compare(y.ID) }) {
		if o.At == waiting[o] {
			o.FollowPosition()
		}
	}
}
