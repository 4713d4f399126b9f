package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/uberdog/auth"
)

// These lines of the demo have the addresses of its page and its admin port.
var (
	pageAt  = regexp.MustCompile(`walk there yourself: (\S+)`)
	adminAt = regexp.MustCompile(`admin http://([^,]+)`)
)

// street is a demo without bots. A browser shows its page.
type street struct {
	*process
	t          *testing.T
	data       string
	url, admin string
	info       daemon.ClientInfo
}

func newStreet(t *testing.T, args ...string) *street {
	data := t.TempDir()
	for _, arg := range args {
		if dir, ok := strings.CutPrefix(arg, "--data="); ok {
			data = dir
		}
	}

	p := start(t, nil, otpd(t), append([]string{"demo", "--data=" + data}, args...)...)
	p.says("walk there yourself")
	s := &street{process: p, t: t, data: data}
	s.url = pageAt.FindStringSubmatch(p.out.String())[1]
	s.admin = adminAt.FindStringSubmatch(p.out.String())[1]
	require.NoError(t, json.Unmarshal([]byte(s.get(s.url+"/client.json")), &s.info))
	return s
}

// permitAll lets sessions of the demo open all zones below a parent. Only with --split can an AI join the demo.
func permitAll(t testing.TB, data string, sessions do.Channel, parent do.ID) {
	registry := do.NewRegistry()
	require.NoError(t, tavern.Classes(registry))
	r, err := ai.Connect(t.Context(), ai.Config{URL: "file:" + filepath.Join(data, "join.url"), Registry: registry})
	require.NoError(t, err)
	drive(t, r.Run)
	require.NoError(t, r.DoWait(t.Context(), func(ctx context.Context) error {
		return r.Session(sessions).PermitAllInterest(ctx, parent)
	}))
}

// watch connects a Go client that is interested in some zones.
func (s *street) watch(parent do.ID, zones ...do.Zone) *client.Repository {
	registry := do.NewRegistry()
	require.NoError(s.t, tavern.Classes(registry))
	pin, err := hex.DecodeString(s.info.Pin)
	require.NoError(s.t, err)
	r, err := client.Dial(s.t.Context(), s.info.Addr, client.Config{Registry: registry, TLS: client.Pinned([32]byte(pin))})
	require.NoError(s.t, err)
	session := r.Session().Channel()
	drive(s.t, r.Run)
	permitAll(s.t, s.data, session, parent)
	require.NoError(s.t, r.DoWait(s.t.Context(), func(ctx context.Context) error {
		a, err := client.UberDOG[auth.Auth](r, auth.ID())
		if err != nil {
			return err
		}
		name := fmt.Sprintf("watcher-%d", zones[0])
		if _, err := a.SignUp.Call(ctx, auth.Login{Name: name, Password: "password of " + name}); err != nil {
			return err
		}
		view, err := r.AddInterest(parent, zones...)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}))
	return r
}

// sees waits until a client sees an avatar for which fits returns true.
func (s *street) sees(r *client.Repository, what string, fits func(a *tavern.Avatar) bool) {
	s.t.Helper()
	require.Eventually(s.t, func() (ok bool) {
		require.NoError(s.t, r.DoWait(s.t.Context(), func(context.Context) error {
			for _, a := range client.FindAll[tavern.Avatar](r) {
				ok = ok || fits(a)
			}
			return nil
		}))
		return ok
	}, patience, patience/10000, what)
}

// compareJS compares what a page sees with the objects of the States, given as text, and returns the differences. It leaves out
// fields that only the owner sees, or nobody.
const compareJS = `(async truth => {
	const { Reader, read } = await import('/otpd.js')
	const { classes } = await (await fetch('/schema.json')).json()
	const hidden = ['Account', 'Gold', 'Mugs', 'Shift', 'PaidShift']
	const wrong = [], seen = new Set()
	const zones = new Set(['Lamp', 'Keg'].flatMap(c => world.all(c)).map(o => o.parent + ' ' + o.zone))
	const same = v => JSON.stringify(v, (_, x) => typeof x === 'bigint' ? String(x) : x)
	for (const o of truth) {
		const it = world.find(o.id)
		const at = it && it.parent + ' ' + it.zone
		if (!it) { if (zones.has(o.location.replace('/', ' '))) wrong.push(o.class + ' ' + o.id + ' at ' + o.location + ' is not seen'); continue }
		seen.add(o.id)
		if (at !== o.location.replace('/', ' ')) wrong.push(o.id + ' is at ' + o.location + ', not ' + at)
		const r = new Reader(Uint8Array.from(atob(o.fields), c => c.charCodeAt()))
		for (let n = r.map(); n > 0; n--) {
			const number = r.int()
			const f = classes.find(c => c.name === o.class).fields.find(f => f.n === number)
			const v = read(r, f.type)
			if (!hidden.includes(f.name) && same(v) !== same(it[f.name])) wrong.push(o.class + '.' + f.name + ': ' + same(it[f.name]) + ', not ' + same(v))
		}
	}
	for (const c of classes) for (const o of world.all(c.name)) if (!seen.has(o.id)) wrong.push(o.type + ' ' + o.id + ' is no more')
	return { wrong, seen: seen.size }
})`

// showsTheTruth waits until a page sees exactly the objects in the zones around it, with their present values.
func (s *street) showsTheTruth(page *browser.Page) {
	s.t.Helper()
	var result struct {
		Wrong []string
		Seen  int
	}
	require.Eventually(s.t, func() bool {
		page.Eval(compareJS+"("+string(s.truthAt(s.admin, s.data))+")", &result)
		return len(result.Wrong) == 0 && result.Seen > 5
	}, patience, patience/1000, "%v", &result)
}

// A player opens the demo's page, walks to a tavern, goes in, buys a drink, comes out and rings the bell. Go clients see all of
// that.
func TestBrowserPlaysOnTheStreet(t *testing.T) {
	s := newStreet(t, "--bots=0", "--split")
	b := browser.Start(t)
	door := do.Zone(2009) // of The Lost Packet
	outside := s.watch(tavern.StreetID(), door)
	var house do.ID
	require.NoError(t, outside.DoWait(t.Context(), func(context.Context) error {
		house = client.FindAll[tavern.Tavern](outside)[0].ID()
		return nil
	}))
	inside := s.watch(house, tavern.Inside)
	for _, carrier := range []string{"webtransport", "websocket"} {
		t.Run(carrier, func(t *testing.T) {
			page := b.Open(s.url + "?carrier=" + carrier)
			page.Until("window.me")
			var me struct{ Carrier, Name string }
			page.Eval("({carrier: world.carrier, name: me.Name})", &me)
			require.Equal(t, carrier, me.Carrier)
			mine := func(a *tavern.Avatar) bool { return a.Name == me.Name }
			page.Until("me.Pos.At && here.x === me.Pos.X && here.y === me.Pos.Y") // it begins where its avatar was put
			s.showsTheTruth(page)

			// A forbidden move changes nothing and does not end the session. Here the player tries to walk through a wall.
			page.Eval("here.x = here.y = 3, world.set(me, { Pos: { X: 3, Y: 3, At: Math.round(world.now() * 1000) } })", nil) // far from the door
			var refused struct {
				Codes  []int
				Parent string
			}
			page.Eval(`(async () => {
				const codes = []
				for (const wrong of [() => world.set(me, { HP: 5 }), () => world.move(me, '`+house.String()+`', 1)]) {
					try { await wrong() } catch (e) { codes.push(e.code) }
				}
				return { codes, parent: me.parent }
			})()`, &refused)
			require.Equal(t, "#1000", refused.Parent)
			require.Len(t, refused.Codes, 2)
			s.showsTheTruth(page)

			// Walk there from a few steps away, with the keys.
			page.Eval("here.x = -62.5, here.y = -72", nil)
			page.Key("ArrowUp", true)
			page.Until("here.y > -64")
			page.Key("ArrowUp", false)
			page.Eval("here.y = -62.5", nil) // the avatar may have walked past the door
			s.sees(outside, "it walks to the door", mine)
			page.Until("!document.getElementById('door').disabled")
			page.Key("KeyE", true)
			page.Key("KeyE", false)
			s.sees(inside, "it goes in", mine)
			page.Until("me.parent === '" + house.String() + "' && world.all('Keg').some(k => k.parent === me.parent)")
			s.showsTheTruth(page)

			page.Eval("here.x = 0, here.y = 4", nil)
			page.Key("KeyB", true)
			page.Until("me.Gold < 10000n")
			page.Key("KeyE", true)
			s.sees(outside, "it comes out", mine)
			page.Eval("here.x = -54", nil)
			page.Until("!document.getElementById('ring').disabled")
			page.Key("KeyR", true)
			page.Until("world.all('Bell').some(b => b.Rings > 0)")
			page.Until("me.parent === '#1000'")
			s.showsTheTruth(page)
			page.Eval("world.close()", nil)
		})
	}
}

// Two players meet in the chat room of examples/chat.
func TestBrowsersChat(t *testing.T) {
	s := serve(t, t.TempDir())
	start(t, nil, built.build(t, "github.com/otpd/otpd/examples/chat", ""), "--join="+s.join)
	site := daemon.Pages(nil, nil) // for /otpd.js
	site.Handle("GET /", http.FileServer(http.Dir("../../examples/chat")))
	pages := httptest.NewServer(site)
	defer pages.Close()
	b := browser.Start(t)
	said := "document.querySelector('ul').innerText"
	say := func(p *browser.Page, name, text string) {
		p.Until("document.forms[0].onsubmit")
		p.Eval(fmt.Sprintf("(f => { f.elements.name.value = %q; f.elements.text.value = %q; f.requestSubmit() })(document.forms[0])", name, text), nil)
	}
	require.Eventually(t, func() bool { return len(s.truth()) > 1 }, patience, patience/1000) // the house and the room
	flippy := b.Open(pages.URL + "?server=http://" + s.addr)
	say(flippy, "Flippy", "anybody here?")
	flippy.Until(said + " === 'Flippy: anybody here?'")
	duke := b.Open(pages.URL + "?server=http://" + s.addr)
	duke.Until(said + " === 'Flippy: anybody here?'")
	say(duke, "Duke", "I am")
	flippy.Until(said + ".endsWith('Duke: I am')")

	// So does a page that has no library.
	plain := b.Open(pages.URL + "/plain.html?server=http://" + s.addr)
	plain.Until(said + ".endsWith('Duke: I am')")
	say(plain, "Monty", "<3")
	duke.Until(said + ".endsWith('Monty: <3')")

	// A page whose classes are fewer, or in another order, uses the schema of the server.
	var lines int
	duke.Eval(fmt.Sprintf(`(async server => {
		const { connect } = await import(server + '/otpd.js')
		const schema = await (await fetch(server + '/schema.json')).json()
		schema.hash = '00'.repeat(32)
		schema.classes = schema.classes.filter(c => c.name !== 'House').reverse()
		const world = await connect(server, schema)
		await world.Door.Enter()
		await world.open('#2', 1)
		return world.all('Room')[0].Lines.length
	})('http://%s')`, s.addr), &lines)
	require.Equal(t, 3, lines)

	// What would have no effect is said.
	var warnings []string
	duke.Eval(fmt.Sprintf(`(async server => {
		const { connect } = await import(server + '/otpd.js')
		const said = []
		console.warn = text => said.push(text)
		await connect(server, { login() {} }).catch(e => said.push(String(e)))
		const world = await connect(server, null, {})
		world.on('Room', { enter() {}, Lines() {}, Liens() {} })
		world.on('Rome', { enter() {} })
		return said
	})('http://%s')`, s.addr), &warnings)
	require.Equal(t, []string{
		"TypeError: The second argument of connect must be a schema or null. The options are the third.",
		"otpd: Room has no field Liens.", "otpd: Rome has no field enter.",
	}, warnings)
}

// docs/games/writing-a-client.md is sufficient to write a client in another language.
func TestPythonWalksTheStreet(t *testing.T) {
	s := newStreet(t, "--bots=0", "--split")
	var all []do.Zone
	for i := range do.Zone(64) {
		all = append(all, tavern.Ground().Start+i)
	}
	watcher := s.watch(tavern.StreetID(), all...)
	p := start(t, nil, "python3", "../../examples/python/street.py", s.info.Addr, "monty")
	from := float32(0)
	s.sees(watcher, "it comes", func(a *tavern.Avatar) bool { from = a.Pos.X; return a.Name == "monty" && a.Pos.At != 0 })
	s.sees(watcher, "it walks", func(a *tavern.Avatar) bool { return a.Name == "monty" && a.Pos.X != from })
	p.succeeds()
	require.Contains(t, p.out.String(), "monty has 10000 gold and sees")
	require.Contains(t, p.out.String(), "monty has walked from -99 to 99, through 8 zones")
}
