package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/wire"
)

// The causes that no agent can tell.
const (
	causeOffline    = "offline"
	causeOnlyStored = "only_stored"
	causeNoAnswer   = "no_answer"
)

// whyQuery asks for an explanation for each session of a player.
type whyQuery struct{ Player, Object do.ID }

var whyQuestion = Question[whyQuery, []api.Why]{"why", (*Server).ownWhy}

func (s *Server) ownWhy(ctx context.Context, role api.Role, q whyQuery) (all []api.Why, _ error) {
	const mostSessions = 16
	for _, a := range s.Agents {
		infos, err := a.Sessions(ctx, q.Player)
		if err != nil {
			return nil, err
		}
		for _, i := range infos[:min(len(infos), mostSessions)] {
			x, here, err := s.explain(ctx, a, &i, q.Object)
			if err != nil {
				return nil, err
			}
			if here {
				all = append(all, whyOf(x, s.session(role, &i)))
			}
		}
	}
	return all, nil
}

// explain asks an agent, and States for what it needs to know. A cause that passes within moments is reported only if it stays.
func (s *Server) explain(ctx context.Context, a *clientagent.Agent, session *clientagent.SessionInfo, object do.ID) (x clientagent.Explanation, here bool, err error) {
	facts, tries := clientagent.Facts{Objects: map[do.ID]*wire.ZoneEntries{}}, 0
	asking, cancel := context.WithTimeout(ctx, answerTime/2)
	defer cancel()
	if session.Schema != "" {
		reading, cancel := context.WithTimeout(ctx, time.Second)
		facts.Client, _ = s.Database.EarlierSchema(reading, []byte(session.Schema)) // without it, the answer says that the schemas differ
		cancel()
	}
	for {
		if err := a.Inspect(ctx, func(state *clientagent.State) { x, here = state.Explain(session.ID, object, facts) }); err != nil {
			return x, false, err
		}
		if len(x.Needs) == 0 {
			if tries++; x.Cause != clientagent.CauseUnderWay || tries == 3 {
				return x, here, nil
			}
			time.Sleep(50 * time.Millisecond)
			clear(facts.Objects)
		}
		for _, id := range x.Needs {
			if facts.Objects[id], err = s.askEntries(asking, id); err != nil {
				x.Cause = causeNoAnswer
				x.Because = []string{fmt.Sprintf("The shard with partition %d, which has %s, does not answer.", id.Partition(), id)}
				x.Fix = []string{"Look at otpd status for a daemon that is dead or overloaded."}
				return x, here, nil
			}
		}
	}
}

func whyOf(x clientagent.Explanation, session api.Session) api.Why {
	object := seen(x.Object)
	why := api.Why{Sees: x.Sees, Cause: string(x.Cause), Because: x.Because, Fix: x.Fix, Object: &object, Session: &session, Interests: interestsOf(x.Interests)}
	for _, f := range x.Fields {
		gets := "nothing"
		switch {
		case f.Why == "":
			gets = "all"
		case f.First:
			gets = "first"
		case f.Changes:
			gets = "changes"
		}
		why.Fields = append(why.Fields, api.WhyField{Name: f.Field.Name, Keywords: f.Field.Keywords.String(), Gets: gets, Why: f.Why})
	}
	return why
}

func (s *Server) why(r *Request) (any, error) {
	object, err := r.ID("object")
	if err != nil {
		return nil, err
	}
	p, err := s.onePlayer(r.Context(), r.Param("player"))
	if err != nil {
		return nil, err
	}
	answers, silent := whyQuestion.AskAll(r, whyQuery{p.id, object})
	var all []api.Why
	for _, a := range answers {
		all = append(all, a.Value...)
	}
	var why api.Why
	if len(all) == 0 {
		why = s.whyOffline(r, p, object, silent)
	} else {
		why = s.whyOnline(r, all, object)
		p.name = cmp.Or(why.Session.Name, p.name)
	}
	why.Silent = silent
	verb, what := "does not see", object.String()
	if why.Sees {
		verb = "sees"
	}
	if why.Object != nil {
		s.nameObjects(r, []*api.Seen{why.Object})
		what = objectLabel(*why.Object)
	}
	why.Verdict = fmt.Sprintf("%s %s %s.", p.name, verb, what)
	return why, nil
}

// whyOnline chooses a session that sees the object, or else the newest one.
func (s *Server) whyOnline(r *Request, all []api.Why, object do.ID) api.Why {
	slices.SortFunc(all, func(a, b api.Why) int { return b.Session.Since.Compare(a.Session.Since) })
	why := all[max(0, slices.IndexFunc(all, func(w api.Why) bool { return w.Sees }))]
	texts := appendTexts(nil, why.Interests)
	for _, sentences := range [][]string{why.Because, why.Fix} {
		for i := range sentences {
			texts = append(texts, &sentences[i])
		}
	}
	s.labelObjects(r, texts)
	s.nameSession(r, why.Session)
	if why.Cause == string(clientagent.CauseNoObject) {
		s.whyNoObject(r, &why, object)
	}
	if len(all) > 1 {
		why.Because = append(why.Because, fmt.Sprintf("The account has %d sessions. This is about %s.", len(all), why.Session.ID))
	}
	return why
}

// whyNoObject looks for an object in the database.
func (s *Server) whyNoObject(r *Request, why *api.Why, object do.ID) {
	ctx, cancel := context.WithTimeout(r.Context(), s.Patience)
	defer cancel()
	switch _, class, err := s.loadRow(ctx, object); {
	case err == nil:
		why.Cause, why.Object.Class = causeOnlyStored, class.Name()
		why.Because[0] = "It is only in the database. Clients see only objects that are in memory."
		why.Fix = []string{"Activate it in an AI, at a location that the player sees."}
	case isNotFound(err):
		why.Object, why.Because[0] = nil, "No object has this id, in memory or in the database."
	default:
		why.Object, why.Because = nil, append(why.Because, fmt.Sprintf("It may be in the database, which cannot be asked: %v.", err))
	}
}

func (s *Server) whyOffline(r *Request, p player, object do.ID, silent []api.Silent) api.Why {
	why := api.Why{Cause: causeOffline, Because: []string{"The player is not online."}}
	if len(silent) > 0 {
		why.Cause, why.Because[0] = causeNoAnswer, fmt.Sprintf("The player is not online, unless at daemon %s, which does not answer.", silent[0].Name)
	}
	if ref, ok := s.objectRefs(r, []do.ID{object})[object]; ok {
		why.Object = &api.Seen{ID: object.String(), Class: ref.Class}
	}
	for _, e := range s.listEnds(r, p.id, 1).Ends {
		how := "the client left, or lost its connection"
		if e.Reason != 0 {
			how = fmt.Sprintf("reason %d (%s), %q", e.Reason, e.Cause, e.Text)
		}
		why.Because = append(why.Because, fmt.Sprintf("The last session ended %v ago: %s.", s.Director.Now().Sub(e.At).Round(time.Second), how))
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.Patience)
	defer cancel()
	if a, err := s.loadAccount(ctx, p.id); err == nil && a.Ban != nil {
		why.Because = append(why.Because, "The account is banned.")
	}
	return why
}
