package commands

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/term"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/daemon/backup/bucket"
	"github.com/otpd/otpd/internal/daemon/restore"
	"github.com/otpd/otpd/internal/sys/disk"
)

// secretKeyVariable is no setting, so that the key has no place in a configuration file or on a command line.
const secretKeyVariable = "OTPD_BACKUP_SECRET_KEY"

// newKey is `otpd backup --new-key`.
func (c *backupCmd) newKey() error {
	public, secret, err := bucket.NewKeys()
	if err != nil {
		return err
	}

	return c.print(map[string]string{"public_key": public, "secret_key": secret}, func(p *Printer) {
		p.Linef("Save this secret key in your password manager, and NOT on the server:")
		p.Linef("")
		p.Linef("    %s", secret)
		p.Linef("")
		p.Linef("It is stored nowhere else. Without it, nobody can restore the backups in the bucket.")
		p.Linef("Then add its public key to the server's settings:")
		p.Linef("")
		p.Linef("    backup_public_key: %s", public)
	})
}

// listedBackup is a line of `otpd backup --list`.
type listedBackup struct {
	Backup  string    `json:"backup"` // as otpd restore takes it
	World   string    `json:"world"`  // the end of its id
	Time    time.Time `json:"time"`
	Regular bool      `json:"regular"`
	Size    int64     `json:"size"`
}

// list is `otpd backup --list`. It needs neither a world nor a key.
func (c *backupCmd) list(ctx context.Context, cfg daemon.Config) error {
	dir, url := cfg.BackupFolder(), cfg.BackupTo
	switch {
	case bucket.IsURL(c.To):
		dir, url = "", c.To
	case c.To != "":
		return usageError("--list takes s3://BUCKET/PREFIX, or nothing for the folder and the bucket of the settings")
	}

	all := []listedBackup{}
	if dir != "" {
		local, err := backup.ListAll(dir)
		if err != nil {
			return err
		}
		for _, e := range local {
			all = append(all, listedBackup{e.Path, backup.ShortWorld(e.World), e.Time, e.IsAutomatic(), e.Size})
		}
	}

	// The folder's backups are worth seeing, also if the bucket is away.
	stored, failed := listBucket(ctx, url)
	all = append(all, stored...)
	if failed != nil && (c.JSON || len(all) == 0) {
		return failed
	}

	err := c.print(all, func(p *Printer) {
		const none = "there are no backups; in a bucket, only the given prefix is searched"
		p.Head(len(all), none, "TIME", "WORLD", "SIZE", "BACKUP")
		for _, b := range all {
			p.Row(b.Time, b.World, disk.Size(b.Size), b.Backup)
		}
	})
	if err != nil {
		return err
	}
	return failed
}

func listBucket(ctx context.Context, url string) (all []listedBackup, err error) {
	if url == "" {
		return nil, nil
	}

	b, _, err := openBucket(url)
	if err != nil {
		return nil, err
	}
	objects, err := b.List(ctx)
	for _, o := range objects {
		all = append(all, listedBackup{b.URL(o), o.World, o.Time, o.Regular, o.Size})
	}
	return all, err
}

// openBucket opens the bucket of a URL, and returns the name of the backup at its end, if it has one.
func openBucket(url string) (b *bucket.Bucket, name string, err error) {
	location, name, err := bucket.SplitURL(url)
	if err != nil {
		return nil, "", usageError("%v", err)
	}

	b, err = bucket.Open(location)
	return b, name, err
}

// upload copies a new backup to the bucket of backup_to, and returns its URL.
func upload(ctx context.Context, cfg daemon.Config, made backup.Entry) (url string, err error) {
	b, key, err := cfg.Bucket()
	if err != nil {
		return "", err
	}

	o, err := b.Upload(ctx, made, key)
	if err != nil {
		return "", err
	}
	return b.URL(o), nil
}

// notUploaded explains that a backup is only on this machine.
func notUploaded(cfg daemon.Config, made backup.Entry, err error) error {
	advice := "move it into " + cfg.BackupFolder() + " as NAME.backup to have the daemon try again"
	found, _ := backup.ListAll(cfg.BackupFolder()) // after an error, the daemon would not find it either
	if slices.ContainsFunc(found, func(e backup.Entry) bool { return e.Time.Equal(made.Time) }) {
		advice = "the daemon tries again whenever it runs"
	}
	return fmt.Errorf("%s was written, but not uploaded: %w; %s", made.Path, err, advice)
}

// fetch downloads the backup that the argument names, and replaces the argument by that backup's URL.
func (c *restoreWorldCmd) fetch(ctx context.Context, job restore.Job) (*restore.Source, error) {
	b, name, err := openBucket(c.Backup)
	if err != nil {
		return nil, err
	}
	chosen, err := b.Choose(ctx, name)
	if err != nil {
		return nil, err
	}
	c.Backup = b.URL(chosen)

	key, err := askForSecretKey(ctx)
	if err != nil {
		return nil, err
	}
	if err := becomeOwner(job.Config.Data); err != nil {
		return nil, err
	}

	warn := func(text string) { Notef("warning: %s", text) }
	return job.Fetch(ctx, restore.Download{Bucket: b, Object: chosen, Key: key, Warn: warn})
}

func askForSecretKey(ctx context.Context) (bucket.SecretKey, error) {
	if text := os.Getenv(secretKeyVariable); text != "" {
		return bucket.ParseSecretKey(text)
	}
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return bucket.SecretKey{}, usageError("the backup is encrypted: set %s to the secret key, "+
			"or run this in a terminal, which asks for it", secretKeyVariable)
	}

	text, err := askPassword(ctx, "Secret key of the backups: ")
	if err != nil {
		return bucket.SecretKey{}, err
	}
	return bucket.ParseSecretKey(text)
}
