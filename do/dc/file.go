package dc

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/internal/class/decl"
)

// Source is the text of a file, with its name for messages.
type Source struct {
	Name string
	Text []byte
}

// File is the contents of one or more .dc files. It is not changed after Read.
type File struct {
	imports  []Import
	keywords map[string]bool // declared in the files; the nine historical ones need no declaration
	classes  []*class        // dclasses and structs, in order
	switches []*class        // declared by name
	typedefs []*typedef
	bindings []do.Binding
	step     int

	byName map[string]any // *class or *typedef
	fields int            // numbers assigned so far (rule 152)
	weight int            // of all types, see maxWeight
	rights []string       // see decl.RightMark
}

// Import is an import statement. It names Python modules and has no effect here.
type Import struct {
	Module  string
	Symbols []string // of from MODULE import SYMBOLS
}

// Imports returns the import statements in order. The caller must not change the slice.
func (f *File) Imports() []Import { return f.imports }

// class is a dclass, a struct, or the struct for a switch.
type class struct {
	at          decl.Position
	name        string // empty for a struct within a parameter
	isStruct    bool
	choice      *switchDecl // of a switch
	parents     []*class
	traits      decl.Traits
	was         string
	constructor *field
	fields      []*field
	number      int // index in File.classes; -1 for a struct (rule 152)
	weight      int

	// As a value, see setMembers.
	members     []*field
	memberNames []string
}

// field returns an own or inherited field: the child's before the parents', the first parent's before the second's (rule 153).
func (c *class) field(name string) *field {
	for _, f := range c.fields {
		if f.name == name {
			return f
		}
	}
	for _, p := range c.parents {
		if f := p.field(name); f != nil {
			return f
		}
	}
	return nil
}

// form is how a field is written.
type form uint8

const (
	atomic    form = iota // name(params) keywords;
	parameter             // type name keywords;
	molecular             // name : parts;
	gone                  // //! gone;
)

// field is a field of a dclass, or a member of a struct.
type field struct {
	at       decl.Position
	name     string // may be empty in a struct
	class    *class // the class that declares it
	form     form
	params   []param // of a parameter field: one, with the field's name
	parts    []*field
	keywords []keyword
	timeout  time.Duration
	save     time.Duration
	secret   bool
	indexes  decl.Indexes
	retired  bool
	was      map[string]string
	def      *value                    // of an atomic field as a whole, which Astron allows
	note     *lex.Token[decl.Position] // the structured comment
	number   int                       // over all files (rule 152)
}

// keyword is a word after a field.
type keyword struct {
	name string
	at   decl.Position
	flag uint32 // the historical bit, or 0 for a keyword that is hashed by name

	// declared says that the file declares the keyword. It stays the file's own when otpd gets one of that name.
	declared bool
}

// param is an argument of an atomic field, or the value of a parameter field.
type param struct {
	at   decl.Position
	name string // may be empty
	typ  *typ
	def  *value
}

// typedef names a type, and may give it a default.
type typedef struct {
	at   decl.Position
	name string
	typ  *typ
	def  *value
}

// base is a built-in type. Apart from the last three, the values are those that the other readers hash.
type base int32

const (
	baseInt8 base = iota
	baseInt16
	baseInt32
	baseInt64
	baseUint8
	baseUint16
	baseUint32
	baseUint64
	baseFloat64
	baseString
	baseBlob
	baseBlob32
	baseInt16Array
	baseInt32Array
	baseUint16Array
	baseUint32Array
	baseInt8Array
	baseUint8Array
	baseUint32Uint8Array
	baseChar
	baseFloat32 // Astron only
	baseClass   // a struct or dclass
	baseArray   // of elem
)

// baseWords are the words for the built-in types, in the order of the constants.
var baseWords = []string{
	"int8", "int16", "int32", "int64", "uint8", "uint16", "uint32", "uint64", "float64", "string", "blob", "blob32",
	"int16array", "int32array", "uint16array", "uint32array", "int8array", "uint8array", "uint32uint8array", "char",
	"float32",
}

// lengthy reports whether the range of such a type limits its length.
func (b base) lengthy() bool { return b == baseString || b == baseBlob || b == baseBlob32 }

// elems are the element types of the built-in arrays.
var elems = map[base]base{
	baseInt8Array: baseInt8, baseInt16Array: baseInt16, baseInt32Array: baseInt32,
	baseUint8Array: baseUint8, baseUint16Array: baseUint16, baseUint32Array: baseUint32,
}

// typ is a type in a file. It is shared and not changed after it was read.
type typ struct {
	at      decl.Position
	base    base
	class   *class // of baseClass
	elem    *typ   // of baseArray
	divisor uint32 // of numbers; 1 if not given
	modulus float64
	ranges  []span // of the value, of the length, or of the number of elements
	alias   *typedef
	weight  int
}

// span is a range as the file has it, before applying the divisor.
type span struct{ lo, hi number }

// value is a default.
type value struct {
	at     decl.Position
	kind   lex.Kind // lex.Number, lex.String, lex.Hex; lex.Punct for a list
	num    number
	text   string
	list   []value
	name   string // of name=value within a struct
	repeat int    // within a list: 1, or the number after *
}
