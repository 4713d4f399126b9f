package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
)

// Players choose their names, so anybody can name a character after somebody else's account. No such name is ever
// taken for either of them.

// accountNamed is FindAccount for a text that may have been pasted with spaces around it.
func (r *Request) accountNamed(text string) (Account, error) {
	name := strings.TrimSpace(text)
	a, err := r.Server.FindAccount(r.Context(), name)
	if name == text || !strings.Contains(text, "/") || (err != nil && !IsNotFound(err)) {
		return a, err
	}

	// The spaces may be a part of an external login.
	exact, exactErr := r.Server.FindAccount(r.Context(), text)
	switch {
	case IsNotFound(exactErr):
		return a, err
	case err == nil && exactErr == nil && a.DoID != exact.DoID:
		return Account{}, Errorf(http.StatusConflict,
			"%.60q leads to several players, so use the id of one: %s with its spaces, or %s without",
			text, exact.ID, a.ID)
	}
	return exact, exactErr
}

// checkNamesakes fails if the name by which an account was found is also that of another player's character.
func (r *Request) checkNamesakes(text string, a Account) error {
	if _, isID := PlayerID(text); isID || a.Character != "" {
		return nil
	}

	n := newNamesakes(r, text, resolveTime)
	n.besides = a.DoID
	if err := n.addStored(); err != nil {
		n.missed = append(n.missed, err.Error())
	}
	n.addOnline()

	switch {
	case len(n.found) > 0:
		return Errorf(http.StatusConflict,
			"%.60q leads to several players, so use the id of one: %s for the account %.60q, or %s",
			n.name, a.ID, a.Name, n.listPlayers())
	case n.private:
		return Errorf(http.StatusConflict,
			"%.60q is also a character of another player, who is secret: for the account, use its id %s", n.name, a.ID)
	case len(n.missed) > 0 && r.needsCertainty():
		return Errorf(http.StatusServiceUnavailable,
			"another player may have a character named %.60q (%s): for the account, use its id %s",
			n.name, strings.Join(n.missed, "; "), a.ID)
	}
	return nil
}

// CheckSavedName fails if the name of a player in a backup leads to several players now, or to somebody else. If
// the account was deleted and another one has taken its name, the restore's plan says so.
func (r *Request) CheckSavedName(text string, saved do.ID) error {
	if _, isID := PlayerID(text); isID {
		return nil
	}

	a, err := r.Account(text)
	if IsNotFound(err) {
		return nil
	}
	if err != nil || a.DoID == saved {
		return err
	}
	if _, err := r.Server.LoadAccount(r.Context(), saved); IsNotFound(err) && a.Character == "" {
		return nil
	}

	return Errorf(http.StatusConflict, "%.60q leads to several players, so use the id of one: "+
		"%s for the one in the source, or %s for %.60q, who has that name now", text, saved, a.ID, a.Name)
}

// needsCertainty reports whether the request changes an account or hands out its data. The others must keep working
// while a part of the cluster does not.
func (r *Request) needsCertainty() bool {
	return r.PathValue("account") != "" && (r.Method != http.MethodGet || strings.HasSuffix(r.URL.Path, "/export"))
}

func newNamesakes(r *Request, text string, limit time.Duration) *namesakes {
	return &namesakes{r: r, typed: text, name: strings.TrimSpace(text), end: time.Now().Add(limit)}
}

// spellings returns what to look up in an index: a character's name may itself have spaces around it.
func (n *namesakes) spellings() []string { return slices.Compact([]string{n.name, n.typed}) }

// listPlayers describes the players that were found, each with its id first.
func (n *namesakes) listPlayers() string {
	shown := n.found[:min(len(n.found), maxShownNamesakes)]
	players := make([]api.AccountRef, len(shown))
	for i, c := range shown {
		players[i].ID = c.Player.String()
	}
	NameAll(n.r.Context(), n.r.Server, players, AccountRefName)

	var texts []string
	for i, c := range shown {
		who := "the one"
		if players[i].Name != "" {
			who = fmt.Sprintf("%.60q,", players[i].Name)
		}
		texts = append(texts, fmt.Sprintf("%s for %s who plays %s %s %.60q", c.Player, who, c.Class, c.ID, c.Name))
	}
	if len(n.found) > len(shown) {
		texts = append(texts, "one of the others that otpd account list shows")
	}
	return strings.Join(texts, ", or ")
}

// AccountToShow is Account for GET /accounts/{account}. Programs look up accounts by that route, so a namesake is only
// a warning there, unless the request asks for more.
func (r *Request) AccountToShow(text string) (Account, error) {
	if r.Param("unambiguous") == "true" {
		return r.Account(text)
	}

	a, err := r.FindPlayer(text, resolveTime)
	if err != nil {
		return a, err
	}
	if err := r.checkNamesakes(text, a); err != nil {
		a.Warning = err.Error()
	}
	return a, nil
}
