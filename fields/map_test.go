package fields_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
)

func TestAnAbsentEntryDoesNotHaveTheValueOfTheNext(t *testing.T) {
	value, ok := fields.MapOf(fields.Pair{Number: 2, Value: fields.AppendString(nil, "secret")}).Get(1)
	require.False(t, ok)
	require.Nil(t, value)
}
