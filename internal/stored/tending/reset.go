package tending

import (
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// Mode says what is removed from a zone.
type Mode uint8

// The modes.
const (
	Reset Mode = iota // its mark, and the things that belong to no account
	Prune             // its mark and its things, if the zone is unchanged
	Clear             // all its things, as by DeleteZones
)

// Reason says why a zone was spared.
type Reason string

// The reasons.
const (
	Held    Reason = "held"
	Changed Reason = "changed"
	Awaited Reason = "messages" // one of its things has a message
	Busy    Reason = "busy"     // it was used during each attempt
	Large   Reason = "large"    // it has more than MaxPruned things
)

// Outcome says what was done to a zone.
type Outcome struct {
	Zone    do.Zone
	Spared  Reason // empty if it was reset
	Removed int    // things. A zone that takes several transactions can be spared after the first
	Kept    int    // things that stay in a zone that was reset, because of an account
	Empty   bool   // it had neither a mark nor things
}

const (
	// MaxPruned is the most things in a zone that is pruned. That has to be one transaction: half a zone would count as
	// changed, and never get its other half back.
	MaxPruned = 10_000

	attempts    = 4
	retryPause  = 20 * time.Millisecond
	closingTime = 2 * time.Second // how long zones get to go to sleep, in each attempt
)

// Tend resets, prunes or clears some zones, and returns their outcomes in ascending order. With dryRun it changes
// nothing. After an error, it has only the outcomes that are known.
func (m *Map) Tend(zones []do.Zone, mode Mode, dryRun bool) (outcomes []Outcome, err error) {
	for page := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(zones))), PageZones) {
		j := job{m: m, mode: mode, dryRun: dryRun, removed: map[do.Zone]int{}, decided: map[do.Zone]Outcome{}}
		err = j.run(page)

		for _, zone := range page {
			if outcome, ok := j.decided[zone]; ok {
				outcomes = append(outcomes, outcome)
			}
		}
		if err != nil {
			break
		}
	}
	return outcomes, err
}

// job tends one page of zones.
type job struct {
	m       *Map
	mode    Mode
	dryRun  bool
	removed map[do.Zone]int // things
	decided map[do.Zone]Outcome
}

// removal is the rows of one zone that a transaction removes.
type removal struct {
	zone *contents
	rows []*row
	last bool // the zone is done with it
	kept int
}

func (j *job) run(zones []do.Zone) error {
	for range attempts {
		if err := j.attempt(zones); err != nil {
			return err
		}

		zones = slices.DeleteFunc(slices.Clone(zones), func(zone do.Zone) bool {
			_, decided := j.decided[zone]
			return decided
		})
		if len(zones) == 0 {
			return nil
		}

		j.m.CaughtUp = false // an object may have walked away from where its row says it is
		if err := j.m.Sleep(retryPause); err != nil {
			return err
		}
	}

	for _, zone := range zones {
		j.spare(zone, Busy)
	}
	return nil
}

func (j *job) spare(zone do.Zone, why Reason) {
	j.decided[zone] = Outcome{Zone: zone, Spared: why, Removed: j.removed[zone]}
}

// attempt reads some zones, and tends those that sleep. It sends the others to sleep for the next attempt.
func (j *job) attempt(zones []do.Zone) error {
	all, err := j.m.read(zones, !j.dryRun, j.needsNoRows)
	if err != nil {
		return err
	}
	if j.mode == Prune {
		if err := j.m.noteMessages(all); err != nil {
			return err
		}
	}

	var removals []removal
	var awake []do.Zone
	for _, c := range all {
		switch {
		case j.mode == Prune && c.changed():
			j.spare(c.at.Zone, Changed)
		case c.awaited:
			j.spare(c.at.Zone, Awaited)
		case j.mode == Prune && len(c.rows) > MaxPruned:
			j.spare(c.at.Zone, Large)
		case j.dryRun && c.status.Held, c.pinned && c.status.Phase != wire.ZoneTooLarge:
			j.spare(c.at.Zone, Held)
		case j.dryRun:
			j.done(j.plan(c))
		case c.status.Ticket == 0:
			awake = append(awake, c.at.Zone)
		default:
			removals = append(removals, j.plan(c))
		}
	}

	if err := j.removeAll(removals); err != nil {
		return err
	}
	return j.putToSleep(awake)
}

// needsNoRows reports whether an attempt can do without the rows of a zone, because that is awake. A pruning reads
// them, so that it puts no changed zone to sleep.
func (j *job) needsNoRows(status wire.SurveyedZone) bool {
	if j.mode == Prune {
		return false
	}
	return status.Held || (!j.dryRun && status.Ticket == 0)
}

// plan returns all that is to be removed from a zone. Children come before their parents, and the mark comes last. So
// a removal that ends halfway leaves no row without a parent, and nothing is generated on top of what is left.
func (j *job) plan(c *contents) removal {
	rows := slices.Clone(c.rows)
	slices.Reverse(rows)
	if j.mode != Clear {
		rows = append(slices.DeleteFunc(rows, (*row).isOwned), c.marks...)
	}
	return removal{zone: c, rows: rows, last: true, kept: countThings(c.rows) - countThings(rows)}
}

// removeAll does some removals. Small ones share a transaction.
func (j *job) removeAll(removals []removal) error {
	for len(removals) > 0 {
		n, rows := 0, 0
		for n < len(removals) && rows+len(removals[n].rows) <= wire.ChunkRows {
			rows += len(removals[n].rows)
			n++
		}
		group := removals[:max(1, n)]
		removals = removals[len(group):]

		if len(group) > 1 {
			committed, err := j.commit(group...)
			if err != nil {
				return err
			}
			if committed {
				continue
			}
		}
		for _, r := range group {
			if err := j.removeAlone(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeAlone does one removal, in several transactions if it is large and no pruning.
func (j *job) removeAlone(r removal) error {
	for j.mode != Prune && len(r.rows) > wire.ChunkRows+len(r.zone.marks) {
		committed, err := j.commit(removal{zone: r.zone, rows: r.rows[:wire.ChunkRows]})
		if err != nil || !committed {
			return err
		}
		r.rows = r.rows[wire.ChunkRows:]
	}

	_, err := j.commit(r)
	return err
}

// commit does some removals in one transaction. It reports false if one of the zones has been used since it was read.
func (j *job) commit(removals ...removal) (bool, error) {
	var ops []wire.Op
	var rows []wire.DBWrite
	for _, r := range removals {
		at := r.zone.at
		ops = append(ops, wire.Op{
			Kind: wire.OpReset, DO: wire.MarkID(at.Parent, at.String()), Location: at,
			Had: r.zone.status.Ticket, Final: r.last,
		})
		for _, x := range r.rows {
			write := wire.DBWrite{Kind: wire.DBWriteDelete, DO: x.id, Class: x.class.Number(), Row: x.version}
			rows = append(rows, write)
		}
	}

	schema, err := j.m.Schema()
	if err != nil {
		return false, err
	}
	var by []wire.Cause
	if j.mode == Prune && persist.HasLedger(schema) {
		by = []wire.Cause{{Handler: ledger.Pruning}}
	}

	_, err = j.m.Ask(do.ObjectChannel(ops[0].DO), func(context uint32) wire.Body {
		return &wire.Bundle{Context: context, DO: ops[0].DO, Ops: ops, Rows: rows, By: by}
	})
	if errors.Is(err, wire.CodeConflict) || errors.Is(err, wire.CodeActive) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	for _, r := range removals {
		j.done(r)
	}
	return true, nil
}

func (j *job) done(r removal) {
	zone := r.zone.at.Zone
	j.removed[zone] += countThings(r.rows)
	if r.last {
		empty := len(r.zone.marks)+len(r.zone.rows)+j.removed[zone] == 0
		j.decided[zone] = Outcome{Zone: zone, Removed: j.removed[zone], Kept: r.kept, Empty: empty}
	}
}

// putToSleep spares those of some zones that are held, and waits a while for the others to go to sleep.
func (j *job) putToSleep(zones []do.Zone) error {
	for waited := time.Duration(0); len(zones) > 0 && waited < closingTime; waited += retryPause {
		if waited > 0 {
			if err := j.m.Sleep(retryPause); err != nil {
				return err
			}
		}
		statuses, err := j.m.survey(wire.SurveyZones{Zones: zones, Close: waited == 0})
		if err != nil {
			return err
		}

		var closing []do.Zone
		for i, status := range statuses {
			switch {
			case status.Held:
				j.spare(zones[i], Held)
			case status.Phase != wire.ZoneAsleep && status.Phase != wire.ZoneTooLarge:
				closing = append(closing, zones[i])
			}
		}
		zones = closing
	}
	return nil
}
