package daemon

import (
	"os"
	"strconv"
	"time"

	"github.com/otpd/otpd/wire"
)

// The journal brings back whatever has ended a daemon, such as more objects than fit into its memory. So after a series
// of crashes the next daemon starts without the objects in memory.

// crashesFile has the number of crashes since a daemon last ran for crashWindow, or shut down.
const crashesFile = "crashes"

const (
	crashWindow = time.Minute
	maxCrashes  = 10
)

// countCrash counts that the last daemon has crashed, and reports whether it was the last of a series.
func (w *world) countCrash() (loops bool) {
	path := w.beside(crashesFile)
	text, _ := os.ReadFile(path) // without the file, this crash is the first
	crashes, _ := strconv.Atoi(string(text))
	if crashes+1 >= maxCrashes {
		w.forgetCrashes()
		return true
	}

	_ = os.WriteFile(path, []byte(strconv.Itoa(crashes+1)), 0o600) // on a full disk, the series is not noticed
	return false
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
