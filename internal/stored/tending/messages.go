package tending

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// noteMessages finds out which of some unchanged zones have a thing for which a message is stored.
//
// It follows the reading of their rows. A message that is delivered after that wakes its zone, which ends the ticket.
// One that is sent after this search is like one that is sent after the pruning: its target is gone.
func (m *Map) noteMessages(zones []*contents) error {
	schema, err := m.Schema()
	if err != nil {
		return err
	}

	var things []do.ID
	zoneOf := map[do.ID]*contents{}
	for _, c := range zones {
		if messagerow.ClassIn(schema) == nil || c.changed() {
			continue
		}
		for _, r := range c.rows {
			things = append(things, r.id)
			zoneOf[r.id] = c
		}
	}

	return m.ScanMessages(messagerow.ClassIn(schema), things, func(message messagerow.Row) bool {
		zoneOf[message.Target].awaited = true
		return false
	})
}

// ScanMessages is [messagerow.Scan]. class is that of messages, or nil if the game has none. It needs only Map.Ask.
func (m *Map) ScanMessages(class *do.Class, targets []do.ID, visit func(messagerow.Row) bool) error {
	if class == nil {
		return nil
	}

	page := func(query wire.DBSelect) (*wire.DBFound, error) {
		return ask[*wire.DBFound](m, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			query.Context = context
			query.Class = class.Number()
			return &query
		})
	}
	return messagerow.Scan(targets, page, visit)
}
