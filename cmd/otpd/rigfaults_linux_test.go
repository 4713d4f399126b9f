package main

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/tier"
)

// promised is the longest pause of any player after one fault.
const promised = 10 * time.Second

// faultRow is a link of a rig, and what may and must follow when it fails. A slow link exposes nobody, and only that to the
// database has to be named.
type faultRow struct {
	name    string
	link    rigLink
	exposes []int  // the daemons whose players may miss an answer or an event
	log     string // a regular expression for a warning of any daemon
	status  string // the same for otpd status, on each daemon of the majority
}

// everybody is exposed where the game may be declared dead, also because its daemon is cut off.
var everybody = []int{alpha, beta, gamma}

var faultRows = []faultRow{
	{"players to owner", playersTo(alpha), []int{alpha}, `players cannot reach this daemon`, `players cannot reach alpha`},
	{"players to two daemons", playersTo(alpha, beta), []int{alpha, beta}, `players cannot reach this daemon`, `(?s)players cannot reach alpha.*players cannot reach beta`},
	{"game to its daemon", gameTo(alpha), everybody, ``, `AI role pit: pit-. is active`},
	{"game to all daemons", gameTo(alpha, beta, gamma), everybody, `declared dead.*pit-1`, `AI role pit: pit-2 is active; no standby`},
	{"owner to standby", daemonTo(alpha, beta), []int{alpha, beta}, `declared dead.*(alpha|beta)`, `(alpha|beta) is dead`},
	{"standby to third", daemonTo(beta, gamma), []int{beta, gamma}, `declared dead.*(beta|gamma)`, `(beta|gamma) is dead`},
	{"owner to both daemons", daemonTo(alpha, beta, gamma), everybody, `declared dead.*alpha`, `alpha is dead`},
	{"standby to both daemons", daemonTo(beta, alpha, gamma), []int{beta}, `declared dead.*beta`, `beta is dead`},
	{"owner to database", databaseOf(alpha), nil, `cannot reach the database.*"unreachable_from":\["alpha"\]`, `alpha \S+ cannot reach the database`},
	{"standby to database", databaseOf(beta), nil, `cannot reach the database.*"unreachable_from":\["beta"\]`, `beta \S+ cannot reach the database`},
	{"owner to everything", everythingOf(alpha, beta, gamma), everybody, `declared dead.*alpha`, `alpha is dead`},
}

// processRows fail only by being closed or silent.
var processRows = []faultRow{
	{"owner itself", processOf(alpha), []int{alpha}, `declared dead.*alpha`, `alpha is dead`},
	{"standby itself", processOf(beta), []int{beta}, `declared dead.*beta`, `beta is dead`},
	{"third itself", processOf(gamma), []int{gamma}, `declared dead.*gamma`, `gamma is dead`},
}

type linkFault struct {
	name string
	linktest.Fault
}

var linkFaults = []linkFault{
	{"closed", linktest.Fault{Closed: true}},
	{"silent", linktest.Fault{ToServer: true, ToClient: true}},
	{"mute", linktest.Fault{ToServer: true}}, // the first end hears, and is not heard
	{"deaf", linktest.Fault{ToClient: true}},
	{"slow", linktest.Fault{Delay: 50 * time.Millisecond}},
}

// One link fails, and stays so, while players at all daemons trade and fight, and others log in again and again. Nobody pauses for longer
// than promised, no session ends, the ledger holds, and operators are told where the fault is. Then the link is repaired.
func TestFaults(t *testing.T) {
	t.Parallel()
	for _, row := range faultRows {
		row.runAll(t, linkFaults)
	}
	for _, row := range processRows {
		row.runAll(t, linkFaults[:2])
	}
}

func (row faultRow) runAll(t *testing.T, faults []linkFault) {
	for _, f := range faults {
		t.Run(row.name+"/"+f.name, func(t *testing.T) {
			if row.name != "players to owner" || f.name != "silent" {
				tier.Long(t)
			}
			t.Parallel()
			switch {
			case f.Delay == 0:
				row.run(t, f.Fault)
			case strings.HasSuffix(row.name, "database"):
				faultRow{link: row.link, log: `the database answers this daemon slowly`, status: `is \d+ ms away from the database`}.run(t, f.Fault)
			default:
				faultRow{link: row.link}.run(t, f.Fault)
			}
		})
	}
}

func (row faultRow) run(t *testing.T, f linktest.Fault) {
	s := newRig(t)
	l := newLedger(t, s.pit, runningTime(t))
	l.pace = 3 * turnEvery        // several rows share two processors
	l.dialer = new(client.Dialer) // the players share a socket
	var addrs []string
	for i := range 2 * len(s.daemons) { // one by each carrier
		d := s.daemons[i%len(s.daemons)]
		l.enter(d.server, d.udp.Addr())
		addrs = append(addrs, d.udp.Addr())
	}
	for _, by := range []client.Carrier{client.QUIC, client.WebSocket} {
		l.invite(s.daemons[alpha].server, strings.Join(addrs[:len(s.daemons)], ","), by)
	}
	l.play()
	most := promised + l.keepsPromise("the start", 0, 2*promised) // a login takes its time without a fault, too
	l.expose(s.servers(row.exposes...)...)

	row.link(s, f)
	stay := time.Duration(0)
	if tier.All() {
		stay = promised // longer than any timeout that the fault sets off
	}
	l.keepsPromise("the fault", stay, most)
	require.Eventually(t, func() bool {
		return regexp.MustCompile(`"level":"WARN".*`+row.log).MatchString(s.logs()) || row.log == ""
	},
		patience/4, 100*time.Millisecond, "no warning has %s", row.log)
	s.awaitStatus(row.status, 2)

	row.link(s, linktest.Fault{})
	if tier.All() {
		s.recover()
	}
	l.keepsPromise("the repair", 0, most)
	l.stop()
	l.audit(s.db)
}

// awaitStatus waits until otpd status matches a regular expression on some daemons.
func (s *rig) awaitStatus(want string, daemons int) {
	s.t.Helper()
	for end := time.Now().Add(patience / 4); ; time.Sleep(100 * time.Millisecond) { // each look costs all daemons some work
		var texts []string
		for _, d := range s.daemons {
			texts = append(texts, d.printedStatus())
		}
		others := slices.DeleteFunc(slices.Clone(texts), regexp.MustCompile(want).MatchString)
		if len(texts)-len(others) >= daemons {
			return
		}
		require.True(s.t, time.Now().Before(end), "otpd status does not say %s:\n%s", want, strings.Join(texts, "\n"))
	}
}

// printedStatus returns what otpd status prints, or nothing if the daemon does not run.
func (d *rigDaemon) printedStatus() string {
	var seen daemon.Status
	var text strings.Builder
	if !d.ended() && !d.stopped {
		if _, body := page("http://" + d.admin + "/status"); json.Unmarshal([]byte(body), &seen) == nil {
			require.NoError(d.t, commands.PrintStatus(&text, &seen))
		}
	}
	return text.String()
}

// recover restarts the daemons that exit, as a supervisor would, until all three are ready and the shard has a standby.
func (s *rig) recover() {
	s.t.Helper()
	ready := regexp.MustCompile(`(?m)^\w+ +\S+ +ready `)
	for whole, end := 0, time.Now().Add(patience); whole < len(s.daemons); time.Sleep(100 * time.Millisecond) { // as in awaitStatus
		whole = 0
		for _, d := range s.daemons {
			if d.ended() {
				s.t.Logf("%s has exited:\n%s", d.bus(), lastLine(d.errs.String()))
				s.start(d, d.data)
			}
			text := d.printedStatus()
			if len(ready.FindAllString(text, -1)) == len(s.daemons) && !strings.Contains(text, "unprotected") && !strings.Contains(text, "cannot reach the database") {
				whole++
			} else {
				require.True(s.t, time.Now().Before(end), "the cluster does not recover:\n%s", text)
			}
		}
	}
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndex(text, "\n")+1:]
}

// keepsPromise waits for a time, and until each player and visitor has gone on since. It returns the longest pause since its last call.
func (l *ledger) keepsPromise(after string, stay, most time.Duration) time.Duration {
	l.t.Helper()
	var play, login time.Duration
	var faults []string
	for since, waiting := l.now()+stay, true; waiting && len(faults) == 0 && max(play, login) < most+promised; {
		time.Sleep(turnEvery) // nothing changes sooner
		l.locked(func() {
			// An answer may have been on its way, so one within a second proves nothing.
			waiting, faults = false, l.faults
			for _, b := range l.bots {
				play, b.pause, b.commit = max(play, b.pause, b.commit, l.now()-b.last), 0, 0
				waiting = waiting || b.last < since+time.Second
			}
			for _, v := range l.visitors {
				login, v.pause = max(login, v.pause, l.now()-v.last), 0
				waiting = waiting || v.last < since+time.Second
			}
		})
	}
	l.t.Logf("after %s, the longest pause of a player is %.1f s, and between two logins %.1f s", after, play.Seconds(), login.Seconds())
	require.Empty(l.t, faults)
	require.LessOrEqual(l.t, max(play, login), most, "the longest pause after %s", after)
	return max(play, login)
}

// runningTime returns a clock that stands still while this process is kept waiting for a processor, as the daemons then are. On an idle
// machine it is the time since the call.
func runningTime(t *testing.T) func() time.Duration {
	const step = 10 * time.Millisecond
	var now atomic.Int64
	drive(t, func(ctx context.Context) error {
		for last := time.Now(); ctx.Err() == nil; {
			time.Sleep(step) // how much longer it takes is what is measured
			passed := time.Since(last)
			now.Add(int64(min(passed, 2*step)))
			last = last.Add(passed)
		}
		return nil
	})
	return func() time.Duration { return time.Duration(now.Load()) }
}
