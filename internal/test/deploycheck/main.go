// Command deploycheck reads deploy/compose.yaml and deploy/kubernetes.yaml as Docker Compose and Kubernetes do, with their own code, and
// says what they would refuse. It is a module of its own, so that nobody who uses otpd has theirs among his dependencies.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/compose-spec/compose-go/v2/cli"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
)

func main() {
	if err := errors.Join(compose("../../../deploy/compose.yaml"), kubernetes("../../../deploy/kubernetes.yaml")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// compose does what `docker compose config` does.
func compose(path string) error {
	options, err := cli.NewProjectOptions([]string{path}, cli.WithEnv([]string{"TOKEN=given", "PASSWORD=given"}))
	if err != nil {
		return err
	}
	if _, err := options.LoadProject(context.Background()); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// kubernetes decodes each object into its type, which must have all of its fields, as with `kubectl apply --validate=strict`. Only a
// server knows which values are allowed.
func kubernetes(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	types := runtime.NewScheme()
	errs := []error{apps.AddToScheme(types), core.AddToScheme(types), networking.AddToScheme(types), policy.AddToScheme(types)}
	decoder := serializer.NewCodecFactory(types, serializer.EnableStrict).UniversalDeserializer()
	for i, object := range bytes.Split(text, []byte("\n---\n")) {
		if _, _, err := decoder.Decode(object, nil, nil); err != nil {
			errs = append(errs, fmt.Errorf("%s: object %d: %w", path, i+1, err))
		}
	}
	return errors.Join(errs...)
}
