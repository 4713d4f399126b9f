package aicore

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// schemaSync keeps an AI's schema that of the cluster. When the AI joins, it offers the game's schema, and asks for a newer one
// when it meets an unknown class.
type schemaSync struct {
	s         *State
	context   uint32      // of the newest schemaRequest
	version   uint32      // of the schema record
	joined    bool        // the AI has the present schema of the cluster
	asksFirst bool        // the next offer follows a look at the cluster's schema
	outdated  bool        // an object has a class that is not known
	timer     *loop.Timer // repeats the offer
	// the game's schema with the longer types of the cluster's; nil: there are none, or that is not known yet
	longer  *do.Schema
	refusal error // of the game's own schema
	claims  bool  // the offer is repeated by a process that has just got its role

	newest        *do.Schema // of the cluster. ClusterSchema follows only when this process needs a new class
	newestVersion uint32
	told          []string // the differences from newest
}

// offer sends the game's schema to the cluster, and repeats it until there is an answer, since the database may
// be starting. An AI that joins again first asks for the present schema: it may have new classes, and only a process that
// was started later may change them.
func (y *schemaSync) offer() { y.offerAndWait(offerPauses.First) }

// offerPauses lie between offers that get no answer. The database role may be busy with those of other processes.
var offerPauses = backoff.Doubling{First: time.Second, Max: 8 * time.Second}

func (y *schemaSync) offerAndWait(pause time.Duration) {
	if y.joined && !y.claims || y.s.failure != nil {
		return
	}
	y.newRequest()
	var m wire.Body = &wire.SchemaGet{Context: y.context}
	if !y.asksFirst && !y.s.ac.Guest && y.s.Config.Registry != nil {
		text := y.known().Text()
		if y.s.role.wanted() && !y.s.role.taken {
			text = append([]byte(wire.StandbyOffer), text...)
		}
		m = &wire.SchemaSet{Context: y.context, Text: text}
	}
	y.s.send(do.Control(do.RoleDatabase), m)
	y.repeatAfter(pause)
}

// repeatAfter sets the time of the next offer, which is made only if it is still needed.
func (y *schemaSync) repeatAfter(pause time.Duration) {
	y.s.Timers.Stop(y.timer)
	y.timer = y.s.Timers.After(pause, func() { y.offerAndWait(offerPauses.Next(pause)) })
}

// known returns the game's schema in the shape of the cluster's.
func (y *schemaSync) known() *do.Schema { return cmp.Or(y.longer, y.s.Config.Registry.Schema()) }

// retires reports whether the class with a number has a retired field in the cluster.
func (y *schemaSync) retires(class uint32) bool {
	if y.newest == nil {
		return false
	}
	c := y.newest.ByNumber(class)
	return c != nil && slices.ContainsFunc(c.Stored(), evolve.Retired)
}

// claim is called when this process gets its role. From now on its schema says which fields are in use.
func (y *schemaSync) claim() {
	if y.newest == nil || y.s.ac.Guest {
		return
	}
	if both, err := evolve.Merge(y.newest, y.known()); err == nil && both != y.newest {
		y.claims, y.asksFirst = true, false
		y.offer()
		return
	}
	y.tell()
}

// changed takes in a schema that the cluster has announced.
func (y *schemaSync) changed(b *wire.SchemaRecord) {
	if b.Version <= y.newestVersion || !y.joined {
		return
	}
	if s, err := do.ParseSchema(bytes.Clone(b.Text)); err == nil {
		y.compare(s, b.Version)
	}
}

// compare makes the game's limits count where they are tighter than those of a schema of the cluster, and tells the differences.
func (y *schemaSync) compare(cluster *do.Schema, version uint32) {
	if y.s.Config.Registry == nil {
		return
	}
	y.newest, y.newestVersion = cluster, version
	y.s.Limits.Compare(y.s.Config.Registry.Schema(), y.known(), cluster)
	y.tell()
}

// tell passes on the differences that are new. Which fields are in use is not settled before the process has its role.
func (y *schemaSync) tell() {
	if y.s.ac.Differs == nil {
		return
	}
	runs := !y.claims && (y.s.role.taken || !y.s.role.wanted())
	all := differences(y.s.Config.Registry.Schema(), y.known(), y.newest, runs)
	for _, text := range all {
		if !slices.Contains(y.told, text) {
			y.s.ac.Differs(text)
		}
	}
	y.told = all
}

// refused handles the refusal of an offer. The cluster may only have longer types than the game, whose rest this process keeps. So it
// looks at the cluster's schema before it gives up.
func (y *schemaSync) refused(code wire.Code, err error) {
	if y.joined {
		if y.claims {
			y.claims = false
			y.s.Report(err)
			y.tell()
		}
		return
	}
	if code != wire.CodeSchema || y.refusal != nil || y.longer != nil {
		y.s.fail(err)
		return
	}
	y.refusal, y.asksFirst = err, true
	y.offer()
}

// unreadable handles that the daemon could not parse an offer. If it has stopped at the guard, it does not know a
// keyword of the game, and must not serve it.
func (y *schemaSync) unreadable(why string) {
	_, rest, guarded := strings.Cut(why, decl.GuardNotice)
	if !guarded {
		return
	}

	keywords := strings.TrimSpace(rest[:strings.IndexAny(rest+";", ";.")])
	text := "the daemon is older than this game, which " + decl.GuardNotice + " " + keywords + ". Update otpd first"
	y.s.fail(fmt.Errorf("repository: offer schema: %w", &wire.Error{Code: wire.CodeSchema, Text: text}))
}

// fit compares the cluster's schema with the game's. adds reports whether the game's has something that the cluster's lacks.
func (y *schemaSync) fit(cluster *do.Schema) (adds bool, err error) {
	own := y.s.Config.Registry.Schema()
	if y.longer = evolve.Grow(own, cluster); y.longer == own {
		y.longer = nil
	}
	known := cmp.Or(y.longer, own)
	if held := y.s.ClusterSchema; held != nil && evolve.Grow(held, cluster) != held {
		known = held // this process has values of the shorter types, and has to start again
	}
	fit, why := evolve.Compare(cluster, known)
	if own.Step() > cluster.Step() { // also when it joins again, after the database was restored from a backup
		fit, why = evolve.Incompatible, fmt.Sprintf("step %d has not run yet. "+
			"Stop the daemon and run the game's own program, as in: mygame migrate up --replace",
			cluster.Step()+1)
	}
	switch {
	case y.refusal != nil && !y.joined && (fit == evolve.Incompatible || y.longer == nil):
		return false, y.refusal
	case fit == evolve.Incompatible:
		return false, fmt.Errorf("repository: schema of the cluster: %w", &wire.Error{Code: wire.CodeSchema, Text: why})
	}
	both, err := evolve.Merge(cluster, known)
	if err != nil && y.refusal != nil {
		return false, y.refusal
	}
	return err == nil && both != cluster, nil
}

// schemaRequest is a request for the cluster's schema, or an offer of the game's.
type schemaRequest struct{}

// newRequest replaces the open request.
func (y *schemaSync) newRequest() (context uint32) {
	y.s.Requests.Remove(y.context)
	y.context = y.s.Requests.Add(schemaRequest{})
	return y.context
}

// requestNewer is called for an object of an unknown class: the schema must have grown. It asks each second until there is a
// newer one.
func (y *schemaSync) requestNewer() {
	if y.outdated {
		return
	}
	y.outdated = true
	y.ask()
}

func (y *schemaSync) ask() {
	if !y.outdated || y.s.failure != nil {
		return
	}
	if y.joined {
		y.s.send(do.Control(do.RoleDatabase), &wire.SchemaGet{Context: y.newRequest()})
	}
	y.s.Timers.After(time.Second, y.ask)
}

// receive takes in the cluster's schema, if that contains the game's.
func (y *schemaSync) receive(b *wire.SchemaRecord) {
	if b.Version == 0 { // a guest waits for the game
		y.repeatAfter(offerPauses.First)
	}
	if b.Version == 0 && y.asksFirst && !y.joined {
		y.asksFirst = false
		y.offer()
	}
	if y.claims && y.joined && b.Context == y.context { // the classes that this process uses are the same
		y.claims = false
		y.changed(b)
		y.tell()
		return
	}
	if b.Version == 0 || y.joined && b.Version <= y.version {
		return
	}
	s, err := do.ParseSchema(bytes.Clone(b.Text))
	adds := false
	if err != nil {
		err = fmt.Errorf("repository: schema of the cluster: %w", err)
	} else if y.s.Config.Registry != nil {
		adds, err = y.fit(s)
	}
	switch {
	case err != nil:
		y.s.fail(err)
		return
	case adds && y.asksFirst && !y.joined && !y.s.ac.Guest:
		y.asksFirst = false
		y.offer()
		return
	}
	if !y.joined || b.Version > y.newestVersion {
		y.claims = y.claims && y.joined
		y.compare(s, b.Version)
	}
	y.refusal = nil
	grown := y.joined || y.outdated
	y.s.ClusterSchema, y.version, y.s.partitions, y.s.ready, y.joined = s, b.Version, b.Partitions, true, true
	if grown {
		y.outdated = false
		// Objects of new classes were ignored so far. The present objects keep their classes, since this process was built
		// without the new fields.
		y.s.reloads.askHeld()
		y.s.view.reopen()
	}
	y.s.settled()
	early := y.s.earlyMessages
	y.s.earlyMessages = nil
	for _, m := range early {
		y.s.dispatch(m)
		y.s.Scheduler.Drain()
	}
}

// differences returns a sentence for each way in which the cluster treats a field otherwise than the game declares. What only one side has
// is harmless, and left out. grown is own with the cluster's longer types. runs is false for a process that waits for its role.
func differences(own, grown, cluster *do.Schema, runs bool) (all []string) {
	for _, c := range grown.Classes() {
		theirs := cluster.Class(c.Name())
		for i := 0; theirs != nil && i < min(len(evolve.Own(c)), len(evolve.Own(theirs))); i++ {
			f, g, declared := &evolve.Own(c)[i], &evolve.Own(theirs)[i], &evolve.Own(own.Class(c.Name()))[i]
			say := func(format string, args ...any) {
				all = append(all, c.Name()+"."+max(f.Name, g.Name)+": "+fmt.Sprintf(format, args...))
			}
			switch {
			case f.Gone && g.Retired && g.Kind == do.FieldState:
				say("it is gone here; the cluster keeps its values for a rollback, and clients can neither see nor set it")
			case f.Gone && !g.Gone && !g.Retired && g.Kind != do.FieldMolecular && runs:
				say("it is gone here, but another process uses it, so clients can still see and set it")
			case f.Gone:
			case g.Gone:
				say("it is gone in the cluster, where another field has taken its name or its keyword; it cannot be sent or saved")
			default:
				if g.Retired && runs {
					say("another process has replaced it by do.Gone; its values are kept, but clients can neither see nor set it until this one is restarted")
				}
				if !declared.Type.Equal(f.Type) || !declared.Reply.Equal(f.Reply) {
					say("the cluster's type has more members or elements; this process preserves them")
				}
				if g.Timeout > f.Timeout {
					say("the cluster has the longer timeout=%v, which applies", g.Timeout)
				}
			}
		}
	}
	if own.Step() < cluster.Step() {
		all = append(all, fmt.Sprintf("the data was converted up to step %d, and this program knows only %d; steps are not undone, and do not run again for what it stores",
			cluster.Step(), own.Step()))
	}
	for _, d := range evolve.Differences(cluster, grown) {
		if d.Tighter() {
			all = append(all, wording.Replace(d.Text))
		}
	}
	return all
}

// wording makes a text about two schemas one about the cluster and this program.
var wording = strings.NewReplacer(" in the old schema", " in the cluster", " in the new:", " here:", "the new release's AI", "this process")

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

// modified ends the name of a build with uncommitted changes.
const modified = " modified"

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
		name += modified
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
		for _, f := range evolve.Own(c) {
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
