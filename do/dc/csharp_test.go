package dc

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// The output is compiled and run by scripts/csharp.sh. These tests need no SDK.

const csharpClient = "../../clients/csharp/"

func csharpOf(t *testing.T, text, namespace string) (string, error) {
	s, err := do.ParseSchema([]byte(text))
	require.NoError(t, err)
	source, err := CSharp(s, namespace, nil)
	return string(source), err
}

func TestCSharpDeclaresEachKindOfField(t *testing.T) {
	source, err := csharpOf(t, `dclass Base {
  int32 Left required broadcast;
  blob Pos ram broadcast; //! type="{X float32 as int16/10, Y float64 as uint8%256}"
};
dclass Talker {
  Say(string) broadcast clsend;
};
dclass Chest : Base, Talker {
  int32 Left required broadcast clsend;
  blob Slots required broadcast; //! type="[4]{Chest id}"
  blob Items ram broadcast; //! type="map []time"
  Open(uint8) clsend; //! type="{}" reply="duration"
};
dclass Login {
};
//! uberdog #7 Login anonymous;
`, "Studio.Game")
	require.NoError(t, err)
	source = strings.NewReplacer("global::Otpd.", "", "global::Studio.Game.", "", "global::System.Collections.Generic.", "").Replace(source)
	for _, want := range []string{
		"namespace Studio.Game\n", "class Chest : Base, ITalker\n", "interface ITalker\n    {\n        EventField<string> Say { get; }",
		`Left_ = Bind("Left", new Field<int>(Codec.Int32));`,
		`Codec<float> c0 = Codec.PackedFloat32("int16", 10, 0, true);`, `Codec.PackedFloat64("uint8", 1, 256, true);`, "w.Bin(3);",
		"new ListField<ChestSlotsItem>(Codecs.c3, 4)", "public ChestSlotsItem(DoId Chest)",
		"public MapField<IReadOnlyList<global::System.DateTime>> Items { get; }", "public CallField<Empty, Duration> Open { get; }",
		`public Login Login_ => (Login)Find(DoId.Parse("#7"))!;`,
	} {
		assert.Contains(t, source, want)
	}
	assert.Equal(t, 1, strings.Count(source, `Bind("Left"`), "a field that is redefined with its type keeps the parent's property")
}

func TestCSharpRefusesAnInvalidNamespace(t *testing.T) {
	for _, namespace := range []string{"", "class", "My Game", "Game.", "Game{}"} {
		_, err := csharpOf(t, "dclass A {\n};\n", namespace)
		assert.ErrorContains(t, err, "is not a namespace")
	}
}

// A field or an UberDOG with the name of a library's member would hide that.
func TestCSharpReservesTheNamesOfTheLibrary(t *testing.T) {
	member := regexp.MustCompile(`(?m)^        (?:public|protected) (?:event |override )?[\w?\[\]]+(?:<.*?>\??)? (\w+)\b`)
	for class, reserved := range map[string]string{"DistributedObject": csObjectMembers, "Client": csClientMembers} {
		text, err := os.ReadFile(csharpClient + "package/Runtime/" + class + ".cs")
		require.NoError(t, err)
		first, _, _ := strings.Cut(string(text), "\n    }\n")
		members := member.FindAllStringSubmatch(first, -1)
		require.Greater(t, len(members), 9)
		for _, m := range members {
			assert.Contains(t, strings.Fields(reserved), m[1], class)
		}
	}
}

// Unity ignores a file of a package from git that has no .meta file, and one whose guid is taken.
func TestUnityPackageHasItsMetaFiles(t *testing.T) {
	const root = csharpClient + "package"
	guids := map[string]string{}
	require.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		if strings.HasSuffix(path, "~") { // Unity does not import such a folder
			return fs.SkipDir
		}
		if asset, isMeta := strings.CutSuffix(path, ".meta"); isMeta {
			_, err = os.Stat(asset)
			return err
		}
		meta, err := os.ReadFile(path + ".meta")
		require.NoError(t, err, "copy the .meta file of a file of the same kind, and give it a new guid")
		guid := regexp.MustCompile(`(?m)^guid: [0-9a-f]{32}$`).FindString(string(meta))
		require.NotEmpty(t, guid, path)
		require.Empty(t, guids[guid], "has the guid of %s", path)
		guids[guid] = path
		return nil
	}))
}
