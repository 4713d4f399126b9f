package browser

import (
	"fmt"

	"github.com/stretchr/testify/require"
)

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
