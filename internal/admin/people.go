package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/wire"
)

func playerSubject() Subject {
	return Subject{Title: "Players", Routes: []Route{
		{"GET", "/sessions", api.RoleViewer, "Who is online. Takes `search`, `player`, `sort`, `limit` and `offset`. Addresses are for moderators.", (*Server).sessions},
		{"GET", "/sessions/ended", api.RoleViewer, "How the last sessions ended. Takes `player` and `limit`.", (*Server).sessionEnds},
		{"GET", "/sessions/{player}/eyes", api.RoleViewer, "The interests, zones and objects of a player's session.", (*Server).eyes},
		{"GET", "/objects/{id}/viewers", api.RoleViewer, "Who sees an object, and by which interest.", (*Server).viewers},
		{"GET", "/why", api.RoleViewer, "Why `player` sees `object`, or does not.", (*Server).why},
		{"POST", "/say", api.RoleModerator, "Sends the event `Notice` to one player, or to all.", (*Server).say},
		{"POST", "/kick", api.RoleModerator, "Ends a player's sessions.", (*Server).kick},
	}, Questions: []question{sessionsQuestion, endsQuestion, eyesQuestion, viewersQuestion, whyQuestion}}
}

// player is a session or an account, as an operator has named it.
type player struct {
	id   do.ID // zero: everybody
	name string
}

// player resolves the name of an account. An id is taken as it is, because a game need not have accounts to give its sessions one.
func (s *Server) player(ctx context.Context, text string) (player, error) {
	if text == "" {
		return player{}, nil
	}
	if id, err := do.ParseID(text); err == nil && !id.IsZero() {
		return player{id, text}, nil
	}
	a, err := s.findAccount(ctx, text)
	return player{a.id, a.Name}, err
}

// onePlayer is player for routes that do not take everybody.
func (s *Server) onePlayer(ctx context.Context, text string) (player, error) {
	if text == "" {
		return player{}, Errorf(http.StatusBadRequest, "name a player: the name or id of an account, or the id of a session")
	}
	return s.player(ctx, text)
}

// target names a player in the audit log, by the account of their sessions if possible: the id of a session soon means nothing.
func (s *Server) target(r *Request, p player, list api.SessionList) string {
	if p.id.IsZero() {
		return "(everybody)" // no account can have this name
	}
	if len(list.Sessions) == 0 {
		return p.name
	}
	nameAll(r.Context(), s, list.Sessions, sessionName)
	return cmp.Or(list.Sessions[0].Name, list.Sessions[0].Account, p.name)
}

func errOffline(p player, silent []api.Silent) error {
	if len(silent) > 0 {
		return Errorf(http.StatusServiceUnavailable, "%s is not online, unless at daemon %s, which does not answer: %s", p.name, silent[0].Name, silent[0].Reason)
	}
	return Errorf(http.StatusNotFound, "%s is not online", p.name)
}

// noticeOf returns the event with which operators write to players: Notice of one of the game's UberDOGs, or else that of Auth.
func noticeOf(schema *do.Schema) (dog do.ID, event *do.Field, err error) {
	for _, b := range schema.UberDOGs() {
		f := schema.Class(b.Class).FieldByName("Notice")
		fits := f != nil && f.Kind == do.FieldEvent && f.Type.Kind() == fields.KindString && f.Keywords.Has(fields.Broadcast)
		if fits && (event == nil || event.Class.Name() == "Auth") {
			dog, event = b.ID, f
		}
	}
	if event == nil {
		err = Errorf(http.StatusNotImplemented,
			"the game has no event for messages to players: give an UberDOG the field Notice do.Event[string] `do:\"broadcast\"`, or build the game with the accounts of this otpd")
	}
	return dog, event, err
}

func (s *Server) say(r *Request) (any, error) {
	var say api.Say
	if err := r.Decode(&say); err != nil {
		return nil, err
	}
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	dog, event, err := noticeOf(schema)
	if err != nil {
		return nil, err
	}
	reached := api.Reached{Event: event.Class.Name() + "." + event.Name}
	text := fields.AppendString(nil, say.Text)
	if say.Text == "" {
		return nil, Errorf(http.StatusBadRequest, "the message is empty")
	} else if err := event.Type.Check(text); err != nil {
		return nil, Errorf(http.StatusBadRequest, "the message does not fit %s: %v", reached.Event, err)
	}
	p, err := s.player(r.Context(), say.Player)
	if err != nil {
		return nil, err
	}
	list := s.listSessions(r, sessionQuery{Of: p.id, Hearing: true, Most: 1})
	reached.Sessions, reached.Silent = list.Matched, list.Silent
	to := []do.Channel{do.AllClients()}
	if !p.id.IsZero() {
		if to = []do.Channel{do.Account(p.id), do.Session(p.id)}; list.Online == 0 {
			return nil, errOffline(p, list.Silent)
		}
	}
	return reached, r.Audit(Change{Action: "say", Target: s.target(r, p, list), New: say.Text}, func(*Change) error {
		for _, c := range to {
			r.Bus().Send(c, &wire.SendFields{DO: dog, Fields: fields.MapOf(fields.Pair{Number: event.Number, Value: text})})
		}
		return nil
	})
}

// maxReason is the most bytes of the text of a kick or ban, as in package auth.
const maxReason = 200

func (s *Server) kick(r *Request) (any, error) {
	var kick api.Kick
	if err := r.Decode(&kick); err != nil {
		return nil, err
	}
	if len(kick.Text) > maxReason {
		return nil, Errorf(http.StatusBadRequest, "the text has %d bytes, and may have %d", len(kick.Text), maxReason)
	}
	p, err := s.onePlayer(r.Context(), kick.Player)
	if err != nil {
		return nil, err
	}
	list := s.listSessions(r, sessionQuery{Of: p.id, Most: 1})
	if list.Online == 0 {
		return nil, errOffline(p, list.Silent)
	}
	to := do.Account(p.id)
	if list.Sessions[0].ID == p.id.String() {
		to = do.Session(p.id)
	}
	return api.Reached{Sessions: list.Online, Silent: list.Silent}, r.Audit(Change{Action: "kick", Target: s.target(r, p, list), New: kick.Text}, func(*Change) error {
		ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
		defer cancel()
		_, err := r.Bus().Ask(ctx, to, func(c uint32) wire.Body { return &wire.Eject{Context: c, Reason: wire.ReasonKicked, Text: kick.Text} })
		return err
	})
}
