package wire

import (
	"github.com/otpd/otpd/do"
)

// Short questions about objects and their children, and requests that empty zones.

// GetClass asks for the class of an object, which may be only in the database. Answered by GetClassResp.
//
//	anybody → the object's channel
type GetClass struct {
	Context uint32
	DO      do.ID
}

func (*GetClass) Type() Type       { return 5014 }
func (m *GetClass) String() string { return text(m) }
func (m *GetClass) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileBusy} }
func (m *GetClass) code(c *coder)  { c.about(&m.Context, &m.DO) }

// GetClassResp answers GetClass with the class's number in the cluster's schema.
//
//	state server → asker
type GetClassResp struct {
	Context uint32
	DO      do.ID
	Class   uint32
}

func (*GetClassResp) Type() Type       { return 5015 }
func (m *GetClassResp) String() string { return text(m) }
func (m *GetClassResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetClassResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	c.class(&m.Class)
}

// GetZonesCount asks a parent for the number of its children in zones. A zone that is listed twice counts once. Answered by
// GetZonesCountResp.
//
//	anybody → the parent
type GetZonesCount struct {
	Context uint32
	Parent  do.ID
	Zones   []do.Zone
}

func (*GetZonesCount) Type() Type       { return 2112 }
func (m *GetZonesCount) String() string { return text(m) }
func (m *GetZonesCount) Facts() Facts   { return Facts{Request, m.Context, m.Parent, WhileLoading} }

func (m *GetZonesCount) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
}

// GetZonesCountResp answers GetZonesCount with the sum over all zones.
//
//	state server → asker
type GetZonesCountResp struct {
	Context uint32
	Parent  do.ID
	Count   uint32
}

func (*GetZonesCountResp) Type() Type       { return 2113 }
func (m *GetZonesCountResp) String() string { return text(m) }
func (m *GetZonesCountResp) Facts() Facts   { return Facts{Answer, m.Context, m.Parent, Never} }

func (m *GetZonesCountResp) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	num(c, "count", &m.Count)
}

// GetChildCount asks an object how many children it has in all zones. Answered by GetChildCountResp.
//
//	anybody → the object
type GetChildCount struct {
	Context uint32
	DO      do.ID
}

func (*GetChildCount) Type() Type       { return 2114 }
func (m *GetChildCount) String() string { return text(m) }
func (m *GetChildCount) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileLoading} }
func (m *GetChildCount) code(c *coder)  { c.about(&m.Context, &m.DO) }

// GetChildCountResp answers GetChildCount.
//
//	state server → asker
type GetChildCountResp struct {
	Context uint32
	DO      do.ID
	Count   uint32
}

func (*GetChildCountResp) Type() Type       { return 2115 }
func (m *GetChildCountResp) String() string { return text(m) }
func (m *GetChildCountResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetChildCountResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	num(c, "count", &m.Count)
}

// GetActiveZones asks an object for its zones that have at least one child. Answered by GetActiveZonesResp.
//
//	anybody → the object
type GetActiveZones struct {
	Context uint32
	DO      do.ID
}

func (*GetActiveZones) Type() Type       { return 2125 }
func (m *GetActiveZones) String() string { return text(m) }
func (m *GetActiveZones) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileLoading} }
func (m *GetActiveZones) code(c *coder)  { c.about(&m.Context, &m.DO) }

// GetActiveZonesResp answers GetActiveZones, ascending.
//
//	state server → asker
type GetActiveZonesResp struct {
	Context uint32
	DO      do.ID
	Zones   []do.Zone
}

func (*GetActiveZonesResp) Type() Type       { return 2126 }
func (m *GetActiveZonesResp) String() string { return text(m) }
func (m *GetActiveZonesResp) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *GetActiveZonesResp) code(c *coder) {
	c.about(&m.Context, &m.DO)
	list(c, "zones", &m.Zones, 1, plainZone)
}

// DeleteZones, sent to a parent, deletes its children in some zones with everything below them. The parent stays. On the children
// channel it reaches children in other States, like DeleteChildren. Answered by Done.
//
//	AI; state server → the parent; the children of a parent
type DeleteZones struct {
	Context uint32
	Parent  do.ID
	Zones   []do.Zone
}

func (*DeleteZones) Type() Type       { return 2122 }
func (m *DeleteZones) String() string { return text(m) }
func (m *DeleteZones) Facts() Facts   { return Facts{Request, m.Context, m.Parent, WhileLoading} }

func (m *DeleteZones) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
}
