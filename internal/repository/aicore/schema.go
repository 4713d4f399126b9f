package aicore

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// schemaSync keeps an AI's schema that of the cluster. When the AI joins, it offers the game's schema, and asks for a newer one
// when it meets an unknown class.
type schemaSync struct {
	a         *AI
	context   uint32            // of the newest schemaRequest
	version   uint32            // of the schema record
	joined    bool              // the AI has the present schema of the cluster
	asksFirst bool              // the next offer follows a look at the cluster's schema
	outdated  bool              // an object has a class that is not known
	timer     *repository.Timer // repeats the offer
	longer    *do.Schema        // the game's schema with the longer types of the cluster's; nil: there are none, or that is not known yet
	refusal   error             // of the game's own schema
	claims    bool              // the offer is repeated by a process that has just got its role

	newest        *do.Schema // of the cluster. ClusterSchema follows only when this process needs a new class
	newestVersion uint32
	told          []string // the differences from newest
}

// offer sends the game's schema to the cluster, and repeats it each second until there is an answer, since the database may
// be starting. An AI that joins again first asks for the present schema: it may have new classes, and only a process that
// was started later may change them.
func (y *schemaSync) offer() {
	if y.joined && !y.claims || y.a.failure != nil {
		return
	}
	y.newRequest()
	var m wire.Body = &wire.SchemaGet{Context: y.context}
	if !y.asksFirst && !y.a.ac.Guest && y.a.Config.Registry != nil {
		text := y.known().Text()
		if y.a.role.wanted() && !y.a.role.taken {
			text = append([]byte(wire.StandbyOffer), text...)
		}
		m = &wire.SchemaSet{Context: y.context, Text: text}
	}
	y.a.send(do.Control(do.RoleDatabase), m)
	y.a.Timers.Stop(y.timer)
	y.timer = y.a.Timers.After(time.Second, y.offer)
}

// known returns the game's schema in the shape of the cluster's.
func (y *schemaSync) known() *do.Schema { return cmp.Or(y.longer, y.a.Config.Registry.Schema()) }

// retires reports whether the class with a number has a retired field in the cluster.
func (y *schemaSync) retires(class uint32) bool {
	if y.newest == nil {
		return false
	}
	c := y.newest.ByNumber(class)
	return c != nil && slices.ContainsFunc(c.Stored(), (*do.Field).Retired)
}

// claim is called when this process gets its role. From now on its schema says which fields are in use.
func (y *schemaSync) claim() {
	if y.newest == nil || y.a.ac.Guest {
		return
	}
	if both, err := do.Merge(y.newest, y.known()); err == nil && both != y.newest {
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
	if y.a.Config.Registry == nil {
		return
	}
	y.newest, y.newestVersion = cluster, version
	y.a.Limits.Compare(y.a.Config.Registry.Schema(), y.known(), cluster)
	y.tell()
}

// tell passes on the differences that are new. Which fields are in use is not settled before the process has its role.
func (y *schemaSync) tell() {
	if y.a.ac.Differs == nil {
		return
	}
	runs := !y.claims && (y.a.role.taken || !y.a.role.wanted())
	all := differences(y.a.Config.Registry.Schema(), y.known(), y.newest, runs)
	for _, text := range all {
		if !slices.Contains(y.told, text) {
			y.a.ac.Differs(text)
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
			y.a.Report(err)
			y.tell()
		}
		return
	}
	if code != wire.CodeSchema || y.refusal != nil || y.longer != nil {
		y.a.fail(err)
		return
	}
	y.refusal, y.asksFirst = err, true
	y.offer()
}

// fit compares the cluster's schema with the game's. adds reports whether the game's has something that the cluster's lacks.
func (y *schemaSync) fit(cluster *do.Schema) (adds bool, err error) {
	own := y.a.Config.Registry.Schema()
	if y.longer = do.Grow(own, cluster); y.longer == own {
		y.longer = nil
	}
	known := cmp.Or(y.longer, own)
	if held := y.a.ClusterSchema; held != nil && do.Grow(held, cluster) != held {
		known = held // this process has values of the shorter types, and has to start again
	}
	fit, why := do.Compare(cluster, known)
	if own.Step() > cluster.Step() { // also when it joins again, after the database was restored from a backup
		fit, why = do.Incompatible, fmt.Sprintf("step %d has not run yet. Stop the daemon and run the game's own program, as in: mygame migrate up --replace", cluster.Step()+1)
	}
	switch {
	case y.refusal != nil && !y.joined && (fit == do.Incompatible || y.longer == nil):
		return false, y.refusal
	case fit == do.Incompatible:
		return false, fmt.Errorf("repository: schema of the cluster: %w", &wire.Error{Code: wire.CodeSchema, Text: why})
	}
	both, err := do.Merge(cluster, known)
	if err != nil && y.refusal != nil {
		return false, y.refusal
	}
	return err == nil && both != cluster, nil
}

// schemaRequest is a request for the cluster's schema, or an offer of the game's.
type schemaRequest struct{}

// newRequest replaces the open request.
func (y *schemaSync) newRequest() (context uint32) {
	y.a.Requests.Remove(y.context)
	y.context = y.a.Requests.Add(schemaRequest{})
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
	if !y.outdated || y.a.failure != nil {
		return
	}
	if y.joined {
		y.a.send(do.Control(do.RoleDatabase), &wire.SchemaGet{Context: y.newRequest()})
	}
	y.a.Timers.After(time.Second, y.ask)
}

// receive takes in the cluster's schema, if that contains the game's.
func (y *schemaSync) receive(b *wire.SchemaRecord) {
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
	} else if y.a.Config.Registry != nil {
		adds, err = y.fit(s)
	}
	switch {
	case err != nil:
		y.a.fail(err)
		return
	case adds && y.asksFirst && !y.joined && !y.a.ac.Guest:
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
	y.a.ClusterSchema, y.version, y.a.partitions, y.a.ready, y.joined = s, b.Version, b.Partitions, true, true
	if grown {
		y.outdated = false
		// Objects of new classes were ignored so far. The present objects keep their classes, since this process was built
		// without the new fields.
		y.a.reloads.askHeld()
		y.a.view.reopen()
	}
	y.a.settled()
	early := y.a.earlyMessages
	y.a.earlyMessages = nil
	for _, m := range early {
		y.a.dispatch(m)
		y.a.Scheduler.Drain()
	}
}
