package accounts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// accountSearch is one request for a page of accounts. The player whom the whole text names comes first, and then the
// accounts that begin with it, which the index finds. After those it reads the names of all accounts and characters.
type accountSearch struct {
	r     *admin.Request
	text  string
	limit int
	end   time.Time

	found []admin.Account
	next  string
}

// run continues after a cursor, which is the key of an account, or PartsMark and TABLE:ID.
func (q *accountSearch) run(after string) error {
	if cursor, ok := strings.CutPrefix(after, admin.PartsMark); ok {
		table, text, _ := strings.Cut(cursor, ":")
		id, err := do.ParseID(text)
		if err != nil {
			return admin.CursorError()
		}
		return q.findParts(table, id)
	}

	page, err := q.r.Server.SelectAccounts(q.r.Context(), wire.Prefix, strings.ToLower(q.text), after, q.limit)
	if err != nil {
		return err
	}

	if q.text != "" && after == "" {
		if a, err := q.r.FindPlayer(q.text, 0); err == nil && !q.begins(a.Key) {
			q.found = append(q.found, a)
		}
	}
	q.found = append(q.found, page...)

	switch {
	case len(page) == q.limit:
		q.next = page[q.limit-1].Key
	case q.text != "":
		return q.findParts("Account", do.ID{})
	}
	return nil
}

func (q *accountSearch) begins(key string) bool {
	return strings.HasPrefix(key, strings.ToLower(q.text))
}

// findParts reads the table of accounts and those of characters, from a row of one of them on.
func (q *accountSearch) findParts(table string, after do.ID) error {
	accounts, err := q.r.Server.AccountClass(q.r.Context())
	if err != nil {
		return err
	}
	characters, _, err := q.r.CharacterClasses()
	if err != nil {
		return err
	}

	classes := append([]*do.Class{accounts}, characters...)
	from := slices.IndexFunc(classes, func(c *do.Class) bool { return c.Name() == table })
	if from < 0 {
		return admin.CursorError()
	}

	q.end = time.Now().Add(admin.ScanTime)
	for _, c := range classes[from:] {
		read := q.readCharacters
		if c == accounts {
			read = q.readAccounts
		}

		for more := true; more; more = !after.IsZero() {
			if len(q.found) >= q.limit || !time.Now().Before(q.end) {
				q.next = admin.PartsMark + c.Name() + ":" + after.String()
				return nil
			}

			after, err = read(c, after)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (q *accountSearch) readAccounts(c *do.Class, after do.ID) (rest do.ID, err error) {
	part := admin.PartOf(q.text)
	wanted := func(texts []string) bool {
		key, label := texts[0], texts[len(texts)-1]
		return part.In(cmp.Or(label, key)) && !q.begins(key)
	}

	scan := part.Scan(c, after, c.FieldByName("Name"), c.FieldByName("Outside"))
	rows, rest, err := q.r.Server.ScanNames(q.r.Context(), scan, q.end, q.limit-len(q.found), wanted)
	if err != nil {
		return rest, err
	}
	return rest, q.add(rows, func(row database.Row) admin.Character { return admin.Character{Player: row.ID} })
}

func (q *accountSearch) readCharacters(c *do.Class, after do.ID) (rest do.ID, err error) {
	part := admin.PartOf(q.text)
	wanted := func(texts []string) bool { return part.In(texts[0]) }

	scan := part.Scan(c, after, c.FieldByName("Name"))
	rows, rest, err := q.r.Server.ScanNames(q.r.Context(), scan, q.end, q.limit-len(q.found), wanted)
	if err != nil {
		return rest, err
	}
	return rest, q.add(rows, func(row database.Row) admin.Character { return q.r.CharacterOf(c, row.ID, row.Fields) })
}

// add reads the accounts of some rows, and adds those that are not listed already.
func (q *accountSearch) add(rows []database.Row, of func(database.Row) admin.Character) error {
	loaded, errs := make([]admin.Account, len(rows)), make([]error, len(rows))
	admin.InLanes(q.r.Context(), len(rows), func(i int) {
		if c := of(rows[i]); !c.Player.IsZero() {
			loaded[i], errs[i] = q.r.Server.LoadAccount(q.r.Context(), c.Player)
			loaded[i].Character = c.Name
		}
	})

	part := admin.PartOf(q.text)
	for i, a := range loaded {
		if errs[i] != nil && !admin.IsNotFound(errs[i]) {
			return errs[i]
		}

		byOwnName := a.Character != "" && (part.In(a.Name) || q.begins(a.Key))
		listed := slices.ContainsFunc(q.found, func(other admin.Account) bool { return other.DoID == a.DoID })
		if !a.DoID.IsZero() && !byOwnName && !listed {
			q.found = append(q.found, a)
		}
	}
	return q.r.Context().Err()
}

// list returns an answer that lacks only the accounts.
func (q *accountSearch) list() (api.AccountList, error) {
	list := api.AccountList{Accounts: []api.Account{}, Next: q.next}
	if q.text == "" {
		return list, nil
	}

	_, closed, err := q.r.CharacterClasses()
	for _, c := range closed {
		list.Skipped = append(list.Skipped, c.Name())
	}
	return list, err
}
