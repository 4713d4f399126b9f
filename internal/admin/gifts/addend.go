package gifts

import (
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/wire"
)

// addend is the amount that an addition adds to one field: a number, an entry of a map, or an element of a list.
type addend struct {
	field   *do.Field
	key     string   // in a map
	number  *big.Rat // is added to the field, or to the entry
	element []byte   // without a number: a new entry or element
}

// decimalForm has no exponent, which could make a number of any size.
var decimalForm = regexp.MustCompile(`^[-+]?\d{1,30}(\.\d{1,30})?$`)

// parseAddend reads an amount for the objects of exactly one class.
func parseAddend(class *do.Class, text string) (addend, error) {
	parts := admin.AddendForm.FindStringSubmatch(text)
	if parts == nil {
		return addend{}, admin.Errorf(http.StatusBadRequest,
			"%.60q is not an amount such as Gold=100 or Bag.crown=1", text)
	}
	f, err := admin.FieldOf(class, parts[1])
	if err != nil {
		return addend{}, err
	}

	a := addend{field: f, key: parts[2] + parts[3]}
	err = a.checkField()
	if err == nil {
		err = a.readValue(parts[5], parts[4] == "-")
	}
	if err != nil {
		return addend{}, admin.FieldError(http.StatusUnprocessableEntity, f.Name,
			"cannot add to %s: %.300s", f.Name, err)
	}
	return a, nil
}

func (a *addend) isEntry() bool { return a.field.Type.Kind() == fields.KindMap }

// checkField returns why nothing can be added to the field, or under the key.
func (a *addend) checkField() error {
	f := a.field
	switch {
	case f.Kind != do.FieldState || !f.Keywords.Has(fields.DB):
		return errors.New("it is not a db field")
	case secret.Is(f): // its limits would give the value away
		return errors.New("it is secret")
	case f.Keywords.Has(fields.Latest):
		return errors.New("it is latest, so the game may overwrite it at any time")
	case a.isEntry() && a.key == "":
		return fmt.Errorf("it is a map, so name an entry: %s.KEY=1", f.Name)
	case strings.ContainsRune(a.key, 0):
		return errors.New("the key has a NUL character")
	case a.isEntry():
		return f.Type.Key().Check(fields.AppendString(nil, a.key))
	case a.key != "":
		return errors.New("it is not a map")
	case !f.Type.Numeric() && f.Type.Kind() != fields.KindSlice:
		return errors.New("it is not a number, a map or a list")
	}
	return nil
}

// readValue sets number or element.
func (a *addend) readValue(text string, subtract bool) error {
	t := a.field.Type
	if a.isEntry() {
		t = t.Elem()
	}
	if !t.Numeric() {
		if subtract {
			return errors.New("only numbers can be subtracted")
		}
		return a.readElement(text)
	}

	if !decimalForm.MatchString(text) {
		return fmt.Errorf("%.60q is not a number", text)
	}
	a.number, _ = new(big.Rat).SetString(text) // it has the form
	if subtract {
		a.number.Neg(a.number)
	}

	switch {
	case a.number.Sign() == 0:
		return errors.New("0 would change nothing")
	case isInteger(t) && !a.number.IsInt():
		return fmt.Errorf("%s is not a whole number", text)
	}
	return nil
}

func isInteger(t *fields.Type) bool {
	return t.Kind() >= fields.KindInt8 && t.Kind() <= fields.KindUint64
}

// readElement reads the JSON of an element, by way of a map or list that has only this one.
func (a *addend) readElement(text string) error {
	var element any
	isString := a.field.Type.Elem().Kind() == fields.KindString
	if err := fields.ParseJSON(api.JSONOf(text, isString), &element); err != nil {
		return err
	}

	var whole any = []any{element}
	if a.isEntry() {
		whole = map[string]any{a.key: element}
	}
	value, err := wire.ParseFieldJSON(a.field, whole)
	if err != nil {
		return err
	}

	if a.isEntry() {
		a.element = splitEntries(value)[a.key]
		return nil
	}
	_, a.element, err = fields.ReadArrayHeader(value)
	return err
}

// target names the field or entry.
func (a *addend) target() string {
	if a.isEntry() {
		return a.field.Name + "[" + a.key + "]"
	}
	return a.field.Name
}

// String returns the same text for all spellings of an amount.
func (a *addend) String() string {
	if a.number != nil {
		return a.target() + "=" + decimalText(a.number)
	}
	return a.target() + "=" + a.field.Type.Elem().Text(a.element)
}

func decimalText(n *big.Rat) string {
	digits, _ := n.FloatPrec()
	return n.FloatString(digits)
}

// addTo adds the amount to a checked value of its field, and describes the change. An error says which limit is in
// the way.
func (a *addend) addTo(value []byte) (sum []byte, change string, err error) {
	t := a.field.Type
	switch {
	case a.isEntry():
		sum, change, err = a.addToMap(value)
	case a.number != nil:
		sum, change, err = a.addToNumber(t, value)
	default:
		n, elements, _ := fields.ReadArrayHeader(value)
		sum = slices.Concat(fields.AppendArrayHeader(nil, n+1), elements, a.element)
		change = "gets " + t.Elem().Text(a.element)
	}
	if err == nil {
		err = a.field.Check(sum)
	}

	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", a.target(), err)
	}
	return sum, a.target() + ": " + change, nil
}

// addToMap treats a missing entry as 0, and removes one that becomes 0.
func (a *addend) addToMap(value []byte) (sum []byte, change string, err error) {
	t := a.field.Type.Elem()
	entries := splitEntries(value)
	old, exists := entries[a.key]
	if !exists {
		old = t.Zero()
	}

	switch {
	case a.number == nil && exists:
		return nil, "", errors.New("the entry exists already")
	case a.number == nil:
		entries[a.key] = a.element
		change = "none -> " + t.Text(a.element)
	case t.Text(old) == decimalText(new(big.Rat).Neg(a.number)):
		delete(entries, a.key)
		change = t.Text(old) + " -> none"
	default:
		entries[a.key], change, err = a.addToNumber(t, old)
		if err != nil {
			return nil, "", err
		}
	}

	sum = fields.AppendMapHeader(nil, len(entries))
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		sum = append(fields.AppendString(sum, key), entries[key]...)
	}
	return sum, change, nil
}

// splitEntries returns the encoded elements of a checked map.
func splitEntries(value []byte) map[string][]byte {
	n, rest, _ := fields.ReadMapHeader(value)
	entries := make(map[string][]byte, n+1)
	for range n {
		key, element, _ := fields.ReadString(rest)
		size, _ := fields.Skip(element)
		entries[string(key)] = element[:size]
		rest = element[size:]
	}
	return entries
}

// addToNumber calculates with the texts of numbers, so that no type overflows.
func (a *addend) addToNumber(t *fields.Type, value []byte) (sum []byte, change string, err error) {
	exact, ok := new(big.Rat).SetString(t.Text(value))
	if !ok {
		return nil, "", fmt.Errorf("it is %s", t.Text(value))
	}
	text := decimalText(exact.Add(exact, a.number))

	least, most := t.Range()
	if limit, ok := new(big.Rat).SetString(most); ok && exact.Cmp(limit) > 0 {
		return nil, "", fmt.Errorf("%s would be above its max of %s", text, most)
	}
	if limit, ok := new(big.Rat).SetString(least); ok && exact.Cmp(limit) < 0 {
		return nil, "", fmt.Errorf("%s would be below its min of %s", text, least)
	}
	if a.isEntry() && least == "" && a.number.Sign() < 0 && exact.Sign() < 0 { // few bags declare a min
		return nil, "", fmt.Errorf("%s would be below 0", text)
	}

	sum, err = t.ParseText(text)
	if err != nil || !a.survivesRounding(exact, t.Text(sum)) {
		return nil, "", fmt.Errorf("%s does not fit the type %s", text, t)
	}
	return sum, t.Text(value) + " -> " + t.Text(sum), nil
}

// survivesRounding reports whether a sum is stored to within a hundredth of the amount. A large float swallows a small
// amount, and a packed one is clamped.
func (a *addend) survivesRounding(exact *big.Rat, stored string) bool {
	lost, ok := new(big.Rat).SetString(stored)
	if !ok {
		return false
	}

	lost.Sub(lost, exact)
	lost.Quo(lost, a.number)
	return lost.Abs(lost).Cmp(big.NewRat(1, 100)) <= 0
}
