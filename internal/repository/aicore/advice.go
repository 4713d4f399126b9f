package aicore

import (
	"context"
	"log/slog"
	"time"
)

// Advice is a warning about code that works, but probably not as its author thinks. Unlike other warnings it does not
// fail a test in otpdtest, because the author may have meant it. A test can ask to fail on the advice of some release.
type Advice struct {
	Text string

	// Since is the first release that gives it, as in "0.8.0". It is empty for the advice that 0.7.0 had.
	Since string
}

type adviceKey struct{}

// LogAdvice logs advice as a warning.
func LogAdvice(log *slog.Logger, prefix string, advice Advice, attrs ...any) {
	log.WarnContext(context.WithValue(context.Background(), adviceKey{}, advice), prefix+": "+advice.Text, attrs...)
}

// AdviceIn returns the advice, if the context of a log record is that of LogAdvice.
func AdviceIn(ctx context.Context) (advice Advice, ok bool) {
	advice, ok = ctx.Value(adviceKey{}).(Advice)
	return advice, ok
}

// Advise passes on advice in dev mode, once for each text. New advice must use AdviseSince.
func (e *env) Advise(text string) { e.AdviseSince("", text) }

// AdviseSince is Advise for advice that came with a release, so that it fails no test that names an earlier one.
func (e *env) AdviseSince(release, text string) {
	if e.Config.Dev {
		e.adviseOnce(Advice{Text: text, Since: release})
	}
}

// adviseOnce passes on advice once for each text, also in production. So the text must not name an object.
func (e *env) adviseOnce(advice Advice) {
	if e.Config.Advise == nil || e.advised[advice.Text] {
		return
	}
	e.advised[advice.Text] = true
	e.Config.Advise(advice)
}

// warnAgain is the least time between two equal warnings of warnSeldom.
const warnAgain = 10 * time.Minute

// warnSeldom passes on advice, also outside of dev mode. The text must not name an object.
func (e *env) warnSeldom(text string) {
	if e.Config.Advise != nil && e.warned.AllowAbout(text, time.Unix(0, e.Now()), warnAgain) {
		e.Config.Advise(Advice{Text: text})
	}
}
