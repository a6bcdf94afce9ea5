// Prints greetings as a member of a consumer group, until Ctrl-C or SIGTERM.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.com/greetings/settings"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	if err := consume(); err != nil {
		log.Fatal(err)
	}
}

// Your work goes here. After a crash it may get a record again, so make it safe to repeat.
func handle(r *kgo.Record) error {
	_, err := fmt.Printf("received partition=%d offset=%d key=%s value=%s\n", r.Partition, r.Offset, r.Key, r.Value)
	return err
}

func consume() error {
	groupID := cmp.Or(os.Getenv("GROUP_ID"), "greetings-go")
	client, err := settings.Connect(
		kgo.ClientID("go-consumer"),
		kgo.ConsumerGroup(groupID),
		kgo.ConsumeTopics(settings.Topic),
		// A new group starts at the oldest record.
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		// Every five seconds, commits only the records that are marked as processed.
		kgo.AutoCommitMarks(),
		// Keeps the partitions until the polled records are processed.
		kgo.BlockRebalanceOnPoll(),
		// Skips the records of aborted transactions.
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		// The members of a group need a common assignor, and this is the Node client's default.
		kgo.Balancers(kgo.RoundRobinBalancer()),
	)
	if err != nil {
		return err
	}
	// Leaves the group, so that other members take over the partitions without waiting for a timeout.
	defer client.CloseAllowingRebalance()
	stopping, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Fprintf(os.Stderr, "reading %s in group %s; press Ctrl-C to stop\n", settings.Topic, groupID)

	for stopping.Err() == nil {
		fetches := client.PollRecords(stopping, 500)
		fetches.EachError(func(_ string, _ int32, err error) {
			if !errors.Is(err, context.Canceled) {
				log.Printf("fetch failed: %v", err)
			}
		})
		for _, record := range fetches.Records() {
			if err := handle(record); err != nil {
				return err
			}
			client.MarkCommitRecords(record)
		}
		client.AllowRebalance()
	}

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return client.CommitMarkedOffsets(ctx)
}
