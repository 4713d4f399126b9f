package authority

import (
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func made(t *testing.T) *Authority {
	t.Helper()
	a, err := New(time.Now())
	require.NoError(t, err)
	return a
}

func issue(t *testing.T, a *Authority, now time.Time, life time.Duration) tls.Certificate {
	t.Helper()
	c, err := a.Issue(now, life, "10.0.0.1", "one.example")
	require.NoError(t, err)
	return c
}

// meet has two connect, and returns what each of them says.
func meet(t *testing.T, server, client *tls.Config) (served, dialed error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	done := make(chan error)
	go func() {
		c, err := l.Accept()
		if err == nil {
			err = tls.Server(c, server).Handshake()
			_ = c.Close()
		}
		done <- err
	}()
	c, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	dialed = tls.Client(c, client).Handshake()
	served = <-done
	require.NoError(t, c.Close())
	return served, dialed
}

func TestOnePinForAllThatAnAuthorityHasSigned(t *testing.T) {
	a := made(t)
	for range 2 {
		served, dialed := meet(t, &tls.Config{Certificates: []tls.Certificate{issue(t, a, time.Now(), time.Hour)}}, Pinned(a.Pin()))
		require.NoError(t, served)
		require.NoError(t, dialed)
	}
	own := issue(t, a, time.Now(), time.Hour)
	_, dialed := meet(t, &tls.Config{Certificates: []tls.Certificate{own}}, Pinned(made(t).Pin()))
	require.ErrorIs(t, dialed, ErrPin)

	// The certificate of the authority is no secret: whoever shows it needs one that it has signed.
	other := issue(t, made(t), time.Now(), time.Hour)
	other.Certificate[1] = own.Certificate[1]
	_, dialed = meet(t, &tls.Config{Certificates: []tls.Certificate{other}}, Pinned(a.Pin()))
	require.ErrorIs(t, dialed, ErrPin)

	// The clock of a player is hours behind that of the daemon.
	ahead := issue(t, a, time.Now().Add(11*time.Hour), time.Hour)
	_, dialed = meet(t, &tls.Config{Certificates: []tls.Certificate{ahead}}, Pinned(a.Pin()))
	require.NoError(t, dialed)

	old := issue(t, a, time.Now().Add(-48*time.Hour), time.Hour)
	_, dialed = meet(t, &tls.Config{Certificates: []tls.Certificate{old}}, Pinned(a.Pin()))
	require.ErrorContains(t, dialed, "valid from")
}

func TestBothSidesAreChecked(t *testing.T) {
	a := made(t)
	one, two, stranger := Mutual(issue(t, a, time.Now(), 0)), Mutual(issue(t, a, time.Now(), 0)), Mutual(issue(t, made(t), time.Now(), 0))
	served, dialed := meet(t, one, two)
	require.NoError(t, served)
	require.NoError(t, dialed)
	served, dialed = meet(t, one, stranger)
	require.Error(t, served)
	require.ErrorIs(t, dialed, ErrPin)
	stranger.VerifyConnection = nil
	served, _ = meet(t, one, stranger)
	require.ErrorIs(t, served, ErrPin)
	served, _ = meet(t, one, Pinned(a.Pin()))
	require.ErrorContains(t, served, "certificate")
}

func TestSealed(t *testing.T) {
	a := made(t)
	text, err := a.Seal("secret")
	require.NoError(t, err)
	b, err := Open(text, "secret")
	require.NoError(t, err)
	require.Equal(t, a.Pin(), b.Pin())
	served, dialed := meet(t, Mutual(issue(t, a, time.Now(), 0)), Mutual(issue(t, b, time.Now(), 0)))
	require.NoError(t, served)
	require.NoError(t, dialed)

	_, err = Open(text, "secret ")
	require.ErrorIs(t, err, ErrSecret)
	for _, damaged := range []string{"", text[:len(text)/2], text[len(text)/2:]} {
		_, err = Open(damaged, "secret")
		require.ErrorContains(t, err, "damaged")
	}
}
