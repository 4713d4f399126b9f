package tending

import (
	"slices"
	"sort"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// The rows of a class are read in the order of the text of their places, for which the database has an index.

// The sizes of pages. A scan starts with small ones, since it may have no use for most of their rows.
const (
	minPage = 16
	maxPage = 512
)

// span is the places from one text up to, but without, another.
type span struct{ from, to string }

// exactly returns the span of one location. A space comes before all digits.
func exactly(at do.Location) span { return span{at.String(), at.String() + " "} }

// below returns the span of all zones of a parent. The character 0 follows the slash.
func below(parent do.ID) span { return span{parent.String() + "/", parent.String() + "0"} }

func placeOf(row *wire.DBObject) string {
	value, _ := row.Fields.Get(decl.PlaceField)
	text, _, _ := fields.ReadString(value)
	return string(text)
}

// page returns the first rows of a class in a span. Of those at its first place, it skips the ids up to after. The
// query has no condition, so that any database just follows the index.
func (m *Map) page(class *do.Class, s span, after do.ID, limit int) ([]wire.DBObject, error) {
	found, err := ask[*wire.DBFound](m, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
		return &wire.DBSelect{
			Context: context, Class: class.Number(), After: after, Limit: uint32(limit),
			Order: []wire.DBOrder{{Field: decl.PlaceField, Value: fields.AppendString(nil, s.from)}},
		}
	})
	if err != nil {
		return nil, err
	}

	rows := found.Objects
	return rows[:sort.Search(len(rows), func(i int) bool { return placeOf(&rows[i]) >= s.to })], nil
}

// scan visits the rows of a class in some spans, which are ascending. One query covers all spans that its page
// reaches, so empty spans cost nothing, and neither do most of the rows between two spans.
func (m *Map) scan(class *do.Class, spans []span, visit func(in span, row *wire.DBObject)) error {
	var place string // of the last row
	var id do.ID
	for limit := minPage; len(spans) > 0; {
		if place < spans[0].from {
			place, id = spans[0].from, do.ID{}
			limit = max(minPage, limit/4)
		}
		rows, err := m.page(class, span{place, spans[len(spans)-1].to}, id, limit)
		if err != nil {
			return err
		}

		for i := range rows {
			place, id = placeOf(&rows[i]), rows[i].DO
			for len(spans) > 0 && place >= spans[0].to {
				spans = spans[1:]
			}
			if len(spans) > 0 && place >= spans[0].from {
				visit(spans[0], &rows[i])
			}
		}
		if len(rows) < limit {
			break
		}
		limit = min(maxPage, 2*limit)
	}
	return nil
}

// ScanBelow visits the rows of a class that are directly inside of some objects. It needs only Map.Ask.
func (m *Map) ScanBelow(class *do.Class, parents []do.ID, visit func(*wire.DBObject)) error {
	spans := make([]span, len(parents))
	for i, parent := range parents {
		spans[i] = below(parent)
	}
	sortSpans(spans)

	return m.scan(class, spans, func(_ span, row *wire.DBObject) { visit(row) })
}

func sortSpans(spans []span) {
	slices.SortFunc(spans, func(a, b span) int { return strings.Compare(a.from, b.from) })
}

// Next returns the next zones that have a mark or things, at most PageZones, and the cursor for those after them. The
// empty cursor stands for the beginning, and for the end. Zones come in the order of their decimal texts.
func (m *Map) Next(cursor string) (zones []do.Zone, next string, err error) {
	if cursor == "" {
		if _, err := m.survey(wire.SurveyZones{}); err != nil {
			return nil, "", err
		}
		if err := m.flush(); err != nil {
			return nil, "", err
		}
	}

	schema, err := m.Schema()
	if err != nil {
		return nil, "", err
	}

	// Nearly all zones have a mark, so the marks come first, and narrow the span for the other classes.
	classes := slices.DeleteFunc(slices.Clone(schema.Classes()),
		func(c *do.Class) bool { return !persist.ComesWithZone(c) })
	if i := slices.IndexFunc(classes, isMark); i > 0 {
		classes[0], classes[i] = classes[i], classes[0]
	}

	all := below(m.Parent)
	left := span{all.from + cursor + " ", all.to}
	var places []string
	for _, class := range classes {
		more, err := m.firstPlaces(class, left)
		if err != nil {
			return nil, "", err
		}

		places = append(places, more...)
		slices.Sort(places)
		places = slices.Compact(places)
		if len(places) >= PageZones {
			places = places[:PageZones]
			left.to = places[PageZones-1]
			next = strings.TrimPrefix(left.to, all.from)
		}
	}

	for _, place := range places {
		if at, err := do.ParseLocation(place); err == nil { // no zone would load such a row
			zones = append(zones, at.Zone)
		}
	}
	return zones, next, nil
}

// firstPlaces returns the first places in a span that have rows of a class: at least PageZones, or all.
func (m *Map) firstPlaces(class *do.Class, s span) (places []string, err error) {
	for limit := PageZones; len(places) < PageZones; limit = maxPage {
		rows, err := m.page(class, s, do.ID{}, limit)
		if err != nil {
			return nil, err
		}

		for i := range rows {
			places = append(places, placeOf(&rows[i]))
		}
		places = slices.Compact(places)
		if len(rows) < limit {
			break
		}
		s.from = places[len(places)-1] + " "
	}
	return places, nil
}

// EachPage calls visit with all zones that Next returns, page by page.
func (m *Map) EachPage(visit func(zones []do.Zone) error) error {
	for cursor := ""; ; {
		zones, next, err := m.Next(cursor)
		if err != nil {
			return err
		}
		if err := visit(zones); err != nil || next == "" {
			return err
		}
		cursor = next
	}
}
