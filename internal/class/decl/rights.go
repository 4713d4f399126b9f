package decl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/fields"
)

// Right is an operator= in a tag: it opens one member of a class to an access level, and to those above it.
type Right struct {
	Member string       // a state field, a call or a durable message that the class declares itself
	Level  string       // an access level, such as "moderator"
	Arg    *fields.Type // the argument of a message, which a schema has nowhere else; nil for a field
}

// OperatorMember is the name of the string in an action's argument that the daemon sets to the operator's name.
const OperatorMember = "Operator"

// HasOperatorMember reports whether the argument of an action asks for the name of the operator.
func HasOperatorMember(arg *fields.Type) bool {
	return slices.ContainsFunc(arg.Members(), func(m fields.Member) bool {
		return m.Name == OperatorMember && m.Type.Kind() == fields.KindString
	})
}

// RightMark begins the line of a right, behind the classes in the text of a schema:
//
//	// otpd:operator moderator Report.State
//	// otpd:operator moderator Report.Close {Verdict string}
//
// Such a line is a plain comment. So no fingerprint covers it, and a release that does not know it reads the schema
// without the right.
const RightMark = "// otpd:operator "

// Line returns the line of a right of a class.
func (r Right) Line(class string) string {
	line := fmt.Sprintf("%s%s %s.%s", RightMark, r.Level, class, r.Member)
	if r.Arg != nil {
		line += " " + r.Arg.String()
	}
	return line + "\n"
}

// AddRights gives classes the rights in some lines. A line that it cannot read grants nothing.
func AddRights(classes []Class, lines []string) {
	for _, line := range lines {
		level, rest, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(line, RightMark)), " ")
		name, arg, isMessage := strings.Cut(rest, " ")
		class, member, _ := strings.Cut(name, ".")
		right := Right{Member: member, Level: level}

		var err error
		if isMessage {
			right.Arg, err = fields.ParseType(arg)
		}

		i := slices.IndexFunc(classes, func(c Class) bool { return c.Name == class })
		if i >= 0 && member != "" && err == nil {
			classes[i].Rights = append(classes[i].Rights, right)
		}
	}
}
