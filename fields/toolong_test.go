package fields

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAValueThatIsTooLongNamesTheLimit(t *testing.T) {
	half := strings.Repeat("x", MaxValueLen/2)
	for text, value := range map[string][]byte{
		"string":   AppendString(nil, half+half+"x"),
		"[]string": AppendString(AppendString(AppendArrayHeader(nil, 2), half), half),
	} {
		typ, err := ParseType(text)
		require.NoError(t, err)
		require.ErrorIs(t, typ.Check(value), ErrLength)
		require.ErrorContains(t, typ.Check(value), "the limit of a value is 1048576 bytes")
	}
}
