package commands

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/internal/operator/api"
)

// playerText returns the name of an account, with that of the character by which it was found.
func playerText(a api.Account) string {
	if a.Character == "" {
		return a.Name
	}
	return fmt.Sprintf("%s (plays %q)", a.Name, a.Character)
}

// refuseNamesakes makes the look-up of an account as strict as all other routes are. It is applied to every request,
// because commands go on to act on the id that they have looked up.
func refuseNamesakes(req *http.Request) {
	if req.Method != http.MethodGet || !strings.HasSuffix(path.Dir(req.URL.EscapedPath()), api.Prefix+"/accounts") {
		return
	}

	params := req.URL.Query()
	params.Set("unambiguous", "true")
	req.URL.RawQuery = params.Encode()
}

// search reads pages until it has enough accounts, or all. The pages of a large database may be short or empty.
func (c *accountListCmd) search() (all api.AccountList, err error) {
	all = api.AccountList{Accounts: []api.Account{}, Next: c.After}
	err = c.With(func(ctx context.Context, d *Client) error {
		for {
			params := query{"search": c.Search, "after": all.Next, "limit": strconv.Itoa(c.Limit - len(all.Accounts))}
			var page api.AccountList
			if err := d.Get(ctx, "/accounts", params, &page); err != nil {
				return err
			}

			for _, a := range page.Accounts {
				if !slices.ContainsFunc(all.Accounts, func(other api.Account) bool { return other.ID == a.ID }) {
					all.Accounts = append(all.Accounts, a)
				}
			}
			all.Next = page.Next
			all.Skipped = page.Skipped
			if all.Next == "" || len(all.Accounts) >= c.Limit {
				return nil
			}
		}
	})
	return all, err
}
