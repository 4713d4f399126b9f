// Package rights says what a game has opened to operators by operator= in its tags.
package rights

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
)

// private is what this package needs of the unexported parts of package do. See package bridge.
var private = bridge.Do.(interface {
	Rights(c *do.Class) []decl.Right
})

// Level returns the lowest access level that may read a state field or make a call, or "" without operator=.
func Level(f *do.Field) string {
	for _, r := range private.Rights(f.Class) {
		if r.Member == f.Name {
			return r.Level
		}
	}
	return ""
}

// Action is a call or a durable message that has operator=.
type Action struct {
	Name  string
	Level string
	Class *do.Class    // that declares it
	Arg   *fields.Type // of the call or the message
	Call  *do.Field    // nil for a message
}

// Actions returns the actions of a class, those of its ancestors first.
func Actions(c *do.Class) (all []Action) {
	for _, declaring := range c.Ancestors() {
		for _, r := range private.Rights(declaring) {
			action := Action{Name: r.Member, Level: r.Level, Class: declaring, Arg: r.Arg}

			switch f := c.FieldByName(r.Member); {
			case f == nil && r.Arg != nil:
				all = append(all, action)
			case f != nil && f.Kind == do.FieldCall && f.Class == declaring: // else a subclass has redefined it
				action.Arg = f.Type
				action.Call = f
				all = append(all, action)
			}
		}
	}
	return all
}

// ActionNamed returns one of the actions of a class.
func ActionNamed(c *do.Class, name string) (a Action, ok bool) {
	all := Actions(c)
	i := slices.IndexFunc(all, func(a Action) bool { return a.Name == name })
	if i < 0 {
		return Action{}, false
	}
	return all[i], true
}
