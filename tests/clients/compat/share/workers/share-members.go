// franz-go as share group members. The argument is the bootstrap address; see ../member.ts.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

type request struct {
	ID, WaitMs              int
	Operation, Member, Name string
	IsRecordLimit           bool
	MaxRecords, MaxBytes    int32
	Types                   []kgo.AckStatus
}

type fields = map[string]any

type member struct {
	client *kgo.Client
	polled []*kgo.Record
	mutex  sync.Mutex
	errors []string
}

func (m *member) join(r request) (err error) {
	options := []kgo.Opt{kgo.SeedBrokers(os.Args[1]), kgo.ShareGroup(r.Name), kgo.ConsumeTopics(r.Name),
		kgo.FetchMaxWait(500 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.ShareAckCallback(m.acknowledged)}
	if r.IsRecordLimit {
		options = append(options, kgo.ShareMaxRecordsStrict())
	}
	if r.MaxRecords > 0 {
		options = append(options, kgo.ShareMaxRecords(r.MaxRecords))
	}
	if r.MaxBytes > 0 {
		options = append(options, kgo.FetchMaxBytes(r.MaxBytes))
	}
	m.client, err = kgo.NewClient(options...)
	return err
}

func (m *member) acknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for _, result := range results {
		if known, ok := errors.AsType[*kerr.Error](result.Err); ok {
			m.errors = append(m.errors, known.Message)
		} else if result.Err != nil {
			m.errors = append(m.errors, result.Err.Error())
		}
	}
}

func (m *member) poll(r request) (any, error) {
	within, cancel := context.WithTimeout(context.Background(), time.Duration(r.WaitMs)*time.Millisecond)
	defer cancel()
	fetches := m.client.PollFetches(within)
	if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, err
	}
	m.polled = fetches.Records()
	jobs := []fields{}
	for _, each := range m.polled {
		jobs = append(jobs, fields{"partition": each.Partition, "offset": each.Offset,
			"deliveryCount": each.DeliveryCount(), "value": string(each.Value)})
	}
	return jobs, nil
}

func (m *member) acknowledge(r request) (any, error) {
	if len(r.Types) == 0 {
		m.client.MarkAcks(kgo.AckAccept)
	}
	for i, status := range r.Types {
		m.polled[i].Ack(status)
	}
	err := m.client.FlushAcks(context.Background())
	m.mutex.Lock()
	defer m.mutex.Unlock()
	reported := append([]string{}, m.errors...)
	m.errors = nil
	return reported, err
}

func (m *member) run(r request) (any, error) {
	switch r.Operation {
	case "join":
		return nil, m.join(r)
	case "poll":
		return m.poll(r)
	case "acknowledge":
		return m.acknowledge(r)
	}
	m.client.Close()
	return nil, nil
}

func write(value fields) {
	line, _ := json.Marshal(value)
	fmt.Println(string(line))
}

func main() {
	write(fields{"version": "franz-go"})
	members := map[string]*member{}
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if input.Decode(&r) != nil {
			return
		}
		if r.Operation == "join" {
			members[r.Member] = &member{}
		}
		go func(m *member) {
			if answer, err := m.run(r); err != nil {
				write(fields{"id": r.ID, "error": err.Error()})
			} else {
				write(fields{"id": r.ID, "answer": answer})
			}
		}(members[r.Member])
	}
}
