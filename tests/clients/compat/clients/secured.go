// Over TLS and SASL, with franz-go. Arguments: bootstrap, CA, mechanism, user, password or token, topic, value.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func main() {
	a := os.Args[1:]
	pem, err := os.ReadFile(a[1])
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	login := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: a[3], Pass: a[4]}.AsMechanism(),
		"SCRAM-SHA-256": scram.Auth{User: a[3], Pass: a[4]}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: a[3], Pass: a[4]}.AsSha512Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: a[4]}.AsMechanism(),
	}[a[2]]
	client, err := kgo.NewClient(kgo.SeedBrokers(a[0]), kgo.DialTLSConfig(&tls.Config{RootCAs: roots}), kgo.SASL(login),
		kgo.AllowAutoTopicCreation(), kgo.ConsumeTopics(a[5]), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	must(err)
	defer client.Close()
	within, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	must(client.ProduceSync(within, &kgo.Record{Topic: a[5], Value: []byte(a[6])}).FirstErr())
	for within.Err() == nil {
		for _, record := range client.PollFetches(within).Records() {
			fmt.Println(string(record.Value))
			return
		}
	}
	must(within.Err())
}
