package lex

import "strings"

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
