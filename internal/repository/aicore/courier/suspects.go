package courier

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/otpd/otpd/internal/stored/crashes"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// A method that hangs or crashes its process records nothing, and its message is still due afterwards. So the messages
// that were due when a process ended are suspects. Each runs alone, with a record in its row: see package crashes.
// Other messages cost no extra write.

const (
	// aloneTime limits how long messages run alone after the end of a process, which may have left a large backlog. The
	// oldest come first. If a later one crashes this process, too, it is among the oldest for the next process.
	aloneTime = 5 * time.Second
	// suspicionTime is how long it may take to find the suspects. An old message that appears later is a new one.
	suspicionTime = time.Minute
)

// suspicion says which messages may have ended a process.
type suspicion struct {
	dueBefore int64
	age       time.Duration // for how long the courier has been looking for them
	left      time.Duration // of aloneTime
}

// suspectDueMessages is called when a process that delivered messages may have crashed.
func (c *Courier) suspectDueMessages() {
	c.suspicion = suspicion{dueBefore: c.repo.Now(), left: aloneTime}
}

// runner describes this process in the records of crashes.
func (c *Courier) runner() crashes.Runner {
	uptime := time.Duration(c.repo.Now() - c.since)
	return crashes.Runner{Build: c.cfg.Build, Process: strconv.FormatInt(c.since, 36), Uptime: uptime}
}

// suspects reports whether a message has to run alone.
func (v *visit) suspects(m *messagerow.Row) bool {
	if m.ID == v.acquitted {
		return false
	}
	if !m.Crashes.IsZero() {
		return true
	}

	s := &v.c.suspicion
	sentLater := !m.IsAlarm() && m.ID.UnixMilli() > s.dueBefore/int64(time.Millisecond) // for a time in the past
	return s.left > 0 && s.age < suspicionTime && m.Next.UnixNano() < s.dueBefore && !sentLater
}

// deliverAlone delivers a batch of one suspect. A failure of the batch is returned as such. err says that the method
// has not been called.
func (v *visit) deliverAlone(ctx context.Context, b *batch) (failure, err error) {
	c, m := v.c, &b.page[0]
	began := c.repo.Now()
	defer func() { c.suspicion.left -= time.Duration(c.repo.Now() - began) }()

	m.Crashes = m.Crashes.Begin(c.runner())
	if err := c.write(ctx, m.WriteCrashes()); isRace(err) {
		return nil, errStartAnew
	} else if err != nil {
		return nil, err
	}
	m.Version++

	if failure = b.deliver(ctx); failure != nil {
		v.acquitted = m.ID
		c.acquit(ctx, m)
	}
	return failure, nil
}

// acquit removes the record of a message whose method has returned, although it was not delivered. Another process may
// have taken the record for a crash meanwhile. If the database is away, this process still knows its own record.
func (c *Courier) acquit(ctx context.Context, m *messagerow.Row) {
	row, err := c.load(ctx, m.ID)
	if err != nil {
		return
	}
	stored := messagerow.Read(row)
	if stored.Crashes.IsZero() {
		return
	}

	stored.Crashes = crashes.Record{}
	var write *wire.DBSet
	if stored.ParkedAfterCrashes() {
		write = stored.Retry()
	} else {
		write = stored.WriteCrashes()
	}

	if c.write(ctx, write) == nil && stored.Version == m.Version {
		m.Crashes = crashes.Record{}
		m.Version++
	}
}

// parkAfterCrashes sets a message aside until an operator retries it, or another build starts.
func (v *visit) parkAfterCrashes(ctx context.Context, m *messagerow.Row) error {
	c := v.c
	if err := c.write(ctx, m.ParkAfterCrashes()); isRace(err) {
		return errStartAnew
	} else if err != nil {
		return err
	}

	v.progress = true
	c.Counts.Failures.Add(1)
	c.failures.nextCount = 0
	c.repo.Report(&UndeliveredError{
		Message: m.ID, Name: m.Name(), Target: m.Target, State: messagerow.Failed, Parked: true,
		Cause: errors.New(crashes.Parked),
	})
	return nil
}
