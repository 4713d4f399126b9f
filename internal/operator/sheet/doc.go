// Package sheet reads and writes the rows of a game's table as files.
//
// A [Layout] has the columns, which come from a Go struct. [Layout.Read] takes CSV as spreadsheets save it, or JSON,
// and either returns all rows or names the bad cells. [Sheet.CSV] and [Sheet.JSON] write files that Read turns into the
// same rows. [Sheet.Pack] writes the form that is stored.
//
// The stored form is CSV, compressed with DEFLATE. It has the names of the columns and no types, so a later release of
// the game reads it with its own struct.
package sheet

import "github.com/otpd/otpd/internal/sys/userfile"

// The limits of a table. docs/games/limits.md states them.
const (
	MaxRows      = 200_000
	MaxColumns   = 256
	MaxRowBytes  = 64 << 10 // encoded
	MaxBytes     = 32 << 20 // of all encoded rows
	MaxFileBytes = 64 << 20
)

// File is the kind of file that Read takes.
var File = userfile.Kind{Name: "a table", Max: MaxFileBytes}
