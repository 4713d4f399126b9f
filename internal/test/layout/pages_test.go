package layout

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// readPages reads every Markdown page of the project, by its path.
func readPages(t *testing.T, top string) map[string]string {
	t.Helper()
	pages := map[string]string{}
	require.NoError(t, filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return skipDir(top, path, entry.Name())
		}
		if !strings.HasSuffix(path, ".md") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(top, path)
		pages[filepath.ToSlash(name)] = string(text)
		return err
	}))
	require.Contains(t, pages, "README.md")
	return pages
}

var (
	fenced   = regexp.MustCompile("(?ms)^```.*?^```")
	pageLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading  = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notSlug  = regexp.MustCompile(`[^\p{L}\p{N}\- _]`)
)

// anchors are the places in a page that a link can name, as GitHub makes them of headings.
func anchors(page string) map[string]bool {
	out := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		slug := strings.ReplaceAll(notSlug.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		name := slug
		for n := 1; out[name]; n++ {
			name = fmt.Sprintf("%s-%d", slug, n)
		}
		out[name] = true
	}
	return out
}

func TestLinksOfPagesLeadSomewhere(t *testing.T) {
	top := root(t)
	pages := readPages(t, top)
	for name, page := range pages {
		for _, m := range pageLink.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := name
			if file != "" {
				target = filepath.ToSlash(filepath.Join(filepath.Dir(name), file))
			}
			_, err := os.Stat(filepath.Join(top, target))
			assert.NoError(t, err, "%s links to %s", name, m[1])
			if anchor != "" {
				assert.True(t, anchors(pages[target])[anchor], "%s links to %s, which has no such heading", name, m[1])
			}
		}
	}
}

var (
	quoted   = regexp.MustCompile("`([^`\n]+)`")
	fileName = regexp.MustCompile(`^[\w.*-]+(/[\w.*-]+)+/?$`)
	testName = regexp.MustCompile(`^(?:Test|Benchmark)[A-Z]\w+$`)
	goTest   = regexp.MustCompile(`go test (\./\S+)[^|\n` + "`" + `]*?-(?:run|bench) '?([^\s'` + "`" + `]+)`)
	testFunc = regexp.MustCompile(`(?m)^func ((?:Test|Benchmark)\w+)\(`)
	makeCall = regexp.MustCompile("(?m)(?:`|^    )make ([a-z-]+)")
)

// Files, tests and make targets that a page names exist. A path counts as one of this project if its first folder is there.
// parity.md quotes other systems, and has a test of its own.
func TestPagesNameWhatExists(t *testing.T) {
	top := root(t)
	tests := map[string]bool{}
	require.NoError(t, filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, m := range testFunc.FindAllStringSubmatch(string(source), -1) {
			tests[m[1]] = true
		}
		return err
	}))
	makefile, err := os.ReadFile(filepath.Join(top, "Makefile"))
	require.NoError(t, err)
	pages := readPages(t, top)
	delete(pages, "internal/test/layout/parity.md")
	for name, page := range pages {
		for _, m := range quoted.FindAllStringSubmatch(page, -1) {
			if testName.MatchString(m[1]) {
				assert.True(t, tests[m[1]], "%s names %s", name, m[1])
			}
			first, _, _ := strings.Cut(m[1], "/")
			if _, err := os.Stat(filepath.Join(top, first)); err == nil && fileName.MatchString(m[1]) {
				found, err := filepath.Glob(filepath.Join(top, m[1]))
				require.NoError(t, err)
				assert.NotEmpty(t, found, "%s names %s", name, m[1])
			}
		}
		for _, m := range goTest.FindAllStringSubmatch(page, -1) {
			pattern := regexp.MustCompile(strings.ReplaceAll(strings.Split(m[2], "/")[0], `\|`, "|")) // as tables write it
			found := m[2] == "xxx"
			for test := range tests {
				found = found || pattern.MatchString(test)
			}
			assert.True(t, found, "%s: %s runs nothing", name, m[0])
		}
		for _, m := range makeCall.FindAllStringSubmatch(page, -1) {
			assert.True(t, strings.Contains(string(makefile), "\n"+m[1]+":"), "%s names make %s", name, m[1])
		}
	}
}

// A merge that was committed with a conflict in it builds and passes all other tests, if the file is a page.
func TestPagesHaveNoMergeConflicts(t *testing.T) {
	conflict := regexp.MustCompile(`(?m)^(<<<<<<<|=======$|>>>>>>>)`)
	for name, page := range readPages(t, root(t)) {
		assert.False(t, conflict.MatchString(page), name)
	}
}

// Neither the module nor the clients' packages are in a public registry.
func TestPagesFetchNoPublishedOtpd(t *testing.T) {
	fetches := regexp.MustCompile(`go (get|install|run) ` + module + `|(npm (i|install|add)|npx) @?otpd|otpd\.git\?`)
	for name, page := range readPages(t, root(t)) {
		assert.Empty(t, fetches.FindString(page), name)
	}
}
