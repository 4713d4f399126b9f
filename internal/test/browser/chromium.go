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
type chromium struct{ addresses []string }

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
