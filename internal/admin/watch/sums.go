package watch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// Sums are counted in the database alone. It has every stored object exactly once, whether that is in memory or not, and gets all that a handler
// has changed in one transaction. So no trade, login or unwritten change is ever counted by half, as it would be in a walk over several States.

const (
	maxSums   = 32
	maxPoints = 8640 // a day, at the default interval
	// rest is how many times as long as a count has taken the next one waits, at least. The quicker of the last two decides, so that one stall
	// of the database does not switch the alarms off for minutes.
	rest = 50
	// countTime limits one count.
	countTime = time.Minute
)

// Sum declares a total.
type Sum struct {
	Name  string
	Terms []Term
	// A change of more than Threshold between two counts is a jump. It is negative if there is no alarm.
	Threshold float64
	Percent   bool // Threshold is relative to the count before
}

// Term is a part of a Sum: a field of a class and its heirs, an entry of such a field, or the number of their rows.
type Term struct{ Class, Field, Key string }

func (t Term) String() string {
	text := strings.TrimSuffix(t.Class+"."+t.Field, ".")
	if t.Key != "" {
		text += "[" + t.Key + "]"
	}
	return text
}

// Addends returns what the database has to add up for the term.
func (t Term) Addends(schema *do.Schema) ([]sqldb.Addend, error) {
	return (&Sum{Terms: []Term{t}}).addends(schema)
}

var (
	sumSyntax  = regexp.MustCompile(`^(\w+)\s*=\s*(.+?)(?:\s+alarm\s+(\d{1,15}(?:\.\d+)?)(%?))?$`)
	termSyntax = regexp.MustCompile(`^([\pL\d_]+)(?:\.([\pL\d_]+)(?:\[([^\[\]"\\]+)\])?)?$`)
)

// ParseSums parses the setting sums: "gold=Avatar.Gold+Chest.Gold alarm 5%, swords=Avatar.Items[sword] alarm 10, guilds=Guild".
func ParseSums(text string) (sums []Sum, err error) {
	for one := range strings.SplitSeq(text, ",") {
		if one = strings.TrimSpace(one); one == "" {
			continue
		}
		m := sumSyntax.FindStringSubmatch(one)
		if m == nil {
			return nil, fmt.Errorf("%q is not a sum: write gold=Avatar.Gold+Chest.Gold alarm 5%%", one)
		}
		s := Sum{Name: m[1], Threshold: -1, Percent: m[4] != ""}
		if m[3] != "" {
			s.Threshold, _ = strconv.ParseFloat(m[3], 64) // it has matched
		}
		for term := range strings.SplitSeq(m[2], "+") {
			t := termSyntax.FindStringSubmatch(strings.TrimSpace(term))
			if t == nil {
				return nil, fmt.Errorf("%s: %q is not Class, Class.Field or Class.Field[key], which alarm N or alarm N%% may follow", s.Name, strings.TrimSpace(term))
			}
			s.Terms = append(s.Terms, Term{t[1], t[2], t[3]})
		}
		if slices.ContainsFunc(sums, func(o Sum) bool { return o.Name == s.Name }) {
			return nil, fmt.Errorf("two sums have the name %s", s.Name)
		}
		if sums = append(sums, s); len(sums) > maxSums {
			return nil, fmt.Errorf("there are more than %d sums", maxSums)
		}
	}
	return sums, nil
}

// jumps reports whether a change is too large.
func (s *Sum) jumps(from, to float64) bool {
	limit := s.Threshold
	if s.Percent {
		limit *= math.Abs(from) / 100
	}
	return s.Threshold >= 0 && math.Abs(to-from) > limit
}

// addends returns what the database has to add up. A class has its own table, so heirs have to be named.
func (s *Sum) addends(schema *do.Schema) (all []sqldb.Addend, err error) {
	for _, t := range s.Terms {
		base := schema.Class(t.Class)
		if base == nil {
			return nil, fmt.Errorf("there is no class %s", t.Class)
		}
		stored := false
		for _, c := range schema.Classes() {
			if !c.IsA(base) {
				continue
			}
			a := sqldb.Addend{Class: c, Field: c.FieldByName(t.Field), Key: t.Key}
			switch {
			case t.Field == "" && !slices.ContainsFunc(persist.RowFields(c), isStored):
				continue
			case t.Field == "":
			case a.Field == nil:
				return nil, fmt.Errorf("%s has no field %s", c, t.Field)
			case !a.Field.Keywords.Has(fields.DB):
				return nil, fmt.Errorf("%s lacks the keyword db: sums are counted in the database", t)
			case secret.Is(a.Field):
				return nil, fmt.Errorf("%s is secret", t)
			}
			if stored = true; !slices.Contains(all, a) { // an heir may be named beside its ancestor
				all = append(all, a)
			}
		}
		if !stored {
			return nil, fmt.Errorf("%s has no field with the keyword db, and so no rows", t.Class)
		}
	}
	return all, nil
}

// SumsConfig is what Sums need.
type SumsConfig struct {
	Sums     []Sum
	Every    time.Duration
	Log      *slog.Logger
	Database *sqldb.Backend
	Schema   func(context.Context) (*do.Schema, error)
	// Counts reports whether this daemon is the one that counts.
	Counts func() bool
	// Last returns the last point of each sum in the cluster, for a daemon that takes over.
	Last func(context.Context) map[string]api.SumPoint
	// Jumped is called before the alarm of a jump, and returns further attributes for it.
	Jumped func(ctx context.Context, sum *Sum, before, after api.SumPoint) []any
}

// Sums counts totals at intervals. Any goroutine may read them.
type Sums struct {
	cfg SumsConfig

	mu sync.Mutex
	// Guarded by mu.
	series []Series
}

// Series is what a daemon has counted of a sum.
type Series struct {
	Sum           Sum
	Points        []api.SumPoint
	Jumps, Errors uint64
	Error         string // of the last count
	Counting      bool   // this daemon does
}

// NewSums returns Sums without points.
func NewSums(cfg SumsConfig) *Sums {
	s := &Sums{cfg: cfg}
	for _, sum := range cfg.Sums {
		s.series = append(s.series, Series{Sum: sum})
	}
	return s
}

// Series returns the series in the order of their declaration. The caller must not change their points.
func (s *Sums) Series() []Series {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.series)
}

// Run counts until ctx ends. Counts take at most about 2 % of the time of one connection, however large the tables are.
func (s *Sums) Run(ctx context.Context) {
	var last map[string]api.SumPoint // nil: another daemon has counted last
	var took, tookBefore time.Duration
	for begun := false; len(s.cfg.Sums) > 0; took, tookBefore = 0, took {
		if !begun { // a new world has no classes until its game starts, which is no error
			_, err := s.cfg.Schema(ctx)
			begun = err == nil
		}
		if begun && s.cfg.Counts() {
			if last == nil {
				last = s.cfg.Last(ctx)
			}
			took = s.Count(ctx, last)
		} else {
			last = nil
			s.pause()
		}
		if !sleep.For(ctx, max(s.cfg.Every, rest*min(took, tookBefore))) {
			return
		}
	}
}

func (s *Sums) pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.series {
		s.series[i].Counting, s.series[i].Error = false, ""
	}
}

// Count counts each sum once, and compares it with its last point, which it replaces. It returns how long the counts that succeeded have taken.
func (s *Sums) Count(ctx context.Context, last map[string]api.SumPoint) (took time.Duration) {
	for i := range s.cfg.Sums {
		sum, began := &s.cfg.Sums[i], time.Now()
		value, err := s.count(ctx, sum)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			s.failed(i, err)
			continue
		}
		took += time.Since(began)
		before, known := last[sum.Name]
		p := api.SumPoint{Time: began, Value: value, Jump: known && sum.jumps(before.Value, value)}
		if last[sum.Name] = p; p.Jump {
			attributes := []any{
				"sum", sum.Name, "from", number(before.Value), "to", number(value),
				"within", p.Time.Sub(before.Time).Round(time.Millisecond).String(),
			}
			attributes = append(attributes, s.cfg.Jumped(ctx, sum, before, p)...)
			s.cfg.Log.Error("a sum has jumped: look for the cause with otpd history", attributes...)
		}
		s.add(i, p)
	}
	return took
}

func number(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }

func (s *Sums) count(ctx context.Context, sum *Sum) (total float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()
	schema, err := s.cfg.Schema(ctx)
	if err != nil {
		return 0, err
	}
	addends, err := sum.addends(schema)
	if err != nil {
		return 0, err
	}
	totals, err := s.cfg.Database.Sum(ctx, addends)
	for _, t := range totals {
		total += t
	}
	if math.IsNaN(total) || math.IsInf(total, 0) {
		return 0, errors.New("a row has NaN or an infinite number")
	}
	return total, err
}

func (s *Sums) add(i int, p api.SumPoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := &s.series[i]
	x.Points, x.Error, x.Counting = append(x.Points[max(0, len(x.Points)+1-maxPoints):], p), "", true
	if p.Jump {
		x.Jumps++
	}
}

func (s *Sums) failed(i int, err error) {
	s.mu.Lock()
	x := &s.series[i]
	known := x.Error == err.Error()
	x.Error, x.Errors, x.Counting = err.Error(), x.Errors+1, true
	s.mu.Unlock()
	if !known {
		s.cfg.Log.Warn("a sum cannot be counted", "sum", s.cfg.Sums[i].Name, "err", err)
	}
}

func isStored(f *do.Field) bool { return f.Keywords.Has(fields.DB) }
