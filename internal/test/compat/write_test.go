package compat

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

var write = flag.Bool("write", false, "keep the worlds that TestReleaseWritesItsWorlds writes, in "+storedFolder)

// commitFile, at the top of an archive, has the hash of the release that wrote it.
const commitFile = "commit"

// keptFiles are the files of a data directory that go into an archive. The others have keys and addresses.
var keptFiles = []string{"otpd.db", "otpd.db-wal", "world", "running", "clock", backupFile}

// The last release writes all scenes. Without -write, this only shows that the next release's worlds could be written.
func TestReleaseWritesItsWorlds(t *testing.T) {
	if !*write {
		tier.Long(t)
	}

	archive := writeWorlds(t, lastVersion(), releasedCommit, must(t, released))
	if *write && !t.Failed() {
		require.NoError(t, os.WriteFile(filepath.Join(storedFolder, lastVersion()+".zip"), archive, 0o600))
	}
}

// writeWorlds plays each scene with the programs of a release, and returns the archive.
func writeWorlds(t *testing.T, version, commit string, programs side) []byte {
	t.Setenv("TZ", "UTC")
	t.Setenv("OTPD_NODE_NAME", "writer")
	files := fstest.MapFS{commitFile: {Data: []byte(commit)}}

	for _, s := range []scene{streetScene, placesScene, manorScene, recordsScene, postScene, fairScene} {
		for _, one := range s.setupsOf(version) {
			folder := path.Join(s.name, string(one))
			t.Run(folder, func(t *testing.T) {
				u := &upgrade{world: world{t: t}, old: programs, data: t.TempDir(), args: one.args(t)}
				u.version, u.setup, u.shown = version, one, map[string]string{}
				s.write(u)

				for name, content := range u.pack() {
					files[path.Join(folder, name)] = &fstest.MapFile{Data: content, Mode: 0o600}
				}
			})
		}
	}

	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	require.NoError(t, errors.Join(w.AddFS(files), w.Close()))
	return archive.Bytes()
}

// pack returns the files of a stored world by their names.
func (u *upgrade) pack() map[string][]byte {
	shown, err := json.MarshalIndent(u.shown, "", "\t")
	require.NoError(u.t, err)
	files := map[string][]byte{shownFile: shown}

	for _, name := range keptFiles {
		content, err := os.ReadFile(filepath.Join(u.data, name))
		if !errors.Is(err, fs.ErrNotExist) {
			require.NoError(u.t, err)
			files[name] = content
		}
	}

	if world, ok := files["world"]; ok {
		files["world"] = withBoot(world, "an earlier boot")
	}
	if u.setup == onPostgres || u.setup == inCluster {
		files[dumpFile] = dump(u.t, addressOf(u.data, u.args))
	}

	for name, content := range files {
		for _, trace := range []string{worldfile.BootID(), os.TempDir() + "/"} {
			require.False(u.t, bytes.Contains(content, []byte(trace)), "%s has %q of this machine", name, trace)
		}
	}
	return files
}

// aroundDump matches what pg_dump writes before the first table, and its last command to psql. Both depend on
// PostgreSQL's version.
var aroundDump = regexp.MustCompile(`(?s)\A.*?\n(CREATE )|\n\\unrestrict .*`)

// dump returns a database as SQL that any server takes from any role.
func dump(t *testing.T, url string) []byte {
	program, err := testpg.Program("pg_dump")
	require.NoError(t, err)

	text, err := run(".", program, "--inserts", "--no-owner", "--no-privileges", "--encoding=UTF8", url)
	require.NoError(t, err)
	return aroundDump.ReplaceAll(text, []byte("$1"))
}
