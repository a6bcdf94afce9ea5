// Copies a topic in transactions, with the offsets and each number doubled: bootstrap, from, to, id. Never ends.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	abortEach          = 7
	transactionRecords = 500
)

func main() {
	for {
		fmt.Fprintln(os.Stderr, "starts anew after", copyTopic(os.Args[1], os.Args[2], os.Args[3], os.Args[4]))
	}
}

// Returns the error after which the session cannot continue.
func copyTopic(bootstrap, from, to, transactionalID string) error {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(bootstrap, ",")...),
		kgo.TransactionalID(transactionalID),
		kgo.TransactionTimeout(time.Minute),
		kgo.ConsumerGroup(to),
		kgo.SessionTimeout(10*time.Second),
		kgo.ConsumeTopics(from),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RequireStableFetchOffsets(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)
	if err != nil {
		return err
	}
	defer session.Close()
	ctx := context.Background()
	for transactions := 1; ; transactions++ {
		fetches := session.PollRecords(ctx, transactionRecords)
		for _, failed := range fetches.Errors() {
			fmt.Fprintln(os.Stderr, "fetch:", failed.Err)
		}
		if fetches.NumRecords() == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		produced := kgo.AbortingFirstErrPromise(session.Client())
		fetches.EachRecord(func(record *kgo.Record) {
			number, _ := strconv.Atoi(string(record.Value))
			doubled := []byte(strconv.Itoa(2 * number))
			session.Produce(ctx, &kgo.Record{Topic: to, Partition: record.Partition, Key: record.Key, Value: doubled}, produced.Promise())
		})
		failed := produced.Err()
		if failed != nil {
			fmt.Fprintln(os.Stderr, "aborts after", failed)
		}
		if _, err := session.End(ctx, kgo.TransactionEndTry(failed == nil && transactions%abortEach != 0)); err != nil {
			return err
		}
	}
}
