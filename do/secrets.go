package do

import (
	"fmt"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// secretWords are the keywords that keep something from clients who see its zone. Both restrict broadcast, and a tag
// implies that word: programs that skip them need nothing else to read what they are sent.
const secretWords = fields.Hidden | fields.Watched

// secretRules are the contradictions of hidden, watched, seehidden and seewatched.
var secretRules = []keywordRule{
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		return f.Keywords.Has(fields.Hidden) && (!f.Keywords.Any(inMemory) || f.Type.Kind() != fields.KindBool)
	}, "hidden needs a bool with required or ram, which hides the whole object: to hide one field, use watched"},
	{inState, both(fields.Hidden, fields.Latest), "hidden cannot be latest: each of its values counts"},
	{
		inState, both(fields.Hidden, fields.Party|fields.Watched),
		"everybody who still sees a hidden object gets this field: not with party or watched",
	},
	{inCall, has(fields.Watched), "a call goes to one process, which answers: it cannot be watched"},
	{
		inState | inEvent, both(fields.Watched, fields.Party|fields.ClRecv),
		"watched shows it only through a watch field with seewatched: not with party or clrecv",
	},
	{inState, without(fields.Watched, inMemory), "watched needs required or ram: a new watcher is shown the value"},
	{
		inState, both(fields.Watched, fields.ClSend),
		"watched hides the value from clients which clsend lets set it: use a call",
	},
	{inState, func(f *decl.Field) bool {
		return f.Keywords.Has(fields.Watched|fields.OwnSend) && !f.Keywords.Has(fields.OwnRecv)
	}, "watched hides the value from the owner which ownsend lets set it: add ownrecv"},
	{
		inState, both(fields.Watched, fields.Marks|fields.Predicted),
		"otpd itself acts on this field, which would give its value away: it cannot be watched",
	},
	{inState | inEvent, without(secretWords, fields.Broadcast), "hidden and watched need broadcast"},
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		return f.Words.Any(fields.SeeHidden|fields.SeeWatched) && !f.Keywords.Has(fields.Watch)
	}, "seehidden and seewatched need watch: they say what a watch field reveals"},
}

// checkHidingParts refuses a molecular field with a part that decides who sees the object. Servers look for these
// fields in each set, and do not take molecular ones apart for that.
func (c *Class) checkHidingParts() error {
	for _, f := range c.fields {
		for _, part := range f.Parts {
			if c.marks.Has(fields.Hidden) && part.Keywords.Any(fields.Hidden|fields.PartyID) {
				err := fmt.Errorf("%w: %s decides who sees the object, and cannot be a part", ErrSchema, part.Name)
				return &fieldError{c.ownAt(f.Name), f.Name, err}
			}
		}
	}
	return nil
}
