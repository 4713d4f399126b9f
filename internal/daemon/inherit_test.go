package daemon

import (
	"encoding/json"
	"log/slog"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
)

// notInherited says why a start without settings opens nothing to players by the default of a key.
var notInherited = map[string]string{
	"the default admits the fewest": "listen origins plain_from agents admin_hosts admin_proxies",
	"it is only for this machine":   "bus bus_token admin",
	"such a start never has it":     "db cert key domain acme_url acme_email cluster roles spread_roles",
	"keepHandsOff sees to it":       "dev migrate ledger_keep run_jobs",
	"it only tells players the way": "public drain_to",
	"it is about the process":       "user node_name db_direct db_wait drain bus_queue bus_queues",
	"it is about storage":           "data schema partitions world idle_unload backup_every backup_keep backup_dir",
	"it is about the bucket":        "backup_to backup_public_key",
	"it is about speed":             "write_every report_every shards states workers flush_most beat",
	"only operators see it":         "record history history_mib sums sums_every log_level log_format",
}

func TestEverySettingIsInheritedOrOpensNothing(t *testing.T) {
	var cfg Config
	classified := slices.Collect(maps.Keys(cfg.restraints()))
	for _, keys := range notInherited {
		classified = append(classified, strings.Fields(keys)...)
	}

	var all []string
	for field, value := range reflect.ValueOf(&cfg).Elem().Fields() {
		key := field.Tag.Get("yaml")
		all = append(all, key)
		if setting, inherited := cfg.restraints()[key]; inherited {
			_, live := field.Tag.Lookup("live")
			require.Same(t, value.Addr().Interface(), setting, key)
			require.Empty(t, field.Tag.Get("secret"), key)
			require.Equal(t, key == "per_address", live, "recordProduction has to know that %s is reloaded", key)
		}
	}
	require.ElementsMatch(t, all, classified, "add a new setting to Config.restraints, or to notInherited")
}

// Databases have this text, so later releases must read it.
const strictRecord = `{"budget":"32kB","heartbeat":10000000000,"interests":"disabled","linger":1000000000,` +
	`"no_relocate":true,"per_address":3,"proxies":"127.0.0.1","version":"7"}`

func TestRecordOfRestraints(t *testing.T) {
	cfg := Config{Interests: "any", Version: "7", Linger: time.Minute}
	changes, err := cfg.inherit(strictRecord, Sources{"interests": "flag --interests"})
	require.NoError(t, err)
	require.Equal(t, "budget=32kB heartbeat=10s linger=1s no_relocate=true per_address=3 proxies=127.0.0.1", changes)

	changes, err = cfg.inherit(`{"interests":"disabled","of_a_later_release":[],"data":"/elsewhere"}`, nil)
	require.NoError(t, err)
	require.Equal(t, "interests=disabled", changes)
	changes, err = cfg.inherit(`{"interests":"any"}`, nil)
	require.NoError(t, err)
	require.Empty(t, changes, "it would allow more")
	record, err := json.Marshal(cfg.restraints())
	require.NoError(t, err)
	require.JSONEq(t, strictRecord, string(record))

	for _, damaged := range []string{`{"interests":`, `{"interests":5}`} {
		require.ErrorContains(t, new(Daemon).inheritRestraints(damaged), "start with those settings")
	}
}

func TestRestraintsOutlastOtherDaemonsAndRestarts(t *testing.T) {
	ctx, data := t.Context(), t.TempDir()
	b, err := sqldb.Open(ctx, "sqlite:"+filepath.Join(data, DatabaseFile))
	require.NoError(t, err)
	require.NoError(t, b.RecordUsage(ctx, sqldb.Usage{Production: true, Settings: strictRecord}))
	withoutAgent := Daemon{backend: b, cfg: Config{Roles: roleState, Agents: 1, Interests: "any"}}
	withoutAgent.recordProduction(ctx, 0)
	require.NoError(t, b.Close())

	cfg := Config{Listen: "127.0.0.1:0", Data: data, Dev: true, Partitions: 1, Shards: 1, Agents: 1, Interests: "any"}
	d, err := StartWith(ctx, cfg, slog.New(slog.DiscardHandler), Hosted{ImpliedDev: true})
	require.NoError(t, err)
	require.NoError(t, d.Stop())

	d, err = d.Again(ctx, StartOver{new(database.Replacement)})
	require.NoError(t, err)
	require.NoError(t, d.Stop())
	require.Equal(t, "disabled", d.cfg.Interests)
}
