// Hosts franz-go producers, and runs the operations of ../producer.ts on them.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type request struct {
	ID                                                                 int
	Operation, Producer, Bootstrap, TransactionalID, Topic, Key, Value string
	Partition                                                          int32
}

func main() {
	fmt.Println(`{"version":"franz-go"}`)
	queues := map[string]chan request{}
	for input := json.NewDecoder(os.Stdin); ; {
		var next request
		if input.Decode(&next) != nil {
			return
		}
		if next.Operation == "open" {
			queues[next.Producer] = make(chan request, 100)
			go serve(open(next), queues[next.Producer])
		}
		queues[next.Producer] <- next
	}
}

func open(r request) *kgo.Client {
	options := []kgo.Opt{
		kgo.SeedBrokers(r.Bootstrap),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(2 * time.Millisecond),
		kgo.RecordDeliveryTimeout(3 * time.Second),
		kgo.MetadataMinAge(250 * time.Millisecond),
	}
	if r.TransactionalID != "" {
		options = append(options, kgo.TransactionalID(r.TransactionalID), kgo.TransactionTimeout(30*time.Second))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		panic(err)
	}
	return client
}

func serve(client *kgo.Client, requests chan request) {
	ctx := context.Background()
	for r := range requests {
		var err error
		switch r.Operation {
		case "begin":
			err = client.BeginTransaction()
		case "send":
			record := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: []byte(r.Key), Value: []byte(r.Value)}
			client.Produce(ctx, record, func(_ *kgo.Record, err error) { respond(r, err) })
			continue
		case "commit":
			err = client.EndTransaction(ctx, kgo.TryCommit)
		case "abort":
			if err = client.AbortBufferedRecords(ctx); err == nil {
				err = client.EndTransaction(ctx, kgo.TryAbort)
			}
		case "close":
			client.Close()
			respond(r, nil)
			return
		}
		respond(r, err)
	}
}

func respond(r request, err error) {
	response := map[string]any{"id": r.ID, "answer": nil}
	if err != nil {
		response["answer"] = err.Error()
	}
	line, _ := json.Marshal(response)
	fmt.Println(string(line))
}
