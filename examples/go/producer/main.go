// Sends COUNT greetings, ten per second, and prints where the broker has stored each one.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"example.com/greetings/settings"
	"github.com/twmb/franz-go/pkg/kgo"
)

var keys = []string{"ada", "alan", "barbara", "edsger", "grace"}

func main() {
	if err := produce(); err != nil {
		log.Fatal(err)
	}
}

func produce() error {
	count, err := strconv.Atoi(cmp.Or(os.Getenv("COUNT"), "10"))
	if err != nil {
		return err
	}
	// By default the client is idempotent, so the broker does not store a retried record twice.
	// It also hashes keys as the Java client does, so a key has the same partition in every language.
	client, err := settings.Connect(
		kgo.ClientID("go-producer"),
		// A record counts as sent only when every in-sync replica has it.
		kgo.RequiredAcks(kgo.AllISRAcks()),
		// Retries for long enough to outlast a failover, and then reports an error.
		kgo.RecordDeliveryTimeout(30*time.Second),
		// Applies that timeout also to a record whose response was lost. The broker may have stored it.
		kgo.AllowIdempotentProduceCancellation(),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	stopping, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	var failed atomic.Bool
	for number := 1; number <= count && stopping.Err() == nil && !failed.Load(); number++ {
		record := kgo.KeyStringRecord(keys[number%len(keys)], fmt.Sprintf("hello %d from go", number))
		record.Topic = settings.Topic
		// Produce only queues the record. Its result arrives in the callback.
		// With `stopping` as the context, a signal would discard the queued records.
		client.Produce(context.Background(), record, func(r *kgo.Record, err error) {
			if err != nil {
				log.Printf("delivery failed: %v", err)
				failed.Store(true)
				return
			}
			fmt.Printf("sent partition=%d offset=%d key=%s value=%s\n", r.Partition, r.Offset, r.Key, r.Value)
		})
		time.Sleep(100 * time.Millisecond)
	}

	// Waits for the result of every queued record. Without it, the last records are lost at exit.
	if err := client.Flush(context.Background()); err != nil {
		return err
	}
	if failed.Load() {
		return errors.New("not every record was acknowledged")
	}
	return nil
}
