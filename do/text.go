package do

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
)

// The canonical text of a schema uses the syntax of .dc files where that is sufficient, so that tools for these can read it:
//
//	dclass Avatar : Base {
//	  string(0-24) Name required db broadcast;
//	  int16(0-100) HP = 100 required db broadcast;
//	  blob Pos ram broadcast ownsend; //! latest type="{X float32, Y float32}"
//	  Say(string(0-200)) broadcast ownsend airecv; //! rate=5
//	  Buy(blob) ownsend; //! type="{Item string}" reply="{Paid int64}"
//	  Walk : X, Y;
//	  //! gone;
//	};
//	//! uberdog #4670 Auth anonymous;
//
// What .dc cannot express is in comments that start with //!, which other parsers skip. If the comment of a field has a type,
// that is the type of the field, and the .dc type is only the nearest one.

// schemaText returns the canonical text of s, with or without the marks of secret and retired fields and earlier names.
func schemaText(s *Schema, marks bool) []byte {
	var b strings.Builder
	for _, c := range s.classes {
		if marks && c.hasMarks() {
			b.WriteString(classText(c, true))
		} else {
			b.WriteString(c.text)
		}
	}
	for _, u := range s.uberdogs {
		b.WriteString("//! uberdog " + u.ID.String() + " " + u.Class)
		if u.Anonymous {
			b.WriteString(" anonymous")
		}
		b.WriteString(";\n")
	}
	if marks {
		b.WriteString(s.guard())
	}
	return []byte(b.String())
}

// classText returns the canonical text of c, without inherited fields.
func classText(c *Class, marks bool) string {
	var b strings.Builder
	b.WriteString("dclass " + c.name)
	for i, p := range c.parents {
		if i == 0 {
			b.WriteString(" : ")
		} else {
			b.WriteString(", ")
		}
		b.WriteString(p.name)
	}
	b.WriteString(c.ownTraits.text())
	if marks {
		b.WriteString(wasText(map[string]string{"": c.was}))
	}
	b.WriteString(" {\n")
	for i := range c.own {
		b.WriteString("  ")
		fieldText(&b, &c.own[i], marks)
		b.WriteByte('\n')
	}
	b.WriteString("};\n")
	return b.String()
}

// fieldLine returns the line of one field, without the indentation.
func fieldLine(f *FieldDecl) string {
	var b strings.Builder
	fieldText(&b, f, false)
	return b.String()
}

// dcWords are the keywords of .dc. The others are in the comment.
const dcWords = (kept | clients | fields.Hearers) &^ laterWords

// laterWords are the keywords that the first release does not know. They stand between the words of .dc as /*! WORD */,
// which its programs skip like any comment: so clients and AI processes of that release still read the schema.
const laterWords = ^(fields.Open<<1 - 1)

// thirdWords are those of them that the second release does not know either. It refuses unknown words in /*! */, so they stand in
// /*2 WORD */, like timeout="30s". Readers skip comments with a higher number than they know.
const thirdWords = ^(fields.PartyID<<1 - 1)

// fourthWords are those that the third release does not know either. They stand in /*3 WORD */, except for
// fields.Guarded: see guard.go.
const fourthWords = ^(fields.Watch<<1 - 1)

const (
	fourthOpen = "/*3"
	thirdOpen  = "/*2"
	laterOpen  = "/*!"
	laterClose = "*/"
)

// comment returns words in a comment that begins with open, after a space. Without words it returns "".
func comment(open string, words []string) string {
	if len(words) == 0 {
		return ""
	}
	return " " + open + " " + strings.Join(words, " ") + " " + laterClose
}

// fieldText writes one field.
func fieldText(b *strings.Builder, f *FieldDecl, marks bool) {
	if f.Gone {
		b.WriteString("//! gone;")
		return
	}
	if f.Kind == FieldMolecular {
		b.WriteString(f.Name + " : " + strings.Join(f.Parts, ", ") + ";")
		return
	}
	var extra []string
	if k := f.Keywords &^ (dcWords | laterWords | f.Indexes.hidden()); k != 0 {
		extra = append(extra, k.String())
	}
	if f.Rate != 0 {
		extra = append(extra, "rate="+strconv.FormatFloat(f.Rate, 'g', -1, 64))
	}
	typ, exact := dcType(f.Type)
	if f.Kind != FieldState && f.Type.String() == noArgument {
		typ, exact = "", true
	}
	if !exact {
		extra = append(extra, "type="+strconv.Quote(f.Type.String()))
	}
	if f.Reply != nil {
		extra = append(extra, "reply="+strconv.Quote(f.Reply.String()))
	}
	if f.Kind == FieldState {
		b.WriteString(typ + " " + f.Name)
	} else {
		b.WriteString(f.Name + "(" + typ + ")")
	}
	if f.Default != nil {
		text := string(f.Type.AppendText(nil, f.Default))
		if exact && dcPlain(f.Type, text) {
			b.WriteString(" = " + text)
		} else {
			extra = append(extra, "default="+strconv.Quote(text))
		}
	}
	if k := f.Keywords & dcWords; k != 0 {
		b.WriteString(" " + k.String())
	}
	if k := f.Keywords & laterWords &^ thirdWords; k != 0 {
		b.WriteString(" " + laterOpen + " " + k.String() + " " + laterClose)
	}
	third := strings.Fields((f.Keywords & thirdWords &^ fourthWords).String())
	if f.Timeout != 0 {
		third = append(third, "timeout="+strconv.Quote(f.Timeout.String()))
	}
	b.WriteString(comment(thirdOpen, third))
	b.WriteString(f.Indexes.text())
	fourth := strings.Fields((f.Keywords & fourthWords &^ fields.Guarded).String())
	if f.Save != 0 && !f.savesWithoutLatest() {
		fourth = append(fourth, "save="+strconv.Quote(f.Save.String()))
	}
	b.WriteString(comment(fourthOpen, fourth))
	b.WriteString(strings.Join(guardedComments(f.allWords()), ""))
	b.WriteString(f.guardedSave())
	if marks {
		b.WriteString(wasText(f.Was))
	}
	if marks && f.Retired {
		b.WriteString(" " + lex.RetiredMark)
	}
	if marks && f.Secret {
		b.WriteString(" " + lex.SecretMark)
	}
	if marks && f.Tightened {
		b.WriteString(" " + lex.TightenedMark)
	}
	b.WriteByte(';')
	if len(extra) > 0 {
		b.WriteString(" //! " + strings.Join(extra, " "))
	}
}

// note is the contents of a field's structured comment.
type note struct {
	keywords        fields.Keyword
	rate            float64
	typ, reply, def string
	hasDefault      bool
}

// readNote parses words, and word=value where the value is a word or quoted.
func readNote(s string) (n note, err error) {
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
			n.typ = value
		case "reply":
			n.reply = value
		case "default":
			n.def, n.hasDefault = value, true
		default:
			err = fmt.Errorf("%q is none of rate=, type=, reply=, default=", word+"=")
		}
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// Annotate applies a structured comment of a .dc file, the text after //!, to d, whose kind is set. Its type is t unless the
// comment has another.
func (d *FieldDecl) Annotate(comment string, t *fields.Type) error {
	n, err := readNote(comment)
	if err != nil {
		return err
	}
	return n.into(d, t)
}

// complete applies the note, the .dc type and the .dc default to d.
func (n note) complete(d *FieldDecl, dc, value string) (err error) {
	var t *fields.Type
	if d.Kind != FieldMolecular && n.typ == "" {
		if t, err = typeOfDC(dc); err != nil {
			return err
		}
	}
	if err := n.into(d, t); err != nil || value == "" {
		return err
	}
	if n.hasDefault {
		return fmt.Errorf("it has two defaults")
	}
	d.Default, err = d.Type.ParseText(value)
	return err
}

// into applies the note and the type t to d.
func (n note) into(d *FieldDecl, t *fields.Type) (err error) {
	d.Keywords |= n.keywords
	d.Rate = n.rate
	if d.Kind == FieldMolecular {
		if n.typ != "" || n.reply != "" || n.hasDefault {
			return fmt.Errorf("a molecular has no type, reply or default")
		}
		return nil
	}
	if d.Type = t; n.typ != "" {
		if d.Type, err = fields.ParseType(n.typ); err != nil {
			return err
		}
	}
	if n.reply != "" {
		if d.Kind != FieldEvent {
			return fmt.Errorf("only a call has a reply")
		}
		d.Kind = FieldCall
		if d.Reply, err = fields.ParseType(n.reply); err != nil {
			return err
		}
	}
	if n.hasDefault {
		d.Default, err = d.Type.ParseText(n.def)
	}
	return err
}
