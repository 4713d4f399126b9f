package wire

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// declaredCodes returns the names of the constants in codes.go that are a request's codes, without the prefix Code.
func declaredCodes(t *testing.T) (names []string) {
	file, err := parser.ParseFile(token.NewFileSet(), "codes.go", nil, 0)
	require.NoError(t, err)

	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.ValueSpec); ok {
			for _, ident := range spec.Names {
				if name, ok := strings.CutPrefix(ident.Name, "Code"); ok && name != "Reason" {
					names = append(names, name)
				}
			}
		}
	}
	return names
}

func TestEachCodeSaysWhetherItIsTemporaryAndWhetherItsOutcomeIsKnown(t *testing.T) {
	declared := declaredCodes(t)
	require.GreaterOrEqual(t, len(declared), len(codes))

	for _, name := range declared {
		i := slices.IndexFunc(codes[:], func(info codeInfo) bool { return info.name == name })
		require.GreaterOrEqual(t, i, 0, "add Code%s to the table codes", name)
		require.NotZero(t, codes[i].transience, "decide whether Code%s is temporary", name)
		require.NotZero(t, codes[i].outcome, "decide whether the outcome of Code%s is known", name)
	}
}

// Callers repeat requests because of these lists. Before you extend one, read each caller of its method.
func TestWhichCodesAreTemporaryOrOfUnknownOutcome(t *testing.T) {
	having := func(property func(Code) bool) []Code {
		all := append(Codes(), Code(len(codes)), CodeReason+Code(ReasonNotReady))
		return slices.DeleteFunc(all, func(c Code) bool { return !property(c) })
	}

	require.Equal(t, []Code{
		CodeEpoch, CodeAway, CodeTimeout, CodeUnknown, CodeNotReady, CodeOverload, CodeLinkLost,
		CodeReadOnly, CodeDiskFull, CodeDBError,
	}, having(Code.Temporary))
	require.Equal(t, []Code{CodeUnknown, CodeLinkLost}, having(Code.OutcomeUnknown))
}

// matchingError matches a code without wrapping it.
type matchingError struct{ code Code }

func (e matchingError) Error() string        { return e.code.Name() }
func (e matchingError) Is(target error) bool { return target == error(e.code) }

func TestHasCodeFindsEachCodeOfAnError(t *testing.T) {
	for _, err := range []error{
		CodeAway,
		fmt.Errorf("save: %w", CodeDBError.Err("locked")),
		errors.Join(CodeGone.Err(""), CodeUnknown),
		matchingError{CodeOverload},
	} {
		require.True(t, HasCode(err, Code.Temporary), err)
	}

	for _, err := range []error{nil, errors.New("database is away"), CodeDenied.Err(""), Code(999)} {
		require.False(t, HasCode(err, Code.Temporary), err)
	}

	for _, code := range Codes() {
		require.True(t, HasCode(code, func(c Code) bool { return c == code }), code)
	}
}
