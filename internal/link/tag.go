package link

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
)

// The route tag is the member of a JSON message that names its method. The option tag gives it another name: {"type": "Door.Enter"}.

const routeTag = "method"

var tagName = regexp.MustCompile(`^\w{1,32}$`)

// checkTag says what is wrong with the option tag.
func checkTag(options url.Values) error {
	tag := options.Get("tag")
	if options.Has("tag") && (!tagName.MatchString(tag) || slices.Contains([]string{"id", "message", "error"}, tag)) {
		return fmt.Errorf("tag %.40q: want up to 32 letters, digits and _, and not id, message or error", tag)
	}
	return nil
}

// renameMember returns a JSON object in which the first member called from is called to. Anything else is returned as it is.
func renameMember(text []byte, from, to string) []byte {
	if rest, ok := bytes.CutPrefix(text, []byte(`{"`+from+`"`)); ok {
		return slices.Concat([]byte(`{"`+to+`"`), rest)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if first, err := d.Token(); err != nil || first != json.Delim('{') {
		return text
	}
	for d.More() {
		name, err := d.Token()
		if err == nil && name == from {
			end := int(d.InputOffset()) - 1 // the closing quote
			return slices.Concat(text[:bytes.LastIndexByte(text[:end], '"')+1], []byte(to), text[end:])
		}
		if err != nil || d.Decode(new(json.RawMessage)) != nil {
			break
		}
	}
	return text
}
