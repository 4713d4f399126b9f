package belongings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/rules/secret"
)

// maxNamesakes is how many players with one name an error lists.
const maxNamesakes = 5

// FindSoleAccount is FindAccount for what an operator has typed. It refuses a name that another player's character
// has, too.
func (w *World) FindSoleAccount(text string) (*Row, error) {
	text = strings.TrimSpace(text)
	account, err := w.FindAccount(text)
	if account == nil || err != nil {
		return nil, err
	}
	if id, err := do.ParseID(text); err == nil && !id.IsZero() {
		return account, nil
	}

	others, err := w.charactersNamed(text, account.ID)
	if err != nil {
		return nil, err
	}
	if len(others) > 0 {
		return nil, fmt.Errorf("that name leads to several players, so use the id of one: %s for the account, or %s",
			account.ID, listPlayers(others))
	}
	return account, nil
}

// FindByCharacter returns the account that has a character with a name, nil if there is none.
func (w *World) FindByCharacter(name string) (*Row, error) {
	found, err := w.charactersNamed(strings.TrimSpace(name), do.ID{})
	if len(found) == 0 || err != nil {
		return nil, err
	}
	if len(found) > 1 {
		return nil, fmt.Errorf("several players have a character of that name: use %s", listPlayers(found))
	}
	return w.FindAccount(found[0].Account().String())
}

// charactersNamed returns a character with a name for each account but one. It reads whole tables.
func (w *World) charactersNamed(name string, besides do.ID) (found []*Row, err error) {
	visit := func(r *Row) {
		if name == "" || !strings.EqualFold(strings.TrimSpace(r.Text("Name")), name) {
			return
		}

		player := r.Account()
		known := slices.ContainsFunc(found, func(other *Row) bool { return other.Account() == player })
		if !known && !player.IsZero() && player != besides && len(found) < maxNamesakes {
			found = append(found, r)
		}
	}

	for _, class := range w.Schema.Classes() {
		f := persist.AccountField(class)
		if f == nil || secret.Is(f) || class.Traits().OnMap || class.FieldByName("Name") == nil {
			continue
		}
		if err := w.eachRow(class, visit); err != nil {
			return nil, err
		}
	}
	return found, nil
}

func listPlayers(characters []*Row) string {
	var texts []string
	for _, c := range characters {
		texts = append(texts, fmt.Sprintf("%s for the one who plays %s %s", c.Account(), c.Class, c.ID))
	}
	return strings.Join(texts, ", or ")
}
