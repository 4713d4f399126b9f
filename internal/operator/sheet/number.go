package sheet

import (
	"errors"
	"fmt"
	"strings"
)

// notation is what a file shows about its decimal mark. It decides whether 1.125 is a fraction, or is refused.
type notation struct {
	exact        bool // the decimal mark is a point, as in JSON
	commaFile    bool // commas separate the cells, which is rare where the decimal mark is a comma
	point, comma bool // a number in the file can only be read with this decimal mark
}

// number is the text of a number, taken apart.
type number struct {
	sign, whole, fraction, exponent string

	mark      byte // the decimal mark that the text shows, or that its groups of digits imply; 0: none
	ambiguous bool // the mark might as well separate thousands
}

var errNoNumber = errors.New("is not a number")

// groupMarks are the characters other than point and comma with which locales separate thousands.
var groupMarks = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u2009", " ", "'", " ", "’", " ", "−", "-")

// splitNumber takes a number apart, whichever decimal mark and separator of thousands it has.
func splitNumber(text string) (n number, err error) {
	if isDigits(text) {
		return number{whole: text}, nil
	}

	text = groupMarks.Replace(text)
	if rest, ok := strings.CutPrefix(text, "-"); ok {
		n.sign, text = "-", rest
	} else {
		text = strings.TrimPrefix(text, "+")
	}
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		text, n.exponent = text[:i], text[i:]
		if !isDigits(strings.TrimLeft(n.exponent[1:], "+-")) {
			return n, errNoNumber
		}
	}

	if i := strings.LastIndexAny(text, ".,"); i >= 0 && strings.IndexByte(text, text[i]) == i {
		n.mark, n.fraction, text = text[i], text[i+1:], text[:i]
		if !isDigits(n.fraction) {
			return n, errNoNumber
		}
		if text == "" {
			text = "0"
		}
		n.ambiguous = len(text) <= 3 && text[0] != '0' && len(n.fraction) == 3 && n.exponent == ""
	}
	return n, n.setWhole(text)
}

// setWhole takes the digits before the decimal mark, which may be in groups of three.
func (n *number) setWhole(text string) error {
	groups := []string{text}
	if i := strings.IndexAny(text, "., "); i >= 0 {
		groups = strings.Split(text, text[i:i+1])
		switch text[i] {
		case '.':
			n.mark = ','
		case ',':
			n.mark = '.'
		}
	}

	for i, group := range groups {
		fits := len(groups) == 1 || len(group) == 3 || (i == 0 && len(group) < 3)
		if !fits || !isDigits(group) {
			return errNoNumber
		}
	}
	n.whole = strings.Join(groups, "")
	return nil
}

func isDigits(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r < '0' || r > '9' })
}

// learn notes the decimal mark of a number in the file.
func (t *notation) learn(text string) {
	if n, err := splitNumber(text); err == nil && !n.ambiguous {
		t.point = t.point || n.mark == '.'
		t.comma = t.comma || n.mark == ','
	}
}

// isFraction reports whether the file leaves no doubt that an ambiguous number, such as 1.125, is a fraction.
//
// A spreadsheet writes no zeros at the end of a fraction unless it is told to, while large prices mostly end in zeros.
// So 1.500 needs more evidence than 1.125, and 1,500 is never taken for a fraction.
func (t notation) isFraction(n number) bool {
	round := strings.HasSuffix(n.fraction, "0")
	if n.mark == ',' {
		return t.comma && !t.point && !round
	}
	return !t.comma && (t.point || (t.commaFile && !round))
}

// plain returns a number as package strconv reads it.
func (t notation) plain(text string, integer bool) (string, error) {
	n, err := splitNumber(text)
	if err != nil {
		return "", err
	}

	isExact := t.exact && n.mark == '.'
	if n.ambiguous && !isExact && (integer || !t.isFraction(n)) {
		return "", n.doubt(integer)
	}

	switch {
	case !integer:
		return n.sign + n.whole + "." + n.fraction + n.exponent, nil
	case n.exponent != "":
		return "", errors.New("has an exponent, so digits may be lost: write all digits")
	case strings.Trim(n.fraction, "0") != "":
		return "", errors.New("is not a whole number")
	}
	return n.sign + n.whole, nil
}

// doubt returns the error for an ambiguous number, with the ways to write it.
func (n number) doubt(integer bool) error {
	large := n.sign + n.whole + n.fraction
	if integer {
		return fmt.Errorf("is ambiguous: write %s, without a separator", large)
	}

	small := n.sign + n.whole + string(n.mark) + n.fraction + "0"
	return fmt.Errorf("is ambiguous: write %s, or %s for the fraction", large, small)
}
