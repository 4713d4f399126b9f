//go:build linux

package main

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/bench/load"
)

// results has the runs of each row, by its name.
type results map[string][]load.Result

const (
	lineFormat = "%-32s %8v %6v %6v %6v %6v %6v %6v %6v %6v %5v %s"
	lineHeader = "row                                  /s came %  cores    s/M p50 ms    p99  p99.9  bytes     MB   gen"
)

// line is one run in the terminal. s/M are seconds of CPU time for a million deliveries, and gen is the generator's part of its core.
func line(r row, x load.Result) string {
	return fmt.Sprintf(lineFormat, r.name(), figure(x.Rate, 0), figure(100*x.Came, 1), figure(x.Cores, 3), figure(cost(x), 2),
		figure(x.P50, 1), figure(x.P99, 1), figure(x.P999, 1), figure(x.Bytes, 1), figure(x.Memory, 0), figure(x.Generator, 2), notes(x))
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
		list = append(list, figure(100*x.Came, 0)+" % came")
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
		return []*float64{&x.Rate, &x.Came, &x.Cores, &x.Memory, &x.Bytes, &x.P50, &x.P99, &x.P999, &x.Generator, &x.Others}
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
		return r.system.title + " (" + n + ")"
	}
	return r.system.title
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
	t := newTable("players", "server", "cores", "s/M", "CPU against Colyseus", "p50", "p99", "p99.9", "bytes", "MB")
	for _, r := range rows {
		x, peer, ratio := all.median(r), r, ""
		if peer.system = colyseus; r != peer && all.have(peer) {
			ratio = "**" + figure(cost(x)/cost(all.median(peer)), 2) + "**"
		}
		t.add(figure(float64(r.players), 0), title(r, x), figure(x.Cores, 2), figure(cost(x), 2), ratio,
			figure(x.P50, 0), figure(x.P99, 0), figure(x.P999, 0), figure(x.Bytes, 1), figure(x.Memory, 0))
	}
	return t
}

func (all results) transfers(rows []row) *table {
	t := newTable("accounts", "server", "transfers a second", "p50", "p99", "p99.9")
	for _, r := range rows {
		x, accounts := all.median(r), "any two"
		if r.hot {
			accounts = "always the same one, and any other"
		}
		t.add(accounts, title(r, x), figure(x.Rate, 0), figure(x.P50, 0), figure(x.P99, 0), figure(x.P999, 0))
	}
	return t
}

func (all results) growth([]row) *table {
	t := newTable("what grows", "server", "cores before", "cores after", "times", "p99 after")
	for _, g := range growths() {
		a, b := all.median(g.small), all.median(g.large)
		t.add(g.what, title(g.large, b), figure(a.Cores, 2), figure(b.Cores, 2), figure(b.Cores/a.Cores, 1), figure(b.P99, 0))
	}
	return t
}

// writePage replaces what is between <!-- NAME --> and <!-- end --> for each table whose rows were measured. The drawing is beside the page.
func (all results) writePage(o *options) error {
	page, err := os.ReadFile(o.page)
	if err != nil {
		return err
	}
	var grown []row
	for _, g := range growths() {
		grown = append(grown, g.small, g.large)
	}
	for _, part := range []struct {
		name  string
		rows  []row
		table func([]row) *table
	}{{"tick", tickRows(), all.players}, {"move", moveRows(), all.players}, {"transfers", transferRows(), all.transfers}, {"growth", grown, all.growth}} {
		if !all.have(part.rows...) {
			continue
		}
		begin := "<!-- " + part.name + " -->\n"
		between := regexp.MustCompile(`(?s)` + begin + `.*?<!-- end -->`)
		if !between.Match(page) {
			return fmt.Errorf("%s has no %q with its end", o.page, begin)
		}
		text := begin + part.table(part.rows).String() + "\n" + o.conditions(len(all[part.rows[0].name()]))
		if part.name == "tick" {
			drawing := strings.TrimSuffix(o.page, ".md") + ".svg"
			if err := os.WriteFile(drawing, all.drawing(), 0o644); err != nil {
				return err
			}
			text += "\n\n![Cores in use over the number of players](" + filepath.Base(drawing) + ")"
		}
		page = between.ReplaceAllLiteral(page, []byte(text+"\n<!-- end -->"))
	}
	return os.WriteFile(o.page, page, 0o644)
}

// conditions is the line below a table.
func (o *options) conditions(runs int) string {
	commit, _ := exec.Command("git", "rev-parse", "--short=8", "HEAD").Output()
	info, _ := os.ReadFile("/proc/cpuinfo")
	cpu := "an unknown processor"
	if m := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(info); m != nil {
		cpu = string(m[1])
	}
	how := "One run"
	if runs > 1 {
		how = fmt.Sprintf("Medians of %d runs", runs)
	}
	return fmt.Sprintf("%s of %.0f s at commit %s, on %s.", how, o.time.Seconds(), strings.TrimSpace(string(commit)), cpu)
}

// drawing shows the cores of the usual game over the number of players.
func (all results) drawing() []byte {
	const left, bottom, width, height, mostPlayers = 50, 250, 440, 220, 2000
	x := func(players int) int { return left + players*width/mostPlayers }
	y := func(cores float64) int { return bottom - int(cores*height) }
	svg := []byte(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 640 290" width="640" font-family="sans-serif" font-size="12">` +
		"\n" + `<rect width="640" height="290" fill="white"/><text x="10" y="16">cores in use</text><text x="250" y="284">players</text>` + "\n")
	for i := range 5 {
		cores, players := float64(i)/4, i*mostPlayers/4
		svg = fmt.Appendf(svg, `<path d="M%d %dh%d" stroke="#ddd"/><text x="%d" y="%d" text-anchor="end">%.2f</text><text x="%d" y="%d" text-anchor="middle">%d</text>`+"\n",
			left, y(cores), width, left-6, y(cores)+4, cores, x(players), bottom+16, players)
	}
	for i, s := range []system{otpdQUIC, otpdApart, otpd, colyseus} {
		colour, points := []string{"#8a4fbf", "#2a9d8f", "#1f6fd0", "#d9730d"}[i], ""
		for _, players := range []int{200, 500, 1000, 1500, 2000} {
			if r := tick(s, players); all.have(r) {
				cx, cy := x(players), y(all.median(r).Cores)
				points += fmt.Sprintf("%d,%d ", cx, cy)
				svg = fmt.Appendf(svg, `<circle cx="%d" cy="%d" r="3" fill="%s"/>`, cx, cy, colour)
			}
		}
		svg = fmt.Appendf(svg, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/><text x="%d" y="%d" fill="%[2]s">%[5]s</text>`+"\n",
			points, colour, left+width+16, 60+20*i, s.title)
	}
	return append(svg, "</svg>\n"...)
}
