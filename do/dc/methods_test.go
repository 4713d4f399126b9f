package dc

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestAllMethodsOfAnObjectAreListed(t *testing.T) {
	var names []string
	for method := range reflect.TypeFor[*do.Object]().Methods() {
		names = append(names, method.Name)
	}
	require.Equal(t, names, objectMethods)
}
