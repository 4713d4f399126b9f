package bucket

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const scheme = "s3://"

// Location is a prefix in a bucket.
type Location struct {
	bucket string
	prefix string // empty, or with a slash at its end
}

// IsURL reports whether a text is meant to name something in a bucket.
func IsURL(text string) bool { return strings.HasPrefix(text, scheme) }

// ParseLocation reads s3://BUCKET/PREFIX. Its errors do not quote the text, which may have credentials.
func ParseLocation(url string) (Location, error) {
	rest, ok := strings.CutPrefix(url, scheme)
	if !ok {
		return Location{}, errors.New("want s3://BUCKET/PREFIX; the address of a service goes into AWS_ENDPOINT_URL")
	}
	if strings.ContainsAny(rest, "@?:") {
		return Location{}, errors.New("want only s3://BUCKET/PREFIX: credentials and the endpoint go into " +
			"AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL")
	}

	name, prefix, _ := strings.Cut(rest, "/")
	if err := s3utils.CheckValidBucketName(name); err != nil {
		return Location{}, fmt.Errorf("want s3://BUCKET/PREFIX: %w", err)
	}
	return Location{bucket: name, prefix: strings.TrimLeft(path.Clean("/"+prefix)+"/", "/")}, nil
}

// SplitURL reads the URL of a prefix, or of one backup below it. For a prefix, name is empty.
func SplitURL(url string) (l Location, name string, err error) {
	if strings.HasSuffix(url, extension) {
		url, name = path.Split(url)
	}

	l, err = ParseLocation(url)
	return l, name, err
}

// String returns the URL, without a slash at its end.
func (l Location) String() string { return strings.TrimSuffix(scheme+l.bucket+"/"+l.prefix, "/") }

// URL returns the URL of a backup, which otpd restore takes.
func (l Location) URL(o Object) string { return l.String() + "/" + o.Name }
