// Package tests3 runs a throw-away S3 server on loopback for tests. It is SeaweedFS, which scripts/need.sh installs.
package tests3

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/sys/subprocess"
)

// The server has one user, and one bucket.
const (
	AccessKey = "tests3-access-key"
	SecretKey = "tests3-secret-key"
	Region    = "us-east-1"
	Bucket    = "my-bucket"
)

// Server is a running S3 server, which checks the signatures of requests.
type Server struct {
	Addr   string // host:port, for HTTP
	Client *minio.Client
}

// Start starts a server that ends with the test.
func Start(t testing.TB) *Server {
	t.Helper()
	tier.Integration(t)

	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "log"))
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()

	cmd := exec.Command(program(t), "server", "-dir=.", "-ip=127.0.0.1", "-master.peers=none",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=0",
		"-filer.localSocket=filer.sock", "-s3", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock")
	cmd.Dir = dir
	cmd.Env = []string{"HOME=" + dir, "AWS_ACCESS_KEY_ID=" + AccessKey, "AWS_SECRET_ACCESS_KEY=" + SecretKey}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = subprocess.OwnGroup(syscall.SIGKILL)

	s := new(Server)
	ports := freePorts(t, 8)
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		http, grpc := ports[2*i], ports[2*i+1]
		cmd.Args = append(cmd.Args, "-"+part+".port="+http, "-"+part+".port.grpc="+grpc)

		// No flag moves these sockets.
		t.Cleanup(func() { _ = os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%s.sock", part, grpc)) })
	}
	s.Addr = "127.0.0.1:" + ports[0]

	process, err := subprocess.Start(cmd)
	require.NoError(t, err)
	t.Cleanup(func() { _ = process.Wait(0) }) // which kills it

	s.Client, err = minio.New(s.Addr, &minio.Options{
		Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Region: Region, MaxRetries: 1,
	})
	require.NoError(t, err)

	works := func() (bool, error) { return s.works(t.Context()), nil }
	if err := process.Await(t.Context(), 2*time.Minute, works); err != nil {
		said, _ := os.ReadFile(log.Name())
		t.Fatalf("SeaweedFS does not start: %v\n%s", err, said)
	}
	return s
}

// works creates the bucket, and reports whether it takes an object.
func (s *Server) works(ctx context.Context) bool {
	_ = s.Client.MakeBucket(ctx, Bucket, minio.MakeBucketOptions{}) // an earlier call may have made it
	_, err := s.Client.PutObject(ctx, Bucket, "ready", strings.NewReader("yes"), 3, minio.PutObjectOptions{})
	return err == nil
}

// Env returns the variables that lead a program to this server. They override all that the tester's own could set.
func (s *Server) Env() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + AccessKey, "AWS_SECRET_ACCESS_KEY=" + SecretKey, "AWS_SESSION_TOKEN=",
		"AWS_ENDPOINT_URL=http://" + s.Addr, "AWS_ENDPOINT_URL_S3=", "AWS_REGION=" + Region,
	}
}

func program(t testing.TB) string {
	if path, err := exec.LookPath("weed"); err == nil {
		return path
	}

	cache := os.Getenv("XDG_CACHE_HOME")
	if cache == "" {
		cache = filepath.Join(os.Getenv("HOME"), ".cache")
	}
	path := filepath.Join(cache, "otpd", "seaweedfs", "bin", "weed")
	require.FileExists(t, path, "SeaweedFS is missing: run scripts/need.sh, or put weed on PATH")
	return path
}

// freePorts returns different ports that were free a moment ago. SeaweedFS cannot choose its own.
func freePorts(t testing.TB, n int) (ports []string) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer func() { require.NoError(t, l.Close()) }()

		_, port, _ := strings.Cut(l.Addr().String(), ":")
		ports = append(ports, port)
	}
	return ports
}
