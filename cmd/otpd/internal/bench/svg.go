package bench

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// axes are the settings that can vary in a report, in the order in which one of them becomes the x axis, with what it
// is called there.
var axes = []struct{ name, label string }{
	{"players", "players"},
	{"clients", "clients"},
	{"zones", "zones"},
	{"agents", "agents"},
	{"objects", "objects there already"},
	{"others", "other children of the parent"},
	{"receivers", "receivers"},
	{"sessions", "sessions"},
	{"rate", "operations a second"},
	{"hz", "updates a second of each client"},
	{"flush_ms", "flush (ms)"},
}

// diagrams are the drawings of a report, as far as its rows have the values. Values of one diagram share a y axis.
var diagrams = []struct {
	title, unit string
	names       []string
}{
	{"Server CPU of a million deliveries", "s", []string{"server_cpu_s_per_million"}},
	{"Latency", "ms", []string{"p50_ms", "p99_ms"}},
	{"Bytes on the wire of a delivery", "bytes", []string{"bytes_per_delivery"}},
	{"Deliveries", "a second", []string{"deliveries_per_s"}},
	{"Operations", "a second", []string{"operations_per_s"}},
	{"Time of one", "ms", []string{"median_ms", "first_ms"}},
	{"Memory of one object", "bytes", []string{"bytes_per_object"}},
	{"Memory of one session", "bytes", []string{"bytes_per_session", "heap_bytes_per_session"}},
	{"Cores in use", "cores", []string{"server_cores", "client_cores"}},
}

// SVG draws how the values grow with the first setting that varies. It is empty if no setting varies.
func (r *Report) SVG() string {
	x := r.axis()
	if x < 0 {
		return ""
	}
	var plots []plot
	for _, d := range diagrams {
		p := plot{title: d.title, x: axes[x].label, y: d.unit}
		for _, name := range d.names {
			for _, l := range r.lines(axes[x].name, name) {
				if len(d.names) > 1 {
					l.name = strings.TrimSpace(findMetric(name).label + " " + l.name)
				}
				l.name = cmp.Or(l.name, "otpd")
				p.lines = append(p.lines, l)
			}
		}
		if len(p.lines) == 0 {
			continue
		}
		xs, least, top := p.extent()
		p.logX = xs[0] > 0 && xs[len(xs)-1] >= 8*xs[0]
		p.logY = least > 0 && top >= 30*least
		plots = append(plots, p)
	}
	return renderSVG("otpd bench "+r.Bench+", commit "+r.Commit, plots)
}

// axis is the first of axes that varies, -1 if none does.
func (r *Report) axis() int {
	varying := r.varying("")
	return slices.IndexFunc(axes, func(a struct{ name, label string }) bool { return slices.Contains(varying, a.name) })
}

// lines are the values of a metric over a setting: one line for each combination of the other settings that vary.
func (r *Report) lines(x, name string) (out []line) {
	varying := r.varying(x)
	at := map[string]int{}
	for _, row := range r.Rows {
		s, ok := row.Values[name]
		v, has := row.Settings[x]
		if !ok || !has {
			continue
		}
		var parts []string
		for _, setting := range varying {
			if value, ok := row.Settings[setting]; ok {
				parts = append(parts, settingText(setting, value))
			}
		}
		label := strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ", ")
		i, ok := at[label]
		if !ok {
			i = len(out)
			at[label] = i
			out = append(out, line{name: label})
		}
		out[i].points = append(out[i].points, point{x: v, y: s.Median, low: s.Min, high: s.Max})
	}
	for _, l := range out {
		slices.SortStableFunc(l.points, func(a, b point) int { return cmp.Compare(a.x, b.x) })
	}
	return out
}

// varying are the settings besides x that differ between rows.
func (r *Report) varying(x string) (out []string) {
	values := map[string]map[float64]bool{}
	for _, row := range r.Rows {
		for k, v := range row.Settings {
			if values[k] == nil {
				values[k] = map[float64]bool{}
			}
			values[k][v] = true
		}
	}
	for _, k := range slices.Sorted(maps.Keys(values)) {
		if k != x && len(values[k]) > 1 && !slices.Contains([]string{"acknowledged", "seconds", "warmup_seconds"}, k) {
			out = append(out, k)
		}
	}
	return out
}

// settingText names a setting in a legend; what is off is not named.
func settingText(name string, v float64) string {
	switch name {
	case "bare", "coalesce", "bus", "password":
		if v == 0 {
			return ""
		}
		return map[string]string{"bare": "bare quic-go", "coalesce": "coalescing", "bus": "over the bus", "password": "with password"}[name]
	}
	return strconv.FormatFloat(v, 'g', -1, 64) + " " + strings.ReplaceAll(name, "_", " ")
}

// plot is one diagram: lines over a common axis.
type plot struct {
	title, x, y string
	logX, logY  bool
	lines       []line
}

type line struct {
	name   string
	points []point
}

// point is a median with its spread.
type point struct{ x, y, low, high float64 }

// Sizes in pixels. Diagrams stand side by side, two in a row.
const (
	plotWidth, plotHeight = 440, 300
	plotLeft, plotRight   = 64, 16
	plotTop, plotBottom   = 34, 44
	legendHeight          = 16
	plotsInRow            = 2
)

// plotColours can be told apart by those who see red and green alike (Okabe and Ito).
var plotColours = []string{"#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#000000"}

// renderSVG draws plots as one picture.
func renderSVG(title string, plots []plot) string {
	columns := min(plotsInRow, max(len(plots), 1))
	legends := 0
	for _, p := range plots {
		legends = max(legends, len(p.lines))
	}
	height := plotHeight + legends*legendHeight
	rows := (len(plots) + columns - 1) / columns
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="11">`+"\n",
		columns*plotWidth, rows*height+30)
	fmt.Fprintf(&b, `<rect width="100%%" height="100%%" fill="#ffffff"/>`+"\n")
	fmt.Fprintf(&b, `<text x="12" y="20" font-size="14" font-weight="bold">%s</text>`+"\n", html.EscapeString(title))
	for i, p := range plots {
		fmt.Fprintf(&b, `<g transform="translate(%d,%d)">`+"\n", i%columns*plotWidth, 30+i/columns*height)
		p.render(&b)
		b.WriteString("</g>\n")
	}
	b.WriteString("</svg>\n")
	return b.String()
}

func (p plot) render(b *strings.Builder) {
	xs, least, top := p.extent()
	ys := ticks(top)
	if p.logY {
		ys = powers(least, top)
	}
	bottom, top := ys[0], ys[len(ys)-1]
	left, right := float64(plotLeft), float64(plotWidth-plotRight)
	low, high := float64(plotHeight-plotBottom), float64(plotTop)
	atX := func(x float64) float64 {
		a, z := xs[0], xs[len(xs)-1]
		if p.logX {
			a, z, x = math.Log(a), math.Log(z), math.Log(x)
		}
		if a == z {
			return (left + right) / 2
		}
		return left + 14 + (x-a)/(z-a)*(right-left-28)
	}
	atY := func(y float64) float64 {
		if p.logY {
			return low + math.Log(y/bottom)/math.Log(top/bottom)*(high-low)
		}
		return low + y/top*(high-low)
	}
	fmt.Fprintf(b, `<text x="%g" y="18" text-anchor="middle" font-weight="bold">%s</text>`+"\n", (left+right)/2, html.EscapeString(p.title))
	for _, y := range ys {
		fmt.Fprintf(b, `<line x1="%g" y1="%.1f" x2="%g" y2="%.1f" stroke="#dddddd"/><text x="%g" y="%.1f" text-anchor="end">%s</text>`+"\n",
			left, atY(y), right, atY(y), left-6, atY(y)+4, number(y))
	}
	fmt.Fprintf(b, `<path d="M%g %gV%gH%g" fill="none" stroke="#333333"/>`+"\n", left, high, low, right)
	last := math.Inf(-1)
	for _, x := range xs {
		fmt.Fprintf(b, `<line x1="%.1f" y1="%g" x2="%.1f" y2="%g" stroke="#333333"/>`, atX(x), low, atX(x), low+4)
		if atX(x)-last > 26 { // else the numbers would run into each other
			fmt.Fprintf(b, `<text x="%.1f" y="%g" text-anchor="middle">%s</text>`, atX(x), low+16, number(x))
			last = atX(x)
		}
		b.WriteByte('\n')
	}
	fmt.Fprintf(b, `<text x="%g" y="%g" text-anchor="middle">%s</text>`+"\n", (left+right)/2, low+34, html.EscapeString(p.x))
	fmt.Fprintf(b, `<text transform="translate(14,%g) rotate(-90)" text-anchor="middle">%s</text>`+"\n", (low+high)/2, html.EscapeString(p.y))
	for i, l := range p.lines {
		colour := plotColours[i%len(plotColours)]
		var path strings.Builder
		for j, q := range l.points {
			fmt.Fprintf(&path, "%c%.1f %.1f", "ML"[min(j, 1)], atX(q.x), atY(q.y))
			fmt.Fprintf(b, `<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`, atX(q.x), atY(q.y), colour)
			if q.high > q.low {
				fmt.Fprintf(b, `<path d="M%.1f %.1fV%.1f" stroke="%s"/>`, atX(q.x), atY(q.low), atY(q.high), colour)
			}
			b.WriteByte('\n')
		}
		fmt.Fprintf(b, `<path d="%s" fill="none" stroke="%s" stroke-width="1.6"/>`+"\n", path.String(), colour)
		y := plotHeight + i*legendHeight
		fmt.Fprintf(b, `<path d="M%g %dh18" stroke="%s" stroke-width="3"/><text x="%g" y="%d">%s</text>`+"\n",
			left, y, colour, left+24, y+4, html.EscapeString(l.name))
	}
}

// extent is every x, ascending, and the lowest and highest y.
func (p plot) extent() (xs []float64, least, top float64) {
	least = math.Inf(1)
	for _, l := range p.lines {
		for _, q := range l.points {
			xs = append(xs, q.x)
			least, top = min(least, q.y, q.low), max(top, q.y, q.high)
		}
	}
	slices.Sort(xs)
	return slices.Compact(xs), least, top
}

// powers are the powers of ten from at most least, which is above 0, to at least top.
func powers(least, top float64) (out []float64) {
	for e := math.Floor(math.Log10(least)); ; e++ {
		out = append(out, math.Pow(10, e))
		if out[len(out)-1] >= top && len(out) > 1 {
			return out
		}
	}
}

// ticks are round numbers from 0 to at least top, four to eight of them.
func ticks(top float64) []float64 {
	if top <= 0 {
		top = 1
	}
	step := math.Pow(10, math.Floor(math.Log10(top/4)))
	for _, f := range []float64{1, 2, 5, 10} {
		if top/(step*f) <= 7 {
			step *= f
			break
		}
	}
	var out []float64
	for i := 0; ; i++ {
		out = append(out, float64(i)*step)
		if out[i] >= top {
			return out
		}
	}
}
