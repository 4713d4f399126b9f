package demo

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/repository"
)

// Watcher is one client at the end: what it asked for, and what it holds.
type Watcher struct {
	Name      string
	Session   do.Channel
	Interests []Zones
	Objects   []repository.ObjectView
}

// Zones is one open interest.
type Zones struct {
	Parent do.ID
	Zones  []do.Zone
}

// Compare holds each watcher's whole view against the truth: every object that lies in its interests or that it owns,
// with every field that it may see, and nothing else. Each difference is one line. It shares no code with interest,
// openings or the agent: it goes over the scan for each watcher.
func Compare(truth []daemon.Object, schema *do.Schema, watchers []Watcher) []string {
	var diffs []string
	for i := range watchers {
		diffs = append(diffs, compareOne(truth, schema, &watchers[i])...)
	}
	return diffs
}

func compareOne(truth []daemon.Object, schema *do.Schema, w *Watcher) []string {
	var diffs []string
	report := func(format string, args ...any) {
		diffs = append(diffs, w.Name+": "+fmt.Sprintf(format, args...))
	}
	held := make(map[string]*repository.ObjectView, len(w.Objects))
	for i := range w.Objects {
		held[w.Objects[i].ID.String()] = &w.Objects[i]
	}
	covered := make(map[string]bool)
	for _, in := range w.Interests {
		for _, z := range in.Zones {
			covered[do.Location{Parent: in.Parent, Zone: z}.String()] = true
		}
	}
	for _, o := range truth {
		visible := o.Location != "none" && covered[o.Location]
		owned := o.Owner == w.Session.String()
		if !visible && !owned {
			continue
		}
		v := held[o.ID]
		if v == nil {
			report("misses %s %s at %s", o.Class, o.ID, o.Location)
			continue
		}
		delete(held, o.ID)
		// A session object is not announced a second time to its owner as one that is seen (rule 103).
		if v.Owned != owned || v.Visible != visible && (v.Visible || !owned) {
			report("%s %s at %s: visible %v owned %v, should be %v %v", o.Class, o.ID, o.Location, v.Visible, v.Owned, visible, owned)
		}
		if v.Location.String() != o.Location {
			report("%s %s is at %s, should be at %s", o.Class, o.ID, v.Location, o.Location)
		}
		if v.Pending {
			report("%s %s has writes that nobody answered", o.Class, o.ID)
		}
		for _, d := range compareFields(schema.Class(o.Class), fields.Map(o.Fields), v.Fields, visible, owned) {
			report("%s %s: %s", o.Class, o.ID, d)
		}
	}
	// What a game calls through is no object: UberDOGs lie in no State.
	for _, b := range schema.UberDOGs() {
		if v := held[b.ID.String()]; v != nil && !v.Visible && !v.Owned {
			delete(held, b.ID.String())
		}
	}
	extra := slices.Sorted(maps.Keys(held))
	for _, id := range extra {
		v := held[id]
		report("holds %s %s at %s (visible %v, owned %v), which it should not", v.Class.Name(), id, v.Location, v.Visible, v.Owned)
	}
	return diffs
}

// compareFields tells what differs between the values that one may see and those that a view has.
func compareFields(class *do.Class, all fields.Map, have []fields.Pair, visible, owned bool) []string {
	if class == nil {
		return []string{"its class is not in the schema"}
	}
	var diffs []string
	got := make(map[fields.Number][]byte, len(have))
	for _, p := range have {
		got[p.Number] = p.Value
	}
	for it := all.Iter(); it.Next(); {
		f := class.Field(it.Number())
		see := visible && f.Keywords.ShownTo(fields.Views) || owned && f.Keywords.ShownTo(fields.Owns)
		value, ok := got[f.Number]
		delete(got, f.Number)
		switch {
		case !see && ok:
			diffs = append(diffs, fmt.Sprintf("has %s, which it may not see", f.Name))
		case see && !ok:
			diffs = append(diffs, fmt.Sprintf("lacks %s %s", f.Name, f.Type.Text(it.Value())))
		case see && !bytes.Equal(canonical(f, value), canonical(f, it.Value())):
			diffs = append(diffs, fmt.Sprintf("%s is %s, should be %s", f.Name, f.Type.Text(value), f.Type.Text(it.Value())))
		}
	}
	for _, p := range have {
		if _, ok := got[p.Number]; ok {
			diffs = append(diffs, fmt.Sprintf("has field %s, which is unset", p.Number))
		}
	}
	return diffs
}

func canonical(f *do.Field, value []byte) []byte { return f.Type.AppendCanonical(nil, value) }

// goods are what avatars have together: what is traded among them stays.
type goods struct{ gold, mugs int64 }

// goodsOf are those of all avatars in the States.
func goodsOf(truth []daemon.Object, schema *do.Schema) (g goods, err error) {
	class := schema.Class("Avatar")
	for _, o := range truth {
		if o.Class != class.Name() {
			continue
		}
		for name, sum := range map[string]*int64{"Gold": &g.gold, "Mugs": &g.mugs} {
			value, ok := fields.Map(o.Fields).Get(class.FieldByName(name).Number)
			n, _, err := fields.ReadInt(value)
			if !ok || err != nil {
				return goods{}, fmt.Errorf("avatar %s: %s: %w", o.ID, name, err)
			}
			*sum += n
		}
	}
	return g, nil
}

// owedTo are the goods that the bots came with, without what they drank.
func owedTo(bots []*tavern.Bot) (g goods) {
	for _, b := range bots {
		gold, came := b.FirstGold()
		mugs, embodied := b.FirstMugs()
		if came && embodied {
			g.gold += gold - b.Spent()
			g.mugs += mugs
		}
	}
	return g
}

// inDoubt is the gold that the bots may have spent without an answer.
func inDoubt(bots []*tavern.Bot) (gold int64) {
	for _, b := range bots {
		gold += b.MaybeSpent()
	}
	return gold
}

// receipts is what the bots of earlier runs were told last about their gold, kept in the data directory apart from the
// database: what a player would remember.
type receipts struct {
	path string
	Gold map[string]int64 `json:"gold"` // by account
}

// loadReceipts reads those of a database, none if there are none. Each database has its own.
func loadReceipts(dir, db string) (*receipts, error) {
	name := "receipts.json"
	if db != "" {
		sum := sha256.Sum256([]byte(db))
		name = "receipts-" + hex.EncodeToString(sum[:4]) + ".json"
	}
	r := &receipts{path: filepath.Join(dir, name), Gold: map[string]int64{}}
	raw, err := os.ReadFile(r.path)
	if errors.Is(err, os.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return nil, fmt.Errorf("receipts: %w", err)
	}
	if err := json.Unmarshal(raw, r); err != nil {
		return nil, fmt.Errorf("receipts %s: %w", r.path, err)
	}
	return r, nil
}

func (r *receipts) known(account string) bool {
	_, ok := r.Gold[account]
	return ok
}

// compare counts the accounts of earlier runs that were found with the gold that they were told of last; one that was not is
// an error.
func (r *receipts) compare(bots []*tavern.Bot) (persisted int, err error) {
	for _, b := range bots {
		want, ok := r.Gold[b.Name()]
		if !ok {
			continue
		}
		switch got, arrived := b.FirstGold(); {
		case !arrived:
		case got != want:
			err = errors.Join(err, fmt.Errorf("%s came back with %d gold; it was told last that it had %d", b.Name(), got, want))
		default:
			persisted++
		}
	}
	return persisted, err
}

// save stores what the bots know now, for the next run.
func (r *receipts) save(bots []*tavern.Bot) error {
	for _, b := range bots {
		if gold, ok := b.Gold(); ok {
			r.Gold[b.Name()] = gold
		}
	}
	raw, err := json.MarshalIndent(r, "", "\t")
	if err != nil {
		return fmt.Errorf("receipts: %w", err)
	}
	if err := os.WriteFile(r.path+".new", raw, 0o600); err != nil {
		return fmt.Errorf("receipts: %w", err)
	}
	return os.Rename(r.path+".new", r.path)
}

// forget is save for bots that will not find what they were told: the database is gone.
func (r *receipts) forget() error {
	if err := os.Remove(r.path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// finding is what one look at the world at rest found.
type finding struct {
	watchers []Watcher
	truth    []daemon.Object
	stats    daemon.Stats
	diffs    []string
	lost     goods
}

// compare looks once.
func (d *demo) compare(ctx context.Context, schema *do.Schema) (f finding, err error) {
	if f.watchers, err = d.views(ctx); err != nil {
		return f, err
	}
	if f.truth, err = d.world.truth(ctx); err != nil {
		return f, err
	}
	if f.stats, err = d.world.stats(ctx); err != nil {
		return f, err
	}
	f.diffs = Compare(f.truth, schema, f.watchers)
	have, err := goodsOf(f.truth, schema)
	owed := owedTo(d.bots)
	f.lost = goods{owed.gold - have.gold, owed.mugs - have.mugs}
	if f.lost.gold > 0 { // drinks whose outcome is unknown may have been paid
		f.lost.gold = max(0, f.lost.gold-inDoubt(d.bots))
	}
	return f, err
}

// sessions are those that the agents have.
func (f *finding) sessions() (n int) {
	for _, a := range f.stats.Agents {
		n += a.Sessions
	}
	return n
}

// The world is at rest when nothing was delivered for quietTime. That may take restTime, and as long as the machine does not let
// this process run.
const (
	quietTime = time.Second
	restTime  = 5 * time.Second
)

// quiet waits until the world is at rest.
func (d *demo) quiet(ctx context.Context) error {
	began, stood := time.Now(), d.stood.sum()
	last, since := d.sum().Deliveries, began
	look := time.Tick(20 * time.Millisecond)
	for {
		select {
		case now := <-look:
			if n := d.sum().Deliveries; n != last {
				last, since = n, now
			}
			if now.Sub(since) >= quietTime {
				return nil
			}
			if now.Sub(began) > restTime+d.stood.sum()-stood {
				return fmt.Errorf("the world does not go quiet within %v after all movement ended: the last delivery was %v ago",
					restTime, now.Sub(since).Round(time.Millisecond))
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// views takes each bot's view, once.
func (d *demo) views(ctx context.Context) ([]Watcher, error) {
	var out []Watcher
	for _, b := range d.bots {
		v, err := b.View(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", b.Name(), err)
		}
		w := Watcher{Name: v.Name, Session: do.Session(v.Session.ID), Objects: v.Objects}
		for _, in := range v.Interests {
			w.Interests = append(w.Interests, Zones(in))
		}
		out = append(out, w)
	}
	return out, nil
}

// standstill measures how long this machine did not let the process run, by a goroutine that wants to run once in
// standstillStep: how much a world does then says nothing about the world.
type standstill struct{ total atomic.Int64 }

const standstillStep = 10 * time.Millisecond

func (s *standstill) watch(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		time.Sleep(standstillStep)
		if late := time.Since(began) - standstillStep; late > standstillStep {
			s.total.Add(int64(late))
		}
	}
}

func (s *standstill) sum() time.Duration { return time.Duration(s.total.Load()) }

// rest brings all bots to rest.
func (d *demo) rest(ctx context.Context) error {
	for _, b := range d.bots {
		b.Stop()
	}
	var first error
	restless := 0
	for _, b := range d.bots {
		if err := b.Rest(ctx); err != nil {
			first = cmp.Or(first, err)
			restless++
		}
	}
	if restless > 0 {
		return fmt.Errorf("%d of %d bots do not come to rest: %w", restless, len(d.bots), first)
	}
	return d.quiet(ctx)
}
