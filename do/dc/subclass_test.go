package dc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestGeneratorsWriteASubclassWithoutFields(t *testing.T) {
	s, err := do.ParseSchema([]byte("dclass Placed /*3 subclasses */ { int32 Chunk required broadcast; }; dclass Wall : Placed {};"))
	require.NoError(t, err)
	written := func(source []byte, err error) string {
		require.NoError(t, err)
		return string(source)
	}
	require.Contains(t, written(TypeScript(s)), "interface Wall extends Thing {\n  Chunk: number\n}")
	require.Contains(t, written(CSharp(s, "Game", nil)), "class Wall : Placed")
	require.Regexp(t, `class Wall extends \w+:\n+\t\S`, written(GDScript(s, GDScriptOptions{Name: "Game"})), "GDScript has no empty block")
	source, _, err := GoSource(s, "game", nil)
	require.Contains(t, written(source, err), "do.Object `do:\"subclasses\"`")
	require.Contains(t, string(source), "type Wall struct {\n\tdo.Object\n\tPlaced\n}")
}
