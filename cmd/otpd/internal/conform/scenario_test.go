package conform

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestWrongScenarioSaysWhere(t *testing.T) {
	for text, want := range map[string]string{
		"settle":                     "x.txt:1: a scenario begins with a comment",
		"# a\n\nclient jump":         `x.txt:3: unknown step "client jump"`,
		"# a\nclient set me":         "x.txt:2: client set needs 2 arguments",
		"# a\nsettle -> error":       "x.txt:2: settle has no outcome",
		"# a\nstart link cut":        "x.txt:2: link has no outcome",
		"# a\nvalid List [1, 2":      "x.txt:2: a quote or a bracket is not closed",
		"# a\nvalid String \"a\\\" ": "x.txt:2: a quote or a bracket is not closed",
	} {
		_, err := parseScenario("x", text)
		require.ErrorContains(t, err, want)
	}
}

func FuzzScenario(f *testing.F) {
	scenarios, err := Scenarios("")
	require.NoError(f, err)
	for _, s := range scenarios[:5] {
		f.Add(s.text)
	}
	f.Add("# a\nstart client call a B \"\\\"\"*3 -> {\"a\": [1, 2]}")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := parseScenario("x", text)
		if err != nil {
			return
		}
		for _, st := range s.steps {
			require.GreaterOrEqual(t, len(st.args), verbs[st.verb].args)
		}
	})
}

// Each scenario names a rule of internal/test/layout/conformance.md. Each kind of step is used,
// and is in README.md.
func TestScenariosNameTheirRulesAndUseEveryStep(t *testing.T) {
	scenarios, err := Scenarios("")
	require.NoError(t, err)
	used := map[string]bool{}
	for _, s := range scenarios {
		require.Regexp(t, `\(rules? \d+`, s.Rule, s.Name)
		for _, st := range s.steps {
			used[st.verb] = true
		}
	}
	page, err := os.ReadFile("README.md")
	require.NoError(t, err)
	for name := range verbs {
		require.True(t, used[name], "no scenario has the step %q", name)
		require.True(t, regexp.MustCompile("`"+name+"[ `]").Match(page), "README.md lacks the step %q", name)
	}
}

// Write fails if the server disagrees with a vector, so this also checks all of them.
func TestWriteHasSchemaAndVectors(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Write(dir))
	text, err := os.ReadFile(filepath.Join(dir, "game.dc"))
	require.NoError(t, err)
	schema, err := do.ParseSchema(text)
	require.NoError(t, err)
	text, err = os.ReadFile(filepath.Join(dir, "vectors.json"))
	require.NoError(t, err)
	var all vectors
	require.NoError(t, json.Unmarshal(text, &all))
	require.Contains(t, all.Values, valueVector{Field: "Int16", Type: "int16", Value: []byte("-129"), Valid: true, Bytes: "d1ff7f"})
	require.Contains(t, all.Values, valueVector{Field: "Int8", Type: "int8", Value: []byte("128")})
	for _, f := range schema.Class("Sample").Fields() {
		valid := false
		for _, v := range all.Values {
			valid = valid || v.Field == f.Name && v.Valid
		}
		require.True(t, valid, "no vector for %s", f.Name)
	}
	require.Contains(t, string(all.Steps[0].Grid), "Hysteresis")
	require.NotEmpty(t, all.Smoothing)

	for _, line := range []string{"valid Percent 101", "invalid Percent 100"} {
		s, err := parseScenario("x", "# a\n"+line)
		require.NoError(t, err)
		require.ErrorContains(t, all.add(s, schema), "for the server")
	}
}
