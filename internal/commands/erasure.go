package commands

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
)

// requestDeletion makes the request for a deletion or its preview, and reports the progress until that has ended.
func requestDeletion(f *Flags, r request) (deletion api.AccountDeletion, err error) {
	err = f.With(func(ctx context.Context, d *Client) error {
		if check, ok := r.body.(laterBody); ok {
			if _, err := check(ctx, d); err != nil {
				return err
			}
		}

		Notef("world: %s", cmp.Or(f.URL, f.Data))
		err := d.Do(ctx, r.method, r.path, nil, &deletion)
		for err == nil && deletion.Progress != nil {
			err = d.followDeletion(ctx, &deletion)
		}
		if err != nil && ctx.Err() != nil && deletion.Account.ID != "" {
			Notef("the daemon goes on deleting: otpd audit shows the outcome")
		}
		return err
	})
	return deletion, err
}

// followDeletion prints the progress of a deletion, and waits for the next.
func (c *Client) followDeletion(ctx context.Context, deletion *api.AccountDeletion) error {
	progress := deletion.Progress
	left := counted(progress.Objects, "object")
	if !progress.Ledger.IsZero() {
		left += ", and the ledger up to " + progress.Ledger.Local().Format(time.DateTime)
	}
	Notef("still to delete: %s", left)

	c.transport.CloseIdleConnections() // after a slow answer, the daemon's read deadline has passed

	var next api.AccountDeletion
	path := Path("accounts", deletion.Account.ID) + query{"after": progress.Next}.String()
	err := c.Do(ctx, http.MethodDelete, path, nil, &next)
	deletion.Progress = next.Progress
	deletion.Deleted = next.Deleted
	return err
}

func printKeptTexts(p *Printer, kept []api.KeptText) {
	row := p.Section("TEXT THAT STAYS IN THE LEDGER", "OF", "SUCH AS")
	for _, k := range kept {
		field := k.Class + "." + k.Field
		for _, example := range k.Examples {
			row(field, example.Object, example.Value)
		}
		if len(k.Examples) == 0 {
			row(field, "", "none in the player's recent calls")
		}
	}

	if len(kept) > 0 {
		p.Linef("what the player has written to these fields of other objects stays in the ledger until it expires")
	}
}
