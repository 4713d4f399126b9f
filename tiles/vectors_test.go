package tiles

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	update = flag.Bool("update", false, "rewrite testdata/vectors.txt")
	worlds = flag.Int("worlds", 8, "how many worlds -update writes")
)

const (
	vectorsFile = "testdata/vectors.txt"
	vectorsHead = `# Go, TypeScript, C# and GDScript must all give these results.
# Games predict with the clients that they have shipped, so a result must never change.
# Written by: go test ./tiles -run TestVectors -update
#
#   world ROW...                 8 rows of 8 tiles, repeated in all directions. # is a wall
#   slide X Y DX DY RADIUS = X Y
#   ray X Y TO_X TO_Y = X Y clear|blocked
#
# A number is the 64 bits of a float, in hex, because Godot does not parse decimals exactly.
`
)

func TestVectors(t *testing.T) {
	if *update {
		require.NoError(t, os.WriteFile(vectorsFile, []byte(answer(t, questions())), 0o666))
	}

	vectors, err := os.ReadFile(vectorsFile)
	require.NoError(t, err)
	require.Equal(t, string(vectors), answer(t, string(vectors)))
}

// answer returns vectors with the results of this package.
func answer(t *testing.T, vectors string) string {
	var w Walls
	lines := strings.Split(vectors, "\n")

	for i, line := range lines {
		question, _, _ := strings.Cut(line, " = ")
		words := strings.Split(question, " ")
		number := func(i int) float64 {
			n, err := strconv.ParseUint(words[i], 16, 64)
			require.NoError(t, err)
			return math.Float64frombits(n)
		}

		switch words[0] {
		case "world":
			w = repeated(words[1:])
		case "slide":
			to := w.Slide(Point{number(1), number(2)}, Point{number(3), number(4)}, number(5))
			lines[i] = question + " =" + bits(to.X, to.Y)
		case "ray":
			end, clear := w.Ray(Point{number(1), number(2)}, Point{number(3), number(4)})
			lines[i] = question + " =" + bits(end.X, end.Y) + map[bool]string{true: " clear", false: " blocked"}[clear]
		}
	}
	return strings.Join(lines, "\n")
}

func repeated(rows []string) Walls {
	return func(t Tile) bool { return rows[t.Y&7][t.X&7] == '#' }
}

func bits(numbers ...float64) (text string) {
	for _, n := range numbers {
		text += fmt.Sprintf(" %016x", math.Float64bits(n))
	}
	return text
}

// sheet collects the lines of the vectors, without their results.
type sheet struct{ strings.Builder }

func (s *sheet) world(rows ...string) { s.WriteString("\nworld " + strings.Join(rows, " ") + "\n") }
func (s *sheet) ray(from, to Point)   { s.WriteString("ray" + bits(from.X, from.Y, to.X, to.Y) + "\n") }

func (s *sheet) slide(from, by Point, radius float64) {
	s.WriteString("slide" + bits(from.X, from.Y, by.X, by.Y, radius) + "\n")
}

func questions() string {
	var s sheet
	s.WriteString(vectorsHead)
	s.limits()
	s.corners()

	r := rand.New(rand.NewPCG(5, 6))
	for range *worlds {
		s.random(r)
	}
	return s.String()
}

const freeRow = "........"

func (s *sheet) limits() {
	s.world("#.......", freeRow, freeRow, freeRow, freeRow, freeRow, freeRow, freeRow)

	// This NaN has the same bits in all four languages.
	quiet := math.Float64frombits(0x7ff8 << 48)
	for _, v := range []float64{quiet, inf, -inf, 1e308, 1e9, -1e9 - 1, 4097.5, 4098.5, 300.1, 5e-324, 0, -3} {
		s.slide(Point{v, 1.5}, Point{0.3, 0.1}, 0.3)
		s.slide(Point{1.5, v}, Point{0.3, 0.1}, 0.3)
		s.slide(Point{1.5, 1.5}, Point{v, 0}, 0.3)
		s.slide(Point{1.5, 1.5}, Point{7, v}, 0.3)
		s.slide(Point{2.5, 0.5}, Point{30, 0}, v)
		s.ray(Point{v, 1.5}, Point{1.5, 1.5})
		s.ray(Point{1.5, 1.5}, Point{1.5, v})
	}
}

// corners has bodies and rays that only just pass each corner of a wall, or only just do not.
func (s *sheet) corners() {
	s.world(freeRow, freeRow, "..#.....", freeRow, freeRow, freeRow, freeRow, freeRow)

	for _, side := range []float64{-1, 1} {
		for _, room := range []float64{-0.002, -2e-6, -5e-7, 0, 0.004, 0.008, 0.009, 0.012} {
			beside := 2.5 + side*(0.8+room)
			for _, drift := range []float64{-0.001, 0, 0.001} {
				s.slide(Point{beside, 1.6}, Point{drift, 0.2}, 0.3)
				s.slide(Point{3.6, beside}, Point{-0.5, drift}, 0.3)
			}
		}

		for i := 1.0; i < 10; i++ {
			for _, corner := range []Point{{2, 2}, {3, 2}} {
				from := Point{corner.X + side*i/10, corner.Y + side*0.3}
				s.ray(from, Point{corner.X - side*i/5, corner.Y - side*0.6})
			}
		}
	}
}

func (s *sheet) random(r *rand.Rand) {
	rows := make([]string, 8)
	for i := range 64 {
		rows[i/8] += string("#...."[r.IntN(5)])
	}
	s.world(rows...)

	for i := range 30 {
		// Halves meet edges and corners exactly, and tenths miss them by a rounding error.
		scale := []float64{2, 10, 1e15}[i%3]
		point := func(size float64) Point {
			return Point{scaled(r.NormFloat64()*size, scale), scaled(r.NormFloat64()*size, scale)}
		}

		s.slide(point(8), point([]float64{0.2, 3}[i%2]), []float64{0, 0.3, 0.305, 0.5, 1.2}[i%5])
		s.ray(point(2), point(2))
	}
}

func FuzzWalls(f *testing.F) {
	f.Add(uint64(0x0102040810204080), 0.5, 0.5, 3.0, 3.0, 0.3)
	f.Add(uint64(0x55aa55aa55aa55aa), -1e9, 1e9, -1e308, 5e-324, 9.0)
	f.Add(uint64(0), nan, 0.0, inf, 1.0, -1.0)

	f.Fuzz(func(t *testing.T, world uint64, x, y, otherX, otherY, radius float64) {
		w, asked := counted(func(t Tile) bool { return world>>(t.Y&7*8+t.X&7)&1 == 1 })
		from, other := Point{x, y}, Point{otherX, otherY}

		to := w.Slide(from, other, radius)
		end, clear := w.Ray(from, other)
		_, back := w.Ray(other, from)
		path := w.Path(from, other, 100)
		require.Less(t, *asked, 400_000)
		require.Equal(t, clear, back)

		if !from.valid() || w(from.Tile()) {
			return
		}
		require.False(t, w(end.Tile()))
		require.True(t, reachable(w, from.Tile(), to.Tile()))
		if size := min(max(radius, gap), maxRadius); finite(size) && !overlaps(w, from, size+1e-5) {
			require.False(t, overlaps(w, to, size))
		}
		for _, p := range path {
			require.False(t, w(p.Tile()))
		}
	})
}
