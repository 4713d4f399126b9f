package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/operator/api"
)

// objectCmd is `otpd object`.
type objectCmd struct {
	Get    objectGetCmd    `cmd:"" help:"Show a live or stored object."`
	Set    objectSetCmd    `cmd:"" help:"Set fields of a live or stored object."`
	Add    objectAddCmd    `cmd:"" help:"Add to fields of one object, or of all of a class, exactly once each."`
	Call   objectCallCmd   `cmd:"" help:"Call an object or UberDOG, or send it an event or a message."`
	Unload objectUnloadCmd `cmd:"" help:"Save a stored object, and remove it and everything below it from memory."`
	Delete objectDeleteCmd `cmd:"" help:"Delete a live or stored object, and what is in it, for good."`
	Find   objectFindCmd   `cmd:"" help:"Search objects in memory and in the database."`
	Tree   objectTreeCmd   `cmd:"" help:"Show the objects in memory below their parents."`

	Restore objectRestoreCmd `cmd:"" help:"Put things on a map, and what was in them, back as they are in a backup."`
}

type objectGetCmd struct {
	Flags
	ID    string `arg:"" name:"id" help:"The object's id; 7 for the well-known id #7."`
	Field string `arg:"" optional:"" help:"Print only the value of this field, as JSON."`
}

// Run prints the object.
func (c *objectGetCmd) Run() error {
	o, err := ask[api.Object](&c.Flags, get(Path("objects", c.ID), query{"player": "true"}))
	if err != nil {
		return err
	}
	if o.Warning != "" {
		Notef("%s", o.Warning)
	}
	if c.Field == "" {
		return c.Print(o, func(p *Printer) { printObject(p, &o) })
	}
	switch i := slices.IndexFunc(o.Fields, func(f api.Field) bool { return f.Name == c.Field }); {
	case i < 0:
		return fmt.Errorf("class %s has no state field %q", o.Class, c.Field)
	case o.Fields[i].Hidden != "":
		return fmt.Errorf("%s is %s", c.Field, o.Fields[i].Hidden)
	default:
		return (&Flags{JSON: true}).Print(o.Fields[i].Value.Value, nil)
	}
}

func printObject(p *Printer, o *api.Object) {
	p.Linef("%s", text(o.ObjectRef))
	if o.Live {
		p.Row("  state", "in memory, version "+o.Version)
	} else {
		p.Row("  state", fmt.Sprintf("only in the database, version %d", o.Row))
	}
	if o.Parent != nil {
		p.Row("  location", fmt.Sprintf("zone %d of %s", o.Zone, text(*o.Parent)))
	}
	if o.Live {
		p.Row("  children", o.Children)
		p.Row("  owner", o.Owner)
		p.Row("  AI", o.AI)
	}
	p.Row("  saved", o.Saved)
	p.Row("  shard", fmt.Sprintf("%d, on %s (partition %d)", o.Shard, o.Daemon, o.Partition))
	if o.Player != nil {
		p.Row("  player", o.Player.Name)
	}
	if o.Seen != "" {
		p.Row("  seen", o.Seen)
	}
	p.Linef("")
	p.Row("FIELD", "VALUE")
	for _, f := range o.Fields {
		p.Row(f.Name, f.Value)
	}
}

type objectSetCmd struct {
	Flags
	ID     string   `arg:"" name:"id" help:"The object's id; 7 for the well-known id #7."`
	Values []string `arg:"" name:"field=value" sep:"none" help:"Values are JSON, and strings need no quotes. null removes a value, or resets a required field."`
	Expect []string `placeholder:"FIELD=VALUE" sep:"none" help:"Set nothing unless the field still has this value."`
}

// Run sets the fields, and prints their old and new values.
func (c *objectSetCmd) Run() error {
	for _, pair := range slices.Concat(c.Values, c.Expect) {
		if !strings.Contains(pair, "=") {
			return usageError("%q is not FIELD=VALUE", pair)
		}
	}
	return show(&c.Flags, request{http.MethodPatch, Path("objects", c.ID), laterBody(c.body)}, func(p *Printer, changed api.Changed) {
		p.Row("FIELD", "OLD", "NEW")
		for _, name := range slices.Sorted(maps.Keys(changed.New)) {
			p.Row(name, changed.Old[name], changed.New[name])
		}
	})
}

func (c *objectSetCmd) body(ctx context.Context, d *Client) (any, error) {
	typed, err := typedFor(ctx, d, c.ID)
	if err != nil {
		return nil, err
	}
	parse := func(pairs []string) map[string]json.RawMessage {
		all := map[string]json.RawMessage{}
		for _, pair := range pairs {
			field, value, _ := strings.Cut(pair, "=")
			all[field] = typed(field, value)
		}
		return all
	}
	return api.SetRequest{Fields: parse(c.Values), Expect: parse(c.Expect)}, nil
}

// typedFor returns what makes JSON of a typed value for a field of an object or UberDOG. The class tells whether 1234 is a string.
func typedFor(ctx context.Context, d *Client, object string) (func(field, text string) json.RawMessage, error) {
	var schema api.Schema
	if err := d.Get(ctx, "/schema", nil, &schema); err != nil {
		return nil, err
	}
	var o api.Object
	for _, u := range schema.UberDOGs {
		if slices.Contains([]string{u.Class, u.ID.String(), strings.TrimPrefix(u.ID.String(), "#")}, object) {
			o.Class = u.Class
		}
	}
	if o.Class == "" {
		if err := d.Get(ctx, Path("objects", object), nil, &o); err != nil {
			return nil, err
		}
	}
	var all []api.ClassField
	if i := slices.IndexFunc(schema.Classes, func(c api.Class) bool { return c.Name == o.Class }); i >= 0 {
		all = schema.Classes[i].Fields
		for _, a := range schema.Classes[i].Actions {
			all = append(all, api.ClassField{Name: a.Name, Type: a.Type})
		}
	}
	return func(field, text string) json.RawMessage {
		return api.JSONOf(text, text != "null" && slices.ContainsFunc(all, func(f api.ClassField) bool { return f.Name == field && f.Type.Kind == "string" }))
	}, nil
}

type objectCallCmd struct {
	Flags
	ID    string `arg:"" name:"id" help:"The object's id, or the id or class of an UberDOG."`
	Field string `arg:"" help:"The call, the event, or a message that has operator=."`
	Args  string `arg:"" optional:"" help:"Its argument as JSON; a string needs no quotes."`
	Seen  string `placeholder:"CODE" help:"Do nothing if the object has changed since get or find --values printed this code."`
}

// Run makes the call, and prints its result.
func (c *objectCallCmd) Run() error {
	call := request{http.MethodPost, Path("objects", c.ID, "calls"), laterBody(c.body)}
	err := show(&c.Flags, call, func(p *Printer, called api.Called) {
		if called.Waiting {
			p.Linef("stored: the message waits for the game, and takes effect unless the object has changed by then")
			return
		}
		p.Linef("%s", cmp.Or(text(called.Result), "sent"))
	})

	if r, ok := errors.AsType[*Refusal](err); ok && r.Status == http.StatusConflict && c.Seen != "" && !c.JSON {
		_ = (&objectGetCmd{Flags: c.Flags, ID: c.ID}).Run() // the refusal matters more than its error
	}
	return err
}

func (c *objectCallCmd) body(ctx context.Context, d *Client) (any, error) {
	if c.Args == "" {
		return api.CallRequest{Field: c.Field, Seen: c.Seen}, nil
	}
	typed, err := typedFor(ctx, d, c.ID)
	if err != nil {
		return nil, err
	}
	return api.CallRequest{Field: c.Field, Args: typed(c.Field, c.Args), Seen: c.Seen}, nil
}

type objectUnloadCmd struct {
	Flags
	ID string `arg:"" name:"id" help:"The object's id; 7 for the well-known id #7."`
}

// Run unloads the object.
func (c *objectUnloadCmd) Run() error {
	return show(&c.Flags, request{http.MethodPost, Path("objects", c.ID, "unload"), nil}, func(p *Printer, o api.ObjectRef) { p.Linef("unloaded %s", text(o)) })
}

type objectFindCmd struct {
	Flags
	Text  string   `arg:"" optional:"" help:"An id, a class, or a part of an object's name."`
	Class string   `help:"Only objects of this class or its heirs."`
	Zone  string   `placeholder:"PARENT[/ZONE]" help:"Only objects in this zone, or below this parent. It wakes no zone."`
	Where []string `placeholder:"FIELD=VALUE" sep:"none" help:"Only objects whose field equals this value; needs a class. There are no other comparisons."`
	In    string   `enum:"memory,database," default:"" help:"Search only memory or only the database."`
	Limit int      `default:"100" help:"The most objects to print."`
	After string   `placeholder:"NEXT" help:"Continue an earlier search."`

	Values bool `help:"Also print the fields that have operator=, and the code for call --seen."`
}

// equality matches FIELD=VALUE, but not Gold>=5, Gold!=5 or Gold==5.
var equality = regexp.MustCompile(`^[\pL\d_]+=($|[^=])`)

// Run prints what it finds.
func (c *objectFindCmd) Run() error {
	where := strings.Join(c.Where, "")
	switch {
	case len(c.Where) > 1, where != "" && !equality.MatchString(where):
		return usageError("--where takes one FIELD=VALUE, and only tests for equality: for >, <, != or several conditions, use SQL")
	case c.Limit < 1:
		return usageError("--limit takes a number from 1")
	}
	field, value, _ := strings.Cut(where, "=")
	return c.With(func(ctx context.Context, d *Client) error {
		params := query{
			"q": c.Text, "class": c.Class, "zone": c.Zone, "field": field, "value": value, "in": c.In, "after": c.After,
		}
		if c.Values {
			params["values"] = "true"
		}
		found, err := list(ctx, d, "/objects", params, c.Limit)
		if err != nil {
			return err
		}
		Warn(found.Silent)
		if len(found.Skipped) > 0 && !c.JSON {
			defer Notef("the rows of %s were not searched, because their Name has no index: add --class", strings.Join(found.Skipped, ", "))
		}
		if found.Next != "" && !c.JSON {
			defer Notef("there may be more: continue with --after='%s'", found.Next)
		}
		if c.Values {
			return c.Print(found, func(p *Printer) { printValues(p, found.Objects) })
		}
		return c.Print(found, func(p *Printer) {
			p.Head(len(found.Objects), "no object was found", "ID", "CLASS", "NAME", "IN", "LOCATION")
			for _, o := range found.Objects {
				in, at := "database", ""
				if o.Live {
					in = "memory"
				}
				if !o.Parent.IsZero() {
					at = fmt.Sprintf("%s/%d", o.Parent, o.Zone)
				}
				p.Row(o.ID, o.Class, o.Name, in, at)
			}
		})
	})
}

// printValues prints objects with a column for each field that one of them has.
func printValues(p *Printer, objects []api.Listed) {
	var names []string
	for _, o := range objects {
		for _, f := range o.Fields {
			if !slices.Contains(names, f.Name) {
				names = append(names, f.Name)
			}
		}
	}

	head := []any{"ID", "CLASS", "SEEN"}
	for _, name := range names {
		head = append(head, strings.ToUpper(name))
	}
	p.Head(len(objects), "no object was found", head...)

	for _, o := range objects {
		values := map[string]string{}
		for _, f := range o.Fields {
			values[f.Name] = shorten(text(f.Value))
		}

		row := []any{o.ID, o.Class, o.Seen}
		for _, name := range names {
			row = append(row, values[name])
		}
		p.Row(row...)
	}
}

// list reads pages until it has limit objects, or all.
func list(ctx context.Context, d *Client, path string, params query, limit int) (api.Found, error) {
	const olderMaxFound = 1000
	size := api.MaxFound
	all := api.Found{Objects: []api.Listed{}}
	for {
		wanted := min(limit-len(all.Objects), size)
		params["limit"] = strconv.Itoa(wanted)
		var page api.Found
		err := d.Get(ctx, path, params, &page)
		if r, ok := err.(*Refusal); ok && r.Status == http.StatusBadRequest && wanted > olderMaxFound {
			size = olderMaxFound // during an upgrade, the daemon may still have the release before
			continue
		}
		if err != nil {
			return all, err
		}

		all.Skipped = append(all.Skipped, page.Skipped...)
		all.Objects, all.Next, params["after"] = append(all.Objects, page.Objects...), page.Next, page.Next
		for _, s := range page.Silent {
			if !slices.Contains(all.Silent, s) {
				all.Silent = append(all.Silent, s)
			}
		}
		if page.Next == "" || len(all.Objects) >= limit {
			return all, nil
		}
	}
}

type objectTreeCmd struct {
	Flags
	ID    string `arg:"" optional:"" name:"id" help:"Show what is below this object; by default everything."`
	Depth int    `default:"3" help:"The most levels to show."`
	Limit int    `default:"20" help:"The most children to show of each object."`
}

// branch is the children of an object, as far as they are shown.
type branch struct {
	Objects []node `json:"objects"`
	More    bool   `json:"more"`
}

type node struct {
	api.Listed
	Below *branch `json:"below,omitempty"`
}

// Run prints the tree.
func (c *objectTreeCmd) Run() error {
	if c.Depth < 1 || c.Limit < 1 {
		return usageError("--depth and --limit take a number from 1")
	}
	return c.With(func(ctx context.Context, d *Client) error {
		top, err := c.read(ctx, d, c.ID, 1)
		if err != nil {
			return err
		}
		return c.Print(top, func(p *Printer) {
			p.Row("OBJECT", "ID", "NAME", "ZONE", "CHILDREN")
			top.print(p, "")
		})
	})
}

func (c *objectTreeCmd) read(ctx context.Context, d *Client, parent string, depth int) (*branch, error) {
	found, err := list(ctx, d, "/tree", query{"parent": parent}, c.Limit)
	if r, ok := err.(*Refusal); ok && r.Status == http.StatusNotFound && depth > 1 {
		err = nil // it was deleted since its parent listed it
	}
	if err != nil {
		return nil, err
	}
	if depth == 1 {
		Warn(found.Silent)
	}
	slices.SortStableFunc(found.Objects, func(a, b api.Listed) int { return cmp.Compare(a.Zone, b.Zone) })
	b := &branch{Objects: []node{}, More: found.Next != ""}
	for _, o := range found.Objects {
		n := node{Listed: o}
		if o.Children > 0 && depth < c.Depth {
			if n.Below, err = c.read(ctx, d, o.ID.String(), depth+1); err != nil {
				return nil, err
			}
		}
		b.Objects = append(b.Objects, n)
	}
	return b, nil
}

func (b *branch) print(p *Printer, indent string) {
	for _, n := range b.Objects {
		zone := ""
		if !n.Parent.IsZero() {
			zone = fmt.Sprint(n.Zone)
		}
		p.Row(indent+n.Class, n.ID, n.Name, zone, n.Children)
		if n.Below != nil {
			n.Below.print(p, indent+"  ")
		}
	}
	if b.More {
		p.Row(indent+"(more)", "", "", "", "")
	}
}

// historyCmd is `otpd history`.
type historyCmd struct {
	Object string `arg:"" optional:"" help:"Only the changes of this object."`
	At     string `placeholder:"TIME" help:"Show the object as it was then, and who had last set each field. A time is 20:14, 2026-12-25, RFC 3339, or a duration before now such as 90s."`
	Class  string `help:"Only objects of this class, or of one that inherits from it."`
	Field  string `help:"Only this field."`
	Zone   string `placeholder:"PARENT[/ZONE]" help:"Only this zone, or the zones of this parent."`
	Player string `placeholder:"PLAYER" help:"Only what this player, session or AI has caused."`
	Cause  string `help:"Only what one request or handler changed. Traces and undo show causes."`
	Since  string `placeholder:"TIME" help:"Only changes from this time on."`
	Until  string `placeholder:"TIME" help:"Only changes up to this time."`
	Before string `aliases:"after" placeholder:"CHANGE" help:"Only changes before this one. --after is the same."`
	Limit  int    `default:"50" help:"The most changes to show, the newest ones; at most 1000."`
	Flags
}

// Run prints changes, oldest first, or an object.
func (c *historyCmd) Run() error {
	if c.At != "" && (c.Object == "" || c.Class+c.Field+c.Zone+c.Player+c.Cause+c.Since+c.Until+c.Before != "") {
		return errors.New("--at takes an object and no filter; for a zone as it was, use otpd map PARENT --at")
	}
	if c.At != "" {
		return c.past()
	}
	return show(&c.Flags, get("/history", query{
		"object": c.Object, "class": c.Class, "field": c.Field, "zone": c.Zone, "by": c.Player, "cause": c.Cause,
		"since": moment(c.Since, time.Now()), "until": moment(c.Until, time.Now()), "before": c.Before, "limit": strconv.Itoa(c.Limit),
	}), func(p *Printer, h api.History) {
		if len(h.Changes) == 0 {
			p.Linef("No such changes. The history begins at %s.", timeOfDay(h.Oldest))
			return
		}
		printChanges(p, h.Changes)
		if h.More {
			p.Linef("For older ones, add --before=%s", h.Changes[len(h.Changes)-1].ID)
		}
	})
}

func (c *historyCmd) past() error {
	return show(&c.Flags, get(Path("history", "objects", c.Object), query{"at": moment(c.At, time.Now())}), func(p *Printer, o api.PastObject) {
		p.Linef("%s at %s: location %s, owner %s", named(o.Class, o.ID, o.Name), timeOfDay(o.Time), cmp.Or(o.Location, "none"), cmp.Or(o.Owner, "none"))
		p.Row("FIELD", "VALUE", "SET AT", "BY")
		for _, f := range o.Fields {
			at, by := "", ""
			if f.Set != nil {
				at, by = timeOfDay(f.Set.Time), f.Set.By.Text
			}
			p.Row(f.Field, api.Value{Value: f.Value, Hidden: f.Hidden}, at, by)
		}
	})
}

func timeOfDay(t time.Time) string { return t.Local().Format("15:04:05.000") }

// printChanges prints a list that has the newest first, in the order of time.
func printChanges(p *Printer, changes []api.Change) {
	p.Row("TIME", "CHANGE", "OBJECT", "WHAT", "BY")
	for _, c := range slices.Backward(changes) {
		p.Row(timeOfDay(c.Time), c.ID, named(c.Class, c.Object, c.Name), describeChange(c), c.By.Text)
	}
}

func describeChange(c api.Change) string {
	if c.Key != nil {
		c.Field += "[" + shorten(strconv.Quote(*c.Key)) + "]"
	}

	switch {
	case c.Hidden != "":
		return fmt.Sprintf("%s: (%s)", c.Field, c.Hidden)
	case c.Old == nil && c.New == nil && c.Field == "":
		return c.Kind
	}
	return fmt.Sprintf("%s: %s -> %s", cmp.Or(c.Field, c.Kind), shorten(wholeValue(c.Old)), shorten(wholeValue(c.New)))
}

func wholeValue(value []byte) string { return cmp.Or(string(value), "none") }

// undoCmd is `otpd undo`.
type undoCmd struct {
	Change string `arg:"" help:"A change, as otpd history shows it."`
	Seen   string `placeholder:"CODE" help:"Put the value back, unless the field has changed since the preview that printed this code. Without it, only the preview is printed."`
	Flags
}

// Run prints the preview, or undoes the change.
func (c *undoCmd) Run() error {
	path := Path("history", "changes", c.Change)
	if c.Seen != "" {
		return show(&c.Flags, request{http.MethodPost, path + "/undo", api.Undo{Seen: c.Seen}}, func(p *Printer, done api.Undone) {
			p.Linef("%s of %s: %s -> %s", done.Field, done.Object, wholeValue(done.Old), wholeValue(done.New))
		})
	}
	u, err := ask[api.UndoPreview](&c.Flags, get(path, nil))
	if err != nil {
		return err
	}
	if err := c.Print(u, func(p *Printer) { printPreview(p, &u) }); err != nil || u.Refusal == "" {
		return err
	}
	return fmt.Errorf("it cannot be undone: %s", u.Refusal)
}

func printPreview(p *Printer, u *api.UndoPreview) {
	printChanges(p, []api.Change{u.Change})
	for _, more := range []struct {
		title   string
		changes []api.Change
	}{{"The same request or handler (cause " + u.Change.Cause + ") also made these changes, which stay:", u.Others}, {"The field has changed since, and the undo overwrites that:", u.Later}} {
		if len(more.changes) > 0 {
			p.Linef("")
			p.Linef("%s", more.title)
			printChanges(p, more.changes)
		}
	}
	if u.Refusal == "" {
		p.Linef("")
		p.Linef("%s is now %s. To set it to %s, run this again with --seen=%s", u.Change.Field, wholeValue(u.Current), wholeValue(u.Change.Old), u.Seen)
	}
}
