package wire

import "github.com/otpd/otpd/do"

// How zones are reset, and kept from overfilling. docs/development/consistency.md has the steps.

// SurveyZones asks about some zones of a paged parent, and wakes none. ZonesSurveyed answers it.
//
//	AI → the parent
type SurveyZones struct {
	Context uint32
	Parent  do.ID
	Zones   []do.Zone
	Tickets bool // the sender wants to reset them
	Close   bool // those that nothing holds go to sleep now
}

func (*SurveyZones) Type() Type       { return 5610 }
func (m *SurveyZones) String() string { return text(m) }
func (m *SurveyZones) Facts() Facts   { return Facts{Request, m.Context, m.Parent, WhileLoading} }

func (m *SurveyZones) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	c.bool("tickets", &m.Tickets)
	c.bool("close", &m.Close)
}

// ZonesSurveyed answers SurveyZones.
//
//	state server → asker
type ZonesSurveyed struct {
	Context    uint32
	Parent     do.ID
	Zones      []SurveyedZone // in the order of the question
	Partitions uint32         // how many the cluster has, with partition 0
}

func (*ZonesSurveyed) Type() Type       { return 5611 }
func (m *ZonesSurveyed) String() string { return text(m) }
func (m *ZonesSurveyed) Facts() Facts   { return Facts{Answer, m.Context, m.Parent, Never} }

func (m *ZonesSurveyed) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 4, nest[*SurveyedZone])
	num(c, "partitions", &m.Partitions)
}

// SurveyedZone is what the State of a parent knows about a zone.
type SurveyedZone struct {
	Phase  ZonePhase
	Held   bool   // something keeps it awake
	Ticket uint32 // for an OpReset, and valid until the zone begins to wake. 0: it is not asleep
}

func (m *SurveyedZone) code(c *coder) {
	enum(c, "phase", &m.Phase, ZoneAsleep, ZoneSweeping)
	c.bool("held", &m.Held)
	num(c, "ticket", &m.Ticket)
}

// FlushPlaces has a State write the changes of its persistent objects now. PlacesFlushed answers it when the database
// has them.
//
//	AI → a partition
type FlushPlaces struct {
	Context   uint32
	Postponed bool // also the changes of fields with save=
	All       bool // also the changes of objects that are not persistent
}

func (*FlushPlaces) Type() Type       { return 5612 }
func (m *FlushPlaces) String() string { return text(m) }
func (m *FlushPlaces) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *FlushPlaces) code(c *coder) {
	num(c, "context", &m.Context)
	c.bool("postponed", &m.Postponed)
	c.bool("all", &m.All)
}

// PlacesFlushed answers FlushPlaces.
//
//	state server → asker
type PlacesFlushed struct {
	Context    uint32
	Partitions []do.Partition // of the sender
}

func (*PlacesFlushed) Type() Type       { return 5613 }
func (m *PlacesFlushed) String() string { return text(m) }
func (m *PlacesFlushed) Facts() Facts   { return Facts{Kind: Answer, Context: m.Context} }

func (m *PlacesFlushed) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "partitions", &m.Partitions, 1, plainPartition)
}

// ZoneCrowded says how many persistent objects a zone has in all States. It is repeated each second while the zone is
// at least half full.
//
//	the parent's state server → control stateserver
type ZoneCrowded struct {
	At     do.Location
	Things uint32
}

func (*ZoneCrowded) Type() Type       { return 5614 }
func (m *ZoneCrowded) String() string { return text(m) }
func (*ZoneCrowded) Facts() Facts     { return Facts{} }

func (m *ZoneCrowded) code(c *coder) {
	c.location("at", &m.At)
	num(c, "things", &m.Things)
}
