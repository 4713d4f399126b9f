package sanctions

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
)

// Keeper is a backend of the database that runs requests, each in one transaction.
type Keeper interface {
	Sanctions(ctx context.Context, r Request) (Answer, error)
}

// Op says what a request does. Each can be repeated.
type Op string

// The operations.
const (
	Remember Op = "remember" // notes Logins as former ones of Account, and keeps Terms, if any, as its ban
	Owners   Op = "owners"   // returns the accounts that once had one of Logins, with their kept bans
	Unban    Op = "unban"    // removes the kept ban of Account
	Free     Op = "free"     // forgets Logins, and all former logins of Account, and returns whose they were
	Erase    Op = "erase"    // removes all about Account, except for a kept ban that lasts, with its logins
	Bans     Op = "bans"     // returns a page of the kept bans that last, after that of Account
	Sweep    Op = "sweep"    // removes the kept bans of such a page that have ended, with their logins
	Mute     Op = "mute"     // mutes Account unless it has a longer mute, or lifts the mute if Terms is nil
	SetMute  Op = "set mute" // replaces the mute of Account by Terms, which may be nil
	Mutes    Op = "mutes"    // returns the mutes of Accounts that last
)

// Request is an operation with its arguments. It crosses the bus as JSON, so members can only be added.
type Request struct {
	Op       Op        `json:"op"`
	Now      time.Time `json:"now"`
	Account  do.ID     `json:"account,omitzero"`
	Accounts []do.ID   `json:"accounts,omitempty"`
	Logins   []string  `json:"logins,omitempty"` // results of accountrow.SubjectKey
	Terms    *Terms    `json:"terms,omitempty"`
	Limit    int       `json:"limit,omitempty"` // of a page
}

// Answer is the result of a request.
type Answer struct {
	Entries []Entry `json:"entries,omitempty"`
	Next    do.ID   `json:"next,omitzero"`    // the Account for the next page; zero after the last
	Muted   *Entry  `json:"muted,omitempty"`  // the mute that has changed
	Longer  *Terms  `json:"longer,omitempty"` // the mute that has stayed instead
}

// Entry is an account with its ban or mute, if it has one.
type Entry struct {
	Account do.ID  `json:"account"`
	Terms   *Terms `json:"terms,omitempty"`
}

// Terms say why there is a sanction, and for how long.
type Terms struct {
	Until  time.Time `json:"until,omitzero"` // zero: forever
	Reason string    `json:"reason"`
}

// Lasts reports whether the sanction is in force at a time.
func (t Terms) Lasts(now time.Time) bool { return t.Until.IsZero() || now.Before(t.Until) }

// Outlasts reports whether the sanction ends later than another one.
func (t Terms) Outlasts(other Terms) bool { return !other.Until.IsZero() && t.Lasts(other.Until) }

// MuteText returns what a muted player is told.
func (t Terms) MuteText() string {
	if t.Until.IsZero() {
		return "you are muted: " + t.Reason
	}
	return "you are muted until " + t.Until.UTC().Format("2006-01-02 15:04:05 MST") + ": " + t.Reason
}

// UnmuteText is what a player is told when a mute is lifted.
const UnmuteText = "you are no longer muted"

// End returns when a sanction ends that begins now, in whole seconds. For the term 0 that is never.
func End(now time.Time, term time.Duration) time.Time {
	if term == 0 {
		return time.Time{}
	}
	return now.Add(term).Add(time.Second - 1).Truncate(time.Second).UTC()
}
