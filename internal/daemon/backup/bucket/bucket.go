package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/otpd/otpd/internal/daemon/backup"
)

const (
	// attempts is how often one request is sent. The daemon repeats a whole upload, and a person wants an answer.
	attempts = 3
	// requestTime limits a listing or a removal.
	requestTime = time.Minute

	// An upload holds one part in memory. S3 takes 10,000 parts, so those of a backup above 150 GB are larger.
	minPartSize = 16 << 20
	maxParts    = 9000

	// An upload is given up after uploadGrace, and the time that it takes at slowestUpload bytes a second.
	uploadGrace   = 10 * time.Minute
	slowestUpload = 50_000
)

// Bucket is the backups at a Location. It is safe for concurrent use.
type Bucket struct {
	Location
	client *minio.Client
}

// Open takes the credentials, the endpoint and the region from the AWS variables of the environment. It reads no file,
// asks no metadata service, and sends no request.
func Open(l Location) (*Bucket, error) {
	id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	if id == "" || secret == "" {
		return nil, fmt.Errorf("%s needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", l)
	}

	address := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com")
	endpoint, err := url.Parse(strings.TrimSuffix(address, "/"))
	isHTTP := err == nil && (endpoint.Scheme == "https" || endpoint.Scheme == "http")
	if !isHTTP || endpoint.Scheme+"://"+endpoint.Host != endpoint.String() {
		return nil, errors.New("AWS_ENDPOINT_URL: want https://HOST, without the bucket or credentials")
	}

	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds:      credentials.NewStaticV4(id, secret, os.Getenv("AWS_SESSION_TOKEN")),
		Secure:     endpoint.Scheme == "https",
		Region:     cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")), // empty: the bucket is asked
		MaxRetries: attempts,
	})
	if err != nil {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL: %w", err)
	}
	return &Bucket{Location: l, client: client}, nil
}

// List returns the backups of all worlds, the newest first. It leaves out other objects, and longer prefixes.
func (b *Bucket) List(ctx context.Context) (all []Object, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()

	for info := range b.client.ListObjectsIter(ctx, b.bucket, minio.ListObjectsOptions{Prefix: b.prefix}) {
		if info.Err != nil {
			return nil, b.failed("list", info.Err)
		}
		if o, ok := parseObject(strings.TrimPrefix(info.Key, b.prefix)); ok {
			o.Size = info.Size
			all = append(all, o)
		}
	}
	if err := ctx.Err(); err != nil { // the library ends the list without an error
		return nil, b.failed("list", err)
	}

	sortNewestFirst(all)
	return all, nil
}

// Upload checks a backup's file, and stores it encrypted.
func (b *Bucket) Upload(ctx context.Context, e backup.Entry, key PublicKey) (Object, error) {
	file, err := os.Open(e.Path)
	if err != nil {
		return Object{}, err
	}
	defer func() { _ = file.Close() }() // nothing was written

	size, err := backup.Verify(ctx, file)
	if err != nil {
		return Object{}, fmt.Errorf("%s: %w", e.Path, err)
	}
	encrypted, err := age.EncryptReader(file, key.recipient)
	if err != nil {
		return Object{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, uploadGrace+time.Duration(size/slowestUpload)*time.Second)
	defer cancel()

	// The server compares each part with its MD5, which all services understand, unlike the newer checksums.
	o := objectOf(e)
	options := minio.PutObjectOptions{PartSize: uint64(max(minPartSize, size/maxParts)), SendContentMd5: true}
	stored, err := b.client.PutObject(ctx, b.bucket, b.prefix+o.Name, encrypted, -1, options)
	if err != nil {
		return Object{}, b.failed("upload to", err)
	}

	o.Size = stored.Size
	return o, nil
}

// Read returns the decrypted file of a backup. A wrong key is an error here, and a changed or missing byte is an error
// of the reader.
func (b *Bucket) Read(ctx context.Context, o Object, key SecretKey) (io.ReadCloser, error) {
	core := minio.Core{Client: b.client} // which sends one request, and at once
	stored, _, _, err := core.GetObject(ctx, b.bucket, b.prefix+o.Name, minio.GetObjectOptions{})
	if err != nil {
		return nil, b.failed("download from", err)
	}

	decrypted, err := age.Decrypt(stored, key.identity)
	if _, wrongKey := errors.AsType[*age.NoIdentityMatchError](err); wrongKey {
		err = errors.New("it was encrypted for another key")
	}
	if err != nil {
		_ = stored.Close() // nothing was written
		return nil, fmt.Errorf("cannot decrypt %s: %w", b.URL(o), err)
	}

	return struct {
		io.Reader
		io.Closer
	}{decrypted, stored}, nil
}

func (b *Bucket) remove(ctx context.Context, o Object) error {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()

	if err := b.client.RemoveObject(ctx, b.bucket, b.prefix+o.Name, minio.RemoveObjectOptions{}); err != nil {
		return b.failed("remove "+o.Name+" from", err)
	}
	return nil
}

// failed names the endpoint, because a forgotten one sends the request to AWS, which does not know the credentials.
func (b *Bucket) failed(verb string, err error) error {
	return fmt.Errorf("cannot %s %s at %s: %w", verb, b.Location, b.client.EndpointURL().Host, err)
}
