package wire

import "github.com/otpd/otpd/do"

// How the geometry of a grid is kept while its cells are stored.

// DBGrid records the geometry of a parent's grid, and is answered by Done. If cells are stored with another geometry,
// it fails with CodeDenied, and the text is that geometry.
//
//	state server → database
type DBGrid struct {
	Context  uint32
	Parent   do.ID
	Geometry string // as persist.Geometry writes it; empty: the parent was deleted, and its record goes
	Old      string // the geometry in memory, which counts if none is recorded
	InUse    bool   // cells have persistent objects in memory, so they count as stored
	Trial    bool   // the parent may never get the geometry, so an outdated record is only removed
}

// Type implements Body.
func (*DBGrid) Type() Type       { return 5630 }
func (m *DBGrid) String() string { return text(m) }

// Facts implements Body.
func (m *DBGrid) Facts() Facts { return Facts{Request, m.Context, m.Parent, Never} }

func (m *DBGrid) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	c.string("geometry", &m.Geometry)
	c.string("old", &m.Old)
	c.bool("inuse", &m.InUse)
	c.bool("trial", &m.Trial)
}
