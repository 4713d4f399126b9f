package fields

// Relation is a set of the ways in which a process or a client relates to an object. Together with a field's keywords
// it decides who hears of the field, who is shown its value, and who may set it: the functions below are the only place
// that says so.
type Relation uint8

// The relations. A client that only knows that the object exists has none of them.
const (
	Views   Relation = 1 << iota // sees the object in a zone
	Owns                         // owns the object
	Runs                         // is the object's AI
	Enters                       // has an interest in zones below the object, and need not see the object itself
	Outside                      // is not in the object's party; only client agents make this distinction
)

// Hearers are the keywords that say who hears of a field, or is shown its value.
const Hearers = Broadcast | ClRecv | OwnRecv | AIRecv | Party

// Any reports whether at least one of o is in r.
func (r Relation) Any(o Relation) bool { return r&o != 0 }

// Audience returns the relations that are told when a field with these keywords is set. An AI is told of all that is
// kept in memory and not latest, and of predicted fields, airecv or not: it sets those fields, too, and must know what there is.
func (k Keyword) Audience() Relation {
	r := k.Handlers()
	if k.Any(Required|RAM) && !k.Has(Latest) || k.Has(Predicted) {
		r |= Runs
	}
	if k.Has(PartyID) {
		r |= Owns // who owns the object is in its party, even without seeing it
	}
	return r
}

// ToldTo reports whether r is told when a field with these keywords is set.
func (k Keyword) ToldTo(r Relation) bool { return k.Audience().Any(k.inParty(r)) }

// inParty returns r without Views if the field is for the object's party and r is outside of it.
func (k Keyword) inParty(r Relation) Relation {
	if k.Has(Party) && r.Any(Outside) {
		r &^= Views
	}
	return r
}

// Handlers returns the relations whose On methods run when somebody else sets or sends a field with these keywords.
func (k Keyword) Handlers() Relation {
	var r Relation
	if k.Any(Broadcast | Party) {
		r |= Views
	}
	if k.Has(OwnRecv) {
		r |= Owns
	}
	if k.Has(AIRecv) {
		r |= Runs
	}
	if k.Any(Grid | Edges | Open) {
		r |= Enters
	}
	return r
}

// ShownTo reports whether an entry for r has the value of a stored field with these keywords.
func (k Keyword) ShownTo(r Relation) bool {
	r = k.inParty(r)
	return r.Any(Runs) ||
		r.Any(Views|Owns) && k.Any(Broadcast|ClRecv|Party) ||
		r.Any(Owns) && k.Has(OwnRecv)
}

// SettableBy reports whether a client that knows the object, and relates to it by r, may set or send a field with these
// keywords. AIs may set every field.
func (k Keyword) SettableBy(r Relation) bool {
	return k.Has(ClSend) || r.Any(Owns) && k.Has(OwnSend)
}
