package api

import "time"

// Ledger answers POST /api/v1/ledger/search: the stored changes of fields with the keyword ledger, and the creation and
// deletion of their objects, newest first. It is no GET, because the first page of a search is audited. All parameters
// that the URL has must match:
//
//	player  the changes of this player's objects, and all that the player has caused
//	object  an id, also of a deleted object; not together with player
//	zone    PARENT/ZONE, or PARENT for all of its zones
//	class   a name; includes subclasses
//	field   a name, or one key of a map: Bag.crown or Bag[crown]
//	kind    set, create or delete
//	with    the id of an entry: all entries of its transaction
//	since   a time, or a duration before now, such as 7d
//	until   likewise
//	after   Next of the previous page
//	limit   default 100, at most 1000
//	wait    how long to search before answering with Reached; default and at most 10s
type Ledger struct {
	Entries []LedgerEntry `json:"entries"`
	Next    string        `json:"next,omitempty"`
	Oldest  time.Time     `json:"oldest,omitzero"` // of all entries; absent if there are none
	Keep    string        `json:"keep"`            // how long entries are kept, such as 30d
	Fields  []string      `json:"fields"`          // all that are marked, such as Hero.Gold

	// Reached says how far back the search has come, if its time was up before the page was full. Go on with Next.
	Reached time.Time `json:"reached,omitzero"`
}

// LedgerEntry is one change of a field, or of one entry of a map. A creation or deletion has one entry without a field,
// and one for each marked value that is not zero. Cause is the same for all entries of a transaction.
type LedgerEntry struct {
	Change
	Amount float64     `json:"amount,omitempty"` // New minus Old, if they are numbers
	Others []ObjectRef `json:"others,omitempty"` // the other objects of the transaction, at most 16
}
