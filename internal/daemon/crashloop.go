package daemon

import (
	"os"
	"strconv"
	"time"

	"github.com/otpd/otpd/wire"
)

// The world file brings back whatever has ended a daemon, such as more objects than fit into its memory. So after a
// series of crashes the next daemon starts without the objects in memory. If the daemons do not even survive reading
// the file, the next one starts without the file.

// crashesFile has the number of crashes since a daemon last ran for crashWindow, or shut down. A daemon without a
// journal removes it as soon as it has started.
const crashesFile = "crashes"

const (
	crashWindow    = time.Minute
	maxCrashes     = 10 // after so many, only the unwritten rows of the file are kept
	maxReadCrashes = 20 // only crashes before the file is read take the count beyond maxCrashes
)

// countCrash counts that the last daemon has crashed.
func (w *world) countCrash() {
	text, _ := os.ReadFile(w.beside(crashesFile)) // without the file, this crash is the first
	before, _ := strconv.Atoi(string(text))
	w.crashes = before + 1
	w.recordCrashes(w.crashes)
}

func (w *world) recordCrashes(n int) {
	_ = os.WriteFile(w.beside(crashesFile), []byte(strconv.Itoa(n)), 0o600) // on a full disk, the series is not noticed
}

func (w *world) forgetCrashes() { _ = os.Remove(w.beside(crashesFile)) }

// unwrittenRows returns only the changes of a world that the database lacks.
func unwrittenRows(left *wire.Replica) *wire.Replica {
	rows := *left
	rows.Images = nil
	for _, img := range left.Images {
		if len(img.Row) > 0 && img.Row[0].Fields.Len()+len(img.Row[0].Delete) > 0 {
			rows.Images = append(rows.Images, wire.Image{Entry: wire.Entry{DO: img.Entry.DO}, Row: img.Row})
		}
	}
	return &rows
}
