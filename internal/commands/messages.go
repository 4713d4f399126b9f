package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
)

type messagesCmd struct {
	List  messagesListCmd  `cmd:"" help:"List the messages that have failed, or those with a state or a target."`
	Retry messagesRetryCmd `cmd:"" help:"Try messages that have failed again now."`
	Drop  messagesDropCmd  `cmd:"" help:"Remove messages without delivering them. What they carry is lost."`
}

// MessageFilter selects messages.
type MessageFilter struct {
	State  string `help:"Only this state: waiting, failed, gone or unknown. The default is all but waiting."`
	Target string `placeholder:"ID" help:"Only the messages to this object. Without --state, also the waiting ones."`
	Kind   string `placeholder:"CLASS.MESSAGE" help:"Only this kind."`
}

// each visits the pages of the messages after a cursor, until visit returns false or an error.
func (f *MessageFilter) each(
	ctx context.Context, daemon *Client, after string, visit func(api.Messages) (bool, error),
) error {
	for {
		var page api.Messages
		params := query{"state": f.State, "target": f.Target, "kind": f.Kind, "after": after}
		if err := daemon.Get(ctx, Path("messages"), params, &page); err != nil {
			return err
		}

		more, err := visit(page)
		if err != nil || !more || page.Next == "" {
			return err
		}
		after = page.Next
	}
}

// first returns the first messages after a cursor.
func (f *MessageFilter) first(ctx context.Context, daemon *Client, after string, limit int) (api.Messages, error) {
	all := api.Messages{Messages: []api.Message{}}
	err := f.each(ctx, daemon, after, func(page api.Messages) (bool, error) {
		all.Messages = append(all.Messages, page.Messages...)
		return len(all.Messages) <= limit, nil
	})

	if len(all.Messages) > limit {
		all.Messages = all.Messages[:limit]
		all.Next = all.Messages[limit-1].ID.String()
	}
	return all, err
}

type messagesListCmd struct {
	Flags
	MessageFilter
	After string `placeholder:"NEXT" help:"Continue an earlier list."`
	Limit int    `default:"50" help:"The most messages to show."`
}

// Run prints the messages.
func (c *messagesListCmd) Run() error {
	if c.Limit < 1 {
		return usageError("--limit must be at least 1")
	}

	var list api.Messages
	err := c.With(func(ctx context.Context, daemon *Client) (err error) {
		list, err = c.first(ctx, daemon, c.After, c.Limit)
		return err
	})
	if err != nil {
		return err
	}

	return c.Print(list, func(p *Printer) {
		printMessages(p, list.Messages)
		switch {
		case list.Next != "":
			p.Linef("For more, add --after=%s", list.Next)
		case len(list.Messages) > 0:
		case c.MessageFilter == MessageFilter{}:
			p.Linef("No message has failed. For those that wait, add --state=waiting or --target=ID.")
		case c.State == "" && c.Target == "":
			p.Linef("No message of that kind has failed. For those that wait, add --state=waiting.")
		default:
			p.Linef("No such messages.")
		}
	})
}

func printMessages(p *Printer, list []api.Message) {
	p.Head(len(list), "", "ID", "KIND", "TARGET", "ARGUMENT", "SENT BY", "STATE", "TRIES", "NEXT", "ERROR")
	for _, m := range list {
		var next any = m.Next
		if m.Next.IsZero() {
			next = "parked"
		}
		p.Row(m.ID, m.Kind, m.Target, argumentOf(&m), m.Handler, m.State, m.Tries, next, m.Error)
	}
}

func argumentOf(m *api.Message) string {
	return shorten(text(api.Value{Value: m.Args, Hidden: m.Hidden}))
}

// MessageChoice is what a retry and a drop have in common: they take ids, or all messages that a filter selects.
type MessageChoice struct {
	Flags
	IDs []string `arg:"" optional:"" name:"id" help:"The ids of the messages."`
	MessageFilter
}

// ids returns the ids of the command line.
func (c *MessageChoice) ids() (ids []do.ID, err error) {
	if len(c.IDs) > 0 && (c.Target != "" || c.Kind != "") {
		return nil, usageError("give either ids, or --target and --kind")
	}

	for _, typed := range c.IDs {
		id, err := do.ParseID(typed)
		if err != nil || id.IsZero() {
			return nil, usageError("%.60q is not the id of a message: otpd messages list shows them", typed)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// change retries or drops the messages, and prints what it has done, also if an error has stopped it.
func (c *MessageChoice) change(verb, done string, ids []do.ID) error {
	all := api.ChangedMessages{Messages: []api.Message{}, Skipped: []api.SkippedMessage{}}
	stopped := c.With(func(ctx context.Context, daemon *Client) error {
		Notef("world: %s", cmp.Or(c.URL, c.Data))
		post := func(ids []do.ID, state string) error {
			var page api.ChangedMessages
			asked := api.MessagesRequest{IDs: ids, State: state}
			err := daemon.Do(ctx, http.MethodPost, Path("messages", verb), asked, &page)
			all.Messages = append(all.Messages, page.Messages...)
			all.Skipped = append(all.Skipped, page.Skipped...)
			return err
		}

		if len(ids) == 0 {
			return c.each(ctx, daemon, "", func(page api.Messages) (bool, error) {
				return true, postByState(page.Messages, post)
			})
		}
		for some := range slices.Chunk(ids, api.MaxMessages) {
			if err := post(some, c.State); err != nil {
				return err
			}
		}
		return nil
	})
	if stopped != nil && len(all.Messages) == 0 {
		return stopped
	}

	err := c.Print(all, func(p *Printer) {
		printMessages(p, all.Messages)
		for _, s := range all.Skipped {
			p.Linef("skipped %s: %s", s.ID, s.Why)
		}
		p.Linef("%s %s", done, counted(len(all.Messages), "message"))
	})
	switch {
	case stopped != nil:
		return fmt.Errorf("stopped before the last message: %w", stopped)
	case err == nil && len(ids) > 0 && len(all.Skipped) > 0:
		return fmt.Errorf("%s not %s", counted(len(all.Skipped), "message"), done)
	}
	return err
}

// postByState changes listed messages only if they still have their state. So one that somebody has just retried is not
// dropped as failed.
func postByState(list []api.Message, post func(ids []do.ID, state string) error) error {
	byState := map[string][]do.ID{}
	for _, m := range list {
		byState[m.State] = append(byState[m.State], m.ID)
	}

	for _, state := range slices.Sorted(maps.Keys(byState)) {
		if err := post(byState[state], state); err != nil {
			return err
		}
	}
	return nil
}

type messagesRetryCmd struct{ MessageChoice }

// Run retries the messages. Without ids and filters, these are all that have failed.
func (c *messagesRetryCmd) Run() error {
	ids, err := c.ids()
	if err != nil {
		return err
	}
	return c.change("retry", "retried", ids)
}

type messagesDropCmd struct {
	MessageChoice
	Yes bool `help:"Really drop all that the other flags select. Without it, the command lists them, and fails."`
}

// previewedMessages is how many messages the preview of a drop lists.
const previewedMessages = 50

// Run drops the messages.
func (c *messagesDropCmd) Run() error {
	ids, err := c.ids()
	switch {
	case err != nil:
		return err
	case len(ids) == 0 && c.MessageFilter == MessageFilter{}:
		return usageError("name the messages by their ids, or by --state, --target or --kind")
	case len(ids) > 0 || c.Yes:
		return c.change("drop", "dropped", ids)
	}

	var list api.Messages
	err = c.With(func(ctx context.Context, daemon *Client) (err error) {
		list, err = c.first(ctx, daemon, "", previewedMessages)
		return err
	})
	if err != nil {
		return err
	}

	err = c.Print(list, func(p *Printer) {
		printMessages(p, list.Messages)
		if list.Next != "" {
			p.Linef("would drop these, and more: otpd messages list shows all")
		} else {
			p.Linef("would drop %s", counted(len(list.Messages), "message"))
		}
	})
	return cmp.Or(err, errors.New("nothing was dropped: add --yes, and what the messages carry is lost"))
}
