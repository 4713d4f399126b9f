package daemon

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/rules/knowledge"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector"
)

// How the spreaders learn which classes each daemon knows, and which each role uses. They ask for the former once for
// each schema. The holder of a role tells the latter by subscriptions, but only while the role's releases differ.

// After a survey, a game's loop is left alone for surveyRest times as long as that has taken, up to maxSurveyRest.
const (
	surveyRest    = 100
	maxSurveyRest = 10 * time.Second
)

// usesChannel is subscribed by the daemon whose role runs objects of a class. Nothing is sent there.
func usesChannel(role, class string) do.Channel { return spreadChannel(role + roleSeparator + class) }

// surveyedChannel is subscribed along with all usesChannels of a role.
func surveyedChannel(role string) do.Channel { return usesChannel(role, "") }

// knows returns the classes of the game in this process.
func (h *Hosted) knows() knowledge.Classes {
	if h.Schema == nil {
		return nil
	}
	return knowledge.Of(h.Schema)
}

// releases returns the roles that daemons have, by name, with only their releases filled in. It reports false if a
// daemon has not told its classes.
func (s *spreader) releases(daemons []do.ID) (roles map[string]placement.Role, complete bool) {
	type key struct{ role, schema, rank string }
	d, index := s.d, map[key]int{}
	self := messagedirector.PeerStats{Node: d.node.ID(), Role: d.game.roles(), Program: d.game.release}
	ctx, cancel := context.WithTimeout(s.life, statusTime)
	defer cancel()

	roles, complete = map[string]placement.Role{}, true
	for _, p := range slices.Insert(d.director.Stats().Peers, 0, self) {
		isDaemon := slices.Contains(daemons, p.Node)
		if isDaemon && p.Role != "" && !s.learnClasses(ctx, p) {
			complete = false
		}

		for name := range strings.SplitSeq(p.Role, roleSeparator) {
			r, k := roles[name], key{name, p.Program.Schema, p.Program.Rank}
			switch i, seen := index[k]; {
			case !isDaemon:
				r.Outsider = max(r.Outsider, k.rank)
			case seen:
				r.Releases[i].Daemons = append(r.Releases[i].Daemons, p.Node)
			default:
				index[k] = len(r.Releases)
				release := placement.Program{Rank: k.rank, Knows: s.classes[k.schema], Daemons: []do.ID{p.Node}}
				r.Releases = append(r.Releases, release)
			}
			roles[name] = r
		}
	}

	maps.DeleteFunc(roles, func(name string, r placement.Role) bool { return name == "" || len(r.Releases) == 0 })
	return roles, complete
}

// learnClasses asks a daemon for its classes, unless they are known. It reports whether they are now.
func (s *spreader) learnClasses(ctx context.Context, daemon messagedirector.PeerStats) bool {
	if _, known := s.classes[daemon.Program.Schema]; known {
		return true
	}

	var told result
	if err := s.d.node.Ask(ctx, daemon.Node, order{Classes: true}, &told); err != nil {
		return false
	}
	s.classes[daemon.Program.Schema] = told.Classes
	return true
}

// uses returns placement.Role.Uses.
func (s *spreader) uses(r placement.Role) map[string]bool {
	says := func(c do.Channel) bool { return slices.Contains(s.subscribers(c), r.Holder) }
	if !says(surveyedChannel(r.Name)) {
		return nil
	}

	uses := map[string]bool{}
	for class := range r.Contested() {
		uses[class] = says(usesChannel(r.Name, class))
	}
	if !says(surveyedChannel(r.Name)) { // the holder has withdrawn them all meanwhile
		return nil
	}
	return uses
}

// survey keeps telling the other daemons which classes a role uses, while it runs here and its releases differ.
func (s *spreader) survey(a *runningAI) {
	classes := signals{part: s.part}
	for rest := time.Duration(0); sleep.For(s.life, max(spreadEvery, rest)); {
		if !a.contested.Load() || a.metrics.Load() == nil {
			classes.set(nil)
			continue
		}

		names, took, err := a.mover.Classes(s.life)
		if err != nil { // the game is stopping
			continue
		}

		var channels []do.Channel
		for _, class := range names {
			channels = append(channels, usesChannel(a.Role, class))
		}
		classes.set(append(channels, surveyedChannel(a.Role)))
		rest = min(surveyRest*took, maxSurveyRest)
	}
}
