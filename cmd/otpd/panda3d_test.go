package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/rig/tier"
)

// panda3D starts a Python that has Panda3D.
func panda3D(t *testing.T, env []string, args ...string) *process {
	return start(t, env, finish(t, nil, "bash", "../../scripts/panda3d.sh"), args...)
}

// P49.
func TestPanda3DWalksTheStreet(t *testing.T) {
	tier.Long(t)
	env := pythonWith(buildLibrary(t))
	s := newStreet(t, "--bots=30", "--hz=5", "--split")
	var all []do.Zone
	for i := range do.Zone(64) {
		all = append(all, tavern.Ground().Start+i)
	}
	watcher := s.watch(tavern.StreetID(), all...)
	picture := os.Getenv("OTPD_PANDA3D_PICTURE")
	if picture == "" {
		picture = filepath.Join(t.TempDir(), "street.png")
	}
	address := regexp.MustCompile(`clients \[([\d.:]+)`).FindStringSubmatch(s.out.String())[1]
	p := panda3D(t, env, "../../examples/panda3d/drive.py", address, picture)
	p.says("plays by quic")
	p.says(" colours")
	said := regexp.MustCompile(`(?s)x=(\S+).* (\d+) colours`).FindStringSubmatch(p.out.String())
	s.sees(watcher, "a Go client sees it where it stands", func(a *tavern.Avatar) bool {
		x, _ := strconv.ParseFloat(said[1], 32)
		return a.Name == "ralph" && max(a.Pos.X-float32(x), float32(x)-a.Pos.X) < 0.02
	})
	colours, _ := strconv.Atoi(said[2])
	require.Greater(t, colours, 30, "more than sky, ground and boxes")
	s.signal(syscall.SIGKILL)
	p.says("is reconnecting")
	require.NotRegexp(t, `Error\(`, p.succeeds().errs.String(), "the client has logged an exception")
}

func TestPanda3DReadsTheExport(t *testing.T) {
	tier.Long(t)
	const read = `import sys; from panda3d.direct import DCFile
f = DCFile()
print(f"0x{f.get_hash() & 0xffffffff:08x}" if f.read(sys.argv[1]) and f.all_objects_valid() else "refused")`
	byPanda := func(path string) string {
		return strings.TrimSpace(panda3D(t, nil, "-c", read, path).succeeds().out.String())
	}
	registry := do.NewRegistry()
	require.NoError(t, tavern.Classes(registry))
	for _, canonical := range []string{dcFile(t, "tavern.dc", string(registry.Schema().Text())), "../../do/dc/testdata/beyond_panda.dc"} {
		require.Equal(t, "refused", byPanda(canonical))
		run := func(args ...string) string { return start(t, nil, otpd(t), args...).succeeds().out.String() }
		exported := dcFile(t, "panda.dc", run("schema", "export", "--panda3d", canonical))
		hashes := run("schema", "hash", exported)
		require.Contains(t, hashes, fmt.Sprintf("panda3d  %s\n", byPanda(exported)))
		fingerprint, _, _ := strings.Cut(run("schema", "hash", canonical), "\n")
		require.Contains(t, hashes, fingerprint)
	}
}
