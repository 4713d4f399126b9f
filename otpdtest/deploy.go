package otpdtest

import (
	"bytes"
	"strings"
	"testing"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rollout"
	"github.com/otpd/otpd/internal/textfile"
)

// Need is what it takes to deploy a release. Each value includes the one before.
type Need int

// The needs of a deployment.
const (
	NeedsNothing   Need = iota // the new process takes over from the old one
	NeedsMigration             // migrate up, while people play
	NeedsStop                  // migrate up with --grow or --replace, while no daemon runs
	NeedsClients               // a stop, and clients that were built with the old schema are refused
)

// The values of Need are those of rollout.Need.
var needNames = [...]string{"NeedsNothing", "NeedsMigration", "NeedsStop", "NeedsClients"}

// CheckDeployment logs what it takes to deploy a game where the schema in a file runs: the commands, and the values that would be set aside.
// The test fails if that is more than accepted. The file is what the deployed release prints with --print-schema.
func CheckDeployment(t testing.TB, file string, next *do.Registry, accepted Need) {
	t.Helper()
	refresh := "after you have deployed, run: go run . --print-schema > " + file
	text, err := textfile.Read(file)
	var deployed *do.Schema
	if err == nil {
		deployed, err = do.ParseSchema(text)
	}
	var advice rollout.Advice
	if err == nil {
		advice, err = rollout.Advise(deployed, next.Schema())
	}
	switch {
	case err != nil:
		t.Errorf("otpdtest: %s: %v\n%s", file, err, refresh)
		return
	case len(deployed.Classes()) == 0: // a shell empties the file, even if the game does not compile
		t.Errorf("otpdtest: %s has no classes\n%s", file, refresh)
		return
	case bytes.Equal(deployed.Text(), next.Schema().Text()):
		t.Logf("otpdtest: the schema is that of %s: the deployment needs %s", file, advice.Need)
		return
	}
	lines := []string{"otpdtest: the schema differs from " + file + ":"}
	for _, d := range do.Differences(deployed, next.Schema()) {
		lines = append(lines, "  "+d.Text)
	}
	lines = append(append(lines, advice.Lines()...), refresh)
	if Need(advice.Need) <= accepted {
		t.Log(strings.Join(lines, "\n"))
		return
	}
	t.Errorf("%s\nif nothing is deployed yet, run that now. To accept this deployment, pass otpdtest.%s to CheckDeployment", strings.Join(lines, "\n"), needNames[advice.Need])
}
