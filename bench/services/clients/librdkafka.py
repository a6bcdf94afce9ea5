# The librdkafka producer and consumer of the service workload. ../client.ts describes the commands.
import os
import struct
import sys
import time

from confluent_kafka import OFFSET_END, Consumer, Producer, TopicPartition

STAMP = struct.Struct(">q")


def checkpoint(report="ok"):
    print(report, flush=True)
    sys.stdin.readline()


def produce(bootstrap, topic, _partitions, rate, record_bytes, lead_in, count):
    # An overload must show as latency, not as an error of a full queue.
    unbounded = {"queue.buffering.max.messages": 0}
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "log_level": 3, **unbounded})
    producer.list_topics(topic)
    padding = os.urandom(record_bytes - STAMP.size)
    for records in (lead_in, count):
        start = time.monotonic_ns()
        for index in range(records):
            if index % 100 == 0:
                producer.poll(0)
            due = start + index * 1_000_000_000 // rate
            wait = due - time.monotonic_ns()
            if wait > 500_000:
                time.sleep(wait / 1e9)
            producer.produce(topic, STAMP.pack(min(due, time.monotonic_ns())) + padding, b"%d" % index)
        producer.flush()
        checkpoint()


def consume(bootstrap, topic, partitions, _rate, _record_bytes, lead_in, count):
    # The binding requires a group id, but the consumer never joins the group.
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "-", "enable.auto.commit": False, "log_level": 3})
    ends = [TopicPartition(topic, index, OFFSET_END) for index in range(partitions)]
    consumer.assign(consumer.offsets_for_times(ends))
    checkpoint()
    for records in (lead_in, count):
        times = []
        while len(times) < 2 * records:
            record = consumer.poll()
            if record.error():
                print(record.error(), file=sys.stderr)
                continue
            (sent,) = STAMP.unpack_from(record.value())
            times += (sent, time.monotonic_ns() - sent)
        checkpoint(" ".join(map(str, times)))
    consumer.close()


while line := sys.stdin.readline():
    role, bootstrap, topic, *numbers = line.split()
    (produce if role == "produce" else consume)(bootstrap, topic, *map(int, numbers))
    print("closed", flush=True)
