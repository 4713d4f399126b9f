package main

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// project is a game that otpd new has made, with the otpd dev that runs it.
type project struct {
	t   testing.TB
	dir string
	dev *process
	url string

	// Only for a newcomer. Other projects use the otpd that the tests have built.
	env   []string
	clone string
}

// emptyProject is a folder with a space in its path.
func emptyProject(t testing.TB) *project {
	p := &project{t: t, dir: filepath.Join(t.TempDir(), "my games")}
	require.NoError(t, os.Mkdir(p.dir, 0o777))
	return p
}

func newProject(t testing.TB, template string) *project {
	p := emptyProject(t)
	p.sh("otpd new example.com/ann/fun --template " + template).succeeds()
	p.dir = filepath.Join(p.dir, "fun")
	return p
}

// sh starts a command in the project's folder.
func (p *project) sh(command string) *process {
	p.t.Helper()
	env := p.env
	if env == nil {
		env = []string{pathWith(filepath.Dir(otpd(p.t)))}
		if strings.HasPrefix(command, "otpd new") { // with -trimpath it cannot know its source
			checkout, err := filepath.Abs("../..")
			require.NoError(p.t, err)
			command += " --otpd '" + checkout + "'"
		}
	}

	shell := start(p.t, env, "sh", "-c", `cd "$0" && exec env `+command, p.dir)
	shell.longer = 3 * patience // it may compile all of otpd, while other tests run
	return shell
}

func pathWith(dir string) string {
	return "PATH=" + dir + string(filepath.ListSeparator) + os.Getenv("PATH")
}

var playAt = regexp.MustCompile(`Play at (\S+)`)

// develop runs a command line of otpd dev on a free port, until the game can be played.
func (p *project) develop(command string) {
	p.t.Helper()
	p.dev = p.sh(command + " --port 0")
	dev := p.dev
	p.t.Cleanup(func() {
		if p.t.Failed() {
			p.t.Log(dev.out.String())
		}
	})
	p.dev.says("Console at")
	opensConsole(p.t, p.dev.out.String())
	p.url = playAt.FindStringSubmatch(p.dev.out.String())[1]
}

// interrupt presses Ctrl+C.
func (p *project) interrupt() {
	p.t.Helper()
	p.dev.signal(syscall.SIGINT).succeeds()
	p.leavesNoProcess()
}

func (p *project) leavesNoProcess() {
	p.t.Helper()
	require.Eventually(p.t, func() bool { return len(p.dev.family()) == 0 }, patience, 10*time.Millisecond)
}

func (p *project) read(file string) string {
	p.t.Helper()
	text, err := os.ReadFile(filepath.Join(p.dir, file))
	require.NoError(p.t, err)
	return string(text)
}

// edit replaces text, given as pairs of old and new, and saves by renaming as many editors do.
func (p *project) edit(file string, pairs ...string) {
	p.t.Helper()
	text, path := p.read(file), filepath.Join(p.dir, file)
	for ; len(pairs) > 0; pairs = pairs[2:] {
		require.Equal(p.t, 1, strings.Count(text, pairs[0]), "%s: %s", file, pairs[0])
		text = strings.Replace(text, pairs[0], pairs[1], 1)
	}
	require.NoError(p.t, os.WriteFile(path+"~", []byte(text), 0o666))
	require.NoError(p.t, os.Rename(path+"~", path))
}

// editUntil edits a file, and waits until otpd dev says something once more.
func (p *project) editUntil(said, file string, pairs ...string) {
	p.t.Helper()
	before := strings.Count(p.dev.out.String(), said)
	p.edit(file, pairs...)
	p.dev.until(func() bool { return strings.Count(p.dev.out.String(), said) > before }, "%q", said)
}

const (
	isLive     = "The new code is live"
	ownAvatar  = "world.all('Avatar').find(a => a.owned)"
	peerAvatar = "world.all('Avatar').find(a => !a.owned)"
	overlay    = "document.querySelector('#otpd-dev')"
)

// openWorld opens the page of the template world or vite, and waits for its avatar. It draws few frames, which software rendering makes costly.
func openWorld(b *browser.Browser, url string) *browser.Page {
	page := b.Open(url)
	page.Until(ownAvatar + " && (window.requestAnimationFrame = frame => setTimeout(frame, 100))")
	return page
}

// collectCoin steers to the nearest coin with key events, until the score changes. It returns the difference.
func collectCoin(page *browser.Page) (gain int) {
	page.Eval(`(async me => {
		const press = (code, down) => dispatchEvent(new KeyboardEvent(down ? 'keydown' : 'keyup', { code }))
		const steer = (x, y) => { press('KeyD', x > .4); press('KeyA', x < -.4); press('KeyS', y > .4); press('KeyW', y < -.4) }
		let gain
		const stop = world.on('Avatar', { Score(a, now, old) { if (a === me) gain ??= now - old } })
		while (!gain) {
			const ways = world.all('Coin').map(c => [c.Pos.X - me.Body.X, c.Pos.Y - me.Body.Y])
			// Only a step collects a coin, so one that was dropped at the avatar's feet needs a step, too.
			const [x, y] = ways.sort((a, b) => Math.hypot(...a) - Math.hypot(...b))[0] ?? [0, 0]
			steer(Math.max(Math.abs(x), Math.abs(y)) > .4 ? x : me.Body.X > 0 ? -1 : 1, y)
			await new Promise(next => setTimeout(next, 20))
		}
		steer(0, 0)
		stop()
		return gain
	})(`+ownAvatar+`)`, &gain)
	return gain
}

func TestTemplateTurns(t *testing.T) {
	t.Parallel()
	p := newProject(t, "turns")
	if tier.All() { // the lower tiers run the same test in the template's folder
		p.sh("go test ./...").succeeds()
	}
	p.develop("otpd dev")
	b := browser.Start(t)
	var pages [3]*browser.Page
	for i, name := range []string{"white", "black", "spectator"} {
		pages[i] = b.Open(p.url + "?player=" + name)
		pages[i].Until("document.querySelector('#status').textContent.includes('0 wins')")
		if name != "spectator" {
			pages[i].Eval("document.querySelector('#play').onclick()", nil)
		}
	}
	pages[0].Shows("#clocks", "It is your turn")
	pages[1].Shows("#clocks", "It is not your turn")

	// The game waits for the player to move, who goes on in another tab.
	pages[0].Eval("world.close()", nil)
	pages[2].Until("world.all('Player').length === 2")
	pages[2].Eval("new Promise(resolve => setTimeout(resolve, 300))", nil) // the referee has looked
	pages[0] = b.Open(p.url + "?player=white")

	for i, move := range []string{"f2f3", "e7e5", "g2g4", "d8h4"} {
		pages[i%2].Until("world.all('Table')[0].Legal.includes('" + move + "')")
		pages[i%2].Eval("document.querySelector('#"+move[:2]+"').click(), document.querySelector('#"+move[2:]+"').onclick()", nil)
	}
	pages[2].Until("document.querySelector('#h4').textContent === '♛' && document.querySelector('#clocks').textContent.includes('wins by checkmate')")
	pages[1].Until("document.querySelector('#status').textContent.includes('1 win.')")
	bots := p.sh("otpd bots -n 2 bots.otpd")
	pages[2].Until("world.all('Player').filter(p => p.Wins).length > 1")
	bots.kill()

	if tier.All() {
		pages[2].Eval("document.querySelector('#play').onclick()", nil)
		p.interrupt()
		p.developAgain("otpd dev")
		pages[2].Shows("#clocks", "Your game ended while you were disconnected")
	}
	p.interrupt()
}

func TestTemplateVite(t *testing.T) {
	t.Parallel()
	p := newProject(t, "vite")
	p.develop("otpd dev")
	p.dev.says("Vite is running")
	page := openWorld(browser.Start(t), p.url)
	require.Equal(t, 1, collectCoin(page))
	p.edit("web/main.ts", "Collect the coins!", "Vite has reloaded")
	page.Until("document.querySelector('#status').textContent === 'Vite has reloaded'")
	p.interrupt()

	p.sh("npm run build").succeeds() // checks the types
	require.Contains(t, p.read("page/index.html"), `src="/index-`)
	if tier.All() {
		p.sh("go test ./...").succeeds()
	}
}

func TestDevSurvivesMistakes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := newProject(t, "world")
	// The settings of production must not be used.
	p.edit("otpd.yaml", "per_address: 100", "db: postgres://127.0.0.1:1/production\ncert: missing.pem\nkey: missing.pem\nlisten: 127.0.0.1:1")
	p.develop("otpd dev")
	page := openWorld(browser.Start(t), p.url)
	page.Eval("window.me = "+ownAvatar+", 0", nil)
	stillPlays := func(shown string) {
		t.Helper()
		page.Until(overlay + ".textContent.includes('" + shown + "')")
		require.Equal(t, 1, collectCoin(page))
		page.Until("me.here")
	}

	p.editUntil("does not start", "game.go", "ownsend,rate=5", "onwsend,rate=5")
	stillPlays("onwsend")
	p.editUntil(isLive, "game.go", "onwsend", "ownsend")
	p.editUntil("previous version is running again", "main.go", "g.repo = repo", `g.repo = repo; if repo != nil { panic("at the start") }`)
	stillPlays("panic: at the start")
	const every = "repo.Every(time.Second, g.scatter)"
	const panics = `; repo.Every(time.Second/30, func(context.Context) error { panic("at each step") })`
	p.editUntil("like it since the last report", "main.go",
		`; if repo != nil { panic("at the start") }`, "", every, every+panics)
	stillPlays("A handler panicked: at each step, in main.")
	p.editUntil(isLive, "main.go", panics, "")
	page.Until(overlay + ".hidden && me.here")

	for mistake, shown := range map[string]string{"const = 1": "main.js:1: Uncaught SyntaxError", "import './no.js'": "cannot load main.js"} {
		p.edit("page/main.js", "import { predict", mistake+"; import { predict")
		page.Until(overlay + "?.textContent.includes('" + shown + "') && !" + overlay + ".hidden")
		page.Eval(overlay+".click()", nil)
		page.Until(overlay + ".hidden")
		p.edit("page/main.js", mistake+"; ", "")
		page.Until(overlay + "?.textContent === '' && (window.me = " + ownAvatar + ") && true")
	}

	var score int
	page.Eval("me.Score", &score)
	p.editUntil("Play at", "game.go", "\tScore ", "\tHat string `do:\"required,broadcast\"`\n\tScore ")
	page.Until("!window.me && " + ownAvatar + ".Hat === ''")
	var kept int
	page.Eval(ownAvatar+".Score", &kept)
	require.GreaterOrEqual(t, kept, score, "stored values stay when the world starts over")

	p.dev.kill()
	p.leavesNoProcess()
	p.dev = p.sh("otpd dev --port 0")
	p.dev.says("Compiling")
	p.interrupt()
}

func TestDevRefuses(t *testing.T) {
	t.Parallel()
	p := emptyProject(t)
	refuses := func(command, why string) {
		t.Helper()
		run := p.sh(command)
		require.NotZero(t, run.wait(), command)
		require.Contains(t, run.errs.String(), why)
	}
	refuses("otpd dev", "this folder has no go.mod")
	refuses("PATH="+filepath.Dir(otpd(t))+" otpd dev", "the go command was not found")
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "go.mod"), []byte("module empty\n"), 0o666))
	refuses("otpd dev --bots 3", "bots.otpd")
	refuses("otpd dev --loss 0.5", "not a percentage")
	refuses("otpd dev --latency 1m", "not between 0 and 2s")
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer busy.Close()
	_, port, _ := net.SplitHostPort(busy.Addr().String())
	refuses("otpd dev --port "+port, "choose another one with --port")

	p.dev = p.sh("otpd dev --port 0")
	p.dev.says("no Go files")
	refuses("otpd dev --port 0", "another otpd dev is running in this folder")
	p.interrupt()
}
