package storedargs

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// pairing finds the stored value of each member of a struct. It follows the rules of migrations as far as it can
// without the history of the schema, and refuses what only that could decide.
type pairing struct {
	Reader
	stored  object
	was     map[string]string // by stored key: the earlier name that the writer knew
	members []member

	sources map[string]string // by the key of a member: the stored key with its value
	taken   map[string]bool   // by stored key
}

// pair returns the stored key that has the value of each member, by the key of the member.
func (r Reader) pair(stored object, was map[string]string, members []member) (map[string]string, error) {
	p := &pairing{Reader: r, stored: stored, was: was, members: members}
	p.sources, p.taken = make(map[string]string), make(map[string]bool)
	if err := p.undoRenames(); err != nil {
		return nil, err
	}

	if !p.renamedWithoutRecord() {
		for _, m := range members {
			if m.was != "" && !p.writerKnew(m) {
				p.take(m, m.was)
			}
		}
	}
	for _, m := range members {
		p.take(m, m.key)
	}

	return p.sources, p.checkLeftovers()
}

// take gives a member the stored value with a name, if both are free. It reports whether it did.
func (p *pairing) take(m member, name string) bool {
	key, ok := findKey(p.stored, name)
	if !ok || !p.sameName(key, name) || p.taken[key] || p.hasValue(m) {
		return false
	}

	p.sources[m.key] = key
	p.taken[key] = true
	return true
}

func (p *pairing) sameName(a, b string) bool {
	return a == b || (!p.exactCase && strings.EqualFold(a, b))
}

func (p *pairing) hasValue(m member) bool {
	_, ok := p.sources[m.key]
	return ok
}

// writerKnew reports whether the program that has stored the arguments had the rename of a member, too.
func (p *pairing) writerKnew(m member) bool { return p.was[m.key] == m.was }

// find returns the first member that meets a condition.
func (p *pairing) find(wanted func(member) bool) (member, bool) {
	i := slices.IndexFunc(p.members, wanted)
	if i < 0 {
		return member{}, false
	}
	return p.members[i], true
}

// memberFor returns the member that a stored key belongs to by its name alone.
func (p *pairing) memberFor(key string) (member, bool) {
	return p.find(func(m member) bool { return p.sameName(m.key, key) })
}

// isEarlierName reports whether a member claims a stored key by a rename that the writer did not know.
func (p *pairing) isEarlierName(key string) bool {
	_, claimed := p.find(func(m member) bool { return p.sameName(m.was, key) && !p.writerKnew(m) })
	return claimed
}

// undoRenames pairs the values that a later release has renamed with the members that still have the earlier names.
func (p *pairing) undoRenames() error {
	for again := true; again; {
		again = false
		for _, key := range slices.Sorted(maps.Keys(p.was)) {
			// While a member has the later name and no other value, the tag may just have been removed.
			earlier, ok := p.earlierMember(key)
			if later, stays := p.memberFor(key); ok && (!stays || p.hasValue(later)) {
				again = p.take(earlier, key) || again
			}
		}
	}

	for _, key := range slices.Sorted(maps.Keys(p.was)) {
		earlier, ok := p.earlierMember(key)
		if ok && !p.hasValue(earlier) && p.was[earlier.key] != "" && earlier.was != p.was[earlier.key] {
			return fmt.Errorf("the %s was added by a release in which %s has was=%s, and this one has both names "+
				"without that tag: retry it with a release that has the tag", p.Of, key, p.was[key])
		}
	}
	return nil
}

// earlierMember returns the member that has the name which a stored key had before, unless this program knows of that
// rename or of a later one.
func (p *pairing) earlierMember(key string) (member, bool) {
	later, stays := p.memberFor(key)
	if (stays && (later.was == p.was[key] || later.name == p.was[key])) || p.isEarlierName(key) {
		return member{}, false
	}
	return p.find(func(m member) bool { return m.name == p.was[key] })
}

// renamedWithoutRecord reports whether values have their present names although nothing records that, as earlier
// releases of otpd wrote them: all keys belong to members, and one of them has only existed since its rename.
func (p *pairing) renamedWithoutRecord() bool {
	if len(p.was) > 0 {
		return false
	}

	renamed := false
	for key := range p.stored {
		m, ok := p.memberFor(key)
		if !ok {
			return false
		}
		renamed = renamed || (m.was != "" && !p.isEarlierName(key))
	}
	return renamed
}

// checkLeftovers refuses what may be a rename that no tag names: a stored value has no member, and a member that could
// have had it has no value.
func (p *pairing) checkLeftovers() error {
	for _, key := range slices.Sorted(maps.Keys(p.stored)) {
		if p.taken[key] || isZero(p.stored[key]) {
			continue
		}

		for _, m := range p.members {
			if p.lacksValue(m) && m.couldHaveHad(p.stored[key]) {
				return fmt.Errorf("the %[3]s has a value for %[1]s, which is no member, and none for %[2]s: "+
					"if that is its new name, add was=%[1]s to its do tag; if not, keep %[1]s while such %[3]ss wait",
					key, m.name, p.Of)
			}
		}
		if p.Strict {
			return fmt.Errorf("the %[1]s has a value for %[2]s, which is no member: keep %[2]s while such %[1]ss wait",
				p.Of, key)
		}
	}
	return nil
}

// lacksValue reports whether a member has no stored value, and the reason is not just that a zero was left out.
func (p *pairing) lacksValue(m member) bool {
	return !p.hasValue(m) && (!m.optional || (m.was != "" && !p.writerKnew(m)))
}

// couldHaveHad reports whether a stored value may be that of the member. A struct counts in any case, because embedding
// it moves its members to another level of the JSON.
func (m member) couldHaveHad(value json.RawMessage) bool {
	isStruct := pointee(m.typ).Kind() == reflect.Struct && !encodesItself(pointee(m.typ))
	return m.was != "" || isStruct || value[0] == '{' || json.Unmarshal(value, reflect.New(m.typ).Interface()) == nil
}

func isZero(value json.RawMessage) bool {
	return slices.Contains([]string{`0`, `""`, `false`, `null`, `[]`, `{}`}, string(value))
}
