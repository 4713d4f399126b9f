package manual

import (
	"io/fs"

	"github.com/otpd/otpd/tiles"
	"github.com/otpd/otpd/tiles/tiled"
)

// tiled.md

var _ = func(maps fs.FS, hero *struct{ Pos tiles.Point }, by tiles.Point) error {
	m, err := tiled.Load(maps, "village.tmx")
	if err != nil {
		return err
	}

	walls := tiles.Walls(m.Wall)
	hero.Pos = walls.Slide(hero.Pos, by, 0.3)
	return nil
}
