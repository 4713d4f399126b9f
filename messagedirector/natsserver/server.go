// Package natsserver embeds the NATS server that carries a daemon's bus. It is apart from package messagedirector, so
// that an AI program, which only connects, does not link it.
package natsserver

import (
	"cmp"
	"crypto/subtle"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/internal/sys/filelimit"
	"github.com/otpd/otpd/messagedirector"
)

// Limits of the embedded NATS server.
const (
	maxPending    = 256 << 20 // bytes that wait for a process that does not read, before it is disconnected
	writeDeadline = 10 * time.Second
	startTimeout  = 10 * time.Second
)

// embedded is a running NATS server and the configuration that it was started with.
type embedded struct {
	*server.Server
	config messagedirector.BusConfig
}

func (e *embedded) HasSubscriber(subject string) bool {
	return e.GlobalAccount().SubscriptionInterest(subject)
}

// Start starts a NATS server. It is the value for [messagedirector.BusConfig].StartServer.
func Start(c *messagedirector.BusConfig, log *slog.Logger) (messagedirector.Server, error) {
	e := &embedded{config: *c}
	if err := cmp.Or(free(c.Host, c.Port), free(c.Host, max(0, e.Options().Cluster.Port))); err != nil {
		return nil, err
	}
	s, err := server.NewServer(e.Options())
	if err != nil {
		return nil, fmt.Errorf("messagedirector: serve: %w", err)
	}
	s.SetLogger(acceptLog{&filelimit.Reporter{Log: log, Listener: "bus"}}, false, false)
	go s.Start()
	if !s.ReadyForConnections(startTimeout) || s.Addr() == nil {
		s.Shutdown()
		s.WaitForShutdown()
		return nil, fmt.Errorf("messagedirector: serve on %s:%d: not ready after %v", c.Host, c.Port, startTimeout)
	}
	e.Server = s
	return e, nil
}

// Options returns new options for the configuration.
func (e *embedded) Options() *server.Options {
	c := &e.config
	options := &server.Options{
		Host: c.Host, Port: cmp.Or(c.Port, server.RANDOM_PORT), Authorization: c.Token,
		NoLog: true, NoSigs: true,
		MaxPending: maxPending, WriteDeadline: writeDeadline,
	}
	if c.Certificate != nil {
		options.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{*c.Certificate}}
		options.TLSTimeout = startTimeout.Seconds()
	}
	route(c, options)
	if len(c.OtherTokens) > 0 {
		all := tokens(append([]string{c.Token}, c.OtherTokens...))
		options.CustomClientAuthentication, options.CustomRouterAuthentication = all, all
	}
	return options
}

// tokens admits the processes and daemons that present one of them. NATS itself takes a single token.
type tokens []string

// Check implements server.Authentication.
func (all tokens) Check(c server.ClientAuthentication) bool {
	shown := c.GetOpts().Token
	if c.Kind() == server.ROUTER {
		shown = c.GetOpts().Password
	}
	return slices.ContainsFunc(all, func(token string) bool { return subtle.ConstantTimeCompare([]byte(shown), []byte(token)) == 1 })
}

// routeUser is the name that daemons use towards each other, with the token as their password.
const routeUser = "otpd"

// route connects the server with those of the other daemons of a cluster. Each new one dials all that run already, so that every two
// are connected. NATS would pass messages over no third one.
func route(c *messagedirector.BusConfig, options *server.Options) {
	if c.Arbiter == nil {
		return
	}
	port := c.RoutePort
	port = cmp.Or(port, server.RANDOM_PORT)
	options.Cluster = server.ClusterOpts{
		Name: c.Cluster, Host: c.Host, Port: port, Username: routeUser, Password: c.Token,
		PingInterval: messagedirector.RoutePingInterval, MaxPingsOut: messagedirector.RouteMaxPingsOut,
		WriteDeadline: writeDeadline,
	}
	if c.Certificate != nil {
		options.Cluster.TLSConfig, options.Cluster.TLSTimeout = authority.Mutual(*c.Certificate), startTimeout.Seconds()
	}
	for _, at := range c.Routes {
		options.Routes = append(options.Routes, &url.URL{Scheme: "nats-route", User: url.UserPassword(routeUser, c.Token), Host: at})
	}
}

// free returns an error if the address is in use, which the NATS server would only log.
func free(host string, port int) error {
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return fmt.Errorf("messagedirector: serve: %w", err)
	}
	return l.Close()
}
