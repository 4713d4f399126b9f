package lex

import (
	"strconv"
	"strings"
)

// Indexes parses addedindex or thenby="X|Y" among the keywords of a field, if that comes next.
func (p *Parser[P]) Indexes(added *bool, thenBy *[]string) bool {
	if p.Accept("addedindex") {
		*added = true
		return true
	}
	if !p.Is("thenby") || !strings.HasPrefix(p.rest, "=") {
		return false
	}
	p.Advance()
	p.Advance()
	if p.Tok.Kind != String || *thenBy != nil {
		p.Fail(`want thenby once, with names of fields in quotes, such as "XP|Gold", not %s`, p.Tok)
	}
	*thenBy = strings.Split(p.Tok.Text, "|")
	p.Advance()
	return true
}

// RetiredMark stands among the keywords of a retired field, where it is read as the word Retired.
const (
	Retired     = "retired"
	RetiredMark = "/*3 " + Retired + " */"
)

// Was parses was="Old" or was="Member.Path:Old" among the keywords of a field, if that comes next.
func (p *Parser[P]) Was(was *map[string]string) bool {
	if !p.Is("was") || !strings.HasPrefix(p.rest, "=") {
		return false
	}
	p.Advance()
	p.Advance()
	path, old, ok := strings.Cut(p.Tok.Text, ":")
	if !ok {
		path, old = "", path
	}
	if p.Tok.Kind != String || old == "" || (*was)[path] != "" {
		p.Fail(`want one earlier name in quotes, such as "Items", not %s`, p.Tok)
	}
	if *was == nil {
		*was = map[string]string{}
	}
	(*was)[path] = old
	p.Advance()
	return true
}

// ClassWas parses was="Old" behind the traits of a class. It returns "" if there is none.
func (p *Parser[P]) ClassWas() string {
	var was map[string]string
	if at := p.Tok.At; p.Was(&was) && was[""] == "" {
		p.FailAt(at, "was= of a class is one name")
	}
	return was[""]
}

// Step parses the rest of step NUMBER;
func (p *Parser[P]) Step() int {
	n, err := strconv.ParseInt(p.Tok.Text, 10, 32)
	if err != nil || p.Tok.Kind != Number {
		p.Fail("want the number of a step, not %s", p.Tok)
	}
	p.Advance()
	p.Expect(";")
	return int(n)
}
