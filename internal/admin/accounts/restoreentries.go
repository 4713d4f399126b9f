package accounts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/otpd/otpd/internal/operator/api"
)

// differingEntries returns the entries in which two maps, lists or structs differ, at any depth. Either may be nil. It
// returns nothing for other values.
func differingEntries(path string, old, next json.RawMessage) (entries []api.RestoredEntry) {
	add := func(path string, old, next json.RawMessage) {
		if bytes.Equal(old, next) {
			return
		}
		if old != nil && next != nil {
			if inner := differingEntries(path, old, next); len(inner) > 0 {
				entries = append(entries, inner...)
				return
			}
		}
		entries = append(entries, api.RestoredEntry{Path: path, Old: old, New: next})
	}

	if a, b, ok := decodeBoth[map[string]json.RawMessage](old, next); ok {
		keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
		slices.Sort(keys)
		for _, key := range slices.Compact(keys) {
			add(pathOfKey(path, key), a[key], b[key])
		}
	}

	// An element is shown whole, because its index does not say which item it is.
	if a, b, ok := decodeBoth[[]json.RawMessage](old, next); ok {
		lost, gained := unmatched(a, b), unmatched(b, a)
		for i := range max(len(a), len(b)) {
			if lost[i] != nil || gained[i] != nil {
				entry := api.RestoredEntry{Path: fmt.Sprintf("%s[%d]", path, i), Old: lost[i], New: gained[i]}
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

func decodeBoth[T any](old, next json.RawMessage) (a, b T, ok bool) {
	decode := func(text json.RawMessage, to *T) bool { return text == nil || json.Unmarshal(text, to) == nil }
	ok = decode(old, &a) && decode(next, &b)
	return a, b, ok
}

// unmatched returns by index the elements that another list lacks. Lists of one length are compared slot by slot. In
// others an element matches wherever it is, so one that was taken out does not make all later ones differ.
func unmatched(list, other []json.RawMessage) map[int]json.RawMessage {
	inPlace := func(i int) bool { return i < min(len(list), len(other)) && bytes.Equal(list[i], other[i]) }
	spare := map[string]int{}
	for i, element := range other {
		if !inPlace(i) && len(list) != len(other) {
			spare[string(element)]++
		}
	}

	left := map[int]json.RawMessage{}
	for i, element := range list {
		switch {
		case inPlace(i):
		case spare[string(element)] > 0:
			spare[string(element)]--
		default:
			left[i] = element
		}
	}
	return left
}

// pathOfKey quotes a key unless it is one word. A player may have chosen it.
func pathOfKey(path, key string) string {
	isOdd := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' }
	if key == "" || strings.ContainsFunc(key, isOdd) {
		return path + "[" + strconv.Quote(key) + "]"
	}
	return path + "." + key
}
