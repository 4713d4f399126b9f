package steptest

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/tiles"
)

type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
}

type Body struct {
	X, Y  float32 `do:"as=int32,scale=100,min=-5,max=5"`
	At    time.Time
	Input uint32
}

type Avatar struct {
	do.Object
	Body  Body            `do:"required,broadcast,position,predicted,timed"`
	Stick do.Input[Stick] `do:"rate=30"`
}

// newRule returns a rule with a wall at X = 2, which only Data tells the client.
func newRule(t *testing.T) Rule[Body, Stick] {
	classes := do.NewRegistry()
	require.NoError(t, classes.Class(Avatar{}))
	walls := tiles.Walls(func(t tiles.Tile) bool { return t.X == 2 })

	return Rule[Body, Stick]{
		Classes: classes, Class: "Avatar", Data: 2,
		Input: func(r *rand.Rand) Stick { return Stick{int8(r.IntN(3) - 1), int8(r.IntN(3) - 1)} },
		Step: func(b Body, in Stick) Body {
			from := tiles.Point{X: float64(b.X), Y: float64(b.Y)}
			to := walls.Slide(from, tiles.Point{X: float64(in.X) / 7, Y: float64(in.Y) / 7}, 0.3)
			return Body{X: float32(to.X), Y: float32(to.Y), At: time.Unix(9, 9), Input: b.Input + 1}
		},
	}
}

func checkScript(t *testing.T, rule Rule[Body, Stick], name, script string) error {
	file := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(file, []byte(script), 0o600))

	w, err := rule.walk()
	require.NoError(t, err)
	return w.check(t.Context(), file, t.TempDir())
}

func TestAPageIsComparedAfterRounding(t *testing.T) {
	tier.Integration(t)
	const head = `import { slide } from './otpd-tiles.js'
		export const step = (b, s, wall) => `
	bundled := strings.Replace(head, "./otpd-tiles.js", "@otpd/client/tiles", 1)

	for name, c := range map[string]struct{ script, failure string }{
		"the same":          {head + `slide(x => x === wall, b, { X: s.X / 7, Y: s.Y / 7 }, 0.3)`, ""},
		"the same, rounded": {head + `slide(x => x === wall, b, { X: s.X * 0.141, Y: s.Y * 0.141 }, 0.3)`, ""},
		"for a bundler":     {bundled + `slide(x => x === wall, b, { X: s.X / 7, Y: s.Y / 7 }, 0.3)`, ""},
		"a little faster":   {head + `slide(x => x === wall, b, { X: s.X * 0.15, Y: s.Y / 7 }, 0.3)`, "differ in step"},
		"without the wall":  {head + `slide(() => false, b, { X: s.X / 7, Y: s.Y / 7 }, 0.3)`, "server: {X:1.69 "},
		"throws":            {head + `s.missing.X`, "TypeError"},
		"has no step":       {`export const walk = () => {}`, "exports no function step"},
	} {
		t.Run(name, func(t *testing.T) {
			err := checkScript(t, newRule(t), "rules.js", c.script)
			if c.failure == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.failure)
			}
		})
	}
}

func TestEachStartHasAWalk(t *testing.T) {
	rule := newRule(t)
	rule.Starts = []Body{{X: 1}, {X: 4}}
	w, err := rule.walk()
	require.NoError(t, err)

	require.Len(t, w.steps, stepCount)
	require.Contains(t, w.valueType.Text(unhex(w.steps[0].Before)), "X:1 ")
	require.Contains(t, w.valueType.Text(unhex(w.steps[stepCount/2].Before)), "X:4 ")
}

func TestARuleThatShowsNothingIsRefused(t *testing.T) {
	tooFar := func(*rand.Rand) Stick { return Stick{X: 2} }
	stand := func(b Body, _ Stick) Body { return b }

	for failure, change := range map[string]func(*Rule[Body, Stick]){
		"needs Classes, Step and Input": func(r *Rule[Body, Stick]) { r.Input = nil },
		`no class "Hero"`:               func(r *Rule[Body, Stick]) { r.Class = "Hero" },
		"the start {X:9":                func(r *Rule[Body, Stick]) { r.Starts = []Body{{X: 9}} },
		"the input {X:2":                func(r *Rule[Body, Stick]) { r.Input = tooFar },
		"changes anything":              func(r *Rule[Body, Stick]) { r.Step = stand },
	} {
		rule := newRule(t)
		change(&rule)

		_, err := rule.walk()
		require.ErrorContains(t, err, failure)
	}
}

func TestAPatternMustMatchAScript(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"rules.gd", "rules.gd.uid", "rules.d.ts", "rules.js", "notes.txt"} {
		require.NoError(t, os.WriteFile(name, nil, 0o600))
	}

	files, err := findScripts("rules.*")
	require.NoError(t, err)
	require.Equal(t, []string{"rules.gd", "rules.js"}, files)

	_, err = findScripts("notes.*")
	require.ErrorContains(t, err, "no file")
}

// outcome records how a test has ended.
type outcome struct {
	testing.TB
	text string
}

func (o *outcome) Skipf(string, ...any)  { o.text = "skipped" }
func (o *outcome) Errorf(string, ...any) { o.text = "failed" }

func TestAMissingToolSkipsUnlessToolsAreRequired(t *testing.T) {
	ending := func(err error) string {
		o := &outcome{TB: t}
		report(o, err)
		return o.text
	}
	t.Setenv("PATH", "")
	missing := checkScript(t, newRule(t), "rules.js", "")

	t.Setenv("OTPD_TEST_TOOLS", "")
	require.Equal(t, "skipped", ending(missing))
	require.Equal(t, "failed", ending(errors.New("they differ")))
	require.Empty(t, ending(nil))

	t.Setenv("OTPD_TEST_TOOLS", "required")
	require.Equal(t, "failed", ending(missing))
}
