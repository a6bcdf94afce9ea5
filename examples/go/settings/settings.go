// Package settings has what the producer and the consumer share: the topic and the connection.
package settings

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var (
	Bootstrap = cmp.Or(os.Getenv("BOOTSTRAP"), "127.0.0.1:9092")
	Topic     = cmp.Or(os.Getenv("TOPIC"), "greetings")
)

// Connect fails if the address or the credentials are wrong, instead of retrying for a long time.
func Connect(options ...kgo.Opt) (*kgo.Client, error) {
	options = append(options,
		kgo.SeedBrokers(strings.Split(Bootstrap, ",")...),
		// The broker creates the topic on first use. In production, create topics yourself.
		kgo.AllowAutoTopicCreation(),
		// Prints the client's warnings, such as a refused connection.
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
	)
	if caFile := os.Getenv("TLS_CA_FILE"); caFile != "" {
		pem, err := os.ReadFile(caFile)
		if err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no PEM certificate", caFile)
		}
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	if username := os.Getenv("SASL_USERNAME"); username != "" {
		auth := scram.Auth{User: username, Pass: os.Getenv("SASL_PASSWORD")}
		options = append(options, kgo.SASL(auth.AsSha512Mechanism()))
	}

	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return nil, fmt.Errorf("cannot connect to %s: %w", Bootstrap, err)
	}
	return client, nil
}
