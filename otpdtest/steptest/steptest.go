// Package steptest checks that a game's clients predict the same step as its server.
//
// A predicted step is written twice, in Go and in the client. If the two differ, the game still works, but the server
// keeps correcting the player, who sees that as stutter. [Compare] finds the difference in a test.
package steptest

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"testing"
	"time"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
)

const (
	// stepCount is how many steps are compared, for all starts together.
	stepCount = 10_000

	// meanHold is for how many steps an input is held on average, so that a walk gets far enough to meet walls.
	meanHold = 15
)

// Rule is the server's side of a predicted step. V is the type of the predicted field, and T that of an input.
type Rule[V, T any] struct {
	// Classes are the game's, and Class names the one that has the predicted field.
	Classes *do.Registry
	Class   string

	// Step returns the value after one input. It should be the function that the game's handler calls.
	Step func(V, T) V

	// Input returns a random input.
	Input func(r *rand.Rand) T

	// Starts are the values at which the walks begin. The default is the zero value. A walk stays near its start, so on
	// a map give one for each area, and none in a wall.
	Starts []V

	// Data, if set, is encoded as JSON and given to the client's step as a third argument. It may be the game's map.
	Data any
}

// Compare takes random walks by the server's rule, and fails the test if a client makes any of their steps
// differently. Both results are first rounded as the field stores them, each by its own library. As in a predictor, a
// result that the field cannot hold is dropped, and the member Input and times are not compared. The walks are the same
// in each run.
//
// The pattern, as for [filepath.Glob], must match at least one file with a function step(value, input):
//
//   - A .js or .mjs module exports it, and runs in Node.js 26. It may import otpd's library.
//   - A .ts module exports it, and is loaded by the Vite in the game's node_modules.
//   - A .gd script has it as a static function, and runs in the Godot project around it, which must have game.gd. The
//     engine is the program that the environment variable GODOT names, or else godot.
//
// Each file is a subtest. It is skipped under -short, and if its tool is missing. With OTPD_TEST_TOOLS=required in the
// environment, a missing tool fails the test.
func Compare[V, T any](t *testing.T, rule Rule[V, T], pattern string) {
	t.Helper()
	tier.Integration(t)

	files, err := findScripts(pattern)
	if err != nil {
		t.Fatalf("steptest: %v", err)
	}
	w, err := rule.walk()
	if err != nil {
		t.Fatalf("steptest: %v", err)
	}

	for _, file := range files {
		t.Run(filepath.ToSlash(file), func(t *testing.T) {
			report(t, w.check(t.Context(), file, t.TempDir()))
		})
	}
}

// step is one step as the server makes it. The values are encoded, in hex.
type step struct {
	Before, Input string
	after         string
}

// walk has the server's steps, and what a client needs to repeat them.
type walk struct {
	schema    *do.Schema
	class     string
	valueType *fields.Type
	inputType *fields.Type
	data      any
	steps     []step

	// compared encodes a value again, without the members that only the server sets.
	compared func(value []byte) ([]byte, error)
}

func (r Rule[V, T]) walk() (*walk, error) {
	if r.Classes == nil || r.Step == nil || r.Input == nil {
		return nil, fmt.Errorf("the rule of %q needs Classes, Step and Input", r.Class)
	}
	inputField, predicted, err := fieldsOf(r.Classes.Schema(), r.Class)
	if err != nil {
		return nil, err
	}

	values, err := codecOf[V](predicted.Type)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", predicted, err)
	}
	inputs, err := codecOf[T](inputField.Type.Members()[1].Type.Elem())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", inputField, err)
	}

	steps, err := r.steps(values, inputs)
	if err != nil {
		return nil, err
	}
	return &walk{
		schema: r.Classes.Schema(), class: r.Class, valueType: values.typ, inputType: inputs.typ,
		data: r.Data, steps: steps, compared: values.withoutServersMembers,
	}, nil
}

func fieldsOf(schema *do.Schema, class string) (input, predicted *do.Field, err error) {
	for _, c := range schema.Classes() {
		if input, predicted = c.Inputs(); c.Name() == class && input != nil {
			return input, predicted, nil
		}
	}
	return nil, nil, fmt.Errorf("there is no class %q with a do.Input", class)
}

func (r Rule[V, T]) steps(values codec[V], inputs codec[T]) ([]step, error) {
	starts := r.Starts
	if len(starts) == 0 {
		starts = make([]V, 1)
	}

	var steps []step
	moved := false
	random := rand.New(rand.NewPCG(1, 1))
	for _, start := range starts {
		before, err := values.encode(start)
		if err != nil {
			return nil, fmt.Errorf("the start %+v: %w", start, err)
		}

		var input []byte
		for range max(1, stepCount/len(starts)) {
			if input == nil || random.IntN(meanHold) == 0 {
				in := r.Input(random)
				if input, err = inputs.encode(in); err != nil {
					return nil, fmt.Errorf("the input %+v: %w", in, err)
				}
			}

			after, err := values.encode(r.Step(values.decode(before), inputs.decode(input)))
			if err != nil {
				after = before // the server drops such a step
			}

			s := step{hex.EncodeToString(before), hex.EncodeToString(input), hex.EncodeToString(after)}
			steps = append(steps, s)
			moved = moved || s.after != s.Before
			before = after
		}
	}

	if !moved {
		return nil, fmt.Errorf("no step of %s changes anything: check the rule's Starts and Input", r.Class)
	}
	return steps, nil
}

// codec converts between a Go value and its bytes, which rounds the value as the wire does.
type codec[X any] struct {
	typ  *fields.Type
	bare *fields.Codec
}

func codecOf[X any](t *fields.Type) (codec[X], error) {
	bare, err := fields.CodecOf(reflect.TypeFor[X](), t.Bare())
	return codec[X]{t, bare}, err
}

// encode returns an error if x is outside of its limits.
func (c codec[X]) encode(x X) ([]byte, error) {
	b := c.bare.Append(nil, unsafe.Pointer(&x))
	return b, c.typ.Check(b)
}

// decode decodes bytes that were checked.
func (c codec[X]) decode(b []byte) (x X) {
	_, _ = c.bare.Decode(unsafe.Pointer(&x), b)
	return x
}

func (c codec[X]) withoutServersMembers(value []byte) ([]byte, error) {
	if err := c.typ.Check(value); err != nil {
		return nil, err
	}

	x := c.decode(value)
	for f, member := range reflect.ValueOf(&x).Elem().Fields() {
		if f.IsExported() && (f.Name == "Input" || f.Type == reflect.TypeFor[time.Time]()) {
			member.SetZero()
		}
	}
	return c.bare.Append(nil, unsafe.Pointer(&x)), nil
}
