package daemon

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/internal/test/frozen"
	nodes "github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/messagedirector/worldtime"
	"github.com/otpd/otpd/wire"
)

func TestJSONIsThatOfTheLevel(t *testing.T) {
	forms := frozen.Forms{}
	forms.AddJSON("order", order{})
	forms.AddJSON("result", result{}, "status") // which is public, and so may only grow
	forms.AddJSON("world", worldfile.Header{})
	forms.AddJSON("request", nodes.Request{})
	forms.AddJSON("answer", nodes.Answer{}, "records")
	forms.AddJSON("change", nodes.Change{}, "record")
	forms.AddJSON("vote", nodes.Vote{})
	forms.AddJSON("time", worldtime.Report{})
	frozen.Check(t, "json", forms)
}

func savedAt(level wire.Level) []byte { return worldfile.Encode(&wire.Replica{Epoch: 1}, level) }

func TestMigrationRefusesASavedWorldOfAHigherLevel(t *testing.T) {
	const level = wire.NewestLevel
	for _, name := range []string{worldFile, newWorldFile} {
		k := &WorldKeeper{Data: t.TempDir()}
		require.NoError(t, os.WriteFile(filepath.Join(k.Data, name), savedAt(level+1), 0o600))
		_, err := k.Load(migration.Stopped{Level: level})
		require.ErrorIs(t, err, worldfile.ErrLevel, name)
	}

	snapshots := []migration.Snapshot{{Data: savedAt(level + 1)}}
	_, err := new(WorldKeeper).Load(migration.Stopped{Level: level, Snapshots: snapshots})
	require.ErrorContains(t, err, "use the release and the database that belong to it")
}

func TestMigrationSavesTheWorldAtItsLevel(t *testing.T) {
	const level = wire.NewestLevel
	schema, err := do.ParseSchema([]byte("dclass Lamp {\n};\n"))
	require.NoError(t, err)

	for _, snapshots := range [][]migration.Snapshot{nil, {{}}} {
		k := &WorldKeeper{Data: t.TempDir(), stopped: migration.Stopped{Level: level, Snapshots: snapshots}}
		data, err := k.Save(2, schema, &migration.World{})
		require.NoError(t, err)
		if snapshots == nil {
			data, err = os.ReadFile(filepath.Join(k.Data, nextWorldFile))
			require.NoError(t, err)
		}

		content, err := worldfile.Decode(data)
		require.NoError(t, err)
		require.Equal(t, level, content.Level)
	}
}

func TestNewcomerOfALevelThatIsNotSpokenIsRefused(t *testing.T) {
	for _, level := range []wire.Level{wire.OldestLevel - 1, wire.NewestLevel + 1} {
		err := new(cluster).accept(t.Context(), &newcomer{Protocol: level, Keywords: level.Keywords()})
		require.ErrorIs(t, err, errOtherRelease)
	}
}
