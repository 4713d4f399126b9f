package do

import (
	"reflect"

	"github.com/otpd/otpd/internal/class/bridge"
)

// className returns the name of the class that a struct declares.
func className(rt reflect.Type) string {
	if generic, ok := reflect.Zero(rt).Interface().(bridge.GenericClass); ok {
		return string(generic.ClassName())
	}
	return rt.Name()
}

// sentAs returns the type by which the result of a call is declared and encoded.
func sentAs(rt reflect.Type) reflect.Type {
	if partly, ok := reflect.Zero(rt).Interface().(bridge.PartlySent); ok {
		return partly.SentAs().Type
	}
	return rt
}
