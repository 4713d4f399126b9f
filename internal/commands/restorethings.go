package commands

import (
	"context"
	"fmt"
	"net/http"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
)

// RestoreFlags are what the restores by zone and by id have in common.
type RestoreFlags struct {
	Flags
	From string `required:"" placeholder:"BACKUP" help:"An SQLite file, a data directory or a postgres:// URL."`

	Reclaim     bool     `help:"Take back the things that are elsewhere, or that others have now."`
	RemoveNewer bool     `help:"Delete the things that have come since, unless they belong to an account."`
	Set         []string `placeholder:"ID.FIELD=VALUE" sep:"none" help:"Another value than the backup has."`
	Skip        []string `placeholder:"ID|CLASS" help:"Leave these things as they are."`
	Force       bool     `help:"Go on in spite of the preview's warnings."`
	Yes         bool     `help:"Really restore. Without it, the command shows what would change, and fails."`
}

type zonesRestoreCmd struct {
	RestoreFlags
	Parent string    `arg:"" help:"The id of the parent, as otpd map lists it."`
	Zones  []do.Zone `arg:"" help:"The numbers of the zones."`
}

// Run restores the zones.
func (c *zonesRestoreCmd) Run() error {
	parent, err := typedObjectID(c.Parent)
	if err != nil {
		return err
	}

	zones := make([]do.Location, len(c.Zones))
	for i, zone := range c.Zones {
		zones[i] = do.Location{Parent: parent, Zone: zone}
	}
	return c.restore(func(backup *belongings.World) (api.SavedThings, error) { return backup.SaveZones(zones) })
}

type objectRestoreCmd struct {
	RestoreFlags
	IDs []string `arg:"" name:"id" help:"The ids of the things, as the ledger shows them."`
}

// Run restores the things.
func (c *objectRestoreCmd) Run() (err error) {
	ids := make([]do.ID, len(c.IDs))
	for i, text := range c.IDs {
		ids[i], err = typedObjectID(text)
		if err != nil {
			return err
		}
	}
	return c.restore(func(backup *belongings.World) (api.SavedThings, error) { return backup.SaveThings(ids) })
}

func typedObjectID(text string) (do.ID, error) {
	id, err := admin.ParseID(text)
	if err != nil {
		return id, fmt.Errorf("%.60q is not the id of an object", text)
	}
	return id, nil
}

func (f *RestoreFlags) restore(read func(backup *belongings.World) (api.SavedThings, error)) error {
	address, err := backupAddress(f.From)
	if err != nil {
		return err
	}
	if address == "" {
		return fmt.Errorf("%s is no SQLite database: things are restored from a backup, not from an export", f.From)
	}

	body := laterBody(func(ctx context.Context, _ *Client) (any, error) {
		db, schema, err := sqldb.OpenBackup(ctx, address)
		if err != nil {
			return nil, fmt.Errorf("read the backup: %w", err)
		}
		defer func() { _ = db.Close() }() // it has written nothing

		saved, err := read(backupWorld(ctx, db, schema))
		if err != nil {
			return nil, fmt.Errorf("read the backup: %w", err)
		}
		return api.RestoreThingsRequest{From: saved, DryRun: !f.Yes, RestoreOptions: api.RestoreOptions{
			Reclaim: f.Reclaim, RemoveNewer: f.RemoveNewer, Force: f.Force, Skip: f.Skip, Set: f.Set,
		}}, nil
	})
	return runRestore(&f.Flags, request{method: http.MethodPost, path: Path("things", "restore"), body: body}, f.Force)
}
