package lex

import "strings"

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
