package do

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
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

// schemaText returns the canonical text of s, with or without the marks of secret and retired fields, earlier names
// and the rights of operators.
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
		for _, c := range s.classes {
			for _, r := range c.rights {
				b.WriteString(r.Line(c.name))
			}
		}
		b.WriteString(decl.GuardLine(s.guarded()))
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
func fieldLine(f *decl.Field) string {
	var b strings.Builder
	fieldText(&b, f, false)
	return b.String()
}

// dcWords are the keywords of .dc. The others are in the comment.
const dcWords = (kept | clients | fields.Hearers) &^ laterWords

// The keywords that came after fields.Open stand between the words of .dc, in comments of three generations. Stored
// schemas and deployed.dc files have these comments, and fingerprints cover them, so a keyword must keep its comment. A
// reader skips comments with a higher number than it knows.
const (
	laterWords  = ^(fields.Open<<1 - 1)    // in /*! WORD */, except for the next two sets
	thirdWords  = ^(fields.PartyID<<1 - 1) // in /*2 WORD */, like timeout="30s"
	fourthWords = ^(fields.Watch<<1 - 1)   // in /*3 WORD */, except for fields.Guarded: see guard.go
)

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
func fieldText(b *strings.Builder, f *decl.Field, marks bool) {
	if f.Gone {
		b.WriteString("//! gone;")
		return
	}
	if f.Kind == FieldMolecular {
		b.WriteString(f.Name + " : " + strings.Join(f.Parts, ", ") + ";")
		return
	}
	var extra []string
	if k := f.Keywords &^ (dcWords | laterWords | hiddenWords(f.Indexes)); k != 0 {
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
	b.WriteString(indexText(f.Indexes))
	fourth := strings.Fields((f.Keywords & fourthWords &^ fields.Guarded).String())
	if f.Save != 0 && !f.SavesWithoutLatest() {
		fourth = append(fourth, "save="+strconv.Quote(f.Save.String()))
	}
	b.WriteString(comment(fourthOpen, fourth))
	b.WriteString(strings.Join(guardedComments(f.AllWords()), ""))
	b.WriteString(guardedSave(f))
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

// complete applies the note, the .dc type and the .dc default to d.
func complete(d *decl.Field, n decl.Note, dc, value string) (err error) {
	var t *fields.Type
	if d.Kind != FieldMolecular && n.Type == "" {
		if t, err = typeOfDC(dc); err != nil {
			return err
		}
	}
	if err := n.Into(d, t); err != nil || value == "" {
		return err
	}
	if n.HasDefault {
		return fmt.Errorf("it has two defaults")
	}
	d.Default, err = d.Type.ParseText(value)
	return err
}
