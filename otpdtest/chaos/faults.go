package chaos

import (
	"time"

	"github.com/otpd/otpd/otpdtest"
)

// fault is a kind of thing that goes wrong.
type fault int

const (
	logout fault = iota
	reconnect
	emptyWorld
	slowPlayer
	slowGame
	slowDatabase
	stallDatabase
	update
	killGame
	killDaemon
	maintenance
	powerCut
	leapToMidnight
	leapToMessage
	leapDays
	deleteAccount
	faultCount
)

var (
	// Even a healthy link takes time. Otherwise no step could meet a transaction under way, and an endless chain of
	// messages would stop the clock.
	healthyLink = otpdtest.Link{RoundTrip: 4 * time.Millisecond}

	slowPlayerLink = otpdtest.Link{RoundTrip: 400 * time.Millisecond, Jitter: 100 * time.Millisecond, Loss: 0.1}
	slowServerLink = otpdtest.Link{RoundTrip: 100 * time.Millisecond, Jitter: 20 * time.Millisecond}
	stalledLink    = otpdtest.Link{RoundTrip: 100 * time.Millisecond, Loss: 1}
)

// inject causes a fault. If that lasts while players act, it also schedules its end.
func (w *world) inject(e *event) {
	user, role := w.users[e.player], w.roles[e.role]
	w.judge.expectFaults(true)

	switch e.fault {
	case logout:
		w.note("%s logs out", user.name)
		user.logOut()

	case reconnect:
		w.note("%s logs out, and in again at once", user.name)
		user.logOut()
		user.beginLogin()

	case emptyWorld:
		w.note("all players log out for %s", e.length)
		w.logOutAll()
		w.pass(e.length)

	case slowPlayer:
		w.note("the link of %s is slow for %s", user.name, e.length)
		w.slowDown(user.name, slowPlayerLink, e.length)

	case slowGame:
		w.note("the link of the game %q is slow for %s", role.name, e.length)
		w.slowDown(role.newest().name, slowServerLink, e.length)

	case slowDatabase:
		w.note("the database is slow for %s", e.length)
		w.impairDatabase(&w.databaseSlow, e.length)

	case stallDatabase:
		w.note("the database stalls for %s", e.length)
		w.impairDatabase(&w.databaseStalled, e.length)

	case update:
		w.note("the game %q is updated", role.name)
		role.update()

	case killGame:
		w.note("the game %q is killed, and starts after %s", role.name, e.length)
		role.kill()
		w.after(e.length, role.ensureRunning)

	case killDaemon:
		w.note("the daemon is killed, and starts again")
		w.RestartDaemon()

	case maintenance:
		w.note("everything is shut down for %s", formatDuration(e.length))
		w.shutDownFor(e.length)

	case powerCut:
		w.note("everything is killed, and starts after %s", formatDuration(e.length))
		for _, r := range w.roles {
			r.kill()
		}
		w.control.CrashFor(e.length)
		w.startRoles()

	case leapToMidnight, leapToMessage, leapDays:
		w.travel(e)

	case deleteAccount:
		w.beginDeletion(user)
	}
}

// endFaults makes all repairs ahead of their time.
func (w *world) endFaults() {
	for len(w.repairs) > 0 {
		next := w.repairs[0]
		w.repairs = w.repairs[1:]
		next.do()
	}
	w.startRoles()
}

func (w *world) slowDown(name string, link otpdtest.Link, length time.Duration) {
	w.SetLink(name, link)
	w.after(length, func() { w.SetLink(name, healthyLink) })
}

// impairDatabase sets one of the database's conditions for some time. They may overlap.
func (w *world) impairDatabase(condition *bool, length time.Duration) {
	set := func(on bool) {
		*condition = on

		switch {
		case w.databaseStalled:
			w.SetDatabaseLink(stalledLink)
		case w.databaseSlow:
			w.SetDatabaseLink(slowServerLink)
		default:
			w.SetDatabaseLink(healthyLink)
		}
	}

	set(true)
	w.after(length, func() { set(false) })
}

// shutDownFor stops everything cleanly, and starts it again after a downtime.
func (w *world) shutDownFor(downtime time.Duration) {
	w.judge.expectFaults(true)
	w.control.StopFor(downtime, w.cfg.schema)
	w.startRoles()
}
