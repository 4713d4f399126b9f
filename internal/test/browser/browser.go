package browser

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/sys/subprocess"
)

// patience is how long a browser may take for anything: tests share the processors.
const patience = 2 * time.Minute

// maker is what differs between browsers: how one is started, and its protocol. Both protocols are JSON over a WebSocket, with numbered
// commands and answers.
type maker interface {
	// program returns the executable.
	program() (string, error)
	// prepare fills a new profile, and returns the arguments.
	prepare(profile string) (args []string, err error)
	// address returns where the browser with that profile listens, once it does.
	address(profile string) (url string, ok bool)
	// begin says what comes before all else.
	begin(b *Browser) error
	// open opens an empty page, and go shows a URL there.
	open(b *Browser) (page string, err error)
	show(b *Browser, page, url string) error
	// eval runs JavaScript and waits for its value, as JSON. An exception is an error.
	eval(b *Browser, page, js string) (value json.RawMessage, err error)
	// key presses or releases a key, by its code.
	key(b *Browser, page, code string, down bool) error
	// heard returns what a page said, if that is what an event tells.
	heard(e event) (page, text string)
	// quit is the command that ends the browser.
	quit() string
}

// Browser is a running browser. It ends with the test.
type Browser struct {
	t     testing.TB
	maker maker
	ws    *websocket.Conn

	mu sync.Mutex
	// Guarded by mu.
	last    int
	waiting map[int]chan answer
	pages   map[string]*Page
	ended   error
}

// answer is what a command returns. Chromium's error is an object, and that of Firefox a word, with a message beside it.
type answer struct {
	Result  json.RawMessage `json:"result"`
	Error   json.RawMessage `json:"error"`
	Message string          `json:"message"`
}

// event is what the browser tells by itself.
type event struct {
	Session string          `json:"sessionId"`
	Method  string          `json:"method"`
	Params  json.RawMessage `json:"params"`
}

// Start starts a browser. Chromium reaches only 127.0.0.1, and the given addresses of the test's own network.
func Start(t testing.TB, addresses ...string) *Browser {
	t.Helper()
	return start(t, chromium{addresses: addresses})
}

// StartTrusting is Start for a Chromium that accepts a self-signed certificate. One that merely ignored the
// certificate's error would cache nothing.
func StartTrusting(t *testing.T, cert tls.Certificate) *Browser {
	t.Helper()
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	require.NoError(t, err)

	sum := sha256.Sum256(leaf.RawSubjectPublicKeyInfo)
	return start(t, chromium{trustedKey: base64.StdEncoding.EncodeToString(sum[:])})
}

func start(t testing.TB, c chromium) *Browser {
	t.Helper()
	tier.Integration(t)
	b := &Browser{t: t, maker: c, waiting: map[int]chan answer{}, pages: map[string]*Page{}}
	if path := os.Getenv("OTPD_FIREFOX"); path != "" {
		b.maker = firefox{path}
	}
	path, err := b.maker.program()
	require.NoError(t, err)
	profile, err := os.MkdirTemp("", "browser")
	require.NoError(t, err)
	args, err := b.maker.prepare(profile)
	require.NoError(t, err)
	cmd := exec.Command(path, args...)
	cmd.Env = append(os.Environ(), "HOME="+profile)
	cmd.WaitDelay = 10 * time.Second
	process, err := subprocess.Start(cmd)
	require.NoError(t, err)
	t.Cleanup(func() {
		if b.ws != nil {
			_, _ = b.call("", b.maker.quit(), map[string]any{})
			_ = b.ws.CloseNow()
		}
		_ = process.Wait(10 * time.Second)
		require.Eventually(t, func() bool { return os.RemoveAll(profile) == nil }, patience, 10*time.Millisecond) // its children may still write
	})
	var url string
	require.Eventually(t, func() (ok bool) {
		url, ok = b.maker.address(profile)
		return ok
	}, patience, 10*time.Millisecond, "%s does not start", path)
	b.ws, _, err = websocket.Dial(t.Context(), url, nil)
	require.NoError(t, err)
	b.ws.SetReadLimit(-1)
	go b.read()
	require.NoError(t, b.maker.begin(b))
	return b
}

// read takes answers and events.
func (b *Browser) read() {
	for {
		_, text, err := b.ws.Read(context.Background())
		b.mu.Lock()
		if err != nil {
			b.ended = err
			for _, c := range b.waiting {
				close(c)
			}
			b.waiting = nil
			b.mu.Unlock()
			return
		}
		var m struct {
			answer
			event
			ID int `json:"id"`
		}
		_ = json.Unmarshal(text, &m) // what is no message answers nothing
		if c := b.waiting[m.ID]; c != nil {
			c <- m.answer
			delete(b.waiting, m.ID)
		} else if at, said := b.maker.heard(m.event); b.pages[at] != nil {
			b.pages[at].said = append(b.pages[at].said, said)
		}
		b.mu.Unlock()
	}
}

// call runs a command of the protocol, of the browser or of one page.
func (b *Browser) call(session, method string, params any) (json.RawMessage, error) {
	c := make(chan answer, 1)
	b.mu.Lock()
	if b.ended != nil {
		b.mu.Unlock()
		return nil, b.ended
	}
	b.last++
	id := b.last
	b.waiting[id] = c
	b.mu.Unlock()
	command := map[string]any{"id": id, "method": method, "params": params}
	if session != "" {
		command["sessionId"] = session
	}
	text, err := json.Marshal(command)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := b.ws.Write(ctx, websocket.MessageText, text); err != nil {
		return nil, err
	}
	select {
	case a, ok := <-c:
		switch {
		case !ok:
			return nil, errors.New("the browser has ended")
		case a.Error != nil:
			return nil, fmt.Errorf("%s: %s %s", method, a.Error, a.Message)
		}
		return a.Result, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%s: no answer", method)
	}
}

// ask is call that decodes the answer.
func (b *Browser) ask(session, method string, params, into any) error {
	result, err := b.call(session, method, params)
	if err != nil {
		return err
	}
	return json.Unmarshal(result, into)
}

// Page is a tab.
type Page struct {
	b    *Browser
	id   string
	said []string // Guarded by the browser's mu. What the page wrote to its console, and its errors
}

// Open opens a page. What it says is logged if the test fails.
func (b *Browser) Open(url string) *Page {
	b.t.Helper()
	id, err := b.maker.open(b)
	require.NoError(b.t, err)
	p := &Page{b: b, id: id}
	b.mu.Lock()
	b.pages[id] = p
	b.mu.Unlock()
	b.t.Cleanup(func() {
		if b.t.Failed() {
			b.t.Logf("%s said:\n%s", url, strings.Join(p.Said(), "\n"))
		}
	})
	require.NoError(b.t, b.maker.show(b, id, url))
	return p
}

// Said is what the page wrote to its console so far, and its errors.
func (p *Page) Said() []string {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	return append([]string(nil), p.said...)
}

// Eval evaluates a JavaScript expression, waits if it is a promise, and puts the value into into, if that is not nil. An exception fails the
// test.
func (p *Page) Eval(js string, into any) {
	p.b.t.Helper()
	require.NoError(p.b.t, p.Try(js, into))
}

// Try is Eval that returns an exception as an error.
func (p *Page) Try(js string, into any) error {
	value, err := p.b.maker.eval(p.b, p.id, js)
	if err != nil || into == nil || len(value) == 0 {
		return err
	}
	return json.Unmarshal(value, into)
}

// Until waits until an expression is true. An error is as good as false: the page may still be loading.
func (p *Page) Until(js string) {
	p.b.t.Helper()
	require.EventuallyWithT(p.b.t, func(t *assert.CollectT) {
		ok := false
		err := p.Try("!!("+js+")", &ok)
		assert.True(t, ok, "%s: %v", js, err)
	}, patience, 10*time.Millisecond, js)
}

// Screenshot returns a PNG of the page. Only Chromium makes one.
func (p *Page) Screenshot() []byte {
	p.b.t.Helper()
	var shot struct{ Data []byte }
	require.NoError(p.b.t, p.b.ask(p.id, "Page.captureScreenshot", map[string]any{}, &shot))
	return shot.Data
}

// Key presses or releases a key, by its code, such as ArrowUp or KeyW.
func (p *Page) Key(code string, down bool) {
	p.b.t.Helper()
	require.NoError(p.b.t, p.b.maker.key(p.b, p.id, code, down))
}

// Shows waits until an element that matches a selector contains a text.
func (p *Page) Shows(selector, text string) {
	p.b.t.Helper()
	p.Until(fmt.Sprintf(`[...document.querySelectorAll(%q)].some(e => e.textContent.includes(%q))`, selector, text))
}

// Click waits for an enabled button or link with a label, within an element that matches a selector, and clicks it.
func (p *Page) Click(selector, label string) {
	p.b.t.Helper()
	p.Until(fmt.Sprintf(`[...document.querySelectorAll(%q)].some(e => e.textContent.trim() === %q && !e.disabled && (e.focus(), e.click(), true))`,
		selector+" :is(button, a)", label))
}

// Fill waits for an input, and types a text in place of what it contains. Like all below, it works only in Chromium.
func (p *Page) Fill(selector, text string) {
	p.b.t.Helper()
	p.Until(fmt.Sprintf(`(e => (e.focus(), e.select(), true))(document.querySelector(%q))`, selector))
	p.DevTools("Input.insertText", map[string]any{"text": text})
}

// Press presses and releases keys: characters, or names such as Enter.
func (p *Page) Press(keys ...string) {
	p.b.t.Helper()
	codes := map[string]int{"Tab": 9, "Enter": 13, "Escape": 27, "End": 35, "Home": 36, "ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40}
	for _, key := range keys {
		text := key
		if codes[key] != 0 {
			text = map[string]string{"Enter": "\r"}[key]
		}
		for _, kind := range []string{"keyDown", "keyUp"} {
			p.DevTools("Input.dispatchKeyEvent", map[string]any{"type": kind, "key": key, "text": text, "windowsVirtualKeyCode": codes[key]})
		}
	}
}

// ClickAt clicks at a point of the window, in CSS pixels.
func (p *Page) ClickAt(x, y float64) {
	p.b.t.Helper()
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		p.DevTools("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": x, "y": y, "button": "left", "clickCount": 1})
	}
}

// Emulate sets the size of the window, and media features by name, such as prefers-color-scheme.
func (p *Page) Emulate(width, height int, features map[string]string) {
	p.b.t.Helper()
	p.DevTools("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false})
	list := []map[string]string{}
	for name, value := range features {
		list = append(list, map[string]string{"name": name, "value": value})
	}
	p.DevTools("Emulation.setEmulatedMedia", map[string]any{"features": list})
}

// DevTools runs a command of Chromium's protocol.
func (p *Page) DevTools(method string, params map[string]any) {
	p.b.t.Helper()
	_, err := p.b.call(p.id, method, params)
	require.NoError(p.b.t, err)
}
