package storedargs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/stored/argtext"
)

// EncodeMessage returns the stored form of the argument of a message, which must be valid as the value of a field. The
// caller checks the length. Package argtext describes the forms.
func EncodeMessage(arg any) ([]byte, error) {
	sent := reflect.ValueOf(arg)
	if isOrdinary(sent.Type()) {
		return json.Marshal(arg)
	}

	plain, arrived := tryPlain(arg)
	if arrived.IsValid() && sameAsField(sent, arrived) {
		return plain, nil
	}

	var secondLine []byte
	if arrived.IsValid() && hasExtras(arrived) {
		secondLine = plain
	}
	typed, err := json.Marshal(new(position).typed(sent))
	if err != nil {
		return nil, err
	}
	if isRedacted(sent) {
		typed = append([]byte(argtext.HiddenPrefix), typed...)
	}
	text := argtext.Join(typed, secondLine)
	if fits(text) || plain == nil || !fits(plain) {
		return text, nil
	}

	// Released games may send whatever fits in the plain form, which is shorter.
	if short := argtext.Deflate(text); fits(short) {
		return short, nil
	}
	return nil, fmt.Errorf("%w: it has %d bytes with what json:\"-\" or a JSON method leaves out, "+
		"and the limit is %d: send less, or insert a row and send its id", ErrLoss, len(text), messagekind.MaxArgs)
}

func fits(text []byte) bool { return len(text) <= messagekind.MaxArgs }

// tryPlain returns the plain form of an argument, and what arrives from it. Each is zero if its step fails.
func tryPlain(arg any) (plain []byte, arrived reflect.Value) {
	v := reflect.New(reflect.TypeOf(arg))
	ok := succeeds(func() (err error) {
		if plain, err = Encode(arg); err != nil {
			return err
		}
		return DecodeMessage(string(plain), v.Interface())
	})
	if !ok {
		return plain, reflect.Value{}
	}
	return plain, v.Elem()
}

// DecodeMessage reads the result of EncodeMessage into the zero value that arg points to. A value that has no place in
// the argument is an error, because it may be somebody's goods.
func DecodeMessage(stored string, arg any) error {
	typed, plain, err := argtext.Split(stored)
	if err != nil {
		return err
	}

	v := reflect.ValueOf(arg).Elem()
	if plain != nil {
		if err := plainForm.decode(plain, v); err != nil {
			return err
		}
	}
	if typed != nil {
		return typedForm.decode(bytes.TrimPrefix(typed, []byte(argtext.HiddenPrefix)), v)
	}
	return nil
}
