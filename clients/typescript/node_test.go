package typescript

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/rig/tier"
)

// inNode runs the body of a function in Node.js and decodes what it returns. The function has the exports of a library as otpd,
// and input.
func inNode(t *testing.T, library []byte, body string, input, output any) {
	t.Helper()
	tier.Integration(t)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "otpd.mjs"), library, 0o600))
	script := `import * as otpd from './otpd.mjs'
import { readFileSync } from 'node:fs'
const input = JSON.parse(readFileSync(0, 'utf8'))
console.log(JSON.stringify(await (async () => {` + body + `})()))`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.mjs"), []byte(script), 0o600))
	in, err := json.Marshal(input)
	require.NoError(t, err)
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(dir, "main.mjs"))
	cmd.Stdin, cmd.Stderr = bytes.NewReader(in), &stderr
	out, err := cmd.Output()
	require.NoError(t, err, stderr.String())
	require.NoError(t, json.Unmarshal(out, output))
}

// described parses a schema, and returns it with its JSON.
func described(t *testing.T, text string) (*do.Schema, json.RawMessage) {
	t.Helper()
	s, err := do.ParseSchema([]byte(text))
	require.NoError(t, err, text)
	b, err := dc.BrowserSchema(s)
	require.NoError(t, err)
	return s, b
}

// oneField is the text of a schema with one field of a type.
func oneField(typ string) string {
	return "dclass A {\n  blob F ram; //! type=" + strconv.Quote(typ) + "\n};\n"
}
