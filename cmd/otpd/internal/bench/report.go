package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Report is what a command measured. Its JSON names are for programs, and stay.
type Report struct {
	Bench   string  `json:"bench"`
	Method  string  `json:"method"`  // how it was measured, for readers of the file
	Command string  `json:"command"` // that measures it again
	Runs    int     `json:"runs"`    // of each row, all rows in turn
	Machine Machine `json:"machine"`
	Commit  string  `json:"commit"`
	Time    string  `json:"time"`
	Rows    []*Row  `json:"rows"`
}

// Row is one load, measured some times.
type Row struct {
	Name     string             `json:"name"`
	Settings map[string]float64 `json:"settings"` // what the load was: receivers, rate, ...
	Values   map[string]Stat    `json:"values"`   // by the names of metrics
}

// Stat is one value of some runs.
type Stat struct {
	Median float64   `json:"median"`
	Min    float64   `json:"min"`
	Max    float64   `json:"max"`
	Runs   []float64 `json:"runs"` // in the order of measuring
}

// newStat summarizes runs; there is at least one.
func newStat(runs []float64) Stat {
	sorted := slices.Sorted(slices.Values(runs))
	n := len(sorted)
	return Stat{Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, Min: sorted[0], Max: sorted[n-1], Runs: runs}
}

// sample is what one run of one row measured.
type sample struct {
	values map[string]float64 // by the names of metrics
}

// job is a row to measure.
type job struct {
	name     string
	settings map[string]float64
	run      func(ctx context.Context) (sample, error)
}

// measure runs all jobs in turn, the given number of times, so that a change on the machine affects all of them.
func measure(ctx context.Context, runs int, jobs []job, progress func(string)) (*Report, error) {
	if err := checkCount("runs", 100, runs); err != nil {
		return nil, err
	}
	r := &Report{Runs: runs, Machine: thisMachine(), Commit: commit(), Time: time.Now().UTC().Format(time.RFC3339)}
	values := make([]map[string][]float64, len(jobs))
	for i, j := range jobs {
		r.Rows = append(r.Rows, &Row{Name: j.name, Settings: j.settings, Values: map[string]Stat{}})
		values[i] = map[string][]float64{}
	}
	for run := range runs {
		for i, j := range jobs {
			progress(fmt.Sprintf("run %d of %d: %s", run+1, runs, j.name))
			s, err := j.run(ctx)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", j.name, err)
			}
			for k, v := range s.values {
				if math.IsNaN(v) || math.IsInf(v, 0) {
					return nil, fmt.Errorf("bench: %s: %s is %v", j.name, k, v)
				}
				values[i][k] = append(values[i][k], v)
			}
		}
	}
	for i, row := range r.Rows {
		for k, v := range values[i] {
			row.Values[k] = newStat(v)
		}
	}
	return r, nil
}

// ReadReport reads a file that a command has saved.
func ReadReport(path string) (*Report, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, ErrConfig)
	}
	r := new(Report)
	if err := json.Unmarshal(b, r); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, err, ErrConfig)
	}
	if r.Bench == "" || len(r.Rows) == 0 || slices.Contains(r.Rows, nil) {
		return nil, fmt.Errorf("%s: no report of otpd bench: %w", path, ErrConfig)
	}
	return r, nil
}

// Write saves the report as JSON, each row in a line of its own.
func (r *Report) Write(path string) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	row := []byte(`{"name":`) // in a text the quotes would be escaped
	b = bytes.ReplaceAll(b, row, append([]byte("\n"), row...))
	return os.WriteFile(path, append(b, '\n'), 0o644)
}

// row finds a row by its name.
func (r *Report) row(name string) *Row {
	for _, row := range r.Rows {
		if row.Name == name {
			return row
		}
	}
	return nil
}

// Text is the report for people: a table of its rows, or all values of its only row; then what a reader must know to
// judge them.
func (r *Report) Text() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	if len(r.Rows) == 1 {
		fmt.Fprintf(w, "load\t%s\n", r.Rows[0].Name)
		for _, m := range r.present(false) {
			s := r.Rows[0].Values[m.name]
			fmt.Fprintf(w, "%s\t%s\n", m.head(), s.text())
		}
	} else {
		for _, line := range r.cells() {
			fmt.Fprintln(w, strings.Join(line, "\t"))
		}
	}
	_ = w.Flush() // a Builder takes everything
	b.WriteString(r.foot())
	return b.String()
}

// Markdown is the table for a page.
func (r *Report) Markdown() string {
	var b strings.Builder
	for i, line := range r.cells() {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(line, " | "))
		if i == 0 {
			b.WriteString(strings.Repeat("|---", len(line)) + "|\n")
		}
	}
	return b.String()
}

// present are the metrics that some row has: all, or only columns.
func (r *Report) present(onlyColumns bool) (out []metric) {
	for _, m := range allMetrics {
		has := func(row *Row) bool { _, ok := row.Values[m.name]; return ok }
		if (m.column || !onlyColumns) && slices.ContainsFunc(r.Rows, has) {
			out = append(out, m)
		}
	}
	return out
}

// cells is the table, its head first.
func (r *Report) cells() [][]string {
	shown := r.present(true)
	head := []string{"load"}
	for _, m := range shown {
		head = append(head, m.head())
	}
	out := [][]string{head}
	for _, row := range r.Rows {
		line := []string{row.Name}
		for _, m := range shown {
			text := ""
			if s, ok := row.Values[m.name]; ok {
				text = s.text()
			}
			line = append(line, text)
		}
		out = append(out, line)
	}
	return out
}

// foot says where and how it was measured.
func (r *Report) foot() string {
	var b strings.Builder
	if r.Runs > 1 {
		fmt.Fprintf(&b, "median of %d runs (lowest-highest)\n", r.Runs)
	}
	m := r.Machine
	fmt.Fprintf(&b, "%d cores %s, %s/%s %s, %s", m.Cores, m.CPU, m.OS, m.Arch, m.Kernel, m.Go)
	if m.Huge != "" {
		fmt.Fprintf(&b, ", huge pages: %s", m.Huge)
	}
	fmt.Fprintf(&b, "; commit %s\n", r.Commit)
	b.WriteString(wrap("method: "+r.Method, 120))
	return b.String()
}

// wrap breaks text into lines of at most so many bytes, where words allow it.
func wrap(text string, width int) string {
	var b strings.Builder
	line := 0
	for word := range strings.FieldsSeq(text) {
		switch {
		case line == 0:
		case line+1+len(word) > width:
			b.WriteByte('\n')
			line = 0
		default:
			b.WriteByte(' ')
			line++
		}
		b.WriteString(word)
		line += len(word)
	}
	return b.String() + "\n"
}

// Compare is the change of each value against an earlier report: rows are matched by name. A change counts only if
// the runs of both do not overlap.
func (r *Report) Compare(before *Report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "against commit %s of %s\n", before.Commit, before.Time)
	if before.Machine != r.Machine {
		b.WriteString("the machines differ: do not compare times\n")
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	matched := false
	for _, row := range r.Rows {
		old := before.row(row.Name)
		if old == nil {
			continue
		}
		for _, m := range r.present(false) {
			was, ok := old.Values[m.name]
			is, has := row.Values[m.name]
			if !ok || !has {
				continue
			}
			matched = true
			fmt.Fprintf(w, "%s\t%s\t%s\t-> %s\t%s\n", row.Name, m.head(), was.text(), is.text(), change(m, was, is))
		}
	}
	_ = w.Flush()
	if !matched {
		b.WriteString("no row of the same name\n")
	}
	return b.String()
}

// change says what became of a value.
func change(m metric, was, is Stat) string {
	if was.Median == is.Median {
		return "same"
	}
	percent := ""
	if was.Median != 0 {
		percent = fmt.Sprintf("%+.1f %%", (is.Median/was.Median-1)*100)
	}
	switch {
	case len(was.Runs) < 2 || len(is.Runs) < 2:
		return percent + " (a single run says little)"
	case is.Min <= was.Max && was.Min <= is.Max:
		return percent + " (runs overlap)"
	case (is.Median > was.Median) == (m.better > 0):
		return percent + " better"
	default:
		return percent + " worse"
	}
}

// metric is how a value is shown. Its name, with the unit in it, is its key in JSON.
type metric struct {
	name, label, unit string
	better            int  // -1: less is better, 1: more is
	column            bool // shown in tables of several rows; a single row and the JSON have everything
}

// allMetrics are the values that rows can have, in the order of tables.
var allMetrics = []metric{
	{"deliveries_per_s", "deliveries", "/s", 1, true},
	{"operations_per_s", "operations", "/s", 1, true},
	{"ns_per_operation", "time of one", "ns", -1, true},
	{"p50_ms", "p50", "ms", -1, true},
	{"p99_ms", "p99", "ms", -1, true},
	{"p999_ms", "p99.9", "ms", -1, true},
	{"max_ms", "max", "ms", -1, true},
	{"all_s", "all", "s", -1, true},
	{"heap_growth_mb", "heap grows", "MB", -1, false},
	{"median_ms", "median", "ms", -1, true},
	{"allocs_per_operation", "allocations", "", -1, true},
	{"server_cores", "server", "cores", -1, true},
}

// head is the metric as a column's title.
func (m metric) head() string {
	if m.unit == "" || m.unit == "/s" {
		return m.label + m.unit
	}
	return m.label + " " + m.unit
}

// number is v for people: three digits or more, thousands as k and millions as M.
func number(v float64) string {
	switch a := math.Abs(v); {
	case a >= 1e7:
		return fmt.Sprintf("%.1f M", v/1e6)
	case a >= 1e6:
		return fmt.Sprintf("%.2f M", v/1e6)
	case a >= 1e5:
		return fmt.Sprintf("%.0f k", v/1e3)
	case a >= 1e4:
		return fmt.Sprintf("%.1f k", v/1e3)
	case a >= 100 || v == math.Trunc(v):
		return fmt.Sprintf("%.0f", v)
	case a >= 10:
		return fmt.Sprintf("%.1f", v)
	case a >= 0.1:
		return fmt.Sprintf("%.2f", v)
	default:
		return fmt.Sprintf("%.2g", v)
	}
}

// text is the median, with the spread behind it if there were several runs.
func (s Stat) text() string {
	if len(s.Runs) < 2 || s.Min == s.Max {
		return number(s.Median)
	}
	return fmt.Sprintf("%s (%s-%s)", number(s.Median), number(s.Min), number(s.Max))
}
