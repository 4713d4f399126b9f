package dev

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFoldersAreIgnoredAsByGit(t *testing.T) {
	root := t.TempDir()
	rules := ignores{
		root:                         parseIgnore("\ufeff/[Ll]ibrary/\r\n# art\nbuild  \n*.cache/\n!keep.cache\nart/**/raw\nout/**\n!/build/a\n\\#x\nv[!0-9]\n["),
		filepath.Join(root, "unity"): parseIgnore("/Temp\n!build"),
	}
	for want, folders := range map[bool]string{
		true:  "Library library/a/b build a/b/build build/a x.cache art/raw art/a/raw/raw art/a/b/raw out/a out/a/b #x vx unity/Temp/a",
		false: ". a/Library builds keep.cache art art/a a/art/raw out v1 [ Temp unity/a/Temp unity/build",
	} {
		for folder := range strings.FieldsSeq(folders) {
			require.Equal(t, want, rules.has(root, strings.Split(folder, "/")), folder)
		}
	}
}

// matchesSlowly tries every way to spread folders over the **.
func matchesSlowly(rule, names []string) bool {
	if len(rule) == 0 {
		return len(names) == 0
	}
	if rule[0] == "**" {
		return matchesSlowly(rule[1:], names) || len(names) > 0 && matchesSlowly(rule, names[1:])
	}
	return len(names) > 0 && matchName(rule[0], names[0]) && matchesSlowly(rule[1:], names[1:])
}

func FuzzIgnoreRules(f *testing.F) {
	f.Add("a/**/b/**/c\n!**/b\n/a/**\n**", "a/b/b/a/c")
	f.Fuzz(func(t *testing.T, text, folder string) {
		names := strings.SplitN(folder, "/", 8)
		for _, rule := range parseIgnore(text) {
			if len(rule.names) <= 8 {
				require.Equal(t, matchesSlowly(rule.names, names), rule.matches(names), rule)
			}
		}
	})
}
