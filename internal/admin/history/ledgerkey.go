package history

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// splitLedgerField parses Bag, Bag.crown, Bag[crown] or Bag["crown"]. The key is nil if there is none.
func splitLedgerField(text string) (field string, key *string, _ error) {
	i := strings.IndexAny(text, ".[")
	if i < 0 {
		return text, nil, nil
	}

	rest, complete := text[i+1:], true
	if text[i] == '[' {
		rest, complete = strings.CutSuffix(rest, "]")
	}
	if i == 0 || rest == "" || !complete {
		return "", nil, admin.Errorf(http.StatusBadRequest, "field: %.60q is not FIELD, FIELD.KEY or FIELD[KEY]", text)
	}

	if unquoted, err := strconv.Unquote(rest); err == nil && rest[0] == '"' {
		rest = unquoted
	}
	return text[:i], &rest, nil
}

// classesWithKeys returns those classes of a filter in which its field is a map whose keys may be shown. The ledger
// still has the keys of a map that became secret later, and a match would reveal them.
func classesWithKeys(schema *do.Schema, f *ledger.Filter) (names []string, _ error) {
	for _, c := range schema.Classes() {
		field := c.FieldByName(f.Field)
		if !slices.Contains(persist.Ledger(c), field) || field.Type.Kind() != fields.KindMap {
			continue
		}

		wanted := len(f.Classes) == 0 || slices.Contains(f.Classes, c.Name())
		if wanted && !secret.Became(schema, c.Name(), f.Field) {
			names = append(names, c.Name())
		}
	}

	if len(names) == 0 {
		return nil, admin.Errorf(http.StatusBadRequest,
			"field: the ledger has no keys of %s: that needs a marked map that is not secret", f.Field)
	}
	return names, nil
}
