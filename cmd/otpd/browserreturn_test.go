package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/test/browser"
)

// badPath is the unreliable network between a page and a street. The page itself always loads, but its connection can be lost.
type badPath struct {
	t    *testing.T
	url  string
	udp  *linktest.Relay
	tcp  *linktest.Relay
	page atomic.Pointer[httputil.ReverseProxy]
	info atomic.Pointer[[]byte]
}

func newBadPath(s *street) *badPath {
	p := &badPath{t: s.t}
	p.udp, p.tcp = linktest.NewRelays(s.t, s.info.Addr)
	p.lead(s)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/client.json" {
			_, _ = w.Write(*p.info.Load())
			return
		}
		p.page.Load().ServeHTTP(w, r)
	}))
	s.t.Cleanup(web.Close)
	p.url = web.URL
	return p
}

// lead connects the path with a street.
func (p *badPath) lead(s *street) {
	p.udp.Lead(s.info.Addr)
	p.tcp.Lead(s.info.Addr)
	at, err := url.Parse(s.url)
	require.NoError(p.t, err)
	info := s.info
	info.Addr = p.udp.Addr()
	text, err := json.Marshal(info)
	require.NoError(p.t, err)
	p.info.Store(&text)
	p.page.Store(httputil.NewSingleHostReverseProxy(at))
}

func (p *badPath) cut(cut bool) {
	p.udp.Cut(cut)
	p.tcp.Cut(cut)
}

// heard waits until a page has heard n words since it was told to listen, and returns them.
func heard(page *browser.Page, n string) (words []string) {
	page.Until("heard.length >= " + n)
	page.Eval("heard", &words)
	return words
}

// A page loses its connection, and is reloaded later. It remains the same player in the same place with the same objects, hears
// every event once, and sees the present state.
func TestBrowserComesBack(t *testing.T) {
	s := newStreet(t, "--bots=0")
	b := browser.Start(t)
	other := b.Open(s.url)
	other.Until("window.me")
	other.Eval("here.x = 3, here.y = 3, void world.set(me, { Pos: { X: 3, Y: 3, At: Math.round(world.now() * 1000) } })", nil)
	listen := "heard = [], world.on('Avatar', { Say(a, text) { heard.push(text) } }), void 0"
	other.Eval(listen, nil)
	for _, carrier := range []string{"webtransport", "websocket"} {
		t.Run(carrier, func(t *testing.T) {
			path := newBadPath(&street{t: t, url: s.url, admin: s.admin, info: s.info})
			page := b.Open(path.url + "?carrier=" + carrier)
			page.Until("window.me")
			page.Eval("here.x = 1, here.y = 1, void world.set(me, { Pos: { X: 1, Y: 1, At: Math.round(world.now() * 1000) } })", nil)
			page.Until("world.all('Avatar').length > 1")
			other.Until("world.all('Avatar').some(a => a.id === '" + text(page, "me.id") + "')")
			page.Eval("avatar = me, all = world.all('Avatar'), "+listen, nil)
			other.Eval("heard = [], me.Say('zero')", nil)
			heard(page, "1")

			path.cut(true)
			page.Until("!document.getElementById('lost').hidden")
			other.Eval("me.Say('one')", nil)
			page.Eval("said = me.Say('I hear nothing'), void 0", nil)
			other.Eval("me.Say('two')", nil)
			path.cut(false)
			page.Until("document.getElementById('lost').hidden")
			page.Eval("said", nil)
			other.Eval("me.Say('three')", nil)
			require.Equal(t, []string{"zero", "one", "two", "three"}, heard(page, "4"))
			require.Equal(t, []string{"I hear nothing"}, heard(other, "1"))
			page.Until("me === avatar && me.here && all.every(a => a.here && world.find(a.id) === a)")
			s.showsTheTruth(page)

			me := text(page, "me.id")
			page.Eval("void location.reload()", nil)
			page.Until("window.me && !window.avatar")
			require.Equal(t, me, text(page, "me.id"))
			s.showsTheTruth(page)
			require.Equal(t, "1 1", text(page, "here.x + ' ' + here.y"))

			// And it loses its connection again.
			page.Eval(listen, nil)
			path.cut(true)
			page.Until("!document.getElementById('lost').hidden")
			other.Eval("me.Say('four')", nil)
			path.cut(false)
			require.Equal(t, []string{"four"}, heard(page, "1"))
			page.Eval("world.close()", nil)
		})
	}
}

// text evaluates an expression and returns its value as text.
func text(page *browser.Page, js string) (s string) {
	page.Eval(js, &s)
	return s
}

// If UDP is blocked, a page continues over WebSocket. After a restart of the server it logs in again, whether it was open
// meanwhile or is reloaded. A page that cannot log in by itself is told why its session has ended.
func TestBrowserChangesItsCarrierAndServer(t *testing.T) {
	data := t.TempDir()
	s := newStreet(t, "--bots=0", "--data="+data)
	path := newBadPath(s)
	page := browser.Start(t).Open(path.url)
	page.Until("window.me")
	require.Equal(t, "webtransport", text(page, "world.carrier"))
	page.Eval("avatar = me, void 0", nil)
	path.udp.Cut(true)
	page.Until("world.carrier === 'websocket' && document.getElementById('lost').hidden")
	require.Equal(t, "true", text(page, "String(me === avatar && me.here)"))
	s.showsTheTruth(page)
	path.udp.Cut(false)

	page.Eval(`(async () => {
		const { connect } = await import('/otpd.js')
		const plain = await connect(location.origin)
		plain.closed.then(why => { reason = why.reason })
	})()`, nil)
	s.kill()
	page.Until("!document.getElementById('lost').hidden")
	s = newStreet(t, "--bots=0", "--data="+data)
	path.lead(s)
	page.Until("me !== avatar && me.here")
	s.showsTheTruth(page)
	page.Until("reason === 128") // no session

	path.cut(true)
	s.kill()
	page.Until("!document.getElementById('lost').hidden")
	s = newStreet(t, "--bots=0", "--data="+data)
	path.lead(s)
	page.Eval("void location.reload()", nil)
	page.Until("!window.me && document.getElementById('place')")
	path.cut(false)
	page.Until("window.me")
	s.showsTheTruth(page)
}
