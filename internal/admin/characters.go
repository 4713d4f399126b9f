package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
)

// Players know each other by their characters, so these name a player wherever an account does. A character is an
// object with a Name that a session owns, or whose field Account has the player's account.

const (
	// resolveTime is how long tables may be read to find the one character with a name.
	resolveTime = 8 * time.Second
	// maxNamesakes is the most characters with one name that are read from a table or from the sessions.
	maxNamesakes = 100
	// maxShownNamesakes is how many of them an error lists.
	maxShownNamesakes = 5
)

// Character is an object that leads to a player.
type Character struct {
	api.ObjectRef
	// Player is an account, or a session without one. It is zero if there is none that the operator may know.
	Player do.ID `json:"-"`
}

// Account returns the account of the player that an operator has named. It refuses a name of several players.
func (r *Request) Account(text string) (Account, error) {
	a, err := r.FindPlayer(text, resolveTime)
	if err != nil {
		return a, err
	}
	return a, r.checkNamesakes(text, a)
}

// FindPlayer is Account for searches: it stops at an account with the name, and limits the time for reading tables.
func (r *Request) FindPlayer(text string, limit time.Duration) (Account, error) {
	a, noAccount := r.accountNamed(text)
	if !IsNotFound(noAccount) {
		return a, noAccount
	}

	var c Character
	var err error
	if id, isID := PlayerID(text); isID {
		c, err = r.characterWithID(id)
	} else {
		c, err = r.characterNamed(text, limit)
	}
	if err != nil {
		return a, err
	}
	if c.Player.IsZero() {
		return a, noAccount
	}

	a, err = r.Server.LoadAccount(r.Context(), c.Player)
	a.Character = c.Name
	return a, err
}

// Player is Account for routes that also take the id of a session, or no text for everybody. An id that is not a
// character's is taken as it is, because a game need not have Auth to give its sessions an account.
func (r *Request) Player(text string) (Player, error) {
	if text == "" {
		return Player{}, nil
	}
	if id, isID := PlayerID(text); isID {
		return Player{r.PlayerWithID(id), strings.TrimSpace(text)}, nil
	}

	a, noAccount := r.accountNamed(text)
	if noAccount == nil {
		return Player{a.DoID, a.Name}, r.checkNamesakes(text, a)
	}
	if !IsNotFound(noAccount) && !LacksAccounts(noAccount) {
		return Player{}, noAccount
	}

	c, err := r.characterNamed(text, resolveTime)
	if err != nil {
		return Player{}, err
	}
	if c.Player.IsZero() {
		return Player{}, noAccount
	}
	return Player{c.Player, c.Name}, nil
}

// OnePlayer is Player for routes that do not take everybody.
func (r *Request) OnePlayer(text string) (Player, error) {
	if text == "" {
		return Player{}, Errorf(http.StatusBadRequest,
			"name a player: the name or id of an account, or the id of a session")
	}
	return r.Player(text)
}

// PlayerID parses the text that names a player, if that is an id.
func PlayerID(text string) (id do.ID, isID bool) {
	id, err := do.ParseID(strings.TrimSpace(text))
	return id, err == nil && !id.IsZero() // "none" is a name
}

// LacksAccounts reports whether an error says that the game does not use Auth.
func LacksAccounts(err error) bool {
	return err != nil && ErrorOf(err).Status == http.StatusNotImplemented
}

// PlayerWithID returns the player of the object with an id, or else that id. It does not wait for long, because
// sessions have to be found while the database is away.
func (r *Request) PlayerWithID(id do.ID) do.ID {
	ctx, cancel := context.WithTimeout(r.Context(), r.Server.Patience)
	defer cancel()
	brief := *r
	brief.Request = r.WithContext(ctx)

	if _, err := r.Server.Schema(ctx); err != nil {
		return id
	}

	c, _ := brief.characterWithID(id) // after an error it has no player
	return cmp.Or(c.Player, id)
}

// characterWithID returns an object with its player, which is zero if there is no such object.
func (r *Request) characterWithID(id do.ID) (Character, error) {
	o, err := r.Read(id)
	if IsNotFound(err) {
		return Character{}, nil
	}
	if err != nil {
		return Character{}, err
	}
	return r.characterIn(o)
}

// playerOfObject returns the account that an object belongs to, or nil if none is known.
func (r *Request) playerOfObject(o *Snapshot) *api.AccountRef {
	c, _ := r.characterIn(o) // after an error it has no player
	if o.Class.Name() == "Account" {
		c.Player = o.DO
	}

	refs := []api.AccountRef{{ID: UnlessZero(c.Player)}}
	NameAll(r.Context(), r.Server, refs, AccountRefName)
	if refs[0].Name == "" {
		return nil
	}
	return &refs[0]
}

// AccountRefName lets NameAll fill in a list of AccountRefs.
func AccountRefName(ref *api.AccountRef) (account string, name *string) { return ref.ID, &ref.Name }

// characterIn returns an object with the player in its field Account, or else with its owner.
func (r *Request) characterIn(o *Snapshot) (Character, error) {
	c := r.CharacterOf(o.Class, o.DO, o.Fields)
	switch {
	case !c.Player.IsZero():
	case o.Owner.Kind == do.KindAccount:
		c.Player = o.Owner.ID
	case o.Owner.Kind == do.KindSession:
		c.Player = o.Owner.ID
		for _, one := range r.Server.ListSessions(r, SessionQuery{Of: o.Owner.ID, Most: 1}).Sessions {
			c.Player = PlayerOf(one)
		}
	default:
		return c, o.rowErr
	}
	return c, nil
}

// PlayerOf returns the account of a session, or the session's id if it has none.
func PlayerOf(s api.Session) do.ID {
	id, _ := do.ParseID(cmp.Or(s.Account, s.ID)) // a daemon has written it
	return id
}

// CharacterOf returns an object with the player in its field Account.
func (r *Request) CharacterOf(class *do.Class, id do.ID, values fields.Map) Character {
	c := Character{ObjectRef: Ref(r.Operator.Role, id, class, values)}
	if r.follows(class) {
		c.Player = accountAmong(class, values)
	}
	return c
}

// accountAmong returns the value of the field Account, or zero.
func accountAmong(class *do.Class, values fields.Map) do.ID {
	value, _ := values.Get(persist.AccountField(class).Number)
	if account, _, err := fields.ReadBin(value); err == nil && len(account) == len(do.ID{}) {
		return do.ID(account)
	}
	return do.ID{}
}

// follows reports whether the operator may learn the accounts of a class's objects. Moderators may although the field
// is private, as they may list the objects of an account.
func (r *Request) follows(c *do.Class) bool {
	f := persist.AccountField(c)
	if f == nil || secret.Is(f) {
		return false
	}
	return r.Operator.Role.Includes(api.RoleModerator) || Hides(r.Operator.Role, f) == ""
}

// isCharacter reports whether the rows of a class name players. The name of a building on the map does not.
func isCharacter(c *do.Class) bool {
	return persist.AccountField(c) != nil && !c.Traits().OnMap && inRow(NameField(api.RoleDeveloper, c))
}

// CharacterClasses returns the classes of stored characters that lead the operator to their players, and the others.
func (r *Request) CharacterClasses() (open, closed []*do.Class, err error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return nil, nil, err
	}

	for _, c := range schema.Classes() {
		switch {
		case !isCharacter(c):
		case r.follows(c) && NameField(r.Operator.Role, c) != nil:
			open = append(open, c)
		default:
			closed = append(closed, c)
		}
	}
	return open, closed, nil
}

// characterNamed returns the character with a whole name, or the zero character. It fails unless it is certain that
// the name means one player.
func (r *Request) characterNamed(name string, limit time.Duration) (Character, error) {
	n := newNamesakes(r, name, limit)
	if n.name == "" {
		return Character{}, nil
	}

	if err := n.addStored(); err != nil {
		return Character{}, fmt.Errorf("search for the character %.60q: %w", name, err)
	}
	n.addOnline()

	switch {
	case len(n.found) > 1:
		return Character{}, Errorf(http.StatusConflict,
			"several players have a character named %.60q, so use the id of one: %s", name, n.list())
	case len(n.missed) > 0:
		return Character{}, Errorf(http.StatusServiceUnavailable,
			"no account has the name %.60q, and not all characters were searched, so use an id: %s; found so far: %s",
			name, strings.Join(n.missed, "; "), cmp.Or(n.list(), "none"))
	case len(n.found) == 1:
		return n.found[0], nil
	case n.private:
		return Character{}, Errorf(http.StatusNotFound,
			"no account has the name %.60q, and your role does not see whose the character of that name is", name)
	case len(n.similar) > 0:
		return Character{}, Errorf(http.StatusNotFound,
			"no account has the name %.60q, and a character needs its whole name, such as %s",
			name, strings.Join(n.similar, " or "))
	}
	return Character{}, nil
}

// namesakes collects the characters that have a name.
type namesakes struct {
	r       *Request
	typed   string
	name    string // without the spaces around typed
	besides do.ID  // the account that has the name, if any. Its own characters do not count
	end     time.Time

	found   []Character // one for each player
	private bool        // there is one whose player the operator may not know
	similar []string    // some names that only contain it, quoted
	missed  []string    // what was not searched
}

func (n *namesakes) add(c Character) {
	known := slices.ContainsFunc(n.found, func(other Character) bool { return other.Player == c.Player })
	if !known && n.isOther(c.Player) {
		n.found = append(n.found, c)
	}
}

func (n *namesakes) isOther(player do.ID) bool { return !player.IsZero() && player != n.besides }

func (n *namesakes) list() string {
	var texts []string
	for _, c := range n.found[:min(len(n.found), maxShownNamesakes)] {
		texts = append(texts, fmt.Sprintf("%s %s %.60q", c.Class, c.ID, c.Name))
	}
	if len(n.found) > maxShownNamesakes {
		texts = append(texts, "and more")
	}
	return strings.Join(texts, ", ")
}

// addOnline adds the objects that sessions own. They need neither a row nor a field Account.
func (n *namesakes) addOnline() {
	list := n.r.Server.ListSessions(n.r, SessionQuery{Character: n.name, Most: maxNamesakes})
	for _, daemon := range list.Silent {
		n.missed = append(n.missed, "daemon "+daemon.Name+" does not answer")
	}

	name := PartOf(n.name)
	for _, session := range list.Sessions {
		for _, o := range session.Owns {
			if id, err := do.ParseID(o.ID); err == nil && name.is(o.Name) {
				n.add(Character{api.ObjectRef{ID: id, Class: o.Class, Name: o.Name}, PlayerOf(session)})
			}
		}
	}
}

// addStored asks the indexes, and reads the tables for the spellings that no index finds.
func (n *namesakes) addStored() error {
	open, closed, err := n.r.CharacterClasses()
	if err != nil {
		return err
	}

	if !n.besides.IsZero() && !n.r.Operator.Role.Includes(api.RoleModerator) {
		closed = nil // the answer would tell a viewer whether the account has the character
	}

	for _, c := range slices.Concat(open, closed) {
		for _, name := range n.spellings() {
			if err := n.lookUp(c, name); err != nil {
				return err
			}
		}
	}

	inIndex := len(n.found) > 0
	for _, c := range open {
		if err := n.scan(c, inIndex); err != nil {
			return err
		}
	}
	return nil
}

// lookUp asks the index of a class's names, if it has one.
func (n *namesakes) lookUp(c *do.Class, name string) error {
	f := NameField(n.r.Operator.Role, c)
	if f == nil || !hasIndex(f) {
		return nil
	}
	op, ok := findOp(c, f, fields.AppendString(nil, name))
	if !ok {
		return nil
	}

	op.Want = namingFields(c)
	op.Limit = maxNamesakes
	page, err := n.r.Server.ReadRows(n.r.Context(), op)
	n.addRows(c, page.Rows)
	return err
}

// scan reads the names in the table of a class. inIndex says that an index has the name as it was written.
func (n *namesakes) scan(c *do.Class, inIndex bool) error {
	f := c.FieldByName("Name")
	name := PartOf(n.name)
	wanted := func(texts []string) bool {
		if name.In(texts[0]) && len(n.similar) < maxShownNamesakes && !name.is(texts[0]) {
			n.similar = append(n.similar, fmt.Sprintf("%.60q", texts[0]))
		}
		return name.is(texts[0])
	}

	// An index that ignores case has had the last word, and similar names are not worth a wait.
	decided := f.Keywords.Has(fields.NoCase)
	end := n.end
	if decided {
		end = time.Now()
	}

	rows, rest, err := n.r.Server.ScanNames(n.r.Context(), name.Scan(c, do.ID{}, f), end, maxNamesakes, wanted)
	n.addRows(c, rows)

	switch {
	case rest.IsZero(), decided, inIndex && hasIndex(f):
	case hasIndex(f):
		n.missed = append(n.missed, c.Name()+" has too many rows to find a name that is written in another case")
	default:
		n.missed = append(n.missed, c.Name()+" has too many rows, and its Name has no index")
	}
	return err
}

func (n *namesakes) addRows(c *do.Class, rows []database.Row) {
	if !n.r.follows(c) {
		for _, row := range rows {
			n.private = n.private || n.besides.IsZero() || n.isOther(accountAmong(c, row.Fields))
		}
		return
	}

	for _, row := range rows {
		n.add(n.r.CharacterOf(c, row.ID, row.Fields))
	}
	if len(rows) == maxNamesakes {
		n.missed = append(n.missed, "too many rows of "+c.Name()+" have this name")
	}
}
