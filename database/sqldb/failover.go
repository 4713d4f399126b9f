package sqldb

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/database"
)

// A promoted replica or a restored copy may lack the last claims, and its record of who is alive is out of date. So the database
// remembers which server it was last used on. When that changes, new epochs and terms skip those that may have been lost, and
// nothing is claimed until the living daemons have had time to restore their rows.

// ErrFailover says that nothing can be claimed yet, because PostgreSQL was restarted or replaced a moment ago. It is a
// database.ErrUnavailable.
var ErrFailover = fmt.Errorf("%w: waiting for running daemons to report after its restart or failover", database.ErrUnavailable)

// lease is how long nothing is claimed after a failover.
const lease = 3 * time.Second

// thisServer is an expression that differs on a replica, after a restart, and in any copy of the database or its tables. It needs no
// privileges, unlike the timeline on some hosted servers.
const thisServer = `concat_ws(' ', (extract(epoch FROM pg_postmaster_start_time()) * 1000)::bigint,
	(SELECT oid FROM pg_database WHERE datname = current_database()), 'otpd_cluster'::regclass::oid)`

// clusterTable has the number of shards, the server and since when it is that one, and the floor below new epochs and terms.
const (
	clusterTable = `CREATE TABLE otpd_cluster (one integer PRIMARY KEY CHECK (one = 1), shards integer NOT NULL, server text NOT NULL,
		since timestamp with time zone NOT NULL, floor bigint NOT NULL)`
	clusterRow = `INSERT INTO otpd_cluster VALUES (1, 1, ` + thisServer + `, statement_timestamp() - interval '1 minute', 0)`
)

// noticeFailover raises the floor by more claims than a replica can lack, and by one for each second on the previous server. The latter
// keeps apart two replicas that are promoted from the same state, one after the other.
const noticeFailover = `UPDATE otpd_cluster SET server = ` + thisServer + `, since = statement_timestamp(),
		floor = greatest(floor, (SELECT max(epoch) FROM otpd_partition), (SELECT max(term) FROM otpd_daemon)) + 1000
			+ greatest(0, extract(epoch FROM statement_timestamp() - since))::bigint
	WHERE server <> ` + thisServer

// settledFloor reads the floor, or no row if the server has changed within wait.
func settledFloor(wait time.Duration) statement {
	return statement{sql: fmt.Sprintf("SELECT floor FROM otpd_cluster WHERE since < statement_timestamp() - interval '%d ms'", wait.Milliseconds())}
}

// decide runs a transaction that claims something, or returns ErrFailover if the server has changed within wait.
func (b *Backend) decide(ctx context.Context, wait time.Duration, f func(tx transaction, floor uint32) error) error {
	settled := false
	err := b.change(ctx, func(tx transaction) error {
		answers, err := exchange(ctx, tx, []statement{{sql: noticeFailover}, settledFloor(wait)})
		if settled = err == nil && len(answers[1]) > 0; !settled {
			return err // what was noticed has to be committed
		}
		floor, _ := asInt(answers[1][0][0])
		return f(tx, uint32(floor))
	})
	if err == nil && !settled {
		return ErrFailover
	}
	return err
}
