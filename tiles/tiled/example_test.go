package tiled_test

import (
	"fmt"
	"log"
	"os"

	"github.com/otpd/otpd/tiles"
	"github.com/otpd/otpd/tiles/tiled"
)

func Example() {
	m, err := tiled.Load(os.DirFS("testdata"), "csv.tmx")
	if err != nil {
		log.Fatal(err)
	}

	start := m.Markers["start"][0].Center()
	end := tiles.Walls(m.Wall).Slide(start, tiles.Point{X: 5}, 0.3)
	fmt.Printf("from %.2f to %.2f\n", start.X, end.X)
	// Output: from 1.50 to 1.69
}
