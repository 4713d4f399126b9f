package decl

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/fields"
)

// Note is the contents of a field's structured comment.
type Note struct {
	keywords   fields.Keyword
	rate       float64
	reply, def string

	Type       string // as written; "" if the comment has no type=
	HasDefault bool
}

// ReadNote parses words, and word=value where the value is a word or quoted.
func ReadNote(s string) (n Note, err error) {
	for s = strings.TrimSpace(s); s != ""; s = strings.TrimSpace(s) {
		end := strings.IndexAny(s, " =")
		if end < 0 || s[end] == ' ' {
			word, rest, _ := strings.Cut(s, " ")
			k, err := fields.ParseKeyword(word)
			if err != nil {
				return n, err
			}
			n.keywords |= k
			s = rest
			continue
		}
		word, value := s[:end], ""
		s = s[end+1:]
		if quoted, err := strconv.QuotedPrefix(s); err == nil {
			s = s[len(quoted):]
			value, _ = strconv.Unquote(quoted) // QuotedPrefix accepts only valid literals
		} else {
			value, s, _ = strings.Cut(s, " ")
		}
		switch word {
		case "rate":
			n.rate, err = strconv.ParseFloat(value, 64)
		case "type":
			n.Type = value
		case "reply":
			n.reply = value
		case "default":
			n.def, n.HasDefault = value, true
		default:
			err = fmt.Errorf("%q is none of rate=, type=, reply=, default=", word+"=")
		}
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// Annotate applies a structured comment of a .dc file, the text after //!, to d, whose kind is set. Its type is t
// unless the comment has another.
func (d *Field) Annotate(comment string, t *fields.Type) error {
	n, err := ReadNote(comment)
	if err != nil {
		return err
	}
	return n.Into(d, t)
}

// Into applies the note and the type t to d.
func (n Note) Into(d *Field, t *fields.Type) (err error) {
	d.Keywords |= n.keywords
	d.Rate = n.rate
	if d.Kind == Molecular {
		if n.Type != "" || n.reply != "" || n.HasDefault {
			return fmt.Errorf("a molecular has no type, reply or default")
		}
		return nil
	}
	if d.Type = t; n.Type != "" {
		if d.Type, err = fields.ParseType(n.Type); err != nil {
			return err
		}
	}
	if n.reply != "" {
		if d.Kind != Event {
			return fmt.Errorf("only a call has a reply")
		}
		d.Kind = Call
		if d.Reply, err = fields.ParseType(n.reply); err != nil {
			return err
		}
	}
	if n.HasDefault {
		d.Default, err = d.Type.ParseText(n.def)
	}
	return err
}
