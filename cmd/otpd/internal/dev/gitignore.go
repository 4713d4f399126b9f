package dev

import (
	"os"
	"path"
	"path/filepath"
	"strings"
)

const ignoreFile = ".gitignore"

// unityCaches are the folders that Unity fills beside its ProjectSettings. Godot's are hidden.
const unityCaches = "/Library\n/Temp\n/Logs\n/obj\n"

// ignoreRule is a line of a .gitignore, as far as it concerns folders: see gitignore(5).
type ignoreRule struct {
	names  []string // patterns as of path.Match, or ** for any number of folders
	negate bool
}

func parseIgnore(text string) (rules []ignoreRule) {
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line, negate := strings.CutPrefix(strings.TrimRight(line, " \r\n"), "!")
		if line = strings.TrimSuffix(line, "/"); line == "" || line[0] == '#' {
			continue
		}
		if !strings.Contains(line, "/") {
			line = "**/" + line
		} else if strings.HasSuffix(line, "/**") { // what is in a folder, but not that folder
			line += "/*"
		}
		rules = append(rules, ignoreRule{strings.Split(strings.ReplaceAll(strings.TrimPrefix(line, "/"), "[!", "[^"), "/"), negate})
	}
	return rules
}

// matches reports whether the rule is about a folder, given by its names below that of the .gitignore.
func (r ignoreRule) matches(names []string) bool {
	rule, name := 0, 0
	for star, from := -1, 0; name < len(names); {
		switch {
		case rule < len(r.names) && r.names[rule] == "**":
			star, from = rule, name
			rule++
		case rule < len(r.names) && matchName(r.names[rule], names[name]):
			rule, name = rule+1, name+1
		case star >= 0: // the last ** takes one more folder
			from++
			rule, name = star+1, from
		default:
			return false
		}
	}
	return rule == len(r.names)
}

func matchName(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // as in git, a wrong pattern matches nothing
	return ok
}

// ignores has the rules of each folder that was asked for.
type ignores map[string][]ignoreRule

// has reports whether a folder below root, given by its names, is ignored, or is in one that is.
func (all ignores) has(root string, names []string) bool {
	for end := range names {
		ignored, folder := false, root
		for begin, name := range names[:end+1] { // the last rule that matches decides, and those of deeper folders come later
			for _, rule := range all.of(folder) {
				if rule.matches(names[begin : end+1]) {
					ignored = !rule.negate
				}
			}
			folder = filepath.Join(folder, name)
		}
		if ignored {
			return true
		}
	}
	return false
}

func (all ignores) of(folder string) []ignoreRule {
	if _, known := all[folder]; !known {
		text, _ := os.ReadFile(filepath.Join(folder, ignoreFile)) // most folders have none
		if all[folder] = parseIgnore(string(text)); exists(filepath.Join(folder, "ProjectSettings", "ProjectVersion.txt")) {
			all[folder] = append(parseIgnore(unityCaches), all[folder]...)
		}
	}
	return all[folder]
}
