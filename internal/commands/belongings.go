package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/accountrow"
)

// patient gives a request the time that a large account takes.
func patient(r request) request {
	body := r.body
	r.body = laterBody(func(ctx context.Context, d *Client) (any, error) {
		d.extraTime = api.BelongingsTime
		if later, ok := body.(laterBody); ok {
			return later(ctx, d)
		}
		return body, nil
	})
	return r
}

// followed is the flag that stands in for the game's Belongings in a backup.
type followed struct {
	Links []string `name:"include" placeholder:"CLASS.FIELD" help:"From a backup: also the rows that point to the player by this field."`
}

type accountExportCmd struct {
	oneAccount
	From string `placeholder:"BACKUP" help:"Read an SQLite file, a data directory or a postgres:// URL instead of asking a daemon."`
	followed
}

func (c *accountExportCmd) Run() error {
	if c.From == "" {
		if len(c.Links) > 0 {
			return usageError("--include needs --from: a running game says itself what belongs to a player")
		}
		r := c.request(http.MethodGet, nil, "export")
		r.path += "?stored=true"
		return c.With(func(ctx context.Context, d *Client) error { return d.printExport(ctx, r, !c.JSON) })
	}

	export, err := c.fromBackup()
	if err != nil {
		return err
	}
	if c.JSON {
		return c.Print(export, nil)
	}

	text, err := json.MarshalIndent(export, "", "  ")
	if err == nil {
		_, err = fmt.Println(printable.JSON(string(text)))
	}
	return err
}

func (c *accountExportCmd) fromBackup() (any, error) {
	address, err := backupAddress(c.From)
	if err != nil {
		return nil, err
	}
	if address == "" {
		return nil, fmt.Errorf("%s is no SQLite database", c.From)
	}
	return exportFromBackup(daemon.UntilSignal(), address, c.Account, byAnyName, c.Links, false)
}

type accountDeleteCmd struct {
	oneAccount
	Yes bool `help:"Really delete. Without it, the command lists what would be deleted and what would stay, and fails."`
}

func (c *accountDeleteCmd) Run() error {
	r := c.request(http.MethodDelete, nil)
	r.path += "?progress=true&dry_run=" + strconv.FormatBool(!c.Yes)
	deletion, err := requestDeletion(&c.Flags, patient(r))
	if err != nil {
		return err
	}

	if err := c.Print(deletion, func(p *Printer) { printDeletion(p, deletion) }); err != nil || c.Yes {
		return err
	}
	return errors.New("nothing was deleted: add --yes, and only a backup or an export can bring it back")
}

func printDeletion(p *Printer, d api.AccountDeletion) {
	verb := map[bool]string{true: "deleted", false: "would delete"}[d.Deleted]
	p.Linef("%s the account %s and %s", verb, d.Account.Name, counted(len(d.Objects), "object"))
	for _, o := range d.Objects {
		p.Linef("  %s", seenText(o))
	}
	if d.Scores > 0 {
		p.Linef("it has %s on leaderboards, which a restore of the player does not bring back",
			counted(d.Scores, "score"))
	}
	if ban := d.Account.Ban; ban != nil && ban.Reason != accountrow.BeingDeleted {
		p.Linef("the account is banned, and its ban ends with it, except for the external logins that it has " +
			"or had: see otpd account list --banned")
	}

	spared := p.Section("MOVED OUT AND KEPT", "BELONGS TO", "GOES TO")
	for _, o := range d.Spared {
		spared(o.Object, o.Account, cmp.Or(o.To, "no location"))
	}

	message := p.Section("MESSAGE THAT IS REMOVED", "TO", "ARGUMENT", "SENT BY", "DUE")
	for _, m := range d.Messages {
		message(m.Kind, m.Target, argumentOf(&m), m.Handler, m.Due)
	}

	reference := p.Section("STILL POINTS TO THE PLAYER", "IN", "BY")
	for _, ref := range d.References {
		field := cmp.Or(ref.Field, "(location)")
		for _, o := range ref.Objects {
			reference(o, field, ref.By)
		}
		if more := ref.Rows - len(ref.Objects); more > 0 {
			reference(fmt.Sprintf("%d more of %s", more, ref.Class), field, ref.By)
		}
	}
	for _, why := range d.Unsearched {
		p.Linef("more rows may point to the player in %s", why)
	}
	printKeptTexts(p, d.KeptTexts)
}

type accountRestoreCmd struct {
	oneAccount
	From string `required:"" placeholder:"BACKUP" help:"An export, an SQLite file, a data directory or a postgres:// URL. It is only read."`
	followed
	Reclaim     bool     `help:"Take back the objects that others have now."`
	RemoveNewer bool     `help:"Delete the objects that the player has got since."`
	KeepLogins  bool     `help:"Leave the password, the tokens and the linked logins as they are."`
	Rename      string   `placeholder:"NAME" help:"Another name for the account, if its own is taken."`
	Set         []string `placeholder:"ID.FIELD=VALUE" sep:"none" help:"Another value than the source has, such as a name that is taken."`
	Skip        []string `placeholder:"ID|CLASS" help:"Leave these objects as they are."`
	Force       bool     `help:"Go on in spite of the preview's warnings."`
	Yes         bool     `help:"Really restore. Without it, the command shows what would change, and fails."`
}

func (c *accountRestoreCmd) Run() error {
	body := laterBody(func(ctx context.Context, d *Client) (any, error) {
		source, err := c.source(ctx, d)
		source.SetAside = nil
		source.Ledger = nil
		return api.RestoreRequest{From: source, DryRun: !c.Yes, RestoreOptions: api.RestoreOptions{
			Reclaim: c.Reclaim, RemoveNewer: c.RemoveNewer, KeepLogins: c.KeepLogins, Force: c.Force,
			Rename: c.Rename, Skip: c.Skip, Set: c.Set,
		}}, err
	})

	return runRestore(&c.Flags, c.request(http.MethodPost, body, "restore"), c.Force)
}

// runRestore prints the answer to a restore, and fails after a preview.
func runRestore(f *Flags, asked request, force bool) error {
	r, err := ask[api.Restoration](f, patient(asked))
	if err != nil {
		return err
	}

	switch err := f.Print(r, func(p *Printer) { printRestoration(p, &r) }); {
	case err != nil || r.Restored:
		return err
	case len(r.Obstacles) > 0:
		return errors.New("nothing was restored: deal with the obstacles, and add --yes")
	case len(r.Warnings) > 0 && !force:
		return errors.New("nothing was restored: read the warnings, and add --force --yes")
	}
	return errors.New("nothing was restored: add --yes")
}

// source reads what is to be restored. If the backup does not know the name, the world is asked whose that is now.
func (c *accountRestoreCmd) source(ctx context.Context, d *Client) (export api.AccountExport, err error) {
	address, err := backupAddress(c.From)
	switch {
	case err != nil:
		return export, err
	case address == "" && len(c.Links) > 0:
		return export, usageError("--include needs a backup: an export has only what was exported")
	case address == "":
		return readExport(c.From)
	}

	export, err = exportFromBackup(ctx, address, c.Account, (*belongings.World).FindSoleAccount, c.Links, true)
	if !errors.Is(err, errNotInBackup) {
		return export, err
	}

	var present api.Account
	unknown := d.Get(ctx, Path("accounts", c.Account), nil, &present)
	if unknown == nil {
		return exportFromBackup(ctx, address, present.ID, unlessNamesake(c.Account), c.Links, true)
	}

	// The characters of the backup come last, because a newer account may have the name of one.
	if refusal, ok := errors.AsType[*Refusal](unknown); ok && refusal.Status == http.StatusNotFound {
		export, err = exportFromBackup(ctx, address, c.Account, byAnyName, c.Links, true)
	}
	if err != nil {
		return export, fmt.Errorf("%w. In the world: %w", err, unknown)
	}
	return export, nil
}

// fateHints say how to get another fate than the default.
var fateHints = []struct {
	fate api.Fate
	text string
}{
	{api.FateElsewhere, "what is elsewhere stays there: --reclaim takes it back"},
	{api.FateNewer, "what is newer than the source stays: --remove-newer deletes it"},
}

func printRestoration(p *Printer, r *api.Restoration) {
	verb := map[bool]string{true: "restored", false: "would restore"}[r.Restored]
	which := map[bool]string{true: "deleted account", false: "account"}[r.Deleted]
	if r.ID == "" {
		p.Linef("%s things: %s", verb, countFates(r))
	} else {
		p.Linef("%s the %s %s (%s), with %s unchanged", verb, which, r.Name, r.ID, counted(r.Same, "object"))
	}

	fates := map[api.Fate]bool{}
	for _, o := range r.Objects {
		fates[o.Fate] = true
		line := text(o.Object)
		if o.Fate == api.FateSkipped { // other reasons may have the name of a login
			o.Why = hint(o.Why)
		}
		if o.Why != "" {
			line += ": " + o.Why
		}
		p.Linef("  %-9s  %s", o.Fate, line)

		for _, change := range o.Changes {
			printRestoredValue(p, o.Fate, change)
		}
	}

	message := p.Section("MESSAGE", "ID", "TO", "ARGUMENT", "SENT BY", "DUE", "FATE")
	for _, restored := range r.Messages {
		m := &restored.Message
		message(m.Kind, m.ID, m.Target, argumentOf(m), m.Handler, m.Due, restored.Fate)
	}

	sum := p.Section("SUM", "ADDS")
	for _, s := range r.Sums {
		adds := strconv.FormatFloat(s.Adds, 'f', -1, 64)
		if s.Adds > 0 {
			adds = "+" + adds
		}
		sum(s.Name, cmp.Or(s.Error, adds))
	}

	p.Linef("")
	if r.Logins != "" {
		p.Linef("logins: %s", hint(r.Logins))
	}
	for _, h := range fateHints {
		if fates[h.fate] {
			p.Linef("note: %s", h.text)
		}
	}
	for i, texts := range [][]string{r.Notes, r.Warnings, r.Obstacles} {
		for _, text := range texts {
			p.Linef("%s: %s", []string{"note", "warning", "obstacle"}[i], hint(text))
		}
	}
}

// countFates says how many objects have each fate.
func countFates(r *api.Restoration) (text string) {
	counts := map[api.Fate]int{}
	for _, o := range r.Objects {
		counts[o.Fate]++
	}
	for _, fate := range slices.Sorted(maps.Keys(counts)) {
		text += fmt.Sprintf("%d %s, ", counts[fate], fate)
	}
	return fmt.Sprintf("%s%d unchanged", text, r.Same)
}

// printRestoredValue prints a line for each entry. It shortens nothing, since the operator decides by what it shows.
func printRestoredValue(p *Printer, fate api.Fate, change api.RestoredValue) {
	entries := change.Entries
	if len(entries) == 0 {
		entries = []api.RestoredEntry{{Path: change.Field, Old: change.Old, New: change.New}}
	}

	for _, e := range entries {
		value := cmp.Or(string(e.New), "null")
		if fate != api.FateCreated {
			value = cmp.Or(string(e.Old), "null") + " -> " + value
		}
		p.Linef("%15s%s: %s", "", e.Path, value)
	}
}
