package typescript

import (
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// patternAtoms have what Go and JavaScript read differently, or only Go reads.
var patternAtoms = []string{
	`a`, `k`, `K`, `s`, `é`, `😀`, `.`, `(?s:.)`, `\s`, `\S`, `\w`, `\W`, `\d`, `\pL`, `\PL`, `\p{Greek}`, `\p{^Lu}`, `[[:alpha:]]`, `[[:^space:]]`,
	`[\w-.]`, `[^a]`, `[^\x00-\x{10FFFF}]`, `\-`, `\Q.-\E`, `\x{1F600}`, `\n`, `\101`, `{`, `]`, `/`, `^`, `$`, `\A`, `\z`, `\b`, `\B`, `(?m:^)`, `(?m:$)`, ``,
}

// patternRunes are near the edges of these atoms. U+212A and U+017F fold to k and s. U+2EBF0 became a letter in Unicode 15.1.
var patternRunes = []rune("aAkKsSéÉ1_-. \n\r\v{]/αΩ😀\u212a\u017f\u00a0\u2028\ufeff\U0002ebf0")

func randomPattern(r *rand.Rand, depth int) string {
	if depth == 0 {
		return patternAtoms[r.IntN(len(patternAtoms))]
	}
	a, b := randomPattern(r, r.IntN(depth)), randomPattern(r, r.IntN(depth))
	forms := []string{
		a + b, a + b, "(" + a + "|" + b + ")", "(?:" + a + ")*" + b, "(?P<n>" + a + ")+?", "(" + a + ")?" + b, "(?:" + a + "){2}",
		"(?:" + a + "){1,3}", "(?:" + a + "){2,}", "(?i)" + a + b, "(?U:" + a + ")", a + "|" + b,
	}
	return forms[r.IntN(len(forms))]
}

// matchAll returns for each pattern which texts the library accepts, as a string of 0 and 1.
const matchAll = `return input.Schemas.map(s => input.Texts.map(text => {
	try {
		otpd.write(new otpd.Writer(), s.classes[0].fields[0].type, text)
		return 1
	} catch (e) {
		if (e instanceof RangeError) return 0
		throw e
	}
}).join(''))`

type patternInput struct {
	Schemas []json.RawMessage
	Texts   []string
}

// A pattern means the same in a page as in Go: in this library, and in the first one with today's schema.json.
func TestPatternsMeanWhatTheyDoInGo(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 29))
	in := patternInput{Texts: []string{""}}
	for _, c := range patternRunes {
		in.Texts = append(in.Texts, string(c), string(c)+string(c))
	}
	for range 100 {
		var text []rune
		for range 2 + r.IntN(3) {
			text = append(text, patternRunes[r.IntN(len(patternRunes))])
		}
		in.Texts = append(in.Texts, string(text))
	}
	var patterns []string
	for i := range 400 {
		pattern := randomPattern(r, 1+i%3)
		if i < len(patternAtoms) {
			pattern = "(?i)" + patternAtoms[i]
		}
		if _, err := regexp.Compile(pattern); err != nil || pattern == "" {
			continue
		}
		// An event, because a state field needs a default that matches.
		_, schema := described(t, "dclass A {\n  F(blob); //! type="+strconv.Quote("string(pattern "+strconv.Quote(pattern)+")")+"\n};\n")
		patterns, in.Schemas = append(patterns, pattern), append(in.Schemas, schema)
	}
	require.Greater(t, len(patterns), 350)

	var got []string
	inNode(t, Client, matchAll, in, &got)
	for i, pattern := range patterns {
		re := regexp.MustCompile(`\A(?:` + pattern + `)\z`)
		for j, text := range in.Texts {
			require.Equal(t, re.MatchString(text), got[i][j] == '1', "%+q on %+q", pattern, text)
		}
	}
}

// A backtracking matcher would need 2^5000 steps for the first text.
func TestPatternsDoNotBacktrack(t *testing.T) {
	t.Parallel()
	_, schema := described(t, oneField(`string(pattern "((a+)+b)?")`))
	var got []string
	many := strings.Repeat("a", 5000)
	inNode(t, Client, matchAll, patternInput{[]json.RawMessage{schema}, []string{many, many + "b"}}, &got)
	require.Equal(t, []string{"01"}, got)
}
