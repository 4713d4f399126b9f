package wire

// How a game reaches mutes, and the bans of logins that no account has.

// DBSanctions reads or changes mutes and the former logins of accounts. DBSanctionsAre answers it.
//
//	AI → control database
type DBSanctions struct {
	Context uint32
	Request []byte // the JSON of a Request of package internal/stored/sanctions
}

func (*DBSanctions) Type() Type       { return 5742 }
func (m *DBSanctions) String() string { return text(m) }
func (m *DBSanctions) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *DBSanctions) code(c *coder) {
	num(c, "context", &m.Context)
	c.bytes("request", &m.Request)
}

// DBSanctionsAre answers DBSanctions. It is also the outcome of that work, and then has its number as Context.
//
//	database → asker
type DBSanctionsAre struct {
	Context uint32
	Answer  []byte // the JSON of an Answer of package internal/stored/sanctions
}

func (*DBSanctionsAre) Type() Type       { return 5743 }
func (m *DBSanctionsAre) String() string { return text(m) }
func (m *DBSanctionsAre) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *DBSanctionsAre) code(c *coder) {
	num(c, "context", &m.Context)
	c.bytes("answer", &m.Answer)
}
