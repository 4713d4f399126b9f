package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// newcomer is a user who has only Go and a clone, and whose go command cannot fetch otpd from anywhere. The clone is
// this checkout. In the long tier it is a copy, which nobody has compiled yet.
func newcomer(t *testing.T) *project {
	tier.Integration(t)
	p, bin := emptyProject(t), t.TempDir()
	p.env = []string{
		pathWith(bin), "GOBIN=" + bin, "GONOPROXY=github.com/otpd", "GOVCS=github.com/otpd:off",
		"GOFLAGS=-ldflags=-w -buildvcs=false", // never -trimpath
	}

	p.dir = filepath.Join(p.dir, "otpd")
	require.NoError(t, os.Mkdir(p.dir, 0o777))
	p.clone = "../.."

	if tier.All() {
		const copyTree = `cd ../.. && git ls-files -z --cached --others --exclude-standard |
			tar --create --null --files-from=- --ignore-failed-read | tar --extract --directory="$0"`
		start(t, nil, "sh", "-c", copyTree, p.dir).succeeds()
		p.clone = p.dir
	}
	return p
}

// inClone returns the same user in the folder of the clone.
func (p *project) inClone() *project { return &project{t: p.t, dir: p.clone, env: p.env} }

// findsOtpdCompiled checks that the installation has filled the build cache for a game that was never built.
func (p *project) findsOtpdCompiled() {
	list := p.sh("go list -f {{.Stale}} github.com/otpd/otpd/server")
	list.succeeds()
	require.Equal(p.t, "false\n", list.out.String(), "otpd dev would compile otpd once more")
}

// followReadme plays the README's first game. Its next commands have to be those of the tutorial's first step.
func (p *project) followReadme(b *browser.Browser, firstStep string) {
	blocks := tutorialBlock.FindAllStringSubmatch(p.read("README.md"), 2)
	require.Len(p.t, blocks, 2)
	require.Equal(p.t, tutorialBlock.FindString(firstStep), blocks[1][0])

	play, test, _ := strings.Cut(blocks[0][2], "\n")
	require.Equal(p.t, "make test\n", test)
	require.Contains(p.t, p.read(".ci/run"), "\nmake test ", "that is where this command is tried")

	data := p.t.TempDir()
	const freePorts = "OTPD_LISTEN=127.0.0.1:0 OTPD_BUS=127.0.0.1:0 OTPD_ADMIN=127.0.0.1:0"
	game := p.sh(freePorts + " OTPD_DATA=" + data + " setsid " + play)
	interrupt := func() { _ = syscall.Kill(-game.cmd.Process.Pid, syscall.SIGINT) } // go run passes on no signal
	defer game.wait()
	defer interrupt()

	page := b.Open("http://" + game.file(data, "client.addr"))
	page.Until(`window.game?.me && game.here('Thing').length > 0`)
	page.Eval("location.href = 'about:blank'", nil)
}

// outlivesClone takes the advice of "Where your game finds otpd" in docs/games/developing.md. It deletes the
// clone, which has to be a copy.
func (p *project) outlivesClone() {
	const findPackages = "go list -deps ." // with their embedded files. A build would compile all of them again
	require.Equal(p.t, filepath.Join(p.dir, "../otpd"), p.clone)
	require.NoError(p.t, os.Rename(p.clone, p.clone+"-moved"))

	lost := p.sh("otpd new ../other")
	require.Equal(p.t, 1, lost.wait())
	require.Contains(p.t, lost.errs.String(), "--otpd")
	require.NoDirExists(p.t, filepath.Join(p.dir, "../other"))

	require.NotZero(p.t, p.sh(findPackages).wait())
	p.sh("go mod edit -replace github.com/otpd/otpd=../otpd-moved").succeeds()
	p.sh("go mod vendor").succeeds()
	require.NoError(p.t, os.RemoveAll(p.clone+"-moved"))
	p.sh(findPackages).succeeds()
}
