package bucket

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/rig/tests3"
)

var monday = time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)

const treasure = "the dragon's hoard"

// world makes backups of a database with so many bytes of filling.
type world struct {
	t   *testing.T
	id  string
	job backup.Job
}

func newWorld(t *testing.T, seed uint64, filling int) *world {
	path := filepath.Join(t.TempDir(), "otpd.db")
	b, err := sqldb.OpenSQLite(t.Context(), path)
	require.NoError(t, err)
	_, err = b.Cluster(t.Context(), database.Cluster{ID: do.NewID(0, 1, seed), Partitions: 1, Created: monday})
	require.NoError(t, err)
	_, err = b.RaiseEpoch(t.Context(), []do.Partition{0, 1})
	require.NoError(t, err)
	require.NoError(t, b.Close())

	db, err := sql.Open("sqlite", path)
	require.NoError(t, err)
	_, err = db.Exec("CREATE TABLE cave AS SELECT ? AS name, zeroblob(?) AS gold", treasure, filling)
	require.NoError(t, err)
	require.NoError(t, db.Close())

	return &world{t, do.NewID(0, 1, seed).String(), backup.Job{Database: "sqlite:" + path, Dir: t.TempDir()}}
}

func (w *world) backUp(day int, regular bool) backup.Entry {
	job := w.job
	job.Time, job.Regular = monday.AddDate(0, 0, day), regular
	e, err := job.Run(w.t.Context())
	require.NoError(w.t, err)
	return e
}

// mirror does what a daemon does on a day, and returns the days of the backups that it has uploaded.
func (w *world) mirror(b *Bucket, key PublicKey, day, keep int) (uploaded []int, err error) {
	m := Mirror{Bucket: b, Key: key, World: w.id, Keep: keep, Now: monday.AddDate(0, 0, day)}
	local, err := (&backup.Folder{Dir: w.job.Dir, World: w.id}).List(m.Now)
	require.NoError(w.t, err)

	m.Uploaded = func(o Object) { uploaded = append(uploaded, dayOf(o)) }
	stored, err := m.Update(w.t.Context(), local)
	require.NoError(w.t, m.Prune(w.t.Context(), stored))
	return uploaded, err
}

func dayOf(o Object) int { return int(o.Time.Sub(monday).Hours() / 24) }

func newKeys(t *testing.T) (PublicKey, SecretKey) {
	publicText, secretText, err := NewKeys()
	require.NoError(t, err)
	public, err := ParsePublicKey(publicText)
	require.NoError(t, err)
	secret, err := ParseSecretKey(" " + secretText + "\r\n")
	require.NoError(t, err)
	return public, secret
}

func open(t *testing.T, prefix string) *Bucket {
	l, err := ParseLocation("s3://" + tests3.Bucket + "/" + prefix)
	require.NoError(t, err)
	b, err := Open(l)
	require.NoError(t, err)
	return b
}

func days(t *testing.T, b *Bucket) (all []int) {
	objects, err := b.List(t.Context())
	require.NoError(t, err)
	for _, o := range objects {
		all = append(all, dayOf(o))
	}
	return all
}

func download(t *testing.T, b *Bucket, o Object, key SecretKey) ([]byte, error) {
	r, err := b.Read(t.Context(), o, key)
	if err != nil {
		return nil, err
	}
	defer func() { require.NoError(t, r.Close()) }()
	return io.ReadAll(r)
}

// TestWithAServer has subtests, which share a server because its start takes seconds.
func TestWithAServer(t *testing.T) {
	s3 := tests3.Start(t)
	for _, variable := range s3.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	public, secret := newKeys(t)

	t.Run("only the secret key reads a backup, and only a whole one", func(t *testing.T) {
		b, e := open(t, "secret"), newWorld(t, 1, 200_000).backUp(0, true)
		o, err := b.Upload(t.Context(), e, public)
		require.NoError(t, err)

		file, err := os.ReadFile(e.Path)
		require.NoError(t, err)
		require.True(t, bytes.Contains(file, []byte(treasure)))
		got, err := download(t, b, o, secret)
		require.NoError(t, err)
		require.True(t, bytes.Equal(file, got))

		_, other := newKeys(t)
		_, err = download(t, b, o, other)
		require.ErrorContains(t, err, "encrypted for another key")

		name := "secret/" + o.Name
		object, err := s3.Client.GetObject(t.Context(), tests3.Bucket, name, minio.GetObjectOptions{})
		require.NoError(t, err)
		stored, err := io.ReadAll(object)
		require.NoError(t, err)
		require.False(t, bytes.Contains(stored, []byte(treasure)))

		cut := bytes.NewReader(stored[:len(stored)/2])
		_, err = s3.Client.PutObject(t.Context(), tests3.Bucket, name, cut, cut.Size(), minio.PutObjectOptions{})
		require.NoError(t, err)
		_, err = download(t, b, o, secret)
		require.Error(t, err)
	})

	t.Run("an upload that breaks off leaves no backup", func(t *testing.T) {
		e, direct := newWorld(t, 1, minPartSize).backUp(0, true), open(t, "parts")
		ctx, breakOff := context.WithCancel(t.Context())
		defer breakOff()

		forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s3.Addr})
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Get("partNumber") == "2" {
				breakOff()
			}
			forward.ServeHTTP(w, r)
		}))
		defer proxy.Close()
		t.Setenv("AWS_ENDPOINT_URL_S3", proxy.URL)

		_, err := open(t, "parts").Upload(ctx, e, public)
		require.ErrorIs(t, err, context.Canceled)
		require.Empty(t, days(t, direct))
		_, err = direct.List(ctx)
		require.ErrorIs(t, err, context.Canceled, "a list that was cut short is not an empty bucket")

		o, err := direct.Upload(t.Context(), e, public)
		require.NoError(t, err)
		got, err := download(t, direct, o, secret)
		require.NoError(t, err)
		require.Greater(t, len(got), minPartSize)
	})

	t.Run("the bucket thins out like the folder, and gets nothing twice", func(t *testing.T) {
		b, w := open(t, "thin"), newWorld(t, 1, 0)
		w.backUp(1, false)
		require.NoError(t, os.Rename(w.backUp(2, true).Path, filepath.Join(w.job.Dir, "my launch-auto.backup")))
		for _, day := range []int{0, 3, 4, 5} {
			w.backUp(day, true)
		}

		uploaded, err := w.mirror(b, public, 5, 3)
		require.NoError(t, err)
		require.Equal(t, []int{5, 4, 2, 1, 0}, uploaded)

		w.backUp(6, true)
		uploaded, err = w.mirror(b, public, 6, 3)
		require.NoError(t, err)
		require.Equal(t, []int{6}, uploaded)
		require.Equal(t, []int{6, 5, 2, 1, 0}, days(t, b))

		_, err = w.mirror(b, public, 3, 1) // the clock has gone back
		require.NoError(t, err)
		require.Equal(t, []int{6, 5, 3, 2, 1}, days(t, b))
	})

	t.Run("a damaged file is not uploaded, and holds up no other", func(t *testing.T) {
		b, w := open(t, "damaged"), newWorld(t, 1, 100_000)
		w.backUp(0, true)
		damaged := w.backUp(1, true)
		file, err := os.ReadFile(damaged.Path)
		require.NoError(t, err)
		file[damaged.Size-1] ^= 1
		require.NoError(t, os.WriteFile(damaged.Path, file, 0o600))

		_, err = w.mirror(b, public, 1, 7)
		require.ErrorIs(t, err, backup.ErrDamaged)
		require.Equal(t, []int{0}, days(t, b))
	})

	t.Run("another world neither pushes backups out nor becomes the newest", func(t *testing.T) {
		b, played, empty := open(t, "shared"), newWorld(t, 1, 0), newWorld(t, 2, 0)
		_, err := b.Choose(t.Context(), "")
		require.ErrorContains(t, err, "s3://my-bucket/shared has no backups")

		played.backUp(0, true)
		last := objectOf(played.backUp(1, true))
		_, err = played.mirror(b, public, 1, 2)
		require.NoError(t, err)
		for _, beside := range []string{"shared/below", "shared-too"} {
			_, err = open(t, beside).Upload(t.Context(), empty.backUp(2, false), public)
			require.NoError(t, err)
		}

		newest, err := b.Choose(t.Context(), "")
		require.NoError(t, err)
		require.Equal(t, last.Name, newest.Name)

		empty.job.Dir = t.TempDir()
		empty.backUp(3, true)
		_, err = empty.mirror(b, public, 3, 1)
		require.NoError(t, err)
		require.Equal(t, []int{3, 1, 0}, days(t, b))

		_, err = b.Choose(t.Context(), "")
		require.ErrorContains(t, err, "several worlds")
		require.Regexp(t, b.URL(last)+` .*backups since 2027-01-04: 2`, err.Error())
		named, err := b.Choose(t.Context(), last.Name)
		require.NoError(t, err)
		require.Equal(t, newest, named)
		_, err = b.Choose(t.Context(), "other"+extension)
		require.ErrorContains(t, err, "--list")
	})

	t.Run("the region is optional, and the right credentials are not", func(t *testing.T) {
		t.Setenv("AWS_REGION", "")
		t.Setenv("AWS_DEFAULT_REGION", "")
		require.Empty(t, days(t, open(t, "")))

		t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
		_, err := open(t, "").List(t.Context())
		require.ErrorContains(t, err, "cannot list s3://my-bucket at "+s3.Addr)
		require.NotContains(t, err.Error(), "hunter2")
	})
}

func TestMistakesAreExplainedWithoutTheirSecrets(t *testing.T) {
	explained := func(err error, text, secret string) {
		t.Helper()
		require.ErrorContains(t, err, text)
		require.NotContains(t, err.Error(), secret)
	}

	for _, url := range []string{
		"s3://id:hunter2@bucket/a", "s3://id:hunter2/x@bucket", "s3://bucket?secret=hunter2",
		"https://hunter2/a", "s3://",
	} {
		_, err := ParseLocation(url)
		explained(err, "s3://BUCKET/PREFIX", "hunter2")
	}

	public, secret, err := NewKeys()
	require.NoError(t, err)
	require.Equal(t, []int{1959, 77}, []int{len(public), len(secret)})
	_, err = ParsePublicKey(secret)
	explained(err, "this is the secret key", secret[20:])
	_, err = ParsePublicKey(public[:61])
	explained(err, "whole long line", public[20:61])
	_, err = ParseSecretKey(secret[:73])
	explained(err, "77 characters", secret[20:73])

	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
	for _, endpoint := range []string{"127.0.0.1:1", "localhost", "http://[::1]/bucket", "http://a:hunter2@[::1]"} {
		t.Setenv("AWS_ENDPOINT_URL_S3", endpoint)
		_, err = Open(Location{})
		explained(err, "want https://HOST", "hunter2")
	}

	t.Setenv("AWS_ACCESS_KEY_ID", "")
	_, err = Open(Location{})
	explained(err, "AWS_ACCESS_KEY_ID", "hunter2")
}

func TestAURLNamesAPrefixOrABackup(t *testing.T) {
	for url, want := range map[string]string{
		"s3://bucket":                  "s3://bucket ",
		"s3://bucket/":                 "s3://bucket ",
		"s3://bucket//a/b/":            "s3://bucket/a/b ",
		"s3://bucket/x.backup.age":     "s3://bucket x.backup.age",
		"s3://bucket/a/b/x.backup.age": "s3://bucket/a/b x.backup.age",
	} {
		l, name, err := SplitURL(url)
		require.NoError(t, err)
		require.Equal(t, want, fmt.Sprint(l, " ", name))
	}
}
