package history

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

func (s *Service) sightSubject() admin.Subject {
	return admin.Subject{Title: "What players see", Routes: []admin.Route{
		{
			Method: "GET", Path: "/sessions/{player}/eyes", Role: api.RoleViewer, Handle: s.eyes,
			Summary: "The interests, zones and objects of a player's session.",
		},
		{
			Method: "GET", Path: "/objects/{id}/viewers", Role: api.RoleViewer, Handle: s.viewers,
			Summary: "Who sees an object, and by which interest.",
		},
		{
			Method: "GET", Path: "/why", Role: api.RoleViewer, Handle: s.why,
			Summary: "Why `player` sees `object`, or does not.",
		},
	}, Questions: []admin.Answerer{
		eyesQuestion.AnsweredBy(s.ownEyes),
		viewersQuestion.AnsweredBy(s.ownViewers),
		whyQuestion.AnsweredBy(s.ownWhy),
	}}
}

// The causes that no agent can tell.
const (
	causeOffline    = "offline"
	causeOnlyStored = "only_stored"
	causeNotLoaded  = "not_loaded"
	causeNoAnswer   = "no_answer"
)

// whyQuery asks for an explanation for each session of a player.
type whyQuery struct{ Player, Object do.ID }

var whyQuestion = admin.Question[whyQuery, []api.Why]{Name: "why"}

func (s *Service) ownWhy(ctx context.Context, role api.Role, q whyQuery) (all []api.Why, _ error) {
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
				all = append(all, whyOf(x, s.ShowSession(role, &i)))
			}
		}
	}
	return all, nil
}

// explain asks an agent, and States for what it needs to know. A cause that passes within moments is reported only if it stays.
func (s *Service) explain(
	ctx context.Context, a *clientagent.Agent, session *clientagent.SessionInfo, object do.ID,
) (x clientagent.Explanation, here bool, err error) {
	facts, tries := clientagent.Facts{Objects: map[do.ID]*wire.ZoneEntries{}}, 0
	asking, cancel := context.WithTimeout(ctx, admin.AnswerTime/2)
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
			if facts.Objects[id], err = s.AskEntries(asking, id); err != nil {
				x.Cause = causeNoAnswer
				x.Because = []string{fmt.Sprintf("The shard with partition %d, which has %s, does not answer.", id.Partition(), id)}
				x.Fix = []string{"Look at otpd status for a daemon that is dead or overloaded."}
				return x, here, nil
			}
		}
	}
}

func whyOf(x clientagent.Explanation, session api.Session) api.Why {
	object := admin.ShowSeen(x.Object)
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

func (s *Service) why(r *admin.Request) (any, error) {
	object, err := r.ID("object")
	if err != nil {
		return nil, err
	}
	p, err := r.OnePlayer(r.Param("player"))
	if err != nil {
		return nil, err
	}
	answers, silent := whyQuestion.AskAll(r, whyQuery{p.ID, object})
	var all []api.Why
	for _, a := range answers {
		all = append(all, a.Value...)
	}
	var why api.Why
	if len(all) == 0 {
		why = s.whyOffline(r, p, object, silent)
	} else {
		why = s.whyOnline(r, all, object)
		p.Name = cmp.Or(why.Session.Name, p.Name)
	}
	why.Silent = silent
	verb, what := "does not see", object.String()
	if why.Sees {
		verb = "sees"
	}
	if why.Object != nil {
		s.NameObjects(r, []*api.Seen{why.Object})
		what = objectLabel(*why.Object)
	}
	why.Verdict = fmt.Sprintf("%s %s %s.", p.Name, verb, what)
	return why, nil
}

// whyOnline chooses a session that sees the object, or else the newest one.
func (s *Service) whyOnline(r *admin.Request, all []api.Why, object do.ID) api.Why {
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
func (s *Service) whyNoObject(r *admin.Request, why *api.Why, object do.ID) {
	ctx, cancel := context.WithTimeout(r.Context(), s.Patience)
	defer cancel()
	switch row, class, err := s.LoadRow(ctx, object); {
	case err == nil && persist.ComesWithZone(class) && !admin.IsMark(class) && !wire.StoredAt(row.Fields).IsZero():
		why.Cause, why.Object.Class = causeNotLoaded, class.Name()
		s.whyNotLoaded(r, why, wire.StoredAt(row.Fields))
	case err == nil:
		why.Cause, why.Object.Class = causeOnlyStored, class.Name()
		why.Because[0] = "It is only in the database. Clients see only objects that are in memory."
		why.Fix = []string{"Activate it in an AI, at a location that the player sees."}
	case admin.IsNotFound(err):
		why.Object, why.Because[0] = nil, "No object has this id, in memory or in the database."
	default:
		why.Object, why.Because = nil, append(why.Because, fmt.Sprintf("It may be in the database, which cannot be asked: %v.", err))
	}
}

// whyNotLoaded explains a row that would be loaded with its location. It climbs to the first parent that is in memory.
func (s *Service) whyNotLoaded(r *admin.Request, why *api.Why, at do.Location) {
	const deepest = 64
	why.Because = []string{"It is not loaded: its parent is not in memory."}
	why.Fix = []string{"Create or activate that parent in an AI. What is stored below it comes with it."}
	for subject := "It"; len(why.Because) <= deepest; subject = "That" {
		parent, err := r.Read(at.Parent)
		if err != nil {
			why.Because = append(why.Because, fmt.Sprintf("%s is stored in zone %d of %s, but: %v.", subject, at.Zone, at.Parent, err))
			return
		}
		label := objectLabel(api.Seen{
			ID: at.Parent.String(), Class: parent.Class.Name(),
			Name: admin.Ref(r.Operator.Role, at.Parent, parent.Class, parent.Fields).Name,
		})
		why.Because = append(why.Because, fmt.Sprintf("%s is stored in zone %d of %s.", subject, at.Zone, label))
		if parent.Live {
			why.Because[0], why.Fix[0] = notLoadedIn(r, at, parent.Class, label)
			return
		}
		if at = parent.Location; at.IsZero() || !persist.ComesWithZone(parent.Class) {
			return
		}
	}
}

// notLoadedIn says why a zone whose parent is in memory lacks one of its rows, and what to do. It knows the zone as the map does.
func notLoadedIn(r *admin.Request, at do.Location, class *do.Class, parent string) (because, fix string) {
	c, err := censusQuestion.AskHost(r, at.Parent, struct{}{})
	var phase wire.ZonePhase
	if i := slices.IndexFunc(c.Zones, func(z zoneCount) bool { return z.At == at }); i >= 0 {
		phase = c.Zones[i].Phase
	}
	switch {
	case err != nil:
		return "It is not loaded, and the shard of its parent does not answer.", "Look at otpd status for a daemon that is dead or overloaded."
	case class.Traits().Paged == 0, phase == wire.ZoneAwake:
		return "It is not loaded, although its zone does not sleep.", "Ask again in a moment. If its row cannot be loaded, the daemon's log says why."
	case phase == wire.ZoneTooLarge:
		return "It is not loaded: its zone has too many rows, and stays closed.", "Move or delete some of them. The daemon's log has the limit."
	case phase >= wire.ZoneQueued && phase < wire.ZoneAwake:
		return fmt.Sprintf("It is not loaded: its zone is still waking (%s).", phase), "If that lasts, look at otpd status for the database and the AI."
	}
	return "It is not loaded: its zone sleeps.", fmt.Sprintf("Open an interest in zone %d of %s, which wakes it.", at.Zone, parent)
}

func (s *Service) whyOffline(r *admin.Request, p admin.Player, object do.ID, silent []api.Silent) api.Why {
	why := api.Why{Cause: causeOffline, Because: []string{"The player is not online."}}
	if len(silent) > 0 {
		why.Cause, why.Because[0] = causeNoAnswer, fmt.Sprintf("The player is not online, unless at daemon %s, which does not answer.", silent[0].Name)
	}
	if ref, ok := s.ObjectRefs(r, []do.ID{object})[object]; ok {
		why.Object = &api.Seen{ID: object.String(), Class: ref.Class}
	}
	for _, e := range s.ListEnds(r, p.ID, 1).Ends {
		how := "the client left, or lost its connection"
		if e.Reason != 0 {
			how = fmt.Sprintf("reason %d (%s), %q", e.Reason, e.Cause, e.Text)
		}
		why.Because = append(why.Because, fmt.Sprintf("The last session ended %v ago: %s.", s.Director.Now().Sub(e.At).Round(time.Second), how))
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.Patience)
	defer cancel()
	if a, err := s.LoadAccount(ctx, p.ID); err == nil && a.Ban != nil {
		why.Because = append(why.Because, "The account is banned.")
	}
	return why
}

func interestsOf(infos []clientagent.InterestInfo) []api.Interest {
	all := make([]api.Interest, len(infos))
	for n, i := range infos {
		one := api.Interest{
			Handle: int(i.Handle), Kind: "zones", By: "client", Parent: admin.UnlessZero(i.Parent),
			Follows: admin.UnlessZero(i.Follows), Opening: i.Opening, Text: i.String(),
		}
		switch {
		case i.Auto:
			one.Kind = "auto"
		case one.Follows != "":
			one.Kind = "follow"
		}
		if i.Server {
			one.By = "server"
		}
		for _, z := range i.Zones {
			one.Zones = append(one.Zones, uint32(z))
		}
		all[n] = one
	}
	return all
}

// idInText matches what do.ID.String returns.
var idInText = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|#[0-9]+`)

// labelObjects makes an agent's sentences readable: the first objects that they name by id get their class, and their name if they have one.
// The sentences must not have a player's text yet.
func (s *Service) labelObjects(r *admin.Request, sentences []*string) {
	const most = 256
	ids := map[string]do.ID{}
	for _, text := range sentences {
		for _, match := range idInText.FindAllString(*text, -1) {
			if id, err := do.ParseID(match); err == nil && len(ids) < most {
				ids[match] = id
			}
		}
	}
	refs := s.ObjectRefs(r, slices.Collect(maps.Values(ids)))
	for _, text := range sentences {
		*text = idInText.ReplaceAllStringFunc(*text, func(match string) string {
			ref := refs[ids[match]]
			return objectLabel(api.Seen{ID: match, Class: ref.Class, Name: ref.Name})
		})
	}
}

func objectLabel(o api.Seen) string {
	switch {
	case o.Class == "":
		return o.ID
	case o.Name == "":
		return o.Class + " " + o.ID
	}
	return fmt.Sprintf("%s %.40q", o.Class, o.Name)
}

func appendTexts(texts []*string, interests []api.Interest) []*string {
	for i := range interests {
		texts = append(texts, &interests[i].Text)
	}
	return texts
}

var eyesQuestion = admin.Question[do.ID, *api.Eyes]{Name: "eyes"}

// ownEyes returns what the newest session of a player sees, or nil.
func (s *Service) ownEyes(ctx context.Context, role api.Role, player do.ID) (*api.Eyes, error) {
	var agent *clientagent.Agent
	var newest clientagent.SessionInfo
	for _, a := range s.Agents {
		infos, err := a.Sessions(ctx, player)
		if err != nil {
			return nil, err
		}
		for _, i := range infos {
			if agent == nil || i.Since.After(newest.Since) {
				agent, newest = a, i
			}
		}
	}
	if agent == nil {
		return nil, nil
	}
	var view clientagent.Eyes
	var here bool
	if err := agent.Inspect(ctx, func(state *clientagent.State) { view, here = state.Eyes(newest.ID) }); err != nil || !here {
		return nil, err
	}
	eyes := &api.Eyes{
		Session: s.ShowSession(role, &newest), Interests: interestsOf(view.Interests), Zones: []api.OpenZone{},
		Objects: []api.Sighted{},
	}
	handles := map[do.Location][]int{}
	for _, i := range view.Interests {
		for _, l := range i.Locations() {
			handles[l] = append(handles[l], int(i.Handle))
		}
	}
	for _, l := range slices.SortedFunc(maps.Keys(view.Zones), do.Location.Compare) {
		eyes.Zones = append(eyes.Zones, api.OpenZone{Parent: l.Parent.String(), Zone: uint32(l.Zone), Interests: handles[l], State: string(view.Zones[l])})
	}
	slices.SortFunc(view.Objects, func(a, b clientagent.HeldObject) int {
		return cmp.Or(a.Location.Compare(b.Location), a.ID.Compare(b.ID))
	})
	for _, o := range view.Objects {
		eyes.Objects = append(eyes.Objects, api.Sighted{
			Seen: admin.ShowSeen(o.ObjectInfo), InView: o.InView, Owned: o.Owned, Watched: o.Watched,
			Declared: o.Declared,
		})
	}
	return eyes, nil
}

func (s *Service) eyes(r *admin.Request) (any, error) {
	p, err := r.OnePlayer(r.Param("player"))
	if err != nil {
		return nil, err
	}
	answers, silent := eyesQuestion.AskAll(r, p.ID)
	var eyes *api.Eyes
	for _, a := range answers {
		if a.Value != nil && (eyes == nil || a.Value.Session.Since.After(eyes.Session.Since)) {
			eyes = a.Value
		}
	}
	if eyes == nil {
		return nil, admin.OfflineError(p, silent)
	}
	s.nameSession(r, &eyes.Session)
	s.labelObjects(r, appendTexts(nil, eyes.Interests))
	named := make([]*api.Seen, min(len(eyes.Objects), 256))
	for i := range named {
		named[i] = &eyes.Objects[i].Seen
	}
	s.NameObjects(r, named)
	return eyes, nil
}

func (s *Service) nameSession(r *admin.Request, one *api.Session) {
	all := []api.Session{*one}
	s.NameSessions(r, all)
	*one = all[0]
}

// viewersQuery asks for the first viewers of an object.
type viewersQuery struct {
	Object do.ID
	Most   int
}

var viewersQuestion = admin.Question[viewersQuery, api.Viewers]{Name: "viewers"}

func (s *Service) ownViewers(ctx context.Context, _ api.Role, q viewersQuery) (api.Viewers, error) {
	var found []clientagent.Viewer
	for _, a := range s.Agents {
		some, err := a.Viewers(ctx, q.Object)
		if err != nil {
			return api.Viewers{}, err
		}
		found = append(found, some...)
	}
	if i := slices.IndexFunc(found, func(v clientagent.Viewer) bool { return v.Owned }); i > 0 {
		found[0], found[i] = found[i], found[0]
	}
	list := api.Viewers{Count: len(found)}
	for _, v := range found[:min(len(found), q.Most)] {
		one := api.Viewer{
			Session: v.Session.String(), Account: admin.UnlessZero(v.Account), Daemon: s.Name, Owned: v.Owned,
			Watched: v.Watched, Interests: interestsOf(v.Interests),
		}
		switch {
		case v.InView && len(one.Interests) > 0:
			one.Text = one.Interests[0].Text
		case v.Watched:
			one.Text = "a watch field"
		default:
			one.Text = "ownership"
		}
		list.Viewers = append(list.Viewers, one)
	}
	return list, nil
}

func (s *Service) viewers(r *admin.Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	limit, err := r.Int("limit", 100, 0, admin.MaxSessions)
	if err != nil {
		return nil, err
	}
	answers, silent := viewersQuestion.AskAll(r, viewersQuery{id, limit})
	list := api.Viewers{Viewers: []api.Viewer{}, Silent: silent}
	for _, a := range answers {
		list.Count += a.Value.Count
		list.Viewers = append(list.Viewers, a.Value.Viewers...)
	}
	admin.NameAll(r.Context(), s.Server, list.Viewers, func(v *api.Viewer) (string, *string) {
		return v.Account, &v.Name
	})
	slices.SortStableFunc(list.Viewers, func(a, b api.Viewer) int {
		switch {
		case a.Owned == b.Owned:
			return admin.CompareNames(a.Name, b.Name)
		case a.Owned:
			return -1
		}
		return 1
	})
	list.Viewers = list.Viewers[:min(len(list.Viewers), limit)]
	var texts []*string
	for i := range list.Viewers {
		texts = appendTexts(append(texts, &list.Viewers[i].Text), list.Viewers[i].Interests)
	}
	s.labelObjects(r, texts)
	return list, nil
}
