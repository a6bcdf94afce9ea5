// What a user of franz-go does with its schema registry client. Called with the broker's address and the registry's.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

type Order struct {
	ID   int    `avro:"id"`
	Item string `avro:"item"`
}

const (
	order     = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"int"},{"name":"item","type":"string"}]}`
	withPrice = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"int"},{"name":"price","type":"int"}]}`
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func is(what string, found, expected any) {
	if !reflect.DeepEqual(found, expected) {
		panic(fmt.Sprintf("%s: %v, expected %v", what, found, expected))
	}
}

func refusedAs(expected *sr.Error, err error) string {
	var refusal *sr.ResponseError
	if !errors.As(err, &refusal) || refusal.SchemaError() != expected {
		panic(fmt.Sprintf("%v, expected %v", err, expected))
	}
	return refusal.Message
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	registry := must(sr.NewClient(sr.URLs(os.Args[2])))
	kafka := must(kgo.NewClient(
		kgo.SeedBrokers(os.Args[1]), kgo.AllowAutoTopicCreation(), kgo.ConsumeTopics("shared"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())))
	defer kafka.Close()

	registered := must(registry.CreateSchema(ctx, "shared-value", sr.Schema{Schema: order, Type: sr.TypeAvro}))
	schema := must(avro.Parse(must(registry.SchemaByID(ctx, registered.ID)).Schema))
	var serde sr.Serde
	serde.Register(registered.ID, Order{},
		sr.EncodeFn(func(value any) ([]byte, error) { return avro.Marshal(schema, value) }),
		sr.DecodeFn(func(bytes []byte, value any) error { return avro.Unmarshal(schema, bytes, value) }))
	value := must(serde.Encode(Order{3, "from Go"}))
	must(kafka.ProduceSync(ctx, &kgo.Record{Topic: "shared", Value: value}).First())
	for isOwn := false; !isOwn; {
		fetches := kafka.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			panic(err)
		}
		fetches.EachRecord(func(record *kgo.Record) {
			var read Order
			if err := serde.Decode(record.Value, &read); err != nil {
				panic(err)
			}
			isOwn = read.ID == 3
			fmt.Println("reads what is in the topic:", read.Item)
		})
	}

	_, err := registry.CreateSchema(ctx, "shared-value", sr.Schema{Schema: withPrice})
	is("named", strings.Contains(refusedAs(sr.ErrIncompatibleSchema, err), "price"), true)
	is("compatible", must(registry.CheckCompatibility(ctx, "shared-value", -1, sr.Schema{Schema: withPrice})).Is, false)
	fmt.Println("what is not compatible is refused, with the name of the field")

	must(registry.CreateSchema(ctx, "go-value", sr.Schema{Schema: `syntax = "proto3"; message Order { int32 id = 1; }`, Type: sr.TypeProtobuf}))
	set := registry.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFullTransitive}, "go-value")
	is("level", set[0].Level, sr.CompatFullTransitive)
	is("versions", must(registry.SubjectVersions(ctx, "go-value")), []int{1})
	is("deleted", must(registry.DeleteSubject(ctx, "go-value", sr.SoftDelete)), []int{1})
	is("deleted", must(registry.DeleteSubject(ctx, "go-value", sr.HardDelete)), []int{1})
	_, err = registry.SubjectVersions(ctx, "go-value")
	refusedAs(sr.ErrSubjectNotFound, err)
	fmt.Println("levels, versions, deletion")
}
