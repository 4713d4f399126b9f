package conform

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// vectors are the vectors of all scenarios, for the unit tests of a client.
type vectors struct {
	Values    []valueVector `json:"values"`
	Steps     []stepVector  `json:"steps"`
	Smoothing []smoothing   `json:"smoothing"`
}

type valueVector struct {
	Field string          `json:"field"` // of Sample
	Type  string          `json:"type"`
	Value json.RawMessage `json:"value"`
	Valid bool            `json:"valid"`
	Bytes string          `json:"bytes,omitempty"` // the canonical encoding of a valid value, in hex
}

type stepVector struct {
	Grid json.RawMessage `json:"grid"`
	From json.Number     `json:"from"`
	X    json.RawMessage `json:"x"`
	Y    json.RawMessage `json:"y"`
	To   *int            `json:"to"` // nil: outside of the grid
}

// Write writes what the author of a client needs into a directory: game.dc, vectors.json, and the scenarios.
func Write(dir string) error {
	registry, err := game.Registry()
	if err != nil {
		return err
	}
	scenarios, err := Scenarios("")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(dir, "scenarios"), 0o755); err != nil {
		return err
	}
	var all vectors
	for _, s := range scenarios {
		if err := errors.Join(all.add(s, registry.Schema()), os.WriteFile(filepath.Join(dir, "scenarios", s.Name+".txt"), []byte(s.text), 0o644)); err != nil {
			return err
		}
	}
	text, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "game.dc"), registry.Schema().Text(), 0o644),
		os.WriteFile(filepath.Join(dir, "vectors.json"), append(text, '\n'), 0o644),
	)
}

// add adds the vectors of a scenario.
func (v *vectors) add(s *Scenario, schema *do.Schema) (err error) {
	var grid json.RawMessage
	for _, st := range s.steps {
		switch st.verb {
		case "game create":
			if text, ok := strings.CutPrefix(st.args[len(st.args)-1], "Ground="); ok {
				grid = json.RawMessage(text)
			}
		case "valid", "invalid":
			err = v.addValues(object{name: "Sample", class: schema.Class("Sample")}, st)
		case "step":
			x := stepVector{Grid: grid, From: json.Number(st.args[0]), X: json.RawMessage(st.args[1]), Y: json.RawMessage(st.args[2])}
			if to, err := strconv.Atoi(st.args[3]); err == nil {
				x.To = &to
			}
			v.Steps = append(v.Steps, x)
		case "smooth":
			var x smoothing
			x, err = parseSmoothing(st.args)
			v.Smoothing = append(v.Smoothing, x)
		}
		if err != nil {
			return fmt.Errorf("%s.txt:%d: %w", s.Name, st.line, err)
		}
	}
	return nil
}

// addValues fails if the server's verdict on a value is not that of the scenario.
func (v *vectors) addValues(sample object, st step) error {
	f, err := sample.field(st.args[0])
	if err != nil {
		return err
	}
	for _, word := range st.args[1:] {
		x := valueVector{Field: f.Name, Type: f.Type.String(), Valid: st.verb == "valid"}
		if x.Value, err = value(word); err != nil {
			return err
		}
		b, err := encode(f.Type, x.Value)
		if accepted := err == nil && f.Check(b) == nil && len(b) < wire.MaxClientFrame; accepted != x.Valid {
			return fmt.Errorf("%s is not %s for the server", word, st.verb)
		}
		if x.Valid {
			x.Bytes = hex.EncodeToString(b)
		}
		v.Values = append(v.Values, x)
	}
	return nil
}
