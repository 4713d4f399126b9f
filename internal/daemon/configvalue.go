package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// settingOf returns the field of Config that has a key.
func settingOf(key string) (reflect.StructField, bool) {
	for field := range reflect.TypeFor[Config]().Fields() {
		if field.Tag.Get("yaml") == key {
			return field, true
		}
	}
	return reflect.StructField{}, false
}

// booleans are the words that YAML 1.1 has for true and false.
var booleans = map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false}

// typed parses the text of a setting. Text, and durations other than 0, are returned as they are written.
func typed(field reflect.StructField, text string) (any, error) {
	truth, isBoolean := booleans[strings.ToLower(text)]
	switch kind := field.Type.Kind(); {
	case field.Type == reflect.TypeFor[time.Duration]():
		d, err := time.ParseDuration(text)
		if err == nil && d == 0 {
			return 0, nil
		}
		return text, err
	case kind == reflect.Bool:
		if !isBoolean && text != "1" && text != "0" {
			return nil, fmt.Errorf("%q is neither true nor false", text)
		}
		return truth || text == "1", nil
	case kind != reflect.String:
		return whole(field.Type, text)
	}
	if enum, ok := field.Tag.Lookup("enum"); ok && !slices.Contains(strings.Split(enum, ","), text) {
		return nil, fmt.Errorf("must be one of %s, not %q", strings.Join(words(enum), ", "), text)
	}
	if _, isPath := field.Tag.Lookup("path"); isPath && isBoolean {
		return nil, fmt.Errorf("this is a path, not a switch: name one, or remove the key; write ./%s if that is its name", text)
	}
	return text, nil
}

// whole parses a number of an integer type.
func whole(t reflect.Type, text string) (int64, error) {
	n, err := strconv.ParseInt(zerosFirst.ReplaceAllString(text, "$1"), 0, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a whole number", text)
	}
	if v := reflect.Zero(t); v.CanUint() && (n < 0 || v.OverflowUint(uint64(n))) {
		return 0, fmt.Errorf("%d overflows its type, %s", n, t)
	}
	return n, nil
}

// reference matches what is meant as a variable: anything from ${, and $NAME in capitals as a whole value or at the start of a path.
// Other dollar signs are text, as in passwords. A doubled one escapes the reference.
var reference = regexp.MustCompile(`\$?\$\{[^}]*\}?|^\$?\$[A-Z_][A-Z0-9_]*(?:/|$)`)

// variable matches the references that are understood, with the name and the default.
var variable = regexp.MustCompile(`^\$\{([A-Za-z_]\w*)(:-[^{}]*)?\}$|^\$(\w+)(/?)$`)

// expand replaces ${NAME} and ${NAME:-default}. An empty variable counts as not set, and is an error if there is no default.
func expand(text string, getenv func(string) string) (expanded string, err error) {
	expanded = reference.ReplaceAllStringFunc(text, func(ref string) string {
		if strings.HasPrefix(ref, "$$") {
			return ref[1:]
		}
		m := variable.FindStringSubmatch(ref)
		if m == nil {
			err = errors.New("write a variable as ${NAME} or ${NAME:-default}, and the characters ${ as $${")
			return ""
		}
		name, fallback, slash := m[1]+m[3], m[2], m[4]
		if value := getenv(name); value != "" {
			return value + slash
		}
		if fallback == "" {
			err = fmt.Errorf("the environment variable %s is not set: set it, or double the $ if this is meant as text", name)
		}
		return strings.TrimPrefix(fallback, ":-")
	})
	return expanded, err
}

// ExpandHome replaces the ~ at the start of a path with the user's home directory.
func ExpandHome(path string) (string, error) {
	rest, ok := strings.CutPrefix(path, "~")
	if !ok {
		return path, nil
	}
	if _, err := os.Lstat(path); err == nil {
		return "." + string(filepath.Separator) + path, nil // earlier releases took the ~ literally, and may have left a world there
	}
	if rest != "" && !os.IsPathSeparator(rest[0]) {
		return "", fmt.Errorf("%q: only ~/ is expanded: write the full path, or ./%s if that is its name", path, path)
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("%q: %w: write the full path", path, err)
	}
	return filepath.Join(home, rest), nil
}
