package admin

import (
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// PartsMark begins the cursor of a search that is done with the indexes, and reads names. No class and no key of an
// account begins with it.
const PartsMark = "*"

// byNameAlone reports whether neither a location nor a value narrows a search for a name. Such a search first asks the
// indexes for the whole name, so that the best matches come at once however large the tables are, and then calls
// findParts.
func (q *search) byNameAlone() bool { return q.Name != "" && q.Parent == nil && q.Field == "" }

// skips reports whether a search by name leaves out the rows of a class. Each word typed into a search box would
// otherwise read all trees and stones of the world.
func (q *search) skips(c *do.Class, k classFilter) bool {
	return q.Class == "" && !hasIndex(k.name) && !isCharacter(c)
}

// findParts adds the rows whose names contain the text, except those that the indexes have found.
func (q *search) findParts(classes []*do.Class) error {
	part := PartOf(q.Name)
	end := time.Now().Add(ScanTime)

	for _, c := range classes {
		k := q.of(q.r.Operator.Role, c)
		wanted := func(texts []string) bool {
			return part.In(texts[0]) && (!hasIndex(k.name) || !sameKey(k.name, texts[0], q.Name))
		}

		for more := k.wanted && inRow(k.name) && !q.skips(c, k); more; {
			room := min(q.Limit-len(q.found.Objects), database.MaxPage) // rows that are read in one batch
			if room == 0 || !time.Now().Before(end) {
				q.found.Next = PartsMark + c.Name() + ":" + q.After.String()
				return nil
			}

			rows, rest, err := q.r.Server.ScanNames(q.r.Context(), part.Scan(c, q.After, k.name), end, room, wanted)
			if err != nil {
				return err
			}
			q.add(c, k, database.Op{}, rows)
			q.After = rest
			more = !rest.IsZero()
		}
		q.After = do.ID{}
	}
	return nil
}
