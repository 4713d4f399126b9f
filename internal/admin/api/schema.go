package api

import (
	"encoding/json"

	"github.com/otpd/otpd/do"
)

// Schema answers GET /schema.
type Schema struct {
	Fingerprint string    `json:"fingerprint"` // hexadecimal
	Classes     []Class   `json:"classes"`
	UberDOGs    []UberDOG `json:"uberdogs"`
	Text        string    `json:"text"` // as a .dc file
}

// Class is a class of the schema.
type Class struct {
	Name    string       `json:"name"`
	Parents []string     `json:"parents"`
	Stored  bool         `json:"stored"` // it has db fields
	Fields  []ClassField `json:"fields"` // including inherited ones
}

// UberDOG is a global object that takes calls.
type UberDOG struct {
	ID        do.ID  `json:"id"`
	Class     string `json:"class"`
	Anonymous bool   `json:"anonymous"` // players reach it before login
}

// ClassField is a field of a class.
type ClassField struct {
	Name     string          `json:"name"`
	Kind     string          `json:"kind"` // state, event, call or molecular
	Keywords []string        `json:"keywords"`
	Hidden   Hidden          `json:"hidden,omitempty"` // from the operator who asks
	Type     *Type           `json:"type"`             // of the value or argument; a struct of the parts for a molecular field
	Reply    *Type           `json:"reply,omitempty"`  // of a call
	Default  json.RawMessage `json:"default,omitempty"`
}

// Type is a type with its constraints.
type Type struct {
	// Kind is bool, int8 to int64, uint8 to uint64, float32, float64, string, bytes, time, duration, id, array, slice, map or struct.
	Kind    string            `json:"kind"`
	Text    string            `json:"text"`          // for people
	Zero    json.RawMessage   `json:"zero"`          // the zero value, which shows the form of values
	Min     json.RawMessage   `json:"min,omitempty"` // a value of the type
	Max     json.RawMessage   `json:"max,omitempty"`
	MinLen  int               `json:"min_len,omitempty"` // in bytes or elements
	MaxLen  *int              `json:"max_len,omitempty"`
	Pattern string            `json:"pattern,omitempty"` // a Go regular expression for the whole string
	OneOf   []json.RawMessage `json:"one_of,omitempty"`
	Elem    *Type             `json:"elem,omitempty"`
	Key     *Type             `json:"key,omitempty"`
	Members []Member          `json:"members,omitempty"`
}

// Member is a part of a struct.
type Member struct {
	Name string `json:"name"`
	Type *Type  `json:"type"`
}

// ClientSchemas answers GET /schema/clients: which schemas the connected clients were built with.
type ClientSchemas struct {
	Schemas []ClientSchema `json:"schemas"`
	Silent  []Silent       `json:"silent,omitempty"`
}

// ClientSchema is a schema that some clients have.
type ClientSchema struct {
	Fingerprint string `json:"fingerprint"`
	Current     bool   `json:"current"` // it is the one that runs
	Sessions    int    `json:"sessions"`
}
