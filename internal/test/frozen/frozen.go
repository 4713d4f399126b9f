// Package frozen fails a test when something that processes exchange or store changes without a new level.
//
// testdata/levels has a folder for each level that this release speaks, and there a file for each kind of form. A line
// is the name of a form, a colon, and the form. The package that owns a kind passes today's forms to Check.
package frozen

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// Folder is where the levels are, below the top of the module.
const Folder = "testdata/levels"

// Forms has the text of each form, by its name.
type Forms map[string]string

// Check compares the forms of a kind with those of the newest level, and each level with the one before. With
// OTPD_FREEZE=1 it first stores them as those of the newest level.
func Check(t *testing.T, kind string, now Forms) {
	t.Helper()
	require.NotEmpty(t, now)
	folder := filepath.Join(top(t), Folder)

	if os.Getenv("OTPD_FREEZE") == "1" {
		path := fileOf(folder, wire.NewestLevel, kind)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
		require.NoError(t, os.WriteFile(path, []byte(now.String()), 0o600))
	}
	require.NoError(t, check(folder, wire.Spoken(), kind, now))
}

func check(folder string, levels wire.Levels, kind string, now Forms) error {
	var before Forms
	for level := levels.Oldest; level <= levels.Newest; level++ {
		forms, err := read(fileOf(folder, level, kind))
		if err != nil {
			return err
		}
		if lost := changes(before, forms, extends); len(lost) > 0 {
			return fmt.Errorf("level %d cannot read the %s of level %d: keep all forms, and only add to them:\n%s",
				level, kind, level-1, strings.Join(lost, "\n"))
		}
		before = forms
	}

	changed := changes(before, now, func(was, is string) bool { return was == is })
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if _, ok := before[name]; !ok {
			changed = append(changed, name+": new")
		}
	}
	if len(changed) > 0 {
		return fmt.Errorf("the %s differ from those of level %d: "+
			"see \"Changing a message, a keyword or a stored form\" in CONTRIBUTING.md:\n%s",
			kind, levels.Newest, strings.Join(changed, "\n"))
	}
	return nil
}

// changes describes the forms of before that after lacks, or has in a way that does not fit.
func changes(before, after Forms, fits func(was, is string) bool) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(before)) {
		switch is, ok := after[name]; {
		case !ok:
			lines = append(lines, name+": gone")
		case !fits(before[name], is):
			lines = append(lines, fmt.Sprintf("%s: was %s, is %s", name, before[name], is))
		}
	}
	return lines
}

// extends reports whether a form is the same, or a list of members with more of them at its end.
func extends(was, is string) bool {
	members, isList := strings.CutSuffix(was, "]")
	return was == is || (isList && (was == "[]" || strings.HasPrefix(is, members+", ")))
}

// String returns the text of a file.
func (f Forms) String() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(f)) {
		text.WriteString(name + ": " + f[name] + "\n")
	}
	return text.String()
}

// AddJSON adds the members of a struct that travels as JSON, and of the structs in it. It leaves out the members
// with the opaque keys.
func (f Forms) AddJSON(name string, v any, opaque ...string) {
	f.addJSON(name, reflect.TypeOf(v), opaque)
}

func (f Forms) addJSON(name string, t reflect.Type, opaque []string) {
	switch t.Kind() {
	case reflect.Pointer:
		f.addJSON(name, t.Elem(), opaque)
		return
	case reflect.Slice, reflect.Map:
		f.addJSON(name+"[]", t.Elem(), opaque)
	case reflect.Struct:
		for _, member := range reflect.VisibleFields(t) {
			key, _, _ := strings.Cut(member.Tag.Get("json"), ",")
			if member.IsExported() && !member.Anonymous && !slices.Contains(opaque, key) {
				f.addJSON(name+"."+cmp.Or(key, member.Name), member.Type, opaque)
			}
		}
	default:
	}
	f[name] = t.Kind().String()
}

func fileOf(folder string, level wire.Level, kind string) string {
	return filepath.Join(folder, fmt.Sprint(level), kind+".txt")
}

func read(path string) (Forms, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%w: for a new level, run this test with OTPD_FREEZE=1", err)
	}

	forms := Forms{}
	for line := range strings.Lines(string(text)) {
		name, form, _ := strings.Cut(strings.TrimRight(line, "\r\n"), ": ")
		forms[name] = form
	}
	return forms, err
}

// top returns the folder of the module.
func top(t *testing.T) string {
	t.Helper()
	for dir := "."; ; dir = filepath.Join(dir, "..") {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		require.Less(t, len(dir), 100, "the test does not run in the module")
	}
}
