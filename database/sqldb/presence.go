package sqldb

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
)

// A single daemon on PostgreSQL shows that it runs by the column asked of a row in otpd_daemon. The row has no route and has never been
// seen, so clusters overlook it. Neither a lock nor a connection would do: a pooler shares them, and a lost machine keeps them for hours.
const (
	attendText = `INSERT INTO otpd_daemon (id, name, route, clients, seen, asked) VALUES ($1, '', '', '', '-infinity', statement_timestamp())
		ON CONFLICT (id) DO UPDATE SET asked = excluded.asked`
	departText = `DELETE FROM otpd_daemon WHERE route = '' AND (id = $1 OR asked < statement_timestamp() - interval '1 hour')`
	signText   = `SELECT max(sign)::text FROM (SELECT CASE route WHEN '' THEN asked ELSE seen END AS sign FROM otpd_daemon) d
		WHERE sign > statement_timestamp() - interval '%d ms'`

	attendEvery = time.Second
)

// Attend is for otpd's own daemon, and may change with any release. Until Close, it keeps conversions away from the database.
func (b *Backend) Attend(ctx context.Context, daemon do.ID) {
	if !b.isPostgres() {
		return
	}
	write := func(ctx context.Context, limit time.Duration, text string) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		// The database role reports a database that does not write.
		_ = b.engine.transact(ctx, writing, func(tx transaction) error {
			_, err := tx.query(ctx, statement{text, []any{b.d.id(daemon)}})
			return err
		})
	}
	write(ctx, alive, attendText)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for tick := time.Tick(attendEvery); ; {
			select {
			case <-tick:
				write(ctx, alive, attendText)
			case <-ctx.Done():
				return
			}
		}
	}()
	b.depart = func() {
		cancel()
		<-ended
		write(context.Background(), closeTimeout, departText)
	}
}

// lastSign returns when a daemon has last shown that it runs, "" if none has lately.
func (b *Backend) lastSign(ctx context.Context, tx transaction) (string, error) {
	if !b.isPostgres() {
		return "", nil
	}
	if rows, err := tx.query(ctx, statement{sql: tableExists("otpd_daemon")}); err != nil || len(rows) == 0 {
		return "", err
	}
	rows, err := tx.query(ctx, statement{sql: fmt.Sprintf(signText, alive.Milliseconds())})
	if err != nil {
		return "", err
	}
	sign, _ := rows[0][0].(string)
	return sign, nil
}

// CheckStopped is for otpd's own commands, and may change with any release. It returns ErrInUse if a daemon runs on a PostgreSQL database.
// After a daemon was killed, it takes up to 5 s to tell.
func CheckStopped(ctx context.Context, address string) (err error) {
	b, err := openFor(ctx, address, bare)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	for before := ""; ; time.Sleep(attendEvery / 10) { // the next transaction notices the end of ctx
		sign, err := read(ctx, b, "running daemons", func(tx transaction) (string, error) { return b.lastSign(ctx, tx) })
		if err != nil || sign == "" {
			return err
		}
		if before != "" && sign != before {
			return ErrInUse
		}
		before = sign
	}
}

// excludeDaemons makes daemons that start wait until the transaction ends. It returns ErrInUse if one has started already.
func (b *Backend) excludeDaemons(ctx context.Context, tx transaction) error {
	if err := b.awaitConversion(ctx, tx); err != nil {
		return err
	}
	sign, err := b.lastSign(ctx, tx)
	if sign != "" {
		return ErrInUse
	}
	return err
}

// awaitConversion takes a lock that a conversion has from its beginning to its end.
func (b *Backend) awaitConversion(ctx context.Context, tx transaction) error {
	for _, s := range b.d.lockEpochs() {
		if _, err := tx.query(ctx, s); err != nil {
			return err
		}
	}
	return nil
}
