package browser

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"
)

// misplaced lists the elements of a selector that are hidden, leave the window, or cover each other.
const misplaced = `[...document.querySelectorAll(%q)].flatMap((panel, i, all) => {
	const name = e => e.id || e.localName, a = panel.getBoundingClientRect()
	const covers = b => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom

	if (!a.width || !a.height) return name(panel) + ' is hidden'
	if (a.left < 0 || a.top < 0 || a.right > innerWidth || a.bottom > innerHeight) return name(panel) + ' sticks out'
	return all.slice(0, i).filter(e => covers(e.getBoundingClientRect())).map(e => name(panel) + ' covers ' + name(e))
})`

// FitsPhones checks that the panels of a selector are side by side on phones, upright and sideways. The script prepare
// runs just before each check. With OTPD_SCREENSHOTS, pictures that begin with name are saved in that folder.
func (p *Page) FitsPhones(name, panels, prepare string) {
	t := p.b.t
	t.Helper()

	for _, size := range [][2]int{{320, 568}, {390, 760}, {667, 375}, {932, 430}} {
		p.Emulate(size[0], size[1], nil)
		p.Until(fmt.Sprint("innerWidth === ", size[0]))

		var problems []string
		p.Eval(fmt.Sprintf("(%s, "+misplaced+")", prepare, panels), &problems)
		if dir := os.Getenv("OTPD_SCREENSHOTS"); dir != "" {
			file := filepath.Join(dir, fmt.Sprintf("%s-%d.png", name, size[0]))
			require.NoError(t, os.WriteFile(file, p.Screenshot(), 0o666))
		}
		require.Empty(t, problems, "%s at %d by %d pixels", name, size[0], size[1])
	}
}
