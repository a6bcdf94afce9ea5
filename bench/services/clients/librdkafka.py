# The librdkafka producer and consumer of the service workload. ../client.ts describes the commands.
import os
import struct
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition

STAMP = struct.Struct(">q")


def checkpoint(report="ok"):
    print(report, flush=True)
    sys.stdin.readline()


def produce(bootstrap, topic, _partitions, rate, record_bytes, lead_in, count):
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "log_level": 3})
    producer.list_topics(topic)
    padding = os.urandom(record_bytes - STAMP.size)
    for records in (lead_in, count):
        start = time.monotonic()
        for index in range(records):
            wait = start + index / rate - time.monotonic()
            if wait > 0.0005:
                producer.poll(0)
                time.sleep(wait)
            producer.produce(topic, STAMP.pack(time.monotonic_ns()) + padding, b"%d" % index)
        producer.flush()
        checkpoint()


def consume(bootstrap, topic, partitions, _rate, _record_bytes, lead_in, count):
    # The binding requires a group id, but the consumer never joins the group.
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "-", "enable.auto.commit": False, "log_level": 3})
    ends = [consumer.get_watermark_offsets(TopicPartition(topic, index))[1] for index in range(partitions)]
    consumer.assign([TopicPartition(topic, index, end) for index, end in enumerate(ends)])
    checkpoint()
    for records in (lead_in, count):
        latencies = []
        while len(latencies) < records:
            record = consumer.poll()
            if record.error():
                print(record.error(), file=sys.stderr)
            else:
                latencies.append(time.monotonic_ns() - STAMP.unpack_from(record.value())[0])
        checkpoint(" ".join(map(str, latencies)))
    consumer.close()


while line := sys.stdin.readline():
    role, bootstrap, topic, *numbers = line.split()
    (produce if role == "produce" else consume)(bootstrap, topic, *map(int, numbers))
    print("closed", flush=True)
