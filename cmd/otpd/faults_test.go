package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/cmd/otpd/internal/demo"
	"github.com/otpd/otpd/internal/rig/tier"
)

// fault is a demo that loses messages or datagrams on purpose.
type fault struct {
	name, env string
	data      string
	p         *process
}

// lose runs all demos in parallel, because they mostly wait. A build with the tag faults loses messages on their way to the
// agent, or datagrams on their way to clients; see faults.go of package daemon. Each demo runs for at least 5 s, and until it
// has lost what it should.
func lose(t *testing.T, faults []fault, check func(*testing.T, fault, demo.Summary)) {
	for i := range faults {
		f := &faults[i]
		f.data = t.TempDir()
		f.p = start(t, []string{"OTPD_FAULT=" + f.env}, faulty(t), "demo", "--bots=20", "--for=5m", "--json", "--data="+f.data)
	}
	for _, f := range faults {
		f.p.until(func() bool { return ran5s.MatchString(f.p.errs.String()) }, "5 s")
		f.p.until(func() bool { return f.losses() >= f.wanted() }, "%d losses", f.wanted())
		f.p.signal(syscall.SIGINT)
	}
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			f.p.wait()
			s := summaryOf(t, f.p)
			if !f.often() {
				require.Equal(t, 1, f.losses(), f.p.errs.String())
			}
			check(t, f, s)
		})
	}
}

// ran5s matches the line of the fifth second or a later one, since a busy machine may skip some.
var ran5s = regexp.MustCompile(`(?m)^ +([5-9]|[0-9]{2,})s  `)

func (f *fault) losses() int { return strings.Count(f.p.errs.String(), "fault: lost on purpose") }

func (f *fault) often() bool { return strings.Contains(f.env, ",often") }

// wanted is the number of losses that a demo needs, so that at least one is followed by a message that reveals it.
func (f *fault) wanted() int {
	if f.often() {
		return 4
	}
	return 1
}

// Lost datagrams do no harm: the demo ends without any difference.
func TestLostDatagramsAreRepaired(t *testing.T) {
	tier.Long(t)
	lose(t, []fault{{name: "last datagrams, repeated on the stream", env: "datagram:1100"}}, func(t *testing.T, f fault, s demo.Summary) {
		require.Zero(t, f.p.wait(), f.p.errs.String())
		require.Zero(t, s.Diverged)
	})
}

// The check at the end of the demo finds every lost message.
func TestWhatIsLostIsFound(t *testing.T) {
	lose(t, []fault{
		{name: "leave", env: "leave:5,last,often"},
		{name: "set", env: "set:3,last,often"},
		{name: "last datagrams", env: "datagram:1100,norepair"},
	}, func(t *testing.T, f fault, s demo.Summary) {
		require.Equal(t, 1, f.p.wait())
		require.NotZero(t, s.Diverged)
		require.Equal(t, s.Diverged, strings.Count(f.p.errs.String(), "\ndiverged: "), "each difference is printed")
		require.Contains(t, f.p.errs.String(), "otpd: the world was not as it should be")
		require.FileExists(t, filepath.Join(f.data, "record", "clientagent-1.otprec"), "the recorded inputs are kept")
	})
}

func TestWrongFaultsAreRefused(t *testing.T) {
	for _, fault := range []string{"leave", "leave:0", "dance:1", "set:1,always"} {
		p := start(t, []string{"OTPD_FAULT=" + fault}, faulty(t), "demo", "--bots=0", "--for=1s", "--data="+t.TempDir())
		require.Equal(t, 2, p.wait(), fault)
		require.Contains(t, p.errs.String(), "OTPD_FAULT="+fault)
	}
	// A normal build cannot lose anything.
	start(t, []string{"OTPD_FAULT=dance"}, otpd(t), "demo", "--bots=0", "--for=1s", "--data="+t.TempDir()).succeeds()
}
