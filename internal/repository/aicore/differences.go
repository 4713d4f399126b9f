package aicore

import (
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
)

// differences returns a sentence for each way in which the cluster treats a field otherwise than the game declares. What only one side has
// is harmless, and left out. grown is own with the cluster's longer types. runs is false for a process that waits for its role.
func differences(own, grown, cluster *do.Schema, runs bool) (all []string) {
	for _, c := range grown.Classes() {
		theirs := cluster.Class(c.Name())
		for i := 0; theirs != nil && i < min(len(c.Own()), len(theirs.Own())); i++ {
			f, g, declared := &c.Own()[i], &theirs.Own()[i], &own.Class(c.Name()).Own()[i]
			say := func(format string, args ...any) {
				all = append(all, c.Name()+"."+max(f.Name, g.Name)+": "+fmt.Sprintf(format, args...))
			}
			switch {
			case f.Gone && g.Retired && g.Kind == do.FieldState:
				say("it is gone here; the cluster keeps its values for a rollback, and clients can neither see nor set it")
			case f.Gone && !g.Gone && !g.Retired && g.Kind != do.FieldMolecular && runs:
				say("it is gone here, but another process uses it, so clients can still see and set it")
			case f.Gone:
			case g.Gone:
				say("it is gone in the cluster, where another field has taken its name or its keyword; it cannot be sent or saved")
			default:
				if g.Retired && runs {
					say("another process has replaced it by do.Gone; its values are kept, but clients can neither see nor set it until this one is restarted")
				}
				if !declared.Type.Equal(f.Type) || !declared.Reply.Equal(f.Reply) {
					say("the cluster's type has more members or elements; this process preserves them")
				}
				if g.Timeout > f.Timeout {
					say("the cluster has the longer timeout=%v, which applies", g.Timeout)
				}
			}
		}
	}
	if own.Step() < cluster.Step() {
		all = append(all, fmt.Sprintf("the data was converted up to step %d, and this program knows only %d; steps are not undone, and do not run again for what it stores",
			cluster.Step(), own.Step()))
	}
	for _, d := range do.Differences(cluster, grown) {
		if d.Tighter() {
			all = append(all, wording.Replace(d.Text))
		}
	}
	return all
}

// wording makes a text about two schemas one about the cluster and this program.
var wording = strings.NewReplacer(" in the old schema", " in the cluster", " in the new:", " here:", "the new release's AI", "this process")
