package wire

import "github.com/otpd/otpd/do"

// Program says which release of a game a process runs. It is zero for a process that does not say.
type Program struct {
	Of     string // the role of the process, or else its name: only releases of the same program are compared
	Build  string // for people
	Schema string // the beginning of its fingerprint, in hex
	Rank   string // of two releases of a game, the newer one has the greater text
}

// NewestAmong reports whether the schema is that of the newest release of the program among some processes, or one that is as new.
func (m Program) NewestAmong(all []Program) bool {
	newest := m
	for _, p := range all {
		if p.Of == m.Of && p.Rank > newest.Rank {
			newest = p
		}
	}
	return m.Schema != "" && m.Schema == newest.Schema
}

func (m *Program) code(c *coder) {
	c.string("of", &m.Of)
	c.string("build", &m.Build)
	c.string("schema", &m.Schema)
	c.string("rank", &m.Rank)
}

// SchemaChannel returns the channel on which AI processes hear the SchemaRecord when it has changed. Older ones do not subscribe to it.
func SchemaChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5112)) }

// StandbyOffer stands before the text of a SchemaSet from a process that does not have its role yet. Such an offer adds to the cluster's
// schema, but does not change which fields are in use. It is a comment, so daemons that do not know it read the schema all the same.
const StandbyOffer = "// standby\n"
