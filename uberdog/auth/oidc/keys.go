package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"github.com/otpd/otpd/uberdog/auth/internal/endpoint"
)

const (
	keyLife       = time.Hour        // after which keys are fetched again, so that a withdrawn key stops working
	fetchInterval = 5 * time.Second  // the least time between two fetches
	fetchTime     = 10 * time.Second // the most time for one
	maxDocument   = 1 << 20          // bytes
)

// errKeyTooNew asks the player to try again, since the provider may have added the key after the last fetch.
var errKeyTooNew = errors.New("the token names an unknown key, and the keys were fetched only seconds ago")

// keySet is the keys of one fetch.
type keySet struct {
	gooidc.StaticKeySet
	ids []string
}

// lacksKeyOf reports whether a token names a key that is not in the set.
func (s keySet) lacksKeyOf(token string) bool {
	var allowed []jose.SignatureAlgorithm
	for _, name := range algorithms {
		allowed = append(allowed, jose.SignatureAlgorithm(name))
	}

	signed, err := jose.ParseSignedCompact(token, allowed)
	if err != nil {
		return false
	}
	id := signed.Signatures[0].Header.KeyID
	return id != "" && !slices.Contains(s.ids, id)
}

// provider caches a provider's keys. The RemoteKeySet of go-oidc would fetch them for each forged token, and trust a
// withdrawn key for as long as no such token comes. Its methods are safe for concurrent use.
type provider struct {
	// Set before use, then read-only.
	issuer string
	client *http.Client
	now    func() time.Time

	// Guarded by mu.
	mu       sync.Mutex
	keys     keySet
	fetched  time.Time     // when the keys came
	tried    time.Time     // when the last fetch ended
	err      error         // of the last fetch
	fetching chan struct{} // closed when the running fetch ends; nil if none runs
}

func newProvider(cfg Config) *provider {
	return &provider{issuer: cfg.Issuer, client: &http.Client{Transport: guarded{cfg.Transport}}, now: cfg.Now}
}

// signatureCheck is the KeySet for one token. It keeps an outage apart, because go-oidc reduces errors to text.
type signatureCheck struct {
	provider *provider
	outage   error
}

// VerifySignature tries the known keys, and then the provider's newest.
func (c *signatureCheck) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	if keys, fresh := c.provider.known(); fresh {
		if payload, err := keys.VerifySignature(ctx, token); err == nil {
			return payload, nil
		}
	}

	// If this fails, the keys that we have keep working.
	asked, outage := c.provider.refresh(ctx)

	keys, _ := c.provider.known()
	payload, err := keys.VerifySignature(ctx, token)
	switch {
	case err == nil:
	case outage != nil:
		c.outage = outage
	case !asked && keys.lacksKeyOf(token):
		c.outage = errKeyTooNew
	}
	return payload, err
}

func (p *provider) known() (keys keySet, fresh bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.keys, p.now().Sub(p.fetched) < keyLife
}

// refresh returns the outcome of a recent fetch, or waits for a new one, which all callers share. asked reports the
// latter.
func (p *provider) refresh(ctx context.Context) (asked bool, err error) {
	p.mu.Lock()
	if p.fetching == nil && p.now().Sub(p.tried) >= fetchInterval {
		p.fetching = make(chan struct{})
		go p.update()
	}
	done := p.fetching
	p.mu.Unlock()

	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
			return true, fmt.Errorf("wait for the keys: %w", ctx.Err())
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	return done != nil, p.err
}

func (p *provider) update() {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTime)
	defer cancel()
	keys, err := p.fetch(ctx)

	p.mu.Lock()
	defer p.mu.Unlock()

	p.tried = p.now()
	p.err = err
	if err == nil {
		p.keys = keys
		p.fetched = p.tried
	}

	close(p.fetching)
	p.fetching = nil
}

// fetch asks the provider where its keys are, and reads them.
func (p *provider) fetch(ctx context.Context) (keySet, error) {
	// The document may name another issuer than the tokens do, as Apple's has. Only the issuer of a token counts.
	ctx = gooidc.InsecureIssuerURLContext(ctx, p.issuer)
	discovered, err := gooidc.NewProvider(gooidc.ClientContext(ctx, p.client), p.issuer)
	if err != nil {
		return keySet{}, fmt.Errorf("discovery: %w", err)
	}
	var metadata struct {
		Keys string `json:"jwks_uri"`
	}
	if err := discovered.Claims(&metadata); err != nil {
		return keySet{}, fmt.Errorf("discovery: %w", err)
	}

	keys, err := p.readKeys(ctx, metadata.Keys)
	if err != nil {
		return keySet{}, fmt.Errorf("read the keys: %w", err)
	}
	return keys, nil
}

func (p *provider) readKeys(ctx context.Context, address string) (keySet, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return keySet{}, err
	}
	response, err := p.client.Do(request)
	if err != nil {
		return keySet{}, err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return keySet{}, fmt.Errorf("status %d", response.StatusCode)
	}
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.NewDecoder(response.Body).Decode(&set); err != nil {
		return keySet{}, err
	}

	// Keys of an unknown kind are skipped (RFC 7517, 5).
	var keys keySet
	for _, text := range set.Keys {
		var key jose.JSONWebKey
		if err := json.Unmarshal(text, &key); err == nil && key.IsPublic() && key.Use != "enc" {
			keys.PublicKeys = append(keys.PublicKeys, key.Key)
			keys.ids = append(keys.ids, key.KeyID)
		}
	}
	if len(keys.PublicKeys) == 0 {
		return keySet{}, errors.New("none is a public key for signatures")
	}
	return keys, nil
}

// guarded is a transport that refuses plain HTTP, also after a redirect, and limits the size of answers.
type guarded struct{ next http.RoundTripper }

func (g guarded) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := endpoint.Check(request.URL.String()); err != nil {
		return nil, fmt.Errorf("the address %w", err)
	}

	response, err := g.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	response.Body = http.MaxBytesReader(nil, response.Body, maxDocument)
	return response, nil
}
