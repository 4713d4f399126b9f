package logging

import (
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"strings"
	"time"

	"github.com/lmittmann/tint"

	"github.com/otpd/otpd/internal/daemon/printable"
)

// logHandler returns the handler for a log format. Any message or attribute may contain what a client wrote, so none of them can
// put control characters into the log.
func logHandler(w io.Writer, l slog.Leveler, format string, terminal bool) slog.Handler {
	if format == "json" || format == "auto" && !terminal {
		return slog.NewJSONHandler(jsonLines{w}, &slog.HandlerOptions{Level: l, ReplaceAttr: addText})
	}
	return tint.NewTextHandler(w, &tint.Options{Level: l, TimeFormat: time.TimeOnly, NoColor: !terminal, ReplaceAttr: escapeAttr})
}

// addText puts KEY_text beside a value that has a text of its own, but is a number or a structure in JSON: a duration, an address, a reason.
// KEY keeps its type, because queries rely on it, and log stores refuse a line in which a key has another type than before.
func addText(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindDuration && kind != slog.KindAny {
		return a
	}
	switch v := a.Value.Any(); v.(type) {
	case error, json.Marshaler, encoding.TextMarshaler:
	case fmt.Stringer:
		if reflect.TypeOf(v).Kind() != reflect.String {
			// A pointer to the interface is encoded as the value is, and has no methods that would bring it here again.
			return slog.Group("", slog.Any(a.Key, &v), slog.String(a.Key+"_text", fmt.Sprint(v)))
		}
	}
	return a
}

// jsonLines escapes what slog's JSON handler leaves raw, such as the C1 controls. The handler writes whole lines.
type jsonLines struct{ w io.Writer }

func (j jsonLines) Write(line []byte) (int, error) {
	_, err := io.WriteString(j.w, printable.JSON(string(line)))
	return len(line), err
}

// escapeAttr keeps tint from writing terminal codes. To allow coloured values, tint passes ESC through, and even turns the four
// characters \x1b into one. Byte slices are the only values that it quotes faithfully, and it never quotes the message.
func escapeAttr(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
		return a
	}
	var text string
	switch v := a.Value.Any().(type) {
	case string:
		text = v
	case encoding.TextMarshaler:
		if p := reflect.ValueOf(v); p.Kind() == reflect.Pointer && p.IsNil() {
			return a
		}
		b, _ := v.MarshalText() // tint prints nothing if this fails
		text = string(b)
	default:
		text = fmt.Sprintf("%+v", v)
	}
	escaped := printable.Line(text)
	switch {
	case !strings.Contains(escaped, `\`):
		return a
	case a.Key == slog.MessageKey:
		return slog.String(a.Key, strings.ReplaceAll(escaped, `\x1b`, `\u001b`))
	}
	return slog.Any(a.Key, []byte(text))
}
