package console

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/test/browser"
)

// prairie is a grid of a million cells, of which few have objects.
type prairie struct{ zones atomic.Pointer[[]api.MapZone] }

const prairieSide = 1001

func cell(col, row uint32, objects int) api.MapZone {
	return api.MapZone{Zone: 100 + row*prairieSide + col, Objects: objects}
}

func (p *prairie) answer(path string) any {
	switch path {
	case "/me":
		return api.Operator{Name: "anna", Role: api.RoleViewer}
	case "/map":
		grid := api.MapGrid{Start: 100, Cols: prairieSide, Rows: prairieSide, Cell: 10}
		land := api.Container{ID: "#1", Class: "Land", Grid: &grid, Zones: *p.zones.Load(), Doors: []api.MapDoor{}}
		for _, zone := range land.Zones {
			land.Objects += zone.Objects
		}
		return api.WorldMap{Objects: land.Objects, Containers: []api.Container{land}}
	}
	return nil
}

func TestMapOpensOnItsObjects(t *testing.T) {
	t.Parallel()
	var world prairie
	camp := []api.MapZone{cell(200, 700, 10), cell(201, 701, 20), cell(202, 702, 10), cell(900, 900, 0)}
	world.zones.Store(&camp)
	b := browser.Start(t)
	page := openPage(t, b, world.answer, "map")
	page.Shows("main header", "40 objects")

	// zoneAt is the zone so many pixels to the right of the middle, which a click selects.
	zoneAt := func(dx float64) (zone uint32) {
		var at struct{ X, Y float64 }
		page.Eval(`(r => ({x: r.x + r.width / 2, y: r.y + r.height / 2 - 8}))(
			document.querySelector('canvas').getBoundingClientRect())`, &at)
		page.ClickAt(at.X+dx, at.Y)
		page.Until(`location.hash.includes('place=') && !!document.querySelector('aside')`)
		page.Eval(`Number(location.hash.split('%2F')[1])`, &zone)
		page.Eval(`location.hash = '#/map'`, nil)
		page.Until(`!document.querySelector('aside')`)
		page.Until(`(c => c.width === c.clientWidth)(document.querySelector('canvas'))`)
		return zone
	}
	becomes := func(objects int, zones ...api.MapZone) {
		world.zones.Store(&zones)
		page.Shows("main header", fmt.Sprintf("Map%d objects", objects))
	}
	inCamp, middle := camp[1].Zone, cell(500, 500, 0).Zone
	require.Equal(t, inCamp, zoneAt(50))

	t.Log("a step to the next cell does not move the picture")
	becomes(41, append(camp, cell(203, 701, 1))...)
	require.Equal(t, inCamp, zoneAt(50))

	t.Log("a far outlier and a room beside the grid are left out, and counted")
	becomes(42, append(camp, cell(990, 3, 1), api.MapZone{Zone: 1, Objects: 1})...)
	require.Equal(t, inCamp, zoneAt(50))
	page.Click(".map", "2 objects out of view")
	page.Until(`!document.body.textContent.includes('out of view')`)
	require.NotEqual(t, inCamp, zoneAt(0))
	page.Press("0")
	require.Equal(t, inCamp, zoneAt(50))

	t.Log("with Y up, the later rows are higher")
	page.Click("main header", "Y ↓")
	page.Shows("main header", "Y ↑")
	require.Equal(t, inCamp, zoneAt(50))
	var rows []float64
	page.Eval(`import('./map/layout.js').then(({Layout}) => [false, true].map(yUp => {
		const layout = Object.assign(new Layout(), {yUp}), grid = {start: 0, cols: 1, rows: 2, cell: 10}
		layout.arrange([{id: '#1', grid, zones: [], doors: []}], new Map())
		let at
		layout.place('#1', [{id: '#2', zone: 1, x: 0, y: 5}], (_, x, y) => at = {x, y})
		return [at.y / layout.bounds.h, layout.cellOf('#1', 1).y / layout.bounds.h, layout.locationAt(at.x, at.y).zone]
	}).flat())`, &rows)
	require.Equal(t, []float64{0.75, 0.5, 1, 0.25, 0, 1}, rows)

	t.Log("a second town is no outlier, and an empty map is shown whole")
	world.zones.Store(&[]api.MapZone{})
	page = openPage(t, b, world.answer, "map")
	page.Shows("main header", "Map0 objects")
	require.Equal(t, middle, zoneAt(0))
	becomes(70, append(camp, cell(990, 3, 30))...)
	require.Equal(t, middle, zoneAt(0))
	require.Empty(t, page.Said())
}
