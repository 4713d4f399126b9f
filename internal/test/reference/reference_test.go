package reference

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

var update = flag.Bool("update", false, "write the generated tables of the manual")

// table is the part of a page between <!-- generated: NAME --> and <!-- end -->.
type table struct {
	t                   *testing.T
	path                string
	before, old, behind string
}

func open(t *testing.T, page, name string) *table {
	t.Helper()
	b := &table{t: t, path: "../../../docs/" + page}
	text, err := os.ReadFile(b.path)
	require.NoError(t, err)
	start, end := "<!-- generated: "+name+" -->\n", "<!-- end -->\n"
	before, rest, _ := strings.Cut(string(text), start)
	old, behind, found := strings.Cut(rest, end)
	require.True(t, found, "%s has no table %s", page, name)
	b.before, b.old, b.behind = before+start, old, end+behind
	return b
}

// has checks the table against rows, of which the first is the header. With -update it writes them.
func (b *table) has(rows [][]string) {
	b.t.Helper()
	text := "\n"
	for i, row := range rows {
		text += "| " + strings.Join(row, " | ") + " |\n"
		if i == 0 {
			text += strings.Repeat("|---", len(row)) + "|\n"
		}
	}
	if text += "\n"; *update {
		require.NoError(b.t, os.WriteFile(b.path, []byte(b.before+text+b.behind), 0o644))
		return
	}
	require.Equal(b.t, text, b.old, "%s is out of date: go test ./internal/test/reference -update", b.path)
}

// advice returns the last cell of the row with that number. It is written in the page, not generated.
func (b *table) advice(number int) string {
	b.t.Helper()
	m := regexp.MustCompile(fmt.Sprintf(`(?m)^\| %d \|.*\| (\S[^|]*) \|$`, number)).FindStringSubmatch(b.old)
	require.NotNil(b.t, m, "%s: add the row | %[2]d | WHAT TO DO |", b.path, number)
	return m[1]
}

func code(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}

// literal matches what Markdown would turn into a link or emphasis, and addresses.
var literal = regexp.MustCompile(`\w+://(\S*[\w/])?|(0\.0\.0\.0)?:PORT`)

func TestSettings(t *testing.T) {
	rows := [][]string{{"setting", "default", "meaning"}}
	for f := range reflect.TypeFor[daemon.Config]().Fields() {
		key, help := f.Tag.Get("yaml"), literal.ReplaceAllStringFunc(f.Tag.Get("help"), code)
		require.Equal(t, "OTPD_"+strings.ToUpper(key), f.Tag.Get("env"), "the page gives this rule instead of a column")
		if _, live := f.Tag.Lookup("live"); live {
			help += " **Reloadable.**"
		}
		value := f.Tag.Get("default")
		if f.Type.Kind() == reflect.Bool {
			value = "false"
		}
		rows = append(rows, []string{code(key), code(value), help})
	}
	open(t, "operations/configuration.md", "settings").has(rows)
}

func TestCodes(t *testing.T) {
	b := open(t, "games/errors.md", "codes")
	rows := [][]string{{"code", "name", "text", "cause, and what to do"}}
	for _, c := range wire.Codes()[1:] {
		rows = append(rows, []string{strconv.Itoa(int(c)), code(c.Name()), c.String(), b.advice(int(c))})
	}
	b.has(rows)
}

// Each client that is not written in Go has the names of the codes, in their order.
func TestClientsNameAllCodes(t *testing.T) {
	var want []string
	for _, c := range wire.Codes() {
		want = append(want, c.Name())
	}

	for file, list := range map[string]string{
		"typescript/src/errors.ts":           `(?s)const codeNames = \[(.*?)\]`,
		"csharp/package/Runtime/Protocol.cs": `(?s)string\[\] Names =\s*\{(.*?)\}`,
		"godot/addons/otpd/error.gd":         `(?s)const _CODE_NAMES: Array\[String\] = \[(.*?)\]`,
	} {
		text, err := os.ReadFile("../../../clients/" + file)
		require.NoError(t, err)

		found := regexp.MustCompile(list).FindSubmatch(text)
		require.NotNil(t, found, "%s has no list of codes", file)
		require.Equal(t, want, regexp.MustCompile(`\w+`).FindAllString(string(found[1]), -1), file)
	}
}

func TestReasons(t *testing.T) {
	b := open(t, "games/errors.md", "reasons")
	rows := [][]string{{"reason", "name", "text", "reconnect?", "cause, and what to do"}}
	reconnect := map[wire.Advice]string{wire.AdviceStay: "no", wire.AdviceRetry: "later", wire.AdviceSoon: "at once"}
	for _, r := range wire.Reasons() {
		rows = append(rows, []string{strconv.Itoa(int(r.Reason)), code(r.Name), r.Text, reconnect[r.Advice], b.advice(int(r.Reason))})
	}
	b.has(rows)
}

// Some metrics exist only once there is something to label them with, so another process joins, a client is ejected, and a sum is counted.
func TestMetrics(t *testing.T) {
	var parts []ai.Measured
	game := server.Game{Name: "game", Classes: classes, Start: func(repo *ai.Repository) error {
		login, err := accounts.Serve(repo, accounts.Config{})
		if err != nil {
			return err
		}
		worker, err := jobs.NewWorker(repo, jobs.Config{})
		if err != nil {
			return err
		}
		parts = []ai.Measured{login, worker}
		return jobs.Handle(worker, "wages", jobs.Policy{}, func(context.Context, jobs.Task, int32) error { return nil })
	}}
	s, err := server.Start(t.Context(), game, "--data", t.TempDir(), "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--version=2",
		"--sums=tries=Job.Tries", "--sums-every=100ms", "--proxies=127.0.0.9", "--migrate=auto", "--backup-every=1d")
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Stop()) }()

	r := do.NewRegistry()
	require.NoError(t, classes(r))
	other, err := ai.Connect(t.Context(), ai.Config{URL: s.JoinURL(), Registry: r, Name: "other", Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	defer other.Close()
	r = do.NewRegistry()
	require.NoError(t, auth.Register(r))
	_, err = client.Dial(t.Context(), s.Addr(), client.Config{Registry: r, TLS: client.Pinned(s.Pin()), Version: "1", Timeout: time.Minute})
	require.ErrorContains(t, err, wire.ReasonVersion.String())

	var scraped string
	require.Eventually(t, func() bool {
		answer, err := http.Get("http://" + s.AdminAddr() + "/metrics")
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body) // a part of it fails the comparison
		scraped = string(text)
		return strings.Contains(scraped, "otpd_ejects_total") && strings.Contains(scraped, "otpd_sum{")
	}, time.Minute, 10*time.Millisecond)
	var own strings.Builder
	require.NoError(t, ai.WriteMetrics(&own, parts...))

	const page = "operations/metrics.md"
	ofGame := func(name string) bool { return strings.HasPrefix(name, "otpd_ai_") }
	open(t, page, "daemon").has(metricRows(scraped, func(name string) bool { return !ofGame(name) }))
	open(t, page, "game").has(metricRows(scraped, ofGame))
	open(t, page, "packages").has(metricRows(own.String(), func(string) bool { return true }))
}

func classes(r *do.Registry) error {
	return errors.Join(auth.Register(r), accounts.Register(r), jobs.Register(r))
}

var (
	family = regexp.MustCompile(`(?m)^# HELP (otpd_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)`)
	label  = regexp.MustCompile(`[{,](\w+)="`)
)

// metricRows describes otpd's metrics in a text for Prometheus.
func metricRows(text string, wanted func(name string) bool) [][]string {
	rows := [][]string{{"metric", "type", "labels", "meaning"}}
	for _, m := range family.FindAllStringSubmatch(text, -1) {
		var labels []string
		for _, l := range label.FindAllStringSubmatch(m[4], -1) {
			labels = append(labels, code(l[1]))
		}
		if wanted(m[1]) {
			rows = append(rows, []string{code(m[1]), m[3], strings.Join(slices.DeleteFunc(labels, func(l string) bool { return l == code("le") }), ", "), m[2]})
		}
	}
	return rows
}
