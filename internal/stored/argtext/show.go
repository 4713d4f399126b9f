package argtext

import (
	"bytes"
	"encoding/json"
	"strings"
)

// Show returns the JSON of a stored argument for operators and exports. It leaves out what has HiddenPrefix,
// because that may be a secret.
func Show(stored string) string {
	typed, _, err := Split(stored)
	if err == nil && typed == nil {
		return stored
	}
	if bytes.HasPrefix(typed, []byte(HiddenPrefix)) {
		return `"(hidden)"`
	}

	var value any
	d := json.NewDecoder(bytes.NewReader(typed))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return `"(damaged)"`
	}

	removeHidden(value)
	text, _ := json.Marshal(value) // it has come from JSON
	return string(text)
}

func removeHidden(value any) {
	switch value := value.(type) {
	case []any:
		for _, elem := range value {
			removeHidden(elem)
		}
	case map[string]any:
		for key, elem := range value {
			if strings.HasPrefix(key, HiddenPrefix) {
				delete(value, key)
			}
			removeHidden(elem)
		}
	}
}
