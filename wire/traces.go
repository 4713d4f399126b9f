package wire

import "github.com/otpd/otpd/do"

// How the export and the deletion of a player reach what is not in rows.

// DBTraces asks for what the database has of a player outside of the rows: values that migrations have set aside, and
// entries of the ledger. DBTracesFound answers it.
//
//	AI → control database
type DBTraces struct {
	Context uint32
	Account do.ID   // the entries of all objects that have named it; or else
	Objects []do.ID // their values, and their entries that name no account
	Before  do.ID   // the next of the previous page
	Erase   bool    // the entries are removed instead. Set-aside values go with their rows
}

func (*DBTraces) Type() Type       { return 5760 }
func (m *DBTraces) String() string { return text(m) }
func (m *DBTraces) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBTraces) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("account", &m.Account)
	list(c, "objects", &m.Objects, 1, plainID)
	c.id("before", &m.Before)
	c.bool("erase", &m.Erase)
}

// DBTracesFound answers DBTraces. It is also the outcome of that work, and then has its number as Context.
//
//	database → asker
type DBTracesFound struct {
	Context uint32
	Page    []byte // a JSON object with the lists set_aside and ledger, as an export has them
	Next    do.ID  // zero on the last page
}

func (*DBTracesFound) Type() Type       { return 5761 }
func (m *DBTracesFound) String() string { return text(m) }
func (m *DBTracesFound) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBTracesFound) code(c *coder) {
	num(c, "context", &m.Context)
	c.bytes("page", &m.Page)
	c.id("next", &m.Next)
}
