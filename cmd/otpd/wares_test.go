package main

import (
	"errors"
	"os"

	"github.com/otpd/otpd/do"
	whole "github.com/otpd/otpd/server"
	"github.com/otpd/otpd/tables"
)

// What games get on top for the tests of tables. Scripts name the shipped file by WARES, and get a release with one
// more column by WEIGHTS=1.

// Ware is a row of the table wares.
type Ware struct {
	ID    string `do:"clrecv"`
	Name  string `do:"clrecv"`
	Price int32  `do:"clrecv,min=1"`
	Cost  int32  `do:"default=0"`
}

func withWares(game whole.Game) whole.Game {
	classes := game.Classes
	game.Classes = func(r *do.Registry) error {
		file, err := os.ReadFile(os.Getenv("WARES"))
		register := tables.Of[string, Ware]("wares", file).Register
		if os.Getenv("WEIGHTS") != "" {
			register = withWeights(file)
		}
		return errors.Join(err, classes(r), register(r))
	}
	return game
}

func withWeights(file []byte) (register func(*do.Registry) error) {
	type Ware struct {
		ID     string `do:"clrecv"`
		Name   string `do:"clrecv"`
		Price  int32  `do:"clrecv,min=1"`
		Weight float32
	}
	return tables.Of[string, Ware]("wares", file).Register
}
