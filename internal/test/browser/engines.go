package browser

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// chromium speaks the DevTools protocol.
type chromium struct {
	addresses  []string
	trustedKey string // SHA-256 of a public key, in base64
}

func (chromium) program() (string, error) {
	names := []string{os.Getenv("OTPD_CHROMIUM"), "chromium", "chromium-browser", "google-chrome"}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("none of %v is installed: scripts/need.sh does that", names[1:])
}

func (c chromium) prepare(profile string) ([]string, error) {
	reached := strings.Join(append([]string{"127.0.0.1"}, c.addresses...), ", EXCLUDE ")
	args := []string{
		"--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE " + reached, "--user-data-dir=" + profile, "--remote-debugging-port=0", "--window-size=1000,700",
		"--no-startup-window", "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup", // Chromium's own pages are most of the cost of a start
	}
	if c.trustedKey != "" {
		args = append(args, "--ignore-certificate-errors-spki-list="+c.trustedKey)
	}
	if os.Getuid() == 0 {
		args = append(args, "--no-sandbox")
	}
	return args, nil
}

func (chromium) address(profile string) (string, bool) {
	text, _ := os.ReadFile(filepath.Join(profile, "DevToolsActivePort"))
	port, path, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	return "ws://127.0.0.1:" + port + path, path != ""
}

func (chromium) begin(*Browser) error { return nil }
func (chromium) quit() string         { return "Browser.close" }

func (chromium) open(b *Browser) (string, error) {
	var target struct{ TargetID string }
	if err := b.ask("", "Target.createTarget", map[string]any{"url": "about:blank"}, &target); err != nil {
		return "", err
	}
	var session struct{ SessionID string }
	err := b.ask("", "Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &session)
	return session.SessionID, err
}

func (chromium) show(b *Browser, page, url string) error {
	if _, err := b.call(page, "Runtime.enable", nil); err != nil {
		return err
	}
	_, err := b.call(page, "Page.navigate", map[string]any{"url": url})
	return err
}

func (chromium) eval(b *Browser, page, js string) (json.RawMessage, error) {
	var r struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	err := b.ask(page, "Runtime.evaluate", map[string]any{"expression": js, "awaitPromise": true, "returnByValue": true}, &r)
	if err == nil && r.ExceptionDetails != nil {
		err = fmt.Errorf("%s: %s %s", js, r.ExceptionDetails.Text, r.ExceptionDetails.Exception.Description)
	}
	return r.Result.Value, err
}

func (chromium) key(b *Browser, page, code string, down bool) error {
	kind := "keyUp"
	if down {
		kind = "rawKeyDown"
	}
	_, err := b.call(page, "Input.dispatchKeyEvent", map[string]any{"type": kind, "code": code, "key": code})
	return err
}

func (chromium) heard(e event) (page, text string) {
	var said struct {
		Type string
		Args []struct {
			Value       any
			Description string
		}
		ExceptionDetails struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	_ = json.Unmarshal(e.Params, &said)
	switch e.Method {
	case "Runtime.consoleAPICalled":
		text = said.Type + ":"
		for _, a := range said.Args {
			if a.Value == nil {
				a.Value = a.Description
			}
			text += " " + fmt.Sprint(a.Value)
		}
		return e.Session, text
	case "Runtime.exceptionThrown":
		return e.Session, "exception: " + said.ExceptionDetails.Text + " " + said.ExceptionDetails.Exception.Description
	}
	return "", ""
}

// firefox speaks WebDriver BiDi (https://w3c.github.io/webdriver-bidi).
type firefox struct{ path string }

func (f firefox) program() (string, error) { return f.path, nil }

// firefoxSettings leave it this machine alone: everything else is behind a proxy that does not exist. The last one shows JSON as it is, without
// a viewer whose pages run no scripts.
const firefoxSettings = `
user_pref("network.proxy.type", 1);
user_pref("network.proxy.http", "127.0.0.1");
user_pref("network.proxy.http_port", 9);
user_pref("network.proxy.ssl", "127.0.0.1");
user_pref("network.proxy.ssl_port", 9);
user_pref("network.proxy.no_proxies_on", "127.0.0.1");
user_pref("network.captive-portal-service.enabled", false);
user_pref("network.connectivity-service.enabled", false);
user_pref("datareporting.policy.dataSubmissionEnabled", false);
user_pref("app.normandy.enabled", false);
user_pref("devtools.jsonview.enabled", false);
`

func (firefox) prepare(profile string) ([]string, error) {
	err := os.WriteFile(filepath.Join(profile, "user.js"), []byte(firefoxSettings), 0o600)
	return []string{"--headless", "--no-remote", "--profile", profile, "--remote-debugging-port=0", "--width=1000", "--height=700"}, err
}

func (firefox) address(profile string) (string, bool) {
	var at struct {
		Host string `json:"ws_host"`
		Port int    `json:"ws_port"`
	}
	text, _ := os.ReadFile(filepath.Join(profile, "WebDriverBiDiServer.json"))
	err := json.Unmarshal(text, &at)
	return fmt.Sprintf("ws://%s:%d/session", at.Host, at.Port), err == nil
}

func (firefox) begin(b *Browser) error {
	if _, err := b.call("", "session.new", map[string]any{"capabilities": map[string]any{}}); err != nil {
		return err
	}
	_, err := b.call("", "session.subscribe", map[string]any{"events": []string{"log.entryAdded"}})
	return err
}

func (firefox) quit() string { return "browser.close" }

func (firefox) open(b *Browser) (string, error) {
	var tab struct{ Context string }
	err := b.ask("", "browsingContext.create", map[string]any{"type": "tab"}, &tab)
	return tab.Context, err
}

func (firefox) show(b *Browser, page, url string) error {
	_, err := b.call("", "browsingContext.navigate", map[string]any{"context": page, "url": url, "wait": "none"})
	return err
}

func (firefox) eval(b *Browser, page, js string) (json.RawMessage, error) {
	var r struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct{ Text string }
	}
	err := b.ask("", "script.evaluate", map[string]any{
		"expression": "(async () => JSON.stringify(await (" + js + ")))()", "target": map[string]any{"context": page}, "awaitPromise": true,
	}, &r)
	if err == nil && r.ExceptionDetails != nil {
		err = fmt.Errorf("%s: %s", js, r.ExceptionDetails.Text)
	}
	var text string
	if err == nil && len(r.Result.Value) > 0 {
		err = json.Unmarshal(r.Result.Value, &text)
	}
	return json.RawMessage(text), err
}

// firefoxKeys are the keys that are no characters (https://w3c.github.io/webdriver/#keyboard-actions).
var firefoxKeys = map[string]string{"Enter": "\ue007", "ArrowLeft": "\ue012", "ArrowUp": "\ue013", "ArrowRight": "\ue014", "ArrowDown": "\ue015"}

func (firefox) key(b *Browser, page, code string, down bool) error {
	kind, value := "keyUp", firefoxKeys[code]
	if down {
		kind = "keyDown"
	}
	if value == "" {
		value = strings.ToLower(strings.TrimPrefix(code, "Key"))
	}
	keyboard := map[string]any{"type": "key", "id": "keyboard", "actions": []any{map[string]any{"type": kind, "value": value}}}
	_, err := b.call("", "input.performActions", map[string]any{"context": page, "actions": []any{keyboard}})
	return err
}

func (firefox) heard(e event) (page, text string) {
	var said struct {
		Source      struct{ Context string }
		Level, Text string
	}
	_ = json.Unmarshal(e.Params, &said)
	return said.Source.Context, said.Level + ": " + said.Text
}
