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
	tier.Integration(t)
	t.Parallel()
	was := commandLine(t, must(t, released).program("otpd"))
	require.Greater(t, len(was), 100)

	gone := missing(was, commandLine(t, must(t, checkout).program("otpd")))
	requireListedBreaks(t, "command", outermost(gone, " -"))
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

// The settings of the released daemon are still there, with their environment variables, and their defaults are valid.
func TestConfigurationHasWhatItHad(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	old, now := must(t, released), must(t, checkout)
	file, err := run(".", old.program("otpd"), "config", "default")
	require.NoError(t, err)
	present, err := run(".", now.program("otpd"), "config", "default")
	require.NoError(t, err)

	was := settingInFile.FindAllString(string(file), -1)
	require.Subset(t, was, []string{"listen:", "OTPD_LISTEN"})
	gone := missing(was, settingInFile.FindAllString(string(present), -1))

	for i, name := range gone {
		file = regexp.MustCompile(`(?m)^`+name+`.*`).ReplaceAll(file, nil)
		gone[i] = strings.TrimSuffix(name, ":")
	}
	requireListedBreaks(t, "setting", gone)

	path := filepath.Join(t.TempDir(), "otpd.yaml")
	require.NoError(t, os.WriteFile(path, file, 0o600))
	_, err = run(".", now.program("otpd"), "config", "check", "--dev", "-c", path)
	require.NoError(t, err, "the file that the release's otpd config default prints")
}

var settingInFile = regexp.MustCompile(`(?m)^\w+:|\bOTPD_[A-Z_]+`)

var routeInPage = regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`]*)` \\| (\\w+) \\|")

// Each route of the admin API is still there, for the same role. The page is generated from the daemon's table.
func TestAdminAPIHasWhatItHad(t *testing.T) {
	tier.Integration(t)
	routes := func(src string) (all []string) {
		page, err := os.ReadFile(filepath.Join(src, "docs/operations/admin-api.md"))
		require.NoError(t, err)

		for _, m := range routeInPage.FindAllStringSubmatch(string(page), -1) {
			all = append(all, m[1]+" for "+m[2])
		}
		require.Greater(t, len(all), 40)
		return all
	}
	requireListedBreaks(t, "route", missing(routes(must(t, releasedTree)), routes("../../..")))
}

var pathInSource = regexp.MustCompile(`(?:HandleFunc|Handle|serve)\([^,]*"(?:[A-Z]* )?(/[^" ]*)"|"(/[^" ]*\.js)":`)

// paths lists the pages that the daemon of a source tree serves, on either port.
func paths(t *testing.T, src string) (all []string) {
	t.Helper()
	folder := filepath.Join(src, "internal/daemon")
	require.NoError(t, filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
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
// key, and are refused.
func (w *world) routes(paths []string) (all []string) {
	w.t.Helper()
	ports := map[string]string{"admin": w.admin, "listen": w.addr}
	for port, addr := range ports {
		for _, path := range paths {
			for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
				req, err := http.NewRequest(method, "http://"+addr+path+"?seconds=1", nil) // some pages measure for so long
				require.NoError(w.t, err)
				resp, err := http.DefaultClient.Do(req)
				require.NoError(w.t, err)
				require.NoError(w.t, resp.Body.Close())
				if resp.StatusCode != http.StatusNotFound && resp.StatusCode != http.StatusMethodNotAllowed {
					all = append(all, fmt.Sprintf("%s %s %s %d", port, method, path, resp.StatusCode))
				}
			}
		}
	}
	require.Contains(w.t, all, "admin GET /metrics 200")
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
