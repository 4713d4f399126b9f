package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/scenario"
)

// outliner prints JSON briefly: without the quotes of keys, and without members that are zero or empty.
type outliner struct {
	w             *world
	only, without []string
	name          string // for the next change
	named         string // the change whose cause comes next
}

// unsteady are the members that depend on the size of frames, or on when an agent has last looked at its clock.
const unsteady = "bytes_in,bytes_out,in_rate,out_rate,silent_ms,rtt_ms"

func (w *world) outline(answer []byte, c *scenario.Command) string {
	if len(answer) == 0 {
		return ""
	}
	o := outliner{w: w, only: strings.Split(arg(c, "only", ""), ","), without: strings.Split(arg(c, "without", "")+","+unsteady, ","), name: arg(c, "as", "")}
	return o.value("answer", bytes.TrimSpace(answer), !c.Has("only"))
}

var (
	changeID = regexp.MustCompile(`^"[0-9a-z]{12}-[0-9a-z]+"$`)
	causeID  = regexp.MustCompile(`^"[0-9a-f]{16}"$`)
)

// value returns nothing for a value that is not to be printed.
func (o *outliner) value(key string, raw json.RawMessage, wanted bool) string {
	text := string(raw)
	wanted = wanted || slices.Contains(o.only, key) || key == "error" || key == "silent"
	if key == "id" && o.w.readable(unquote(text)) == "(id)" { // it has no name
		o.w.values["id"] = unquote(text)
	}
	ofField := slices.Contains([]string{"value", "old", "new", "current", "zero", "default"}, key) // where zero matters
	switch {
	case slices.Contains(o.without, key):
		return ""
	case key == "next" || key == "cursor" || key == "seen" || key == "token":
		if o.w.values[key] = unquote(text); key != "next" && text != `""` {
			text = "@" + key
		}
	case changeID.MatchString(text):
		if o.name != "" {
			o.w.values[o.name], o.named, o.name = unquote(text), o.name, ""
		}
		return ""
	case causeID.MatchString(text):
		if o.named != "" {
			o.w.values[o.named+".cause"], o.named = unquote(text), ""
		}
		return ""
	case !ofField && (raw[0] == '{' || raw[0] == '['):
		return o.members(raw, wanted)
	}
	if !wanted || !ofField && slices.Contains([]string{`""`, "0", "false"}, text) {
		return ""
	}
	return o.w.readable(text)
}

// members prints an object or a list, on one line if it fits.
func (o *outliner) members(raw json.RawMessage, wanted bool) string {
	d := json.NewDecoder(bytes.NewReader(raw))
	_, err := d.Token()
	require.NoError(o.w.t, err)
	var parts []string
	for d.More() {
		key, prefix := "item", ""
		if raw[0] == '{' {
			token, err := d.Token()
			require.NoError(o.w.t, err)
			key, prefix = fmt.Sprint(token), fmt.Sprint(token, ":")
		}
		var member json.RawMessage
		require.NoError(o.w.t, d.Decode(&member))
		if text := o.value(key, member, wanted); text != "" {
			parts = append(parts, prefix+text)
		}
	}
	line, open, end := strings.Join(parts, " "), string(raw[0]), string(raw[len(raw)-1])
	switch {
	case len(parts) == 0:
		return ""
	case len(line) < 150 && !strings.Contains(line, "\n"), len(parts) == 1:
		return open + line + end
	}
	// Short members share a line.
	var lines []string
	for _, part := range parts {
		if n := len(lines) - 1; open == "{" && n >= 0 && len(lines[n]+part) < 150 && !strings.Contains(lines[n]+part, "\n") {
			lines[n] += " " + part
		} else {
			lines = append(lines, part)
		}
	}
	return open + strings.ReplaceAll("\n"+strings.Join(lines, "\n"), "\n", "\n  ") + end
}

var (
	anyID          = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	anyTime        = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)`)
	anyChange      = regexp.MustCompile(`change [0-9a-z]{12}-[0-9a-z]+`)
	anyFingerprint = regexp.MustCompile(`[0-9a-f]{64}`)
)

// readable replaces ids by their names, and times by how long after the start they are.
func (w *world) readable(text string) string {
	text = anyID.ReplaceAllStringFunc(text, func(match string) string {
		if id, _ := do.ParseID(match); w.names.Printer.Names[id] != "" {
			return "@" + w.names.Printer.Names[id]
		}
		return "(id)"
	})
	text = anyTime.ReplaceAllStringFunc(text, func(match string) string {
		if at, _ := time.Parse(time.RFC3339Nano, match); !at.Before(w.began) && at.Before(w.began.AddDate(1, 0, 0)) {
			return "T+" + at.Sub(w.began).Round(beat).String()
		}
		return match
	})
	return anyChange.ReplaceAllString(anyFingerprint.ReplaceAllString(text, "(fingerprint)"), "change (id)")
}
