// Sends and reads events with the CloudEvents SDK for Go. ../cloud-events.ts describes the arguments.
package main

import (
	"context"
	"encoding/json"
	"log"
	"net/http"
	"os"

	"github.com/IBM/sarama"
	kafka "github.com/cloudevents/sdk-go/protocol/kafka_sarama/v2"
	ce "github.com/cloudevents/sdk-go/v2"
	"github.com/cloudevents/sdk-go/v2/binding"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func send(url, mode string) {
	var events []ce.Event
	check(json.NewDecoder(os.Stdin).Decode(&events))
	ctx := ce.ContextWithTarget(context.Background(), url)
	if mode == "batch" {
		request, err := ce.NewHTTPRequestFromEvents(ctx, url, events)
		check(err)
		response, err := http.DefaultClient.Do(request)
		check(err)
		if response.StatusCode != http.StatusOK {
			log.Fatal(response.Status)
		}
		return
	}
	if mode == "structured" {
		ctx = ce.WithEncodingStructured(ctx)
	}
	client, err := ce.NewClientHTTP()
	check(err)
	for _, event := range events {
		if result := client.Send(ctx, event); !ce.IsACK(result) {
			log.Fatal(result)
		}
	}
}

func read() {
	var records []struct {
		Value   []byte
		Headers map[string]string
	}
	check(json.NewDecoder(os.Stdin).Decode(&records))
	for _, record := range records {
		message := &sarama.ConsumerMessage{Value: record.Value}
		for name, value := range record.Headers {
			message.Headers = append(message.Headers, &sarama.RecordHeader{Key: []byte(name), Value: []byte(value)})
		}
		event, err := binding.ToEvent(context.Background(), kafka.NewMessageFromConsumerMessage(message))
		check(err)
		check(json.NewEncoder(os.Stdout).Encode(event))
	}
}

func main() {
	if os.Args[1] == "send" {
		send(os.Args[2], os.Args[3])
	} else {
		read()
	}
}
