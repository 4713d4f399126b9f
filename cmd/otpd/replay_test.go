package main

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// What the database role recorded as its input is what the state servers really sent. So their replays must send it again, also after
// partitions have moved away and come back.
func TestClusterReplaysWhatItSent(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	db := testpg.URL(t)
	records := []string{t.TempDir(), t.TempDir()}
	recording := func(dir string) *server { return serve(t, t.TempDir(), clustered(db, "--record="+dir)...) }
	n := &inn{t: t, server: recording(records[0])}
	n.host()
	player := n.visit(n.addr, "remy", n.player())
	two := recording(records[1])
	balanced(n.server, two)
	for i, to := range []*server{n.server, two, n.server, two} {
		for partition := range 9 {
			start(t, nil, otpd(t), "partitions", "move", strconv.Itoa(partition), to.bus(), "--data="+to.data).succeeds()
		}
		player.earn(1, int64(5*(i+1)))
	}
	two.signal(syscall.SIGINT).succeeds()
	n.signal(syscall.SIGINT).succeeds()

	again, err := filepath.Glob(filepath.Join(records[1], "stateserver-*.2.otprec"))
	require.NoError(t, err)
	require.NotEmpty(t, again, "a partition that comes back has a file of its own")
	var text string
	for _, dir := range records {
		text += start(t, nil, otpd(t), "replay", dir).succeeds().out.String()
	}
	require.NotContains(t, text, "cannot be replayed exactly")
	fieldName := regexp.MustCompile(`([{ ])[\w.]+:\b`) // a core that has not seen the object prints a number for it
	requests := func(prefix string) (all []string) {
		for _, m := range regexp.MustCompile(`(?m)^`+prefix+`(control stateserver\S* .*-> control database: DB.*)$`).FindAllStringSubmatch(text, -1) {
			all = append(all, strings.ReplaceAll(fieldName.ReplaceAllString(m[1], "$1"), " class=0 ", " Hero "))
		}
		return all
	}
	require.GreaterOrEqual(t, len(requests("< ")), 4)
	require.Subset(t, requests("    > "), requests("< "))
}
