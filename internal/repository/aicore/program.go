package aicore

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// maxBuild is how many bytes of a build's name are shown.
const maxBuild = 100

// ProgramOf describes this program, whose game has the schema s. of is its role, or else its name. build is the game's own name for the
// release, or empty.
func ProgramOf(s *do.Schema, of, build string) wire.Program {
	info, _ := debug.ReadBuildInfo()
	name, committed := buildOf(info)
	if name = cmp.Or(build, name); name == "" {
		name = executable()
	}
	sum := s.Fingerprint()
	return wire.Program{
		Of: strings.ToValidUTF8(of, "?"), Build: strings.ToValidUTF8(name[:min(len(name), maxBuild)], "?"),
		Schema: hex.EncodeToString(sum[:4]), Rank: rankOf(s, committed),
	}
}

// buildOf returns version and revision of a program, and the time of its commit, as far as the Go command has recorded them.
func buildOf(info *debug.BuildInfo) (name string, committed time.Time) {
	if info == nil {
		return "", committed
	}
	vcs := map[string]string{}
	for _, s := range info.Settings {
		vcs[s.Key] = s.Value
	}
	committed, _ = time.Parse(time.RFC3339, vcs["vcs.time"])
	version, revision := strings.TrimSuffix(info.Main.Version, "+dirty"), vcs["vcs.revision"]
	revision = revision[:min(len(revision), 12)]
	if version == "(devel)" || revision != "" && strings.HasSuffix(version, revision) { // a pseudo-version says no more than the revision
		version = ""
	}
	if name = strings.TrimSpace(version + " " + revision); vcs["vcs.modified"] == "true" {
		name += " modified"
	}
	return name, committed
}

// executable tells builds without a version apart by the time of their file.
func executable() string {
	if path, err := os.Executable(); err == nil {
		if file, err := os.Stat(path); err == nil {
			return "file of " + file.ModTime().UTC().Format(time.RFC3339)
		}
	}
	return "unknown"
}

// rankOf returns a text that is greater for a newer release of a game. Compatible changes only append declarations or replace them by Gone,
// so their count comes first. Limits can change in both directions. Then the commit decides, and without one the tighter limits do, which is
// the safe choice. Nothing depends on the order in which processes start, so a restart changes no rank.
func rankOf(s *do.Schema, committed time.Time) string {
	changes, room := len(s.Classes())+len(s.UberDOGs()), 0.0
	for _, c := range s.Classes() {
		for _, f := range c.Own() {
			if changes++; f.Gone {
				changes++
			}
			room += roomOf(f.Type) + roomOf(f.Reply) + math.Log1p(cmp.Or(f.Rate, unlimited))
		}
	}
	return fmt.Sprintf("%08x%010x%016x", changes, max(committed.Unix(), 0), ^math.Float64bits(room))
}

// unlimited stands for a limit that is not declared.
const unlimited = 1e30

// roomOf returns a number from 0 that grows with each limit of a type that is loosened. t may be nil.
func roomOf(t *fields.Type) float64 {
	if t == nil {
		return 0
	}
	least, most := t.Lengths()
	lo, hi := t.Range()
	room := roomOf(t.Elem()) + roomOf(t.Key()) + math.Log1p(float64(most-least)) + reach(hi, 1) + reach(lo, -1)
	if room += math.Log1p(cmp.Or(float64(len(t.OneOf())), unlimited)); t.Pattern() == "" {
		room++
	}
	for _, m := range t.Members() {
		room += roomOf(m.Type)
	}
	return room
}

// reach returns a number from 0 that grows as a bound moves in a direction, 1 or -1.
func reach(bound string, direction float64) float64 {
	v, err := strconv.ParseFloat(bound, 64)
	if d, wrong := time.ParseDuration(bound); wrong == nil {
		v, err = d.Seconds(), nil
	}
	if v *= direction; err != nil {
		v = unlimited
	}
	return math.Asinh(unlimited) + math.Asinh(max(-unlimited, min(v, unlimited)))
}
