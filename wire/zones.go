package wire

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
)

// What is in a zone: openings (rules 80 to 84) and gaps.

// GetZonesObjects asks a parent for all objects in some zones: a snapshot. The parent's State answers with
// ZonesObjects, and the States of listed children elsewhere with ZoneEntries.
//
//	agent, AI → the parent
type GetZonesObjects struct {
	Context uint32
	Parent  do.ID
	Zones   []do.Zone // each once
}

func (*GetZonesObjects) Type() Type       { return TypeGetZonesObjects }
func (m *GetZonesObjects) String() string { return text(m) }
func (m *GetZonesObjects) Facts() Facts   { return Facts{Request, m.Context, m.Parent, WhileLoading} }

func (m *GetZonesObjects) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
}

// ZonesObjects is a chunk of the parent's answer: the ordered list, and the entries of those children that live
// in the same State, in the order of the list. The States of the others answer themselves.
//
//	state server of the parent → asker
type ZonesObjects struct {
	Context uint32
	Parent  do.ID
	Last    bool     // the list is complete with this chunk
	List    []Listed // children in other States: their entries come in ZoneEntries
	Entries []Entry  // children in this State
}

func (*ZonesObjects) Type() Type       { return 5005 }
func (m *ZonesObjects) String() string { return text(m) }

// Facts implements Body.
func (m *ZonesObjects) Facts() Facts {
	f := Facts{Kind: Part, Context: m.Context, DO: m.Parent}
	if m.Last {
		f.Kind = Answer
	}
	return f
}

func (m *ZonesObjects) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	c.bool("last", &m.Last)
	list(c, "list", &m.List, 4, nest[*Listed])
	list(c, "entries", &m.Entries, 9, nest[*Entry])
}

// AskEntries asks the State of a partition, on behalf of Asker, for the entries of listed children. A watcher also sends it after
// a gap. All DOs are of one partition; the message is addressed to the channel of the first.
//
//	state server of the parent, or a watcher after a gap → the first of the objects
type AskEntries struct {
	Context uint32
	Asker   do.Channel
	Parent  do.ID
	Zones   []do.Zone // where they were listed; empty: any location
	DOs     []do.ID
	Watch   bool // from now on moves of these objects are also announced on the channel of their children, which Asker subscribes to
}

func (*AskEntries) Type() Type       { return TypeAskEntries }
func (m *AskEntries) String() string { return text(m) }
func (m *AskEntries) Facts() Facts   { return Facts{Part, m.Context, m.Parent, Never} }

func (m *AskEntries) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("asker", &m.Asker)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	list(c, "dos", &m.DOs, 1, plainID)
	c.bool("watch", &m.Watch)
}

// Split returns messages that ask for the same objects: each for those of one partition, 1024 at most.
func (m *AskEntries) Split() []*AskEntries {
	ids := slices.SortedFunc(slices.Values(m.DOs), func(x, y do.ID) int {
		return cmp.Or(cmp.Compare(x.Partition(), y.Partition()), x.Compare(y))
	})
	var all []*AskEntries
	for i, id := range ids {
		if i == 0 || id.Partition() != ids[i-1].Partition() || len(all[len(all)-1].DOs) == 1024 {
			part := *m
			part.DOs = nil
			all = append(all, &part)
		}
		last := all[len(all)-1]
		last.DOs = append(last.DOs, id)
	}
	return all
}

// ZoneEntries answers AskEntries. Each DoID is either an entry, or is not there any more at that version.
//
//	state server of the children → the agent that opens
type ZoneEntries struct {
	Context uint32
	Parent  do.ID
	Entries []Entry
	Gone    []Listed // a zero version: there is no such object
	Unseen  []do.ID  // those of Entries whose parent does not list them yet, so that they are in no view
}

func (*ZoneEntries) Type() Type       { return 5007 }
func (m *ZoneEntries) String() string { return text(m) }
func (m *ZoneEntries) Facts() Facts   { return Facts{Part, m.Context, m.Parent, Never} }

func (m *ZoneEntries) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "entries", &m.Entries, 9, nest[*Entry])
	list(c, "gone", &m.Gone, 4, nest[*Listed])
	list(c, "unseen", &m.Unseen, 1, plainID)
}

// GetChildren asks a parent for its children in all zones. Answered by Children.
//
//	anybody → the parent
type GetChildren struct {
	Context uint32
	DO      do.ID
}

func (*GetChildren) Type() Type       { return 2104 }
func (m *GetChildren) String() string { return text(m) }
func (m *GetChildren) Facts() Facts   { return Facts{Request, m.Context, m.DO, WhileLoading} }
func (m *GetChildren) code(c *coder)  { c.about(&m.Context, &m.DO) }

// Children answers GetChildren, ordered by zone, then DoID.
//
//	state server → asker
type Children struct {
	Context uint32
	DO      do.ID
	List    []Listed
}

func (*Children) Type() Type       { return 5008 }
func (m *Children) String() string { return text(m) }
func (m *Children) Facts() Facts   { return Facts{Answer, m.Context, m.DO, Never} }

func (m *Children) code(c *coder) {
	c.about(&m.Context, &m.DO)
	list(c, "list", &m.List, 4, nest[*Listed])
}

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
	By      []Cause
}

func (*DeleteZones) Type() Type       { return 2122 }
func (m *DeleteZones) String() string { return text(m) }
func (m *DeleteZones) Facts() Facts   { return Facts{Request, m.Context, m.Parent, WhileLoading} }

func (m *DeleteZones) code(c *coder) {
	num(c, "context", &m.Context)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	causedBy(c, &m.By)
}
