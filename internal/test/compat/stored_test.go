package compat

import (
	"archive/zip"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/semver"

	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// storedFolder has an archive for each release, with the worlds that the release wrote: see its README.
const storedFolder = "testdata/stored"

// versions are all releases, oldest first. None ever leaves this list.
var versions = []string{"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0"}

func lastVersion() string { return versions[len(versions)-1] }

func atLeast(version, least string) bool { return semver.Compare("v"+version, "v"+least) >= 0 }

// A setup is a way to run a daemon, and to end it.
type setup string

const (
	onSQLite   setup = "sqlite"
	onPostgres setup = "postgres"
	inCluster  setup = "cluster"
	killed     setup = "killed" // on SQLite, with a world file that follows each change
)

// args returns the daemon's flags, with a new database if the setup needs PostgreSQL.
func (s setup) args(t *testing.T) []string {
	switch s {
	case onPostgres:
		return []string{"--db=" + testpg.URL(t)}
	case inCluster:
		return []string{"--db=" + testpg.URL(t), "--cluster", "--bus-token=secret"}
	case killed:
		return []string{"--world=always"}
	default:
		return nil
	}
}

// A scene is a world that each release since some version has written.
type scene struct {
	name, since string
	setups      []setup

	// write plays with the programs of u.old, keeps in u.shown what they show, and ends them.
	write func(u *upgrade)
}

// setupsOf returns the setups in which a release has written the scene.
func (s scene) setupsOf(version string) []setup {
	if !atLeast(version, s.since) {
		return nil
	}

	return slices.DeleteFunc(slices.Clone(s.setups), func(one setup) bool {
		return version == "0.1.0" && (one == inCluster || one == killed) // it had no cluster, and no world file
	})
}

// each runs a subtest on a fresh copy of each stored world of the scene.
func (s scene) each(t *testing.T, test func(*upgrade)) { s.eachOf(t, s.since, s.setups, test) }

// eachOf is each for the releases since a version, and for some setups.
func (s scene) eachOf(t *testing.T, since string, setups []setup, test func(*upgrade)) {
	tier.Integration(t)
	t.Parallel()

	count := 0
	for _, version := range versions {
		for _, one := range s.setupsOf(version) {
			if !atLeast(version, since) || !slices.Contains(setups, one) {
				continue
			}

			count++
			t.Run(version+"/"+string(one), func(t *testing.T) {
				t.Parallel()
				test(s.unpack(t, version, one))
			})
		}
	}
	require.NotZero(t, count, "no stored world was chosen")
}

// The names in the folder of a stored world that are not files of its data directory.
const (
	shownFile = "shown.json"
	dumpFile  = "database.sql"
)

// unpack returns a stored world in a new data directory and database. No daemon runs yet.
func (s scene) unpack(t *testing.T, version string, one setup) *upgrade {
	u := newUpgrade(t, one.args(t))
	u.version, u.setup = version, one

	files, err := fs.Sub(archiveOf(t, version), path.Join(s.name, string(one)))
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(u.data, files))
	require.NoError(t, json.Unmarshal(u.file(shownFile), &u.shown))

	if one == onPostgres || one == inCluster {
		db := openDatabase(t, addressOf(u.data, u.args))
		_, err := db.ExecContext(t.Context(), string(u.file(dumpFile)))
		require.NoError(t, errors.Join(err, db.Close()))
	}

	if one == killed { // a daemon trusts such a file only until the machine reboots
		world := withBoot(u.file("world"), worldfile.BootID())
		require.NoError(t, os.WriteFile(filepath.Join(u.data, "world"), world, 0o600))
	}
	return u
}

func archiveOf(t *testing.T, version string) fs.FS {
	archive, err := zip.OpenReader(filepath.Join(storedFolder, version+".zip"))
	require.NoError(t, err, "see %s/README.md", storedFolder)
	t.Cleanup(func() { require.NoError(t, archive.Close()) })
	return archive
}

var bootInHeader = regexp.MustCompile(`"Boot":"[^"]*"`)

// withBoot returns a world file with another boot id in its header. It does not use package worldfile, so that a
// mistake there cannot repair the file for itself.
func withBoot(file []byte, boot string) []byte {
	const lengthAt, headerAt = len("otpd world 1\n") + 8, len("otpd world 1\n") + 16

	end := headerAt + int(binary.BigEndian.Uint32(file[lengthAt:]))
	header := bootInHeader.ReplaceAll(file[headerAt:end], fmt.Appendf(nil, `"Boot":%q`, boot))

	frame := binary.BigEndian.AppendUint32(nil, uint32(len(header)))
	frame = binary.BigEndian.AppendUint32(frame, crc32.Checksum(header, crc32.MakeTable(crc32.Castagnoli)))
	return slices.Concat(file[:lengthAt], frame, header, file[end:])
}

// showViews keeps what some commands of the release print as JSON.
func (u *upgrade) showViews(commands ...string) {
	for _, words := range commands {
		u.shown[words] = u.otpd(u.old, words+" --json")
	}
}

// requireViews checks that the commands print all that they printed in the release which wrote the world. It asks
// both today's otpd and the last release's.
func (u *upgrade) requireViews(commands ...string) {
	u.t.Helper()
	for _, words := range commands {
		for _, s := range []side{u.now, u.old} {
			got := u.otpd(s, words+" --json")
			require.Empty(u.t, lacking("", parseJSON(u.t, u.shown[words]), parseJSON(u.t, got)), "%s: %s", words, got)
		}
	}
}

// parseJSON returns all values of a text, with exact numbers.
func parseJSON(t *testing.T, text string) (all []any) {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()

	for decoder.More() {
		var value any
		require.NoError(t, decoder.Decode(&value), text)
		all = append(all, value)
	}
	require.NotEmpty(t, all)
	return all
}

// lacking lists where a JSON value differs from the wanted one. Its objects may have further members, and its times
// may be in another time zone.
func lacking(at string, want, got any) (differences []string) {
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			for name, member := range want {
				differences = append(differences, lacking(at+"."+name, member, got[name])...)
			}
			return differences
		}

	case []any:
		if got, ok := got.([]any); ok && len(got) == len(want) {
			for i := range want {
				differences = append(differences, lacking(fmt.Sprint(at, "[", i, "]"), want[i], got[i])...)
			}
			return differences
		}

	default:
		if want == got || sameTime(want, got) {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s: was %v, is %v", at, want, got)}
}

func sameTime(a, b any) bool {
	first, errFirst := time.Parse(time.RFC3339, fmt.Sprint(a))
	second, errSecond := time.Parse(time.RFC3339, fmt.Sprint(b))
	return errFirst == nil && errSecond == nil && first.Equal(second)
}

func TestOnlyAdditionsToAViewAreIgnored(t *testing.T) {
	const was = `{"n": 9007199254740993, "list": [{"at": "2027-01-05T10:00:00Z"}]}`

	for is, same := range map[string]bool{
		`{"n": 9007199254740993, "list": [{"at": "2027-01-05T11:00:00+01:00", "new": 1}], "new": 1}`: true,

		`{"n": 9007199254740992, "list": [{"at": "2027-01-05T10:00:00Z"}]}`:     false,
		`{"n": 9007199254740993, "list": [{"at": "2027-01-05T10:00:01Z"}]}`:     false,
		`{"n": 9007199254740993, "list": [{"at": "2027-01-05T10:00:00Z"}, {}]}`: false,
		`{"n": 9007199254740993, "list": [{}]}`:                                 false,
		`{"n": 9007199254740993}`:                                               false,
	} {
		require.Equal(t, same, len(lacking("", parseJSON(t, was), parseJSON(t, is))) == 0, is)
	}
}

func TestEachReleaseHasItsStoredWorlds(t *testing.T) {
	archives, err := filepath.Glob(filepath.Join(storedFolder, "*.zip"))
	require.NoError(t, err)
	require.Len(t, archives, len(versions))

	commit, err := fs.ReadFile(archiveOf(t, lastVersion()), commitFile)
	require.NoError(t, err)
	require.Equal(t, releasedCommit, string(commit), "write the new release's worlds: see %s/README.md", storedFolder)
}
