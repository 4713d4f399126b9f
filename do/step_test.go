package do_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/class/evolve"
)

func schemaAt(t *testing.T, text string) *do.Schema {
	t.Helper()
	s, err := do.ParseSchema([]byte(text))
	require.NoError(t, err)
	return s
}

func TestStepTravelsWithTheTextButIsInNoFingerprint(t *testing.T) {
	const class = "dclass Hero {\n  int32 Gold required db;\n};\n"
	plain := schemaAt(t, class)
	s := evolve.WithStep(evolve.WithStep(plain, 3), 12)
	require.Equal(t, class+"/*3 step 12; */\n", string(s.Text()))
	require.Equal(t, plain.Fingerprint(), s.Fingerprint())
	require.Equal(t, class, string(evolve.WithStep(s, 0).Text()))
	require.Equal(t, 12, schemaAt(t, string(s.Text())).Step())

	file, err := dc.Read(dc.Source{Name: "game.dc", Text: s.Text()}, dc.Source{Name: "more.dc", Text: []byte("/*3 step 2; */")})
	require.NoError(t, err)
	read, _, err := file.Schema()
	require.NoError(t, err)
	require.Equal(t, s.Text(), read.Text())

	for _, wrong := range []string{"step;", "step -1;", "step 1.5;", `step "1";`, "step 2147483648;", "step 1"} {
		_, err := do.ParseSchema([]byte(class + "/*3 " + wrong + " */"))
		require.ErrorIs(t, err, do.ErrSchema, wrong)
	}
}

func TestOnlyAMigrationChangesTheStepOfACluster(t *testing.T) {
	cluster := schemaAt(t, "dclass Hero { blob Bag required db; //! type=\"[2]int8\"\n}; /*3 step 2; */")
	for _, step := range []int{0, 2, 5} {
		merged, err := evolve.Merge(cluster, evolve.WithStep(schemaAt(t, "dclass Pet {};"), step))
		require.NoError(t, err)
		longer := evolve.WithStep(schemaAt(t, "dclass Hero { blob Bag required db; //! type=\"[3]int8\"\n};"), step)
		replaced, _ := evolve.Replace(cluster, longer)
		unbound, err := evolve.Unbind(cluster, longer)
		require.NoError(t, err)
		for _, s := range []*do.Schema{merged, replaced, unbound, evolve.Grow(cluster, longer)} {
			require.Equal(t, 2, s.Step())
		}
		same, err := evolve.Merge(cluster, evolve.WithStep(cluster, step))
		require.NoError(t, err)
		require.Same(t, cluster, same)
	}
}
