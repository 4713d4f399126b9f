package do

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// maxName is the longest name of a class or field in bytes. Databases truncate longer ones.
const maxName = 63

// reserved are the words of the schema language, which cannot be names.
const reserved = " dclass struct keyword typedef import from switch case default break required ram db broadcast" +
	" clsend clrecv ownsend ownrecv airecv ai latest review index unique gone uberdog" +
	" bool int8 int16 int32 int64 uint8 uint16 uint32 uint64 float32 float64 string blob bytes char time duration id map "

// checkName refuses names that the text of a schema or a database could not contain.
func checkName(s string) error {
	switch {
	case s == "":
		return fmt.Errorf("%w: a name is missing", ErrSchema)
	case len(s) > maxName:
		return fmt.Errorf("%w: the name is longer than %d bytes", ErrSchema, maxName)
	case strings.Contains(reserved, " "+s+" "):
		return fmt.Errorf("%w: the name is a reserved word", ErrSchema)
	case len(s) >= 5 && strings.EqualFold(s[:5], "otpd_"):
		return fmt.Errorf("%w: names that begin with otpd_ are the database's own", ErrSchema)
	}
	for i := range len(s) {
		if !lex.WordByte(s[i]) || i == 0 && s[i] >= '0' && s[i] <= '9' {
			return fmt.Errorf("%w: a name has only the letters a-z and A-Z, digits and _, and does not begin with a digit", ErrSchema)
		}
	}
	return nil
}

// checkField refuses a declaration that contradicts itself, regardless of other fields.
func checkField(f *decl.Field) error {
	if err := checkName(f.Name); err != nil {
		return err
	}
	switch {
	case f.Kind == FieldMolecular && f.Type != nil, f.Kind != FieldMolecular && f.Type == nil,
		(f.Kind == FieldCall) != (f.Reply != nil), f.Kind > FieldMolecular:
		return fmt.Errorf("%w: a %s with these types", ErrSchema, f.Kind)
	case f.Kind == FieldMolecular:
		return checkMolecular(f)
	}
	for _, r := range slices.Concat(secretRules, keywordRules) {
		if r.kinds&(1<<f.Kind) != 0 && r.broken(f) {
			return fmt.Errorf("%w: %s", ErrSchema, r.why)
		}
	}
	if err := checkMark(f); err != nil {
		return err
	}
	if f.Default != nil {
		if err := f.Type.Check(f.Default); err != nil {
			return fmt.Errorf("%w: the default does not fit %s: %w", ErrSchema, f.Type, err)
		}
	} else if f.Kind == FieldState {
		if err := f.Type.Check(f.Type.Zero()); err != nil {
			return fmt.Errorf("%w: without a default its first value would be the zero of %s, which does not fit: %w", ErrSchema, f.Type, err)
		}
	}
	return nil
}

func checkMolecular(f *decl.Field) error {
	switch {
	case len(f.Parts) == 0:
		return fmt.Errorf("%w: a molecular names its parts (of=X|Y)", ErrSchema)
	case f.AllWords() != 0 || indexText(f.Indexes) != "" || f.Secret || f.Retired:
		return fmt.Errorf("%w: a molecular takes the keywords of its parts and has none of its own", ErrSchema)
	case f.Default != nil || f.Rate != 0 || f.Timeout != 0 || f.Save != 0:
		return fmt.Errorf("%w: a molecular has no default, no rate and no timeout: its parts may", ErrSchema)
	}
	return nil
}

// keywordRule describes one contradiction.
type keywordRule struct {
	kinds  uint8 // bit set of 1 << FieldKind
	broken func(f *decl.Field) bool
	why    string
}

const (
	inState = 1 << FieldState
	inEvent = 1 << FieldEvent
	inCall  = 1 << FieldCall
	clients = fields.ClSend | fields.OwnSend
	kept    = fields.Required | fields.RAM | fields.DB
)

// both is violated if a and any of b are set.
func both(a, b fields.Keyword) func(*decl.Field) bool {
	return func(f *decl.Field) bool { return f.Keywords.Has(a) && f.Keywords.Any(b) }
}

// without is violated if any of a is set and none of b.
func without(a, b fields.Keyword) func(*decl.Field) bool {
	return func(f *decl.Field) bool { return f.Keywords.Any(a) && !f.Keywords.Any(b) }
}

// has is violated if any of k is set.
func has(k fields.Keyword) func(*decl.Field) bool {
	return func(f *decl.Field) bool { return f.Keywords.Any(k) }
}

// keywordRules are the contradictions among the keywords of a field. The first violated one is reported. A db field need be
// neither required nor ram: then its updates are sent and written to the database, but not kept in memory (rule 21).
var keywordRules = []keywordRule{
	{inState | inEvent | inCall, has(fields.OnMap), "onmap is about the class: put it into the tag of do.Object"},
	{inEvent | inCall, has(fields.Input | fields.Predicted), "input and predicted are about state fields"},
	{inState, func(f *decl.Field) bool {
		return f.Keywords.Has(fields.Input) && (f.AllWords() != fields.Words(inputWords) || f.Default != nil)
	}, "an input field is ram, ownsend, airecv and latest, and has no other keyword and no default"},
	{
		inState, func(f *decl.Field) bool { return f.Keywords.Has(fields.Input) && !isInputs(f.Type) },
		"an input field is a do.Input of a struct",
	},
	{inState, func(f *decl.Field) bool {
		return f.Keywords.Has(fields.Input) && !(f.Rate >= 1 && f.Rate <= maxInputRate)
	}, "an input field needs its steps per second, from 1 to 128, as in rate=30"},
	{inState, both(fields.Predicted, clients), "only AIs set a predicted field: clients send inputs"},
	{inState, func(f *decl.Field) bool {
		return f.Keywords.Has(fields.Predicted) && !f.Keywords.Has(predictedWords)
	}, "predicted needs ownrecv and latest"},
	{inState, func(f *decl.Field) bool {
		return f.Keywords.Has(fields.Predicted) && !isPredictable(f.Type)
	}, "predicted needs a struct with the member Input uint32, for the number of the last input that was used"},
	{inState | inEvent | inCall, wrongSave, "save needs db, required or ram, and a time from 1s to 1h"},
	{
		inState, (*decl.Field).DelaysWhatRowsDecide,
		"save cannot be with unique or awake: the database needs those values at once",
	},
	{inState | inEvent, func(f *decl.Field) bool { return f.Timeout != 0 }, "only calls have a timeout"},
	{inCall, func(f *decl.Field) bool {
		return f.Timeout < 0 || f.Timeout > time.Hour || f.Timeout%time.Millisecond != 0
	}, "timeout is whole milliseconds, and at most 1h"},
	{
		inState, func(f *decl.Field) bool { return !f.Keywords.Any(kept) },
		"a state field is required, ram or db: without any it would be an event, which is declared as do.Event",
	},
	{inEvent, has(kept), "an event is never stored: it cannot be required, ram or db"},
	{inCall, has(kept), "a call is never stored: it cannot be required, ram or db"},
	{inEvent, has(fields.ClRecv), "clrecv is about the value at entry, which an event does not have"},
	{inCall, has(fields.Broadcast | fields.ClRecv), "a call goes to one process, which answers: it cannot be broadcast or clrecv"},
	{inCall, both(fields.OwnRecv, clients|fields.AIRecv), "one side answers a call: with ownrecv it is the owner, whom AIs call, else the AI, whom clients call with clsend or ownsend"},
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		stored := f.Keywords.Has(fields.DB) && f.Keywords.Any(inMemory)
		return f.Keywords.Has(fields.Awake) && (!stored || f.Type.Kind() != fields.KindBool)
	}, "awake needs a bool with db, and with required or ram"},
	{inState | inEvent | inCall, ledgerWithoutDB, "ledger needs db: its entries are written with the row"},
	{inState, ledgerOfLatest, "ledger cannot be latest: such values may be skipped, and change too often"},
	{inState, without(fields.Awake, fields.Index), "awake needs index: state servers look for its rows"},
	{inState, both(fields.Awake, fields.Latest|fields.Unique), "awake cannot be latest or unique"},
	{inEvent | inCall, has(fields.Index | fields.Unique), "index and unique are about database columns, which only db state fields have"},
	{inEvent | inCall, has(fields.Latest), "latest is last-wins, which holds for state fields only"},
	{inEvent | inCall, has(fields.Review), "review is about setting a value, which only state fields have"},
	{inEvent | inCall, func(f *decl.Field) bool { return f.Default != nil }, "only state fields have a default"},
	{inState | inEvent | inCall, both(fields.AI, clients), "ai means that only the AI may set it, clsend and ownsend mean that clients may"},
	{inState, without(fields.Index|fields.Unique, fields.DB), "index and unique need db"},
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		return f.Keywords.Has(fields.NoCase) && (!f.Keywords.Has(fields.Unique) || f.Type.Kind() != fields.KindString)
	}, "nocase needs unique and a string"},
	{inState | inEvent | inCall, without(fields.NoLookalike, fields.NoCase), "nolookalike needs unique and nocase"},
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		return indexText(f.Indexes) != "" && !f.Keywords.Any(indexed)
	}, "thenby needs index or unique"},
	{inState, without(fields.ClRecv, fields.Required|fields.RAM), "clrecv needs required or ram: other fields are in no entry"},
	{inState, without(fields.Latest, fields.Required|fields.RAM), "latest needs required or ram: the newest value is the one in memory"},
	{inState, without(fields.Latest, fields.Broadcast|fields.OwnRecv|fields.AIRecv|fields.Party|clients), "latest is about how updates travel, and nobody sends or hears this field"},
	{inState, both(fields.Latest, fields.Unique|fields.Review), "latest updates may be lost or skipped: not with unique or review, where each is answered"},
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		return f.Has(fields.Chat) && !f.Keywords.Any(clients)
	}, "chat needs clsend or ownsend: mark the field that a player sends, not the one that others hear"},
	{inState, func(f *decl.Field) bool {
		return f.Has(fields.Chat) && f.Has(fields.Latest)
	}, "chat cannot be latest: a muted player's client would keep showing the refused value"},
	{inState, without(fields.Review, clients), "review needs clsend or ownsend: it is about what clients set"},
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		return f.Rate != 0 && !f.Keywords.Any(clients)
	}, "rate needs clsend or ownsend: it is about what clients send"},
	{inState | inEvent | inCall, func(f *decl.Field) bool {
		return !(f.Rate >= 0 && f.Rate <= 1e6)
	}, "rate is updates per second, above 0 and at most 1000000"},
	{inState, func(f *decl.Field) bool {
		return f.Keywords.Any(fields.Index|fields.Unique) && !indexable(f.Type.Kind())
	}, "index and unique need a type that a database orders: no bytes, arrays, slices, maps or structs"},
	{inState | inEvent, both(fields.Party, fields.Broadcast|fields.ClRecv), "party shows it to the object's party alone, broadcast and clrecv to everybody who sees the object: choose one"},
	{inCall, has(fields.Party), "a call goes to one process, which answers: it cannot be party"},
	{inState, both(fields.Party, fields.ClSend), "party hides the value from clients which clsend lets set it: use ownsend"},
	{inState, both(fields.Party, fields.Latest), "latest values are sent to everybody who sees the object: not with party"},
	{inState, without(fields.Party, fields.Required|fields.RAM), "party needs required or ram: who joins the party is shown the value"},
	{inState, both(fields.PartyID, clients), "AIs say who is in a party: partyid cannot be clsend or ownsend"},
	{inEvent | inCall, has(fields.Watch), "watch is about the value of a state field"},
	{
		inState, func(f *decl.Field) bool { return f.Keywords.Has(fields.Watch) && !namesObjects(f.Type) },
		"watch needs the type do.ID or []do.ID",
	},
	{inState, without(fields.Watch, fields.OwnRecv), "watch needs ownrecv: it is about the owner's client"},
	{inState, without(fields.Watch, inMemory), "watch needs required or ram: agents read it"},
	{inState, both(fields.Watch, fields.Latest), "watch cannot be latest: each of its values counts"},
	{inState, func(f *decl.Field) bool {
		return both(fields.Watch, clients)(f) && !f.Keywords.Has(fields.Review)
	}, "watch with clsend or ownsend would let a client watch any object: add review, or let the AI set it"},
}

// namesObjects reports whether t is an id or a slice of ids.
func namesObjects(t *fields.Type) bool {
	return t.Kind() == fields.KindID || t.Kind() == fields.KindSlice && t.Elem().Kind() == fields.KindID
}

// indexable reports whether a database can hold a value of kind k in an ordinary indexed column.
func indexable(k fields.Kind) bool {
	return !slices.Contains([]fields.Kind{fields.KindBytes, fields.KindArray, fields.KindSlice, fields.KindMap, fields.KindStruct}, k)
}

// ownAt returns where the class itself declares a field, or the zero Position if it inherits it.
func (c *Class) ownAt(name string) decl.Position {
	for i := range c.own {
		if c.own[i].Name == name {
			return c.own[i].At
		}
	}
	return decl.Position{}
}

// setMarks finds the keywords of fields.Marks. Each may be used once, and other keywords may need one of them.
func (c *Class) setMarks() error {
	for _, f := range c.fields {
		c.marks |= f.Keywords & (fields.Watch | fields.Awake | fields.Watched)
		k := f.Keywords & (fields.Marks | fields.Hidden)
		if f.Kind != FieldState || k == 0 {
			continue
		}
		if c.marks.Any(k) {
			return &fieldError{c.ownAt(f.Name), f.Name, fmt.Errorf("%w: %s has another %s field: one is allowed", ErrSchema, c.name, k)}
		}
		c.marks |= k
	}
	if err := c.checkDetail(); err != nil {
		return err
	}
	for _, f := range c.fields {
		if f.Keywords.Has(fields.Party) && !c.marks.Has(fields.PartyID) {
			return &fieldError{c.ownAt(f.Name), f.Name, fmt.Errorf("%w: party needs another field of %s with partyid, which says which party that is", ErrSchema, c.name)}
		}
	}
	return c.checkHidingParts()
}
