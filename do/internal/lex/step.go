package lex

import "strconv"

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
