package bridge

import "reflect"

// ClassName is the name of a class whose Go type has type parameters. Games cannot name this type, so only otpd's own
// packages can declare such classes.
type ClassName string

// GenericClass is a class with type parameters.
type GenericClass interface{ ClassName() ClassName }

// SentType is a type with the memory layout of another one. Its tags may leave out members, and give them other limits.
type SentType struct{ reflect.Type }

// PartlySent is the result of a call that is declared and encoded as another type.
type PartlySent interface{ SentAs() SentType }
