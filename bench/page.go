//go:build linux

package main

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/bench/load"
)

// results has the runs of each row, by its name.
type results map[string][]load.Result

const (
	lineFormat = "%-32s %9v %6v %6v %6v %6v %6v %6v %6v %6v %5v %5v %s"
	lineHeader = "row                                   /s came %  cores    s/M p50 ms" +
		"    p99  p99.9  bytes     MB   gen  late"
)

// line is one run in the terminal. s/M are seconds of CPU time for a million deliveries, and gen is the generator's part of its core.
// late is load.Result.Late.
func line(r row, x load.Result) string {
	if r.program() == "lobby" {
		return sessionLine(r, x)
	}
	return fmt.Sprintf(lineFormat, r.name(), figure(x.Rate, 0), figure(100*x.Came, 1), figure(x.Cores, 3), figure(cost(x), 2),
		figure(x.P50, 1), figure(x.P99, 1), figure(x.P999, 1), figure(x.Bytes, 1), figure(x.Memory, 0),
		figure(x.Generator, 2), figure(x.Late, 1), notes(x)+weddingLine(r, x))
}

func cost(x load.Result) float64 { return x.Cores / x.Rate * 1e6 }

func figure(v float64, digits int) string {
	if math.IsInf(v, 0) {
		return "never"
	}
	s := strconv.FormatFloat(v, 'f', digits, 64)
	for at := len(s) - 3; digits == 0 && at > 0; at -= 3 {
		s = s[:at] + "," + s[at:]
	}
	return s
}

// notes is what a reader must know to trust a result.
func notes(x load.Result) string {
	var list []string
	if x.Came < 0.99 {
		list = append(list, figure(100*x.Came, 0)+" % delivered")
	}
	if x.Generator > 0.9 {
		list = append(list, "generator full")
	}
	if x.Others > 0.15 {
		list = append(list, "disturbed")
	}
	return strings.Join(list, ", ")
}

// median returns the median of each figure of a row's runs.
func (all results) median(r row) (m load.Result) {
	figures := func(x *load.Result) []*float64 {
		return []*float64{
			&x.Rate, &x.Came, &x.Cores, &x.Memory, &x.Bytes, &x.P50, &x.P99, &x.P999, &x.Generator, &x.Others,
			&x.Late, &x.NearRate, &x.Oldest, &x.CallP99, &x.Failures,
		}
	}
	for i, to := range figures(&m) {
		var values []float64
		for _, x := range all[r.name()] {
			values = append(values, *figures(&x)[i])
		}
		slices.Sort(values)
		*to = (values[len(values)/2] + values[(len(values)-1)/2]) / 2
	}
	return m
}

func (all results) have(rows ...row) bool {
	return !slices.ContainsFunc(rows, func(r row) bool { return len(all[r.name()]) == 0 })
}

// title names a row's server, with the notes of its result.
func title(r row, x load.Result) string {
	if n := notes(x); n != "" {
		return r.title() + " (" + n + ")"
	}
	return r.title()
}

// table is a table in Markdown.
type table struct{ strings.Builder }

func newTable(head ...string) *table {
	t := &table{}
	t.add(head...)
	t.WriteString(strings.Repeat("|---", len(head)) + "|\n")
	return t
}

func (t *table) add(cells ...string) { t.WriteString("| " + strings.Join(cells, " | ") + " |\n") }

func (all results) players(rows []row) *table {
	t := newTable("players", "server", "cores", "s/M", "CPU against Colyseus", "p50", "p99", "p99.9", "bytes", "MB", "runs")
	for _, r := range rows {
		x, peer, ratio := all.median(r), r, ""
		peer.system = colyseus
		if against := all.ratio(pair{r, peer}); against.rounds > 0 {
			ratio = "**" + figure(against.mean, 2) + "**" + against.interval()
		}
		t.add(figure(float64(r.players), 0), title(r, x), figure(x.Cores, 2), figure(cost(x), 2), ratio,
			figure(x.P50, 0), figure(x.P99, 0), figure(x.P999, 0), figure(x.Bytes, 1), figure(x.Memory, 0), strconv.Itoa(len(all[r.name()])))
	}
	return t
}

func (all results) transfers(rows []row) *table {
	t := newTable("accounts", "server", "transfers a second", "p50", "p99", "p99.9", "runs")
	for _, r := range rows {
		x, accounts := all.median(r), "any two"
		if r.hot {
			accounts = "always the same one, and any other"
		}
		t.add(accounts, title(r, x), figure(x.Rate, 0), figure(x.P50, 0), figure(x.P99, 0), figure(x.P999, 0), strconv.Itoa(len(all[r.name()])))
	}
	return t
}

// writePage replaces what is between <!-- NAME --> and <!-- end --> for each table whose rows were all measured.
func (all results) writePage(o *options) error {
	page, err := os.ReadFile(o.page)
	if err != nil {
		return err
	}
	tables := map[string][]row{}
	for _, r := range allRows() {
		tables[r.table] = append(tables[r.table], r)
	}
	for name, rows := range tables {
		if !all.have(rows...) {
			continue
		}
		begin, table := "<!-- "+name+" -->\n", all.players
		between := regexp.MustCompile(`(?s)` + begin + `.*?<!-- end -->`)
		if !between.Match(page) {
			return fmt.Errorf("%s has no %q with its end", o.page, begin)
		}
		runs := "Runs of "
		switch name {
		case "transfers":
			table = all.transfers
		case "purchases":
			table = all.purchases
		case "logins":
			table = all.logins
		case "idle":
			table, runs = all.idle, "Observed for "
		case "fog":
			runs = "Compared for "
		case "bytes":
			table, runs = all.bytes, "Counted for "
		case "budget", "slow":
			table, runs = all.wedding, "Observed for "
		}
		runs += fmt.Sprintf("%.0f s", rows[0].measured(o.time).Seconds())
		if name == "logins" { // they take as long as they need
			runs = "Measured"
		}
		text := begin + table(rows).String() + "\n" + runs + conditions() + " <!-- end -->"
		page = between.ReplaceAllLiteral(page, []byte(text))
	}

	if t := all.capacity(); t != nil {
		between := regexp.MustCompile(`(?s)<!-- capacity -->.*?<!-- end -->`)
		page = between.ReplaceAllLiteral(page, []byte("<!-- capacity -->\n"+t.String()+"\n<!-- end -->"))
	}
	return os.WriteFile(o.page, page, 0o644)
}

// conditions is the end of the line below a table.
func conditions() string {
	commit, _ := exec.Command("git", "rev-parse", "--short=8", "HEAD").Output()
	info, _ := os.ReadFile("/proc/cpuinfo")
	cpu := "an unknown processor"
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); m != nil {
		cpu = string(m[1])
	}
	return fmt.Sprintf(" at commit %s, on %s.", strings.TrimSpace(string(commit)), cpu)
}
