package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/wire"
)

// Porch lets everybody in, and gives each session a Lodger in the Yard.
type Porch struct {
	do.Object
	Enter do.Call[string, do.ID] `do:"clsend"`
}

// Desk needs a login. Echo returns its argument. End ends the caller's session with a reason, before it answers.
type Desk struct {
	do.Object
	Echo do.Call[string, string] `do:"clsend"`
	End  do.Call[uint16, bool]   `do:"clsend"`
}

type Yard struct{ do.Object }

type Resident struct{ do.Object }

type Lodger struct {
	Resident
	Name    string `do:"required,broadcast"`
	Mood    string `do:"ram,broadcast,ownsend"`
	WasAway bool   `do:"ram,broadcast"`
}

type porchUD struct {
	Porch
	r        *ai.Repository
	sessions *sync.Map // by the name of the player
}

func (p *porchUD) OnEnter(ctx context.Context, name string) (do.ID, error) {
	s, l := p.r.Session(ai.CallerOf(ctx).Channel), do.New[lodgerAI]()
	l.Name = name
	p.sessions.Store(name, s)
	at := ai.Place{At: do.Location{Parent: do.WellKnown(2), Zone: 1}, Owner: s.Channel()}
	err := errors.Join(s.Establish(ctx), p.r.CreateAs(l, at), p.r.Await(ctx, &l.Object))
	return l.ID(), errors.Join(err, s.AddObject(ctx, l.ID()))
}

type deskUD struct {
	Desk
	r *ai.Repository
}

func (*deskUD) OnEcho(_ context.Context, text string) (string, error) { return text, nil }

// OnEnd takes longer than an ejected session waits for an answer, so the call fails when the session has ended.
func (d *deskUD) OnEnd(ctx context.Context, reason uint16) (bool, error) {
	err := d.r.Session(ai.CallerOf(ctx).Channel).Eject(wire.Reason(reason), "The desk has ended the session.")
	return true, errors.Join(err, d.r.Sleep(ctx, 3*time.Second))
}

// lodgerAI shows that its player was away.
type lodgerAI struct{ Lodger }

func (l *lodgerAI) OnOwnerAway() { l.WasAway = true }

// lodgePage has what the tests' scripts share. enter connects as a player, counts the logins, and opens the yard during the login.
const lodgePage = `<!doctype html><link rel="icon" href="data:,"><div id="root"></div><script type="module">
window.server = %q
window.connect = (await import(server + '/otpd.js')).connect
window.logins = 0
window.enter = async (name, options, at = server) => {
	window.world = await connect(at, null, { ...options, async login(w) {
		logins++
		await w.Porch.Enter(name)
		await w.own('Lodger')
		await w.open('#2', 1)
	} })
	return world.all('Lodger').find(l => l.owned).Name + ' ' + logins
}
window.until = async ok => { while (!ok()) await new Promise(r => setTimeout(r, 5)) }
window.ready = true
</script>`

// lodge is a daemon with this game, and a web server for its page that also passes /game/ on to the daemon.
type lodge struct {
	*server
	site     *httptest.Server
	files    *http.ServeMux
	b        *browser.Browser
	r        *ai.Repository
	sessions *sync.Map
}

func newLodge(t *testing.T, s *server) *lodge {
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(registry.Class(Yard{}), registry.Class(Resident{}), registry.Class(Lodger{}),
		registry.UberDOG(do.WellKnown(1), Porch{}, true), registry.UberDOG(do.WellKnown(3), Desk{}, false),
		registry.Behave(func() *lodgerAI { return &lodgerAI{} }),
		registry.Behave(func() *porchUD { return &porchUD{} }), registry.Behave(func() *deskUD { return &deskUD{} })))
	r := joined(t, s.join, "lodge", registry, 0)
	sessions := &sync.Map{}
	require.NoError(t, errors.Join(uberdog.Serve(r, do.WellKnown(1), &porchUD{r: r, sessions: sessions}), uberdog.Serve(r, do.WellKnown(3), &deskUD{r: r})))
	drive(t, r.Run)
	require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
		yard := do.New[Yard]()
		return errors.Join(r.CreateAs(yard, ai.Place{ID: do.WellKnown(2)}), r.Await(ctx, &yard.Object))
	}))
	l := &lodge{server: s, files: http.NewServeMux(), b: browser.Start(t), r: r, sessions: sessions}
	l.files.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, lodgePage, "http://"+s.addr) })
	l.files.Handle("/game/", http.StripPrefix("/game", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.addr})))
	l.files.HandleFunc("/broken/", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	l.site = httptest.NewServer(l.files)
	t.Cleanup(l.site.Close)
	return l
}

// eject ends the newest session of a player.
func (l *lodge) eject(name string, reason wire.Reason) {
	s, _ := l.sessions.Load(name)
	require.NoError(l.t, l.r.DoWait(l.t.Context(), func(ctx context.Context) error {
		session := s.(ai.Session)
		err := session.Eject(reason, "")
		_, _ = session.Presence(ctx) // fails, when the agent has handled the eject
		return err
	}))
}

// tab is a page of a lodge.
type tab struct {
	*browser.Page
	t *testing.T
}

func (l *lodge) tab(t *testing.T) tab {
	p := tab{l.b.Open(l.site.URL), t}
	p.Until("window.ready")
	return p
}

// gives runs the body of an async function, and compares what it returns, as text.
func (p tab) gives(want, body string) {
	p.t.Helper()
	got := ""
	require.NoError(p.t, p.Try("(async () => {"+body+"})().then(String)", &got))
	require.Equal(p.t, want, got, body)
}

// leaves runs a script that navigates, and waits for the next page.
func (p tab) leaves(js string) {
	p.t.Helper()
	require.NoError(p.t, p.Try("ready = false, addEventListener('pageshow', () => { ready = true }), setTimeout(() => {"+js+"}), void 0", nil))
	p.Until("window.ready")
}

// fakeTimers begins a script in which timers of 10 s or more fire only by pass(ms). No real time goes by in pass, so nothing arrives from the
// server meanwhile, as if the network were down.
const fakeTimers = `
	const set = setTimeout, clear = clearTimeout, timers = new Set(), send = WebSocket.prototype.send, options = { carrier: 'websocket' }
	let now = 0
	window.setTimeout = (f, ms) => {
		if (!(ms >= 10000)) return set(f, ms)
		const timer = { f, at: now + ms }
		timers.add(timer)
		return timer
	}
	window.clearTimeout = timer => timers.delete(timer) || clear(timer)
	const microtasks = async () => { for (let i = 0; i < 50; i++) await 0 }
	const pass = async ms => {
		const end = now + ms
		await microtasks()
		for (let next; next = [...timers].sort((a, b) => a.at - b.at).find(t => t.at <= end);) {
			timers.delete(next)
			now = next.at
			next.f()
		}
		now = end
		await microtasks()
	}
	const state = promise => Promise.race([promise, microtasks().then(() => 'pending')])
`

// What a page does with its session. The cases share one daemon and one browser.
func TestBrowserSession(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	l := newLodge(t, serve(t, t.TempDir()))
	run := func(name string, f func(p tab)) { t.Run(name, func(t *testing.T) { f(l.tab(t)) }) }

	run("a reload resumes the session with what the login has opened", func(p tab) {
		p.gives("ann 1", `return enter('ann')`)
		p.gives("true", `await until(() => world.roundTrip !== undefined); return world.roundTrip > 0`)
		for range 2 {
			p.leaves("location.reload()")
			p.gives("ann 0", `return enter('bob')`)
		}
		p.gives("cid", `
			const other = await connect(server), id = await other.Porch.Enter('cid')
			await until(() => world.find(id))
			return world.find(id).Name`)
	})
	run("a failed or unfinished login is not saved", func(p tab) {
		p.gives("wrong password", `return connect(server, null, { login: async () => { throw new Error('wrong password') } }).catch(e => e.message)`)
		p.leaves("location.reload()")
		p.gives("asks", `return new Promise(resolve => connect(server, null, { login: () => new Promise(() => resolve('asks')) }))`)
		p.leaves("location.reload()")
		p.gives("ann 1", `return enter('ann')`)
	})
	run("the next page resumes only the same player's session", func(p tab) {
		for i, step := range []struct{ enter, want string }{
			{`'ann'`, "ann 1"},
			{`'bob'`, "bob 1"},
			{`'cid', { player: 'cid' }`, "cid 1"},
			{`'cid', { player: 'cid' }`, "cid 0"},
			{`'dan', { player: 'dan' }`, "dan 1"},
		} {
			p.gives(step.want, "return enter("+step.enter+")")
			p.leaves(fmt.Sprintf("location.assign('/%d')", i))
		}
		p.gives("ann 1", `return enter('ann', { player: 'ann' })`)
		p.leaves("location.reload()")
		p.gives("bob 1", `return enter('bob', { player: 'bob' })`)
	})
	run("a reload of another page in between does not resume", func(p tab) {
		p.gives("ann 1", `return enter('ann')`)
		p.leaves("location.assign('/form')")
		p.Until("performance.now() > 500") // a player's time to reach for the key
		p.leaves("location.reload()")
		p.gives("bob 1", `return enter('bob')`)
	})
	run("a saved session that the game has ended gives way to a login", func(p tab) {
		p.gives("ann 1", `return enter('ann')`)
		p.leaves("location.reload()")
		l.eject("ann", wire.ReasonLoggedInElsewhere)
		p.gives("ann 1", `return enter('ann')`)
	})
	run("the back button leaves nothing for a copy of the tab", func(p tab) {
		p.gives("ann 1", `return enter('ann', { player: 'ann' })`)
		p.leaves("location.assign('/away')")
		p.gives("1", `return sessionStorage.length`)
		p.leaves("history.back()")
		p.gives("here,1,0", `return [await world.Desk.Echo('here'), logins, sessionStorage.length]`)

		// The page in between takes the session, so the cached one needs another.
		p.leaves("location.assign('/away')")
		p.gives("ann 0", `return enter('ann', { player: 'ann' })`)
		p.leaves("history.back()")
		p.gives("here,2", `return [await world.Desk.Echo('here'), logins]`)
	})

	run("requests wait for the login of a new session", func(p tab) {
		p.gives("login,fetch fails,login,in,echo", `
			const log = []
			let runs = 0
			const world = await connect(server, null, {
				async login(w) {
					if (runs++) log.push('login')
					if (runs === 2) await fetch('/broken/').catch(e => { log.push('fetch fails'); throw e })
					await w.Porch.Enter('ann')
					await w.open('#2', 9)
					if (runs > 1) log.push('in')
				},
			})
			const moved = await world.open('#2', 2), closed = await world.open('#2', 3)
			await world.Desk.End(153).catch(() => {})
			await Promise.all([
				world.Desk.Echo('echo').then(s => log.push(s)), moved.alter('#2', 1), closed.close(),
				world.open('#2', 4).then(() => log.includes('in') || log.push('too early')),
			])
			const id = await (await connect(server)).Porch.Enter('bob')
			await until(() => world.find(id))
			return log`)
	})
	run("a login may use the game's own variable", func(p tab) {
		tier.Long(p.t)
		p.gives("here,2", `
			let world, done = 0
			await connect(server, null, { async login(w) {
				world ??= w
				await fetch('/')
				await world.Porch.Enter('ann')
				await world.open('#2', 1)
				done++
			} })
			await world.Desk.End(153).catch(() => {})
			await until(() => done === 2)
			return [await world.Desk.Echo('here'), done]`)
	})
	run("a call whose session ends has an unknown outcome", func(p tab) {
		p.gives("18,true,154,0,false,154", `
			await enter('ann')
			const sent = await world.Desk.End(154).catch(e => e), late = await world.Desk.Echo('').catch(e => e)
			return [sent, late].flatMap(e => [e.code, e.unknown, e.reason])`)
	})
	run("a login that is refused in a new session closes the world", func(p tab) {
		p.gives("The login failed: Error: banned", `
			let runs = 0
			const world = await connect(server, null, { login: async w => { if (runs++) throw new Error('banned'); await w.Porch.Enter('ann') } })
			world.Desk.End(153).catch(() => {})
			return (await world.closed).message`)
	})

	run("connect waits for a slow server, but not for a silent one", func(p tab) {
		p.gives("pending,true,ann,0", fakeTimers+`
			let hello
			WebSocket.prototype.send = function (b) { hello = () => send.call(this, b) }
			const silent = connect(server, null, options).catch(e => e.message.endsWith('does not answer.'))
			await until(() => hello)
			await pass(29999)
			const seen = [await state(silent)]
			await pass(1)
			seen.push(await state(silent))

			hello = undefined
			const slow = connect(server, null, options)
			await until(() => hello)
			await pass(29999)
			WebSocket.prototype.send = send
			hello()
			const world = await slow
			await pass(60000)
			await world.Porch.Enter('ann')
			return [...seen, (await world.own('Lodger')).Name, timers.size]`)
	})
	run("a call ends while the network is down", func(p tab) {
		p.gives("pending,18,next,18,again,false,0", fakeTimers+`
			let socket, sent = ''
			WebSocket.prototype.send = function (b) { sent += new TextDecoder().decode(b); send.call(socket = this, b) }
			await enter('ann', options)
			const call = world.Desk.Echo('late').catch(e => e.code)
			await pass(44999)
			const seen = [await state(call)]
			await pass(1)
			seen.push(await state(call), await world.Desk.Echo('next'))

			socket.onclose({ code: 1006, reason: '' })
			const held = world.Desk.Echo('never sent').catch(e => e.code)
			await pass(45000)
			seen.push(await state(held), await world.Desk.Echo('again'), sent.includes('never sent'))

			world.Desk.Echo('').catch(() => {})
			await pass(10000)
			world.Desk.Echo('').catch(() => {})
			world.close()
			await pass(0)
			return [...seen, timers.size]`)
	})
	run("the error of a login decides whether it runs again", func(p tab) {
		// For each error: how often the login fails in connect, and in a later session, where it succeeds after 30 failures.
		p.gives("3 30,3 30,3 21,1 1,1 1,3 30,1 1,1 1", `
			const set = setTimeout, seen = []
			window.setTimeout = (f, ms) => set(f, ms % 1 ? 0 : ms) // only the random pauses have fractions
			for (const error of [
				await fetch('/broken/').catch(e => e),
				new DOMException('too slow', 'TimeoutError'),
				await new Response('<html>502</html>').json().catch(e => e),
				new Error('Failed to fetch token: 403'),
				new TypeError('api.fetchToken is not a function'),
				Object.assign(new Error('503'), { retry: true }),
				Object.assign(new TypeError('Failed to fetch'), { retry: false }),
				undefined,
			]) {
				let first = 0, later = 0, done
				await connect(server, null, { carrier: 'websocket', async login() { first++; throw error } }).catch(() => {})
				const world = await connect(server, null, { carrier: 'websocket', async login(w) {
					if (!done) return w.Porch.Enter('ann')
					if (later === 30) return done()
					later++
					throw error
				} })
				await new Promise(resolve => {
					world.closed.then(done = resolve)
					world.Desk.End(153).catch(() => {})
				})
				world.close()
				seen.push(first + ' ' + later)
			}
			return seen`)
	})
	run("the world and its objects have tags, so Vue does not wrap them", func(p tab) {
		p.gives("[object World],[object Thing],[object Thing],[object Thing]", `
			await enter('ann')
			const me = await world.own('Lodger')
			return [world, me, world.Desk, world.watch(me).getSnapshot()].map(o => Object.prototype.toString.call(o))`)
	})
	run("a handler that is added by a handler hears enter once", func(p tab) {
		p.gives("Resident,Lodger", `
			const heard = []
			for (const [outer, inner] of [['Lodger', 'Resident'], ['Resident', 'Lodger']]) {
				const world = await connect(server)
				world.on(outer, { enter() { world.on(inner, { enter() { heard.push(inner) } }) } })
				await world.Porch.Enter('ann')
				await world.own('Lodger')
				world.close()
			}
			return heard`)
	})
	run("leave is the last thing heard when a handler closes the world", func(p tab) {
		p.gives("leave", `
			const world = await connect(server), heard = []
			world.on('Lodger', { enter() { world.close() } })
			world.on('Lodger', { enter() { heard.push('enter') }, leave() { heard.push('leave') } })
			world.Porch.Enter('ann').catch(() => {})
			await world.closed
			return heard`)
		p.gives("1", `
			await (await connect(server)).Porch.Enter('bob')
			await enter('ann')
			const counts = new Map()
			world.on('Lodger', { leave(l) { counts.set(l, (counts.get(l) ?? 0) + 1); world.close() } })
			await world.Desk.End(153).catch(() => {})
			await world.closed
			return Math.max(...counts.values())`)
	})

	run("signals cancel, and handlers are removed", func(p tab) {
		p.gives("stop,0,stop,stop,0,The world was closed.", `
			const stop = () => { const c = new AbortController(); queueMicrotask(() => c.abort('stop')); return { signal: c.signal } }
			const seen = [await enter('ann', stop()).catch(e => e), logins], life = new AbortController()
			await enter('ann', { signal: life.signal })
			seen.push(await world.Desk.Echo('late', stop()).catch(e => e), await world.own('Yard', stop()).catch(e => e))
			let left = 0
			world.on('Lodger', { leave() { left++ } })()
			life.abort()
			return [...seen, left, (await world.closed).message]`)
	})
	run("React in StrictMode", func(p tab) {
		l.files.HandleFunc("/react.js", bundled(p.t, "test/react.js"))
		shows := func(want string) { p.Until("document.getElementById('root').textContent === '" + want + "'") }
		p.gives("undefined", `(await import('/react.js')).start(connect, server)`)
		shows("eve:")
		p.gives("undefined", `document.querySelector('button').click()`)
		shows("eve:glad")
		p.gives("1", `return logins`)
		p.leaves("location.reload()")
		p.gives("undefined", `window.app = (await import('/react.js')).start(connect, server)`)
		shows("eve:glad")
		p.gives("0,The world was closed.", `app.unmount(); return [logins, (await world.closed).message]`)
		for _, said := range p.Said() {
			require.True(p.t, strings.HasPrefix(said, "info:"), said) // React's advertisement of its tools
		}
	})

	run("addresses", func(p tab) {
		p.gives("here,here,here,here,here,here,here", `
			const { host } = new URL(server), said = []
			for (const at of ['/game', '/game/', location.host + '/game', 'ws://' + host, host, server + '/client.json', [server, '/broken']]) {
				const world = await connect(at, null, { login: w => w.Porch.Enter('ann') })
				said.push(await world.Desk.Echo('here'))
				world.close()
			}
			return said`)
		p.gives(`"ftp://x" is not a server address. Use one such as https://play.example.com:7198.`, `return connect('ftp://x').catch(e => e.message)`)
	})
	run("WebKit gets WebSocket", func(p tab) {
		p.gives("websocket", `
			Object.defineProperty(navigator, 'userAgent', { value: 'Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 (KHTML, like Gecko) CriOS/140.0 Safari/604.1' })
			return (await connect(server)).carrier`)
	})
	run("a WebTransport that carries nothing gives way to WebSocket", func(p tab) {
		tier.Long(p.t)
		p.gives("webtransport,here,websocket,1,websocket", `
			const create = WebTransport.prototype.createBidirectionalStream
			let mute = false
			WebTransport.prototype.createBidirectionalStream = async function () {
				const { readable, writable } = await create.call(this), out = writable.getWriter()
				return { readable, writable: new WritableStream({ write: b => mute || out.write(b) }) }
			}
			await enter('ann')
			const seen = [world.carrier]
			mute = true
			seen.push(await world.Desk.Echo('here'), world.carrier, logins)
			return [...seen, (await connect(server)).carrier]`)
	})

	t.Run("Node.js", func(t *testing.T) {
		script := `
			const { connect } = await import('@otpd/client')
			const world = await connect(process.argv[1], null, { login: w => w.Porch.Enter('bot') })
			const me = await world.own('Lodger')
			console.error = (text, error) => console.log(text, error.message)
			world.on('Lodger', { async enter() { throw new Error('oops') } })
			console.log(me.Name, await world.Desk.Echo('says hello'))
			world.close()`
		node := exec.CommandContext(t.Context(), "node", "--no-warnings", "--input-type=module", "-e", script, l.addr)
		node.Dir = clientDir
		out, err := node.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Equal(t, "otpd: A handler failed: oops\nbot says hello\n", string(out))
	})
}

const clientDir = "../../clients/typescript"

// bundled serves a file of the TypeScript client's folder together with the packages that it imports.
func bundled(t *testing.T, file string) http.HandlerFunc {
	dir := t.TempDir()
	for _, name := range []string{"package.json", "package-lock.json", file} {
		content, err := os.ReadFile(filepath.Join(clientDir, name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(name)), content, 0o600))
	}
	var out []byte
	for _, args := range [][]string{
		{"npm", "ci", "--silent", "--no-audit", "--no-fund", "--prefer-offline"},
		{filepath.Join(dir, "node_modules/.bin/esbuild"), filepath.Base(file), "--bundle", "--format=esm", "--log-level=error"},
	} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = dir
		var err error
		out, err = cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write(out)
	}
}

// A browser runs few timers of a hidden tab. Here it runs none, and the page still is not away: the daemon's pings see to that, so this
// holds for pages with an older library, too.
func TestBrowserInAHiddenTabIsNotAway(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	l := newLodge(t, serve(t, t.TempDir()))
	p := l.tab(t)
	p.gives("ann 1", `return enter('ann', { carrier: 'websocket' })`)
	// Another page falls silent later, and gets no pings. When it counts as away, the first one would, too.
	control := l.tab(t)
	control.gives("bob 1", `return enter('bob', { carrier: 'webtransport' })`)
	p.gives("", `WebSocket.prototype.send = () => {}; setTimeout = () => {}; return ''`)
	p.Until("(window.hid ??= performance.now()) + 3000 < performance.now()")
	control.gives("", `WritableStreamDefaultWriter.prototype.write = async () => {}; setTimeout = () => {}; return ''`)
	p.Until("world.all('Lodger').some(l => l.Name === 'bob' && l.WasAway)")
	p.gives("false", `return !!world.all('Lodger').find(l => l.Name === 'ann').WasAway`)
}

// A page that knows one daemon of a cluster resumes its session by way of another, and goes on there when its own dies.
func TestBrowserOutlivesItsDaemon(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	l := newLodge(t, serveWith(t, db))
	second := serve(t, t.TempDir(), clustered(db, "--roles=agent")...)
	p := l.tab(t)
	at := "'http://" + second.addr + "'"
	for _, s := range []*server{l.server, second} {
		s.until(func() bool { return strings.Count(s.get("http://"+s.addr+"/agents"), "//") == 2 }, "it names both daemons")
	}
	p.gives("ann 1", `return enter('ann', {}, `+at+`)`)
	p.leaves("location.reload()")
	p.gives("ann 0", `return enter('ann')`)

	p = l.tab(t)
	p.gives("bob 1", `return enter('bob', {}, `+at+`)`)
	p.Until("performance.getEntriesByName(" + at + " + '/agents').length")
	second.kill()
	p.gives("here 1", `for (;;) try { return await world.Desk.Echo('here') + ' ' + logins } catch (e) { if (e.code !== 18) throw e }`)
}

// A new session lacks the permissions of the one before. The library drops what it may not reopen, and the game's own
// attempt is refused.
func TestBrowserSessionDropsAnInterestThatIsNoLongerAllowed(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	l := newLodge(t, serve(t, t.TempDir(), "--interests=permitted"))
	p := l.tab(t)
	p.gives("1", `
		window.world = await connect(server, null, { async login(w) {
			await w.Porch.Enter('ann')
			await w.follow(await w.own('Lodger'))
			logins++
		} })
		return logins`)
	require.NoError(t, l.r.DoWait(t.Context(), func(ctx context.Context) error {
		s, _ := l.sessions.Load("ann")
		return s.(ai.Session).PermitInterest(ctx, do.WellKnown(2), 2, 3)
	}))
	p.gives("2", `window.rooms = [await world.open('#2', 2), await world.open('#2', 3)]; return rooms.length`)
	l.eject("ann", 348)
	p.gives("11,11", `return Promise.all(rooms.map(room => Promise.race([room.dropped, world.closed]).then(e => e.code)))`)
	p.gives("here 2", `return await world.Desk.Echo('here') + ' ' + logins`)
	p.gives("11", `return world.open('#2', 2).catch(e => e.code)`)
	p.gives("here 2", `return await world.Desk.Echo('here') + ' ' + logins`)
}
