package migrate

import (
	"context"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
)

// warnOfOwnerless tells of the classes that have rows, and are about to get a field Account. It stays zero in these
// rows, so that no account's export or deletion finds them.
func (s *session) warnOfOwnerless(ctx context.Context, have *do.Schema) {
	for _, class := range have.Classes() {
		next := s.schema.Class(class.Name())
		if persist.AccountField(class) != nil || next == nil || persist.AccountField(next) == nil {
			continue
		}
		if class.FieldByName(persist.AccountField(next).Was[""]) != nil {
			continue
		}

		results, err := s.backend.Do(ctx, have, []database.Op{{Kind: database.OpList, Class: class, Limit: 1}})
		if err == nil && len(results[0].Rows) > 0 {
			s.log().Warn("the new field Account is zero in existing rows, which are then not exported or deleted "+
				"with their player: set it, or find these rows in accounts.Config.Belongings", "class", class.Name())
		}
	}
}
