// Package crashes counts how often a durable message or a job has hung or crashed its process.
//
// A process that crashes cannot say why. So before it runs a suspect, it records the attempt in the suspect's row, and
// it removes the record when the game's code has returned. A record that another process finds is a crash.
//
// The record is the end of the row's error text. A column would need a migration of every game's database.
package crashes

import (
	"slices"
	"strings"
	"time"
)

// Parked is the error of a message or job that is not tried any more.
const Parked = "parked: it has twice hung or crashed its process while it ran alone"

const (
	// limit is after how many crashes a message or job is parked.
	limit = 2
	// maxBuilds keeps a record shorter than the error columns.
	maxBuilds = 16

	// earlyTime is the uptime below which an attempt is early. The next attempt waits for twice that.
	earlyTime = time.Second

	opening   = " [ran alone in builds "
	separator = "; process "
	earlyWord = ", early"
	closing   = "]"
)

// Record lists the attempts that have run alone, and have not returned.
type Record struct {
	builds  string // one word for each attempt, oldest first
	process string // that has begun the last attempt; empty if that attempt is known to have crashed
	early   bool   // that process had only just started
}

// Runner is a process that runs messages or jobs. Build and Process are single words.
type Runner struct {
	Build   string // the same in all processes of a build
	Process string // unique
	Uptime  time.Duration
}

// Split separates the content of an error column into the error and the record.
func Split(column string) (text string, r Record) {
	text, rest, found := strings.Cut(column, opening)
	if !found || !strings.HasSuffix(rest, closing) {
		return column, Record{}
	}

	rest, r.early = strings.CutSuffix(strings.TrimSuffix(rest, closing), earlyWord)
	r.builds, r.process, _ = strings.Cut(rest, separator)
	return text, r
}

// Join is the reverse of Split. It shortens the text so that the result has at most size bytes.
func Join(text string, r Record, size int) string {
	var end string
	switch {
	case r.IsZero():
	case r.process == "":
		end = opening + r.builds + closing
	case r.early:
		end = opening + r.builds + separator + r.process + earlyWord + closing
	default:
		end = opening + r.builds + separator + r.process + closing
	}

	text = strings.ReplaceAll(text, opening, " ") // an error may quote what a player has written
	return strings.ToValidUTF8(text[:min(len(text), max(0, size-len(end)))], "") + end
}

// IsZero reports whether the record has no attempt.
func (r Record) IsZero() bool { return r.builds == "" }

// Parks reports whether a runner must not make another attempt. A build that has not crashed yet gets one attempt.
func (r Record) Parks(by Runner) bool {
	builds := strings.Fields(r.Withdraw(by).builds)
	return len(builds) >= limit && slices.Contains(builds, by.Build)
}

// Delay returns how long a runner has to wait before its attempt. A game's code crashes whenever it runs. But if each
// process is killed at the same time after its start, the kill would hit each attempt that is made at that time.
func (r Record) Delay(by Runner) time.Duration {
	if !r.Withdraw(by).early {
		return 0
	}
	return max(0, 2*earlyTime-by.Uptime)
}

// Begin returns the record with a further attempt.
func (r Record) Begin(by Runner) Record {
	builds := append(strings.Fields(r.Withdraw(by).builds), by.Build)
	builds = builds[max(0, len(builds)-maxBuilds):]
	return Record{builds: strings.Join(builds, " "), process: by.Process, early: by.Uptime < earlyTime}
}

// Withdraw returns the record without the runner's own attempt, which has not crashed, since the runner is alive.
func (r Record) Withdraw(by Runner) Record {
	if r.IsZero() || r.process != by.Process {
		return r
	}

	builds := strings.Fields(r.builds)
	return Record{builds: strings.Join(builds[:max(0, len(builds)-1)], " ")}
}
