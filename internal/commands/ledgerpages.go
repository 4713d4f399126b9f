package commands

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/otpd/otpd/internal/operator/api"
)

// ledgerWait is how long the daemon reads the ledger before it reports its progress.
const ledgerWait = "2s"

// search goes on until it has a page or the ledger ends. After an error it returns what it has found so far.
func (c *ledgerCmd) search(params query) (all api.Ledger, _ error) {
	params["wait"] = ledgerWait
	found := []api.LedgerEntry{}

	err := c.Flags.With(func(ctx context.Context, daemon *Client) error {
		Notef("world: %s", cmp.Or(c.URL, c.Data))
		for {
			var page api.Ledger
			if err := daemon.Do(ctx, http.MethodPost, "/ledger/search"+params.String(), nil, &page); err != nil {
				return err
			}

			found = append(found, page.Entries...)
			all = page
			if page.Reached.IsZero() {
				return nil
			}

			Notef("searched back to %s, found %d", text(page.Reached), len(found))
			params["after"] = page.Next
			params["limit"] = strconv.Itoa(c.Limit - len(found))
		}
	})

	all.Entries = found
	if err != nil && all.Next != "" {
		err = fmt.Errorf("%w; to go on, add --after=%s", err, all.Next)
	}
	return all, err
}

// showGains asks until the daemon has added up the period, and prints the result.
func (c *sumsCmd) showGains(params query, forPeople func(*Printer, api.Gains)) error {
	params["wait"] = ledgerWait

	var all api.Gains
	err := c.With(func(ctx context.Context, daemon *Client) error {
		for {
			all = api.Gains{}
			if err := daemon.Get(ctx, Path("sums", c.Name, "gains"), params, &all); err != nil || all.Next == "" {
				return err
			}

			Notef("read about %d entries of the ledger", all.Read)
			params["after"] = all.Next
		}
	})
	if err != nil {
		return err
	}

	Warn(all.Silent)
	return c.Print(all, func(p *Printer) { forPeople(p, all) })
}
