package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/bypass"
)

// A report is due reportAfter after the first step that it covers. If the State has asked for a longer interval, each
// further step puts the report off until the next one should have come. So a stop is reported soon.

// reportAfter is for how long the State may lack a step, unless its report is put off.
const reportAfter = int64(bypass.MinReportInterval)

// reportPace decides how far the reports of a loan are put off.
type reportPace struct {
	interval   int64 // as the State has asked for it; 0: it has not
	reportedAt int64 // 0 before the first report, which is never put off, because the route of inputs waits for it
	gap        int64 // about the longest recent time between two steps of a row
}

// noteGap takes the time between two steps of a row.
func (r *reportPace) noteGap(gap int64) { r.gap = max(gap, r.gap*15/16) }

// patience returns after how long without a step the object counts as stopped. That is more than reportAfter only if
// its steps are too far apart to tell by then.
func (r *reportPace) patience() int64 { return min(max(r.gap*8/5, reportAfter), maxStepGap) }

// putOff returns until when a step lets the loan's report wait, or 0.
func (l *loan) putOff(p *Op, now int64) int64 {
	r := &l.pace
	if r.interval <= reportAfter || r.reportedAt == 0 || p.Object.ownerLacksSteps() {
		return 0
	}

	_, value := fieldset.Lone(p.Object.Class, p.Fields)
	if standsStill(l.field, p.Old[0].Value, value) && !standsStill(l.field, l.replaced, value) {
		return 0 // it has stopped, although its inputs or ticks go on
	}
	return min(r.reportedAt+r.interval, now+r.patience())
}

// standsStill reports whether two values of a struct differ only in timestamps and the number of an input.
func standsStill(f *do.Field, a, b []byte) bool {
	counts := func(m *fields.Member) bool { return isTime(m) || m.Name == "Input" }
	return len(f.Type.Members()) > 0 && sameBut(counts, f, a, b)
}

// ownerLacksSteps reports whether half a second of the owner's inputs are not confirmed. An owner whose agent does not
// see the object's zone hears only of reports, and has to stop steering after a whole second.
func (o *Object) ownerLacksSteps() bool {
	f, _ := o.Class.Inputs()
	if f == nil || o.Values[f.Slot] == nil {
		return false
	}

	_, n := bypass.Inputs(o.Values[f.Slot])
	return float64(n) >= f.Rate/2
}
