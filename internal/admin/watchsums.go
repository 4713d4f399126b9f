package admin

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/admin/watch"
)

// alarmTime is how long the alarm of a sum stays on after a jump.
const alarmTime = 10 * time.Minute

// Sums returns what this daemon has counted.
func (s *Server) Sums() []watch.Series { return s.watching.sums.Series() }

// sumsQuestion asks for the points since a time. A daemon that has some always sends its last.
var sumsQuestion = Question[time.Time, []api.Sum]{"sums", (*Server).answerSums}

func (s *Server) answerSums(_ context.Context, _ api.Role, since time.Time) (sums []api.Sum, _ error) {
	for _, x := range s.Sums() {
		sum := api.Sum{Name: x.Sum.Name, Error: x.Error, Points: []api.SumPoint{}}
		for _, t := range x.Sum.Terms {
			sum.Terms = append(sum.Terms, t.String())
		}
		if x.Sum.Threshold >= 0 {
			if sum.Threshold = strconv.FormatFloat(x.Sum.Threshold, 'f', -1, 64); x.Sum.Percent {
				sum.Threshold += "%"
			}
		}
		for i, p := range x.Points {
			sum.Alarm = sum.Alarm || p.Jump && time.Since(p.Time) < alarmTime
			if !p.Time.Before(since) || i == len(x.Points)-1 {
				sum.Points = append(sum.Points, p)
			}
		}
		sums = append(sums, sum)
	}
	return sums, nil
}

func (s *Server) sums(r *Request) (any, error) {
	since, err := r.moment("since")
	if err != nil {
		return nil, err
	}
	all := r.allSums(since)
	for i := range all.Sums {
		all.Sums[i].Points = slices.DeleteFunc(all.Sums[i].Points, func(p api.SumPoint) bool { return p.Time.Before(since) })
	}
	return all, nil
}

// allSums merges the points of all daemons: each has those of the time in which it had the database role.
func (r *Request) allSums(since time.Time) api.Sums {
	answers, silent := sumsQuestion.AskAll(r, since)
	all := api.Sums{Sums: []api.Sum{}, Silent: silent}
	for _, a := range answers {
		for _, sum := range a.Value {
			i := slices.IndexFunc(all.Sums, func(o api.Sum) bool { return o.Name == sum.Name })
			if i < 0 {
				all.Sums = append(all.Sums, sum)
				continue
			}
			o := &all.Sums[i]
			o.Points, o.Alarm, o.Error = append(o.Points, sum.Points...), o.Alarm || sum.Alarm, max(o.Error, sum.Error)
			slices.SortFunc(o.Points, func(a, b api.SumPoint) int { return a.Time.Compare(b.Time) })
		}
	}
	return all
}

func (s *Server) lastSums(ctx context.Context) map[string]api.SumPoint {
	last := map[string]api.SumPoint{}
	for _, sum := range s.Background(ctx).allSums(time.Now()).Sums {
		if n := len(sum.Points); n > 0 {
			last[sum.Name] = sum.Points[n-1]
		}
	}
	return last
}
