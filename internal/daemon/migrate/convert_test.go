package migrate

import (
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/wire"
)

func TestMain(m *testing.M) { os.Exit(testpg.Main(m)) }

// Two shards have been saved with different epochs. The next owner of any partition finds the objects of both.
func TestSavedShardsAreCarriedOver(t *testing.T) {
	ctx, address := t.Context(), testpg.URL(t)
	up := func(text string) *do.Schema {
		c := command(t, address, "", text)
		c.Replace = true
		require.NoError(t, c.Up(ctx))
		return c.Schema
	}
	light := up("dclass Lamp { int8 Light ram; };").Class("Lamp").Fields()[0]
	b, err := sqldb.Open(ctx, address)
	require.NoError(t, err)
	defer b.Close()
	_, err = database.Read(ctx, b, database.Cluster{ID: do.NewID(1, 1, 9), Partitions: 1, Created: time.Now()})
	require.NoError(t, err)
	conn, err := pgx.Connect(ctx, address)
	require.NoError(t, err)
	defer conn.Close(ctx)
	for p, id := range []do.ID{do.WellKnown(5), do.NewID(1, 1, 1)} {
		shard := &wire.Replica{Partitions: []do.Partition{id.Partition()}}
		shard.Epoch, err = b.RaiseEpoch(ctx, shard.Partitions)
		require.NoError(t, err)
		values := fields.MapOf(fields.Pair{Number: light.Number, Value: fields.AppendInt(nil, int64(p+3))})
		shard.Images = []wire.Image{{Entry: wire.Entry{DO: id, Fields: values}, Is: wire.ImageAlive}}
		data := worldfile.Encode(shard, wire.NewestLevel)
		_, err = conn.Exec(ctx, "INSERT INTO otpd_saved VALUES ($1, 1, $2)", shard.Epoch, data)
		require.NoError(t, err)
	}

	s := up(`dclass Post {}; dclass Lamp { int8 On ram; float64 Glow ram /*3 was="Light" */; };`)
	var data []byte
	require.NoError(t, conn.QueryRow(ctx, "SELECT data FROM otpd_saved WHERE epoch = ALL (SELECT epoch FROM otpd_partition)").Scan(&data))
	saved, err := worldfile.Decode(data)
	require.NoError(t, err)
	var got []string
	for _, img := range saved.Replicas[0].Images {
		for it := img.Entry.Fields.Iter(); it.Next(); {
			f := s.ByNumber(img.Entry.Class).Field(it.Number())
			got = append(got, f.String()+"="+f.Type.Text(it.Value()))
		}
	}
	require.Equal(t, []string{"Lamp.Glow=3", "Lamp.Glow=4"}, got)
}
