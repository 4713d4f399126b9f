package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/sys/textfile"
	"github.com/otpd/otpd/internal/sys/userfile"
)

// File is a YAML configuration file. As a kong.Resolver it supplies the values that neither a flag nor the environment sets.
type File struct {
	path  string
	set   map[string]any                   // the values by key
	nodes map[string]*ast.MappingValueNode // each key and its value as they are written
}

// ReadFile reads a configuration file. An unknown key or a value of the wrong type is an error with line and column.
func ReadFile(path string) (*File, error) {
	raw, err := textfile.Read(path, userfile.Config)
	if err != nil {
		return nil, fmt.Errorf("read config: %w", err)
	}

	f := &File{path: path}
	raw = bytes.ReplaceAll(raw, []byte("\u00a0"), []byte(" ")) // no-break spaces, copied from a web page
	if err := f.parse(raw); err != nil {
		return nil, f.bad(err)
	}
	return f, nil
}

func (f *File) bad(err error) error { return fmt.Errorf("config %s: %w: %w", f.path, ErrConfig, err) }

// Validate implements kong.Resolver. ReadFile has checked the keys.
func (*File) Validate(*kong.Application) error { return nil }

// Resolve returns the value of a flag, or nil. Variables are expanded only now, so that a command such as otpd status does not need
// those of settings that it does not read.
func (f *File) Resolve(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	key := keyOf(flag)
	if variableOf(flag) != "" || f.set[key] == nil { // nil: missing, or a key without a value
		return nil, nil
	}
	text, err := expand(fmt.Sprint(f.set[key]), os.Getenv)
	var value any
	if err == nil {
		field, _ := settingOf(key)
		value, err = typed(field, text)
	}
	if err != nil {
		return nil, f.bad(fmt.Errorf("%s%w", f.place(key), err))
	}
	return fmt.Sprint(value), nil
}

// source says where the file sets a key, and from which variables.
func (f *File) source(key string) string {
	source := "file " + f.path
	if node := f.nodes[key]; node != nil {
		source += fmt.Sprintf(":%d", node.Value.GetToken().Position.Line)
	}
	_, _ = expand(fmt.Sprint(f.set[key]), func(name string) string { // only to learn the names
		if os.Getenv(name) != "" {
			source += ", variable " + name
		}
		return name
	})
	return source
}

// parse checks the text of a configuration file, and fills f. Values with variables are checked when they are expanded.
func (f *File) parse(raw []byte) error {
	if err := checkTags(raw); err != nil {
		return err
	}

	file, err := parser.ParseBytes(raw, 0)
	if err != nil {
		return syntaxError(raw, err)
	}
	if len(file.Docs) > 1 {
		return errors.New("more than one document: everything after --- would be ignored")
	}
	if len(file.Docs) == 0 || file.Docs[0].Body == nil {
		return nil
	}

	if err := yaml.NodeToValue(file.Docs[0].Body, &f.set); err != nil {
		return syntaxError(raw, err)
	}
	f.nodes = nodesByKey(file)

	for _, key := range slices.Sorted(maps.Keys(f.set)) {
		if err := f.convert(key); err != nil {
			return err
		}
	}
	if textfile.IsLegacy(raw) {
		return f.legible()
	}
	return nil
}

// nodesByKey includes nested mappings, because << merges them into the outer one. The outermost use of a key wins.
func nodesByKey(file *ast.File) map[string]*ast.MappingValueNode {
	nodes := map[string]*ast.MappingValueNode{}
	for _, found := range ast.FilterFile(ast.MappingValueType, file) {
		node := found.(*ast.MappingValueNode)
		key := node.Key.GetToken().Value
		if other := nodes[key]; other == nil || len(node.Key.GetPath()) < len(other.Key.GetPath()) {
			nodes[key] = node
		}
	}
	return nodes
}

// convert replaces what YAML has read for a key by the value of its setting.
func (f *File) convert(key string) (err error) {
	node, value := f.nodes[key], f.set[key]

	field, known := settingOf(key)
	if !known {
		var at string
		if node != nil {
			at = position(node.Key)
		}
		return fmt.Errorf("%sunknown field %q: otpd config default lists all keys", at, key)
	}

	if node != nil {
		written := node.Value
		if anchor, ok := written.(*ast.AnchorNode); ok {
			written = anchor.Value
			if value == nil && written.GetToken().Type != token.NullType {
				return fmt.Errorf("%sYAML reads & as the start of an anchor: %s", f.place(key), useQuotes)
			}
		}
		value = literally(field, written, value)
	}

	if f.set[key], err = fileValue(field, value); err != nil {
		return fmt.Errorf("%s%w", f.place(key), err)
	}
	return nil
}

const useQuotes = "put the value in single quotes"

// checkTags refuses values that start with !, which YAML would drop as an unknown tag.
func checkTags(raw []byte) error {
	for _, t := range lexer.Tokenize(string(raw) + "\n") { // the lexer drops a tag at the very end
		if _, known := token.ReservedTagKeywordMap[token.ReservedTagKeyword(t.Value)]; t.Type == token.TagType && !known {
			return fmt.Errorf("[%d:%d] YAML reads ! as the start of a tag: %s", t.Position.Line, t.Position.Column, useQuotes)
		}
	}
	return nil
}

// quotedValue matches the pieces of a value that the YAML library repeats in its errors.
var quotedValue = regexp.MustCompile(`(alias|convert|option|character):? ("(\\.|[^"\\])*"|'(\\.|[^'\\])*')|(alias) name .*`)

// syntaxError returns an error of the YAML library without the value and the lines around it, which may hold secrets, and says
// when quotes help.
func syntaxError(raw []byte, err error) error {
	full := strings.TrimSpace(yaml.FormatError(err, false, false))
	text, line := quotedValue.ReplaceAllString(full, "$1$5"), ""
	if at, ok := errors.AsType[yaml.Error](err); ok && at.GetToken() != nil {
		if lines, n := strings.Split(string(raw), "\n"), at.GetToken().Position.Line; n >= 1 && n <= len(lines) {
			line = lines[n-1]
		}
	}
	switch {
	case strings.Contains(line, "${") && strings.Contains(text, "must be specified"):
		text += `: within brackets a variable needs quotes, as in ["${NAME}", other]`
	case text != full, strings.Contains(text, "reserved character"), strings.Contains(text, "anchor"):
		text += ": if this is meant as text, " + useQuotes
	}
	return errors.New(text)
}

// fileValue converts what YAML has read to the value of a setting.
func fileValue(field reflect.StructField, value any) (any, error) {
	_, isList := field.Tag.Lookup("list")
	switch v := value.(type) {
	case nil:
		return nil, nil
	case map[string]any:
		return nil, errors.New("want a value, not a mapping: put it in quotes if it has braces, or a colon and a space")
	case []any:
		if isList {
			return joined(v)
		}
		if field.Type.Kind() == reflect.String {
			return nil, errors.New("want one value, not a list")
		}
	}
	text := strings.TrimRight(fmt.Sprint(value), "\n") // block scalars end with a newline
	if reference.MatchString(text) {
		return text, nil
	}
	return typed(field, text)
}

// joined returns the items of a YAML list as flags and variables have them.
func joined(items []any) (string, error) {
	texts := make([]string, len(items))
	for i, item := range items {
		text, ok := item.(string)
		if !ok {
			return "", fmt.Errorf("item %d of the list is not text: put it in quotes", i+1)
		}
		texts[i] = text
	}
	return strings.Join(texts, ","), nil
}

// legible refuses values with letters of a legacy code page, which the parser replaces by U+FFFD.
func (f *File) legible() error {
	for key, value := range f.set {
		if text, ok := value.(string); ok && strings.ContainsRune(text, utf8.RuneError) {
			return fmt.Errorf("%s%q cannot be read: %s", f.place(key), text, textfile.SaveAsUTF8)
		}
	}
	return nil
}

// literally returns a value as written if YAML has read it as something else: a version of 1.10 is not 1.1, a token of
// 0017 not 15, and 010 partitions are ten.
func literally(field reflect.StructField, node ast.Node, value any) any {
	switch value.(type) {
	case nil, string, []any, map[string]any:
		return value
	}
	if node.Type() == ast.AliasType || node.Type() == ast.TagType {
		return value
	}

	if written := node.GetToken().Value; field.Type.Kind() == reflect.String || zerosFirst.MatchString(written) {
		return written
	}
	return value
}

// place returns the position of a key's value and the key, as a prefix for errors. It is empty if the key is missing.
func (f *File) place(key string) string {
	if node := f.nodes[key]; node != nil {
		return position(node.Value) + key + ": "
	}
	return ""
}

// position returns "[line:column] ", as the YAML library begins its errors.
func position(node ast.Node) string {
	at := node.GetToken().Position
	return fmt.Sprintf("[%d:%d] ", at.Line, at.Column)
}

// risky says what applies without a value, for settings whose default allows more than the operator may think, or keeps the world somewhere
// else.
var risky = map[string]string{
	"no_relocate": "clients may move the objects that they own",
	"per_address": "one address may have any number of connections",
	"version":     "clients of any version may connect",
	"user":        "the daemon keeps the privileges with which it is started",
	"roles":       "the daemon has all roles",
	"db":          "the world is stored in SQLite",
	"data":        "the default applies, otpd-data in the current directory",
	"bus":         `the bus listens at its default address; bus: "" turns it off`,
	"admin":       `the admin port listens at its default address; admin: "" turns it off`,
}

// blanks returns a warning for each setting that is named without a value, so that its default applies unnoticed. file may be nil. empty
// has the names of the variables that are set but empty.
func blanks(file *File, empty []string, sources Sources) (warnings []string) {
	for field := range reflect.TypeFor[Config]().Fields() {
		key, env, standard := field.Tag.Get("yaml"), field.Tag.Get("env"), field.Tag.Get("default")
		effect, isRisky := risky[key]
		if !isRisky {
			effect = "the default applies, " + standard
		}
		value, named := any(nil), false
		if file != nil {
			value, named = file.set[key]
		}
		var cause string
		switch {
		case named && value == nil && sources[key] == "" && (isRisky || standard != ""):
			cause = file.line(key) + " has no value"
		case named && isRisky && standard == "" && sources[key] == file.source(key) && expandsToNothing(value):
			cause = fmt.Sprintf("%s has no value, because %s is empty", file.line(key), value)
		case isRisky && sources[key] == "" && slices.Contains(empty, env):
			cause = "the variable " + env + " is empty"
		default:
			continue
		}
		warnings = append(warnings, fmt.Sprintf("%s: %s, so %s. Give it a value, or remove it", key, cause, effect))
	}
	return warnings
}

// expandsToNothing reports whether a value consists of variables that are all empty.
func expandsToNothing(value any) bool {
	text, _ := value.(string)
	expanded, err := expand(text, os.Getenv)
	return err == nil && text != "" && expanded == ""
}

// line returns "otpd.yaml:3" for a key. A missing value has no position of its own.
func (f *File) line(key string) string {
	var line int
	if node := f.nodes[key]; node != nil {
		line = node.Key.GetToken().Position.Line
	}
	return fmt.Sprintf("%s:%d", f.path, line)
}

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
		d, err := when.Duration(text)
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
		return "." + string(filepath.Separator) + path, nil // a folder that is named ~ may hold a world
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
