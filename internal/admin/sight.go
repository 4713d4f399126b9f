package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
)

func interestsOf(infos []clientagent.InterestInfo) []api.Interest {
	all := make([]api.Interest, len(infos))
	for n, i := range infos {
		one := api.Interest{Handle: int(i.Handle), Kind: "zones", By: "client", Parent: unlessZero(i.Parent), Follows: unlessZero(i.Follows), Opening: i.Opening, Text: i.String()}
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
func (s *Server) labelObjects(r *Request, sentences []*string) {
	const most = 256
	ids := map[string]do.ID{}
	for _, text := range sentences {
		for _, match := range idInText.FindAllString(*text, -1) {
			if id, err := do.ParseID(match); err == nil && len(ids) < most {
				ids[match] = id
			}
		}
	}
	refs := s.objectRefs(r, slices.Collect(maps.Values(ids)))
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

var eyesQuestion = Question[do.ID, *api.Eyes]{"eyes", (*Server).ownEyes}

// ownEyes returns what the newest session of a player sees, or nil.
func (s *Server) ownEyes(ctx context.Context, role api.Role, player do.ID) (*api.Eyes, error) {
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
	eyes := &api.Eyes{Session: s.session(role, &newest), Interests: interestsOf(view.Interests), Zones: []api.OpenZone{}, Objects: []api.Sighted{}}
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
		eyes.Objects = append(eyes.Objects, api.Sighted{Seen: seen(o.ObjectInfo), InView: o.InView, Owned: o.Owned, Watched: o.Watched, Declared: o.Declared})
	}
	return eyes, nil
}

func (s *Server) eyes(r *Request) (any, error) {
	p, err := s.onePlayer(r.Context(), r.Param("player"))
	if err != nil {
		return nil, err
	}
	answers, silent := eyesQuestion.AskAll(r, p.id)
	var eyes *api.Eyes
	for _, a := range answers {
		if a.Value != nil && (eyes == nil || a.Value.Session.Since.After(eyes.Session.Since)) {
			eyes = a.Value
		}
	}
	if eyes == nil {
		return nil, errOffline(p, silent)
	}
	s.nameSession(r, &eyes.Session)
	s.labelObjects(r, appendTexts(nil, eyes.Interests))
	named := make([]*api.Seen, min(len(eyes.Objects), 256))
	for i := range named {
		named[i] = &eyes.Objects[i].Seen
	}
	s.nameObjects(r, named)
	return eyes, nil
}

func (s *Server) nameSession(r *Request, one *api.Session) {
	all := []api.Session{*one}
	s.nameSessions(r, all)
	*one = all[0]
}

// viewersQuery asks for the first viewers of an object.
type viewersQuery struct {
	Object do.ID
	Most   int
}

var viewersQuestion = Question[viewersQuery, api.Viewers]{"viewers", (*Server).ownViewers}

func (s *Server) ownViewers(ctx context.Context, _ api.Role, q viewersQuery) (api.Viewers, error) {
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
			Session: v.Session.String(), Account: unlessZero(v.Account), Daemon: s.Name, Owned: v.Owned, Watched: v.Watched, Interests: interestsOf(v.Interests),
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

func (s *Server) viewers(r *Request) (any, error) {
	id, err := r.ID("id")
	if err != nil {
		return nil, err
	}
	limit, err := r.Int("limit", 100, 0, maxSessions)
	if err != nil {
		return nil, err
	}
	answers, silent := viewersQuestion.AskAll(r, viewersQuery{id, limit})
	list := api.Viewers{Viewers: []api.Viewer{}, Silent: silent}
	for _, a := range answers {
		list.Count += a.Value.Count
		list.Viewers = append(list.Viewers, a.Value.Viewers...)
	}
	nameAll(r.Context(), s, list.Viewers, func(v *api.Viewer) (string, *string) { return v.Account, &v.Name })
	slices.SortStableFunc(list.Viewers, func(a, b api.Viewer) int {
		switch {
		case a.Owned == b.Owned:
			return compareNames(a.Name, b.Name)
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
