package messagedirector

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// What can be large in a message weighs about what it takes encoded, or inboxes would have no bound.
func TestWeightIsAboutTheBytes(t *testing.T) {
	for body := range wire.Messages() {
		eachLarge(reflect.ValueOf(body).Elem(), body.Type().String(), func(member string) {
			m := wire.Message{Body: body}
			assert.Greater(t, weight(new(wire.Scale), &m), len(wire.AppendMessage(nil, &m))/2, "the weight of a message has to count %s", member)
		})
	}
}

// eachLarge makes each list and each bin in v large in turn, and calls try.
func eachLarge(v reflect.Value, name string, try func(member string)) {
	const n = 10_000
	switch {
	case v.Type() == reflect.TypeFor[wire.Message]():
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			eachLarge(v.Field(i), name+"."+v.Type().Field(i).Name, try)
		}
	case v.Kind() == reflect.Slice:
		large := reflect.ValueOf([]byte(fields.MapOf(fields.Pair{Number: 1, Value: fields.AppendBin(nil, make([]byte, n))})))
		if v.Type().Elem().Kind() != reflect.Uint8 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			eachLarge(v.Index(0), name, try)
			large = reflect.MakeSlice(v.Type(), n, n)
			if messages, ok := large.Interface().([]wire.Message); ok {
				for i := range messages {
					messages[i].Body = &wire.Tick{}
				}
			}
		}
		v.Set(large.Convert(v.Type()))
		try(name)
		v.SetZero()
	}
}
