package compat

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// Scripts that start otpd find its commands and their flags.
func TestCommandLineHasWhatItHad(t *testing.T) {
	var is []string
	eachRelease(t, func(t *testing.T, r *release) {
		if is == nil {
			is = commandLine(t, must(t, checkout).program("otpd"))
		}
		was := commandLine(t, must(t, r.built).program("otpd"))
		require.Greater(t, len(was), 100)
		require.Empty(t, missing(was, is), "commands and flags that %s had, and scripts use", r)
	})
}

var (
	commandOfHelp = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*(?: [a-z][a-z-]*)*)  `)
	flagOfHelp    = regexp.MustCompile(`(?m)^ +(?:(-[a-zA-Z]), )?--(?:\[(no-)\])?([a-z][a-z-]*)`)
)

// commandLine lists the commands with their flags, as help tells them.
func commandLine(t *testing.T, otpd string) (all []string) {
	help, err := run(".", otpd, "--help")
	if strings.Contains(string(help), "--help --all") { // it lists only the top-level commands
		help, err = run(".", otpd, "--help", "--all")
	}
	require.NoError(t, err)
	_, commands, ok := strings.Cut(string(help), "\nCommands:\n")
	require.True(t, ok, "%s", help)
	for _, c := range commandOfHelp.FindAllStringSubmatch(commands, -1) {
		all = append(all, c[1])
		help, err := run(".", otpd, append(strings.Fields(c[1]), "--help")...)
		require.NoError(t, err)
		for _, f := range flagOfHelp.FindAllStringSubmatch(string(help), -1) {
			all = append(all, c[1]+" --"+f[3])
			if f[1] != "" {
				all = append(all, c[1]+" "+f[1])
			}
			if f[2] != "" {
				all = append(all, c[1]+" --no-"+f[3])
			}
		}
	}
	return all
}

// missing lists what is in was and not in is.
func missing(was, is []string) (gone []string) {
	for _, one := range was {
		if !slices.Contains(is, one) && !slices.Contains(gone, one) {
			gone = append(gone, one)
		}
	}
	return gone
}

// A configuration file with all keys of the released daemon is good, and so are its environment variables.
func TestConfigurationHasWhatItHad(t *testing.T) { eachRelease(t, hasConfiguration) }

func hasConfiguration(t *testing.T, r *release) {
	old, now := must(t, r.built), must(t, checkout)
	file, err := run(".", old.program("otpd"), "config", "default")
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "otpd.yaml")
	require.NoError(t, os.WriteFile(path, file, 0o600))
	_, err = run(".", now.program("otpd"), "config", "check", "--dev", "-c", path)
	require.NoError(t, err, "the file that otpd config default of %s prints", r)

	present, err := run(".", now.program("otpd"), "config", "default")
	require.NoError(t, err)
	variable := regexp.MustCompile(`\bOTPD_[A-Z_]+`)
	was := variable.FindAllString(string(file), -1)
	require.NotEmpty(t, was)
	require.Empty(t, missing(was, variable.FindAllString(string(present), -1)), "environment variables")
}

var routeInPage = regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`]*)` \\| (\\w+) \\|")

// Each route of the admin API is still there, for the same role. The page is generated from the daemon's table.
func TestAdminAPIHasWhatItHad(t *testing.T) {
	routes := func(t *testing.T, src string) []string {
		page, err := os.ReadFile(filepath.Join(src, "docs/operations/admin-api.md"))
		require.NoError(t, err)
		all := routeInPage.FindAllString(string(page), -1)
		require.Greater(t, len(all), 40)
		return all
	}
	tier.Integration(t)
	for _, r := range releases[2:] { // the first two had no admin API
		require.Empty(t, missing(routes(t, must(t, r.source)), routes(t, "../../..")), "routes of %s", r)
	}
}

var pathInSource = regexp.MustCompile(`(?:HandleFunc|Handle|serve)\([^,]*"(?:[A-Z]* )?(/[^" ]*)"|"(/[^" ]*\.js)":`)

// firstOf returns the first of the paths that a source tree has: files move between releases.
func firstOf(t *testing.T, src string, paths ...string) string {
	t.Helper()
	for _, path := range paths {
		if _, err := os.Stat(filepath.Join(src, path)); err == nil {
			return filepath.Join(src, path)
		}
	}
	require.Failf(t, "not found", "%s has none of %v", src, paths)
	return ""
}

// paths lists the pages that the daemon of a source tree serves, on either port.
func paths(t *testing.T, src string) (all []string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(firstOf(t, src, "internal/daemon", "cmd/otpd/internal/daemon"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, m := range pathInSource.FindAllSubmatch(text, -1) {
			all = append(all, string(m[1])+string(m[2]))
		}
		return err
	}))
	require.Contains(t, all, "/metrics")
	return all
}

// routes asks the daemon for each path, and lists those that it knows with the status. Requests that would change something have no
// key, and are refused. The first release has no pages at the port for clients.
func (w *world) routes(r *release, paths []string) (all []string) {
	w.t.Helper()
	ports := map[string]string{"admin": w.admin, "listen": w.addr}
	if r.commit == firstRelease {
		delete(ports, "listen")
	}
	for port, addr := range ports {
		for _, path := range paths {
			for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
				req, err := http.NewRequest(method, "http://"+addr+path+"?seconds=1", nil) // some pages measure for so long
				require.NoError(w.t, err)
				resp, err := http.DefaultClient.Do(req)
				require.NoError(w.t, err)
				require.NoError(w.t, resp.Body.Close())
				if resp.StatusCode != http.StatusNotFound && resp.StatusCode != http.StatusMethodNotAllowed {
					all = append(all, fmt.Sprintf("%s: %s %s: %d", port, method, path, resp.StatusCode))
				}
			}
		}
	}
	require.Contains(w.t, all, "admin: GET /metrics: 200")
	return all
}

var (
	kindOfMetric  = regexp.MustCompile(`(?m)^# TYPE (otpd_\w+ \w+)$`)
	ejects        = regexp.MustCompile(`(?m)^.*otpd_ejects_total.*$`)
	labelOfMetric = regexp.MustCompile(`(?m)^(otpd_\w+)\{(.*)\}`)
	nameOfLabel   = regexp.MustCompile(`(\w+)="`)
)

// metrics lists the metrics of a page with their kinds, and their labels.
func metrics(page string) (all []string) {
	page = ejects.ReplaceAllString(page, "") // there only once somebody was ejected, as on a slow machine
	for _, m := range kindOfMetric.FindAllStringSubmatch(page, -1) {
		all = append(all, m[1])
	}
	for _, m := range labelOfMetric.FindAllStringSubmatch(page, -1) {
		for _, l := range nameOfLabel.FindAllStringSubmatch(m[2], -1) {
			all = append(all, m[1]+"{"+l[1]+"}")
		}
	}
	return all
}
