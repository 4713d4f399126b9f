package commands

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/otpd/otpd/internal/operator/api"
)

type objectDeleteCmd struct {
	Flags
	ID  string `arg:"" name:"id" help:"The object's id; 7 for the well-known id #7."`
	Yes bool   `help:"Really delete. Without it, the command lists what would be deleted, and fails."`
}

// Run deletes the object, or shows what that would do.
func (c *objectDeleteCmd) Run() error {
	path := Path("objects", c.ID) + query{"dry_run": strconv.FormatBool(!c.Yes)}.String()
	err := show(&c.Flags, request{http.MethodDelete, path, nil}, printObjectDeletion)
	if err == nil && !c.Yes {
		return errors.New("nothing was deleted: add --yes, and there is no way back")
	}
	return err
}

func printObjectDeletion(p *Printer, d api.ObjectDeletion) {
	deleted := 0
	p.Head(len(d.Below), "", "BELOW IT", "PARENT", "FATE")
	for _, o := range d.Below {
		if o.Kept {
			p.Row(o.ObjectRef, o.Parent, "kept in the database")
		} else {
			p.Row(o.ObjectRef, o.Parent, "deleted")
			deleted++
		}
	}
	if d.Owned && !d.Deleted {
		p.Linef("A player owns it. If it is the avatar, that session ends.")
	}

	summary := "would delete " + text(d.Object)
	if d.Deleted {
		summary = "deleted " + text(d.Object)
	}
	if deleted > 0 {
		summary += " and " + counted(deleted, "object") + " below it"
	}
	if d.More {
		summary += "; there may be more below it than this list has"
	}
	p.Linef("%s", summary)
}
