package backup

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// versionFolders is where Debian, Alpine and PostgreSQL's RPMs install each version of the programs. They come before
// PATH, where Debian has a wrapper that chooses a version by rules of its own.
var versionFolders = []string{"/usr/lib/postgresql/*/bin", "/usr/libexec/postgresql[0-9]*", "/usr/pgsql-*/bin"}

// programs is a folder with pg_dump and pg_restore.
type programs struct {
	dir   string
	major int
}

func (p programs) path(name string) string { return filepath.Join(p.dir, name) }

// printedVersion matches the output of --version, such as "pg_dump (PostgreSQL) 15.14 (Debian 15.14-0+deb12u1)".
var printedVersion = regexp.MustCompile(`\(PostgreSQL\) (\d+)`)

// installedPrograms returns the programs of each version that this machine has.
func installedPrograms(ctx context.Context) map[int]programs {
	var dirs []string
	for _, pattern := range versionFolders {
		matches, _ := filepath.Glob(pattern) // the pattern is valid
		dirs = append(dirs, matches...)
	}
	dirs = append(dirs, filepath.SplitList(os.Getenv("PATH"))...)

	installed := map[int]programs{}
	for _, dir := range dirs {
		if !filepath.IsAbs(dir) { // as in package exec, the working directory is not trusted
			continue
		}

		major := majorOf(ctx, filepath.Join(dir, "pg_dump"))
		if _, known := installed[major]; known || major == 0 {
			continue
		}
		if majorOf(ctx, filepath.Join(dir, "pg_restore")) == major {
			installed[major] = programs{dir, major}
		}
	}
	return installed
}

// majorOf returns the major version of a program, or 0 if the program is missing or does not run.
func majorOf(ctx context.Context, program string) int {
	out, _ := exec.CommandContext(ctx, program, "--version").Output() // without a version, the pattern does not match
	match := printedVersion.FindSubmatch(out)
	if match == nil {
		return 0
	}

	major, _ := strconv.Atoi(string(match[1])) // 0 if it is too long
	return major
}

// newestFor returns the newest version of the programs whose dumps a server can load. PostgreSQL promises that only for
// the server's own version, so the others are those that were tried. From 17 on, pg_restore sets transaction_timeout,
// which an older server refuses.
func newestFor(server int) int {
	switch {
	case server <= 16:
		return 16
	case server == 17:
		return 18
	}
	return server
}

// programsToDump returns the oldest programs that can dump a server, and load the dump into the same server again.
func programsToDump(installed map[int]programs, server int) (programs, error) {
	for major := server; major <= newestFor(server); major++ {
		if found, ok := installed[major]; ok {
			return found, nil
		}
	}
	return programs{}, lackOfPrograms(installed, server)
}

// programsToLoad returns the newest programs that can load a dump into a server. They also read older dumps.
func programsToLoad(installed map[int]programs, server int) (programs, error) {
	for major := newestFor(server); major > 0; major-- {
		if found, ok := installed[major]; ok {
			return found, nil
		}
	}
	return programs{}, lackOfPrograms(installed, server)
}

func lackOfPrograms(installed map[int]programs, server int) error {
	var others []string
	for _, major := range slices.Sorted(maps.Keys(installed)) {
		others = append(others, fmt.Sprintf("%d in %s", major, installed[major].dir))
	}

	problem := "pg_dump and pg_restore are missing"
	if len(others) > 0 {
		problem = "the version of pg_dump and pg_restore (" + strings.Join(others, ", ") + ") does not fit the server"
	}
	return fmt.Errorf("%s: install the client programs of PostgreSQL %d (on Debian: postgresql-client-%[2]d)",
		problem, server)
}
