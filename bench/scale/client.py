# A librdkafka producer or consumer with default settings and idempotence: ROLE BOOTSTRAP TOPIC PARTITIONS RATE.
# Each prints a line when it is ready. A line on stdin stops the producer, which prints its record count and errors.
# The consumer reads that count from stdin, and prints every record that it has received.
import json
import struct
import sys
import threading
import time

from confluent_kafka import Consumer, Producer, TopicPartition

# The record's number, and its scheduled send time in milliseconds on the monotonic clock.
HEADER = struct.Struct(">qd")
PADDING = (bytes(range(256)) * 4)[HEADER.size :]
DRAIN_SECONDS_MAX = 30

role, bootstrap, topic = sys.argv[1:4]
partitions, rate = map(int, sys.argv[4:])
settings = {"bootstrap.servers": bootstrap, "log_level": 2}
lines = []
errors = []
threading.Thread(target=lambda: lines.append(sys.stdin.readline()), daemon=True).start()


def produce():
    reports = {"delivery.report.only.error": True, "on_delivery": lambda error, _: errors.append(str(error))}
    producer = Producer({**settings, **reports, "enable.idempotence": True})
    producer.list_topics(topic)
    print("ready", flush=True)
    start = time.monotonic()
    count = 0
    while not lines:
        due = start + count / rate
        producer.poll(0)
        time.sleep(max(0, due - time.monotonic()))
        producer.produce(topic, HEADER.pack(count, due * 1000) + PADDING, partition=count % partitions)
        count += 1
    errors.extend(["not acknowledged"] * producer.flush(DRAIN_SECONDS_MAX))
    return {"count": count}


def consume():
    # The binding requires a group id, but the consumer never joins the group.
    consumer = Consumer({**settings, "group.id": "-", "enable.auto.commit": False, "auto.offset.reset": "error"})
    consumer.assign([TopicPartition(topic, index, 0) for index in range(partitions)])
    print("ready", flush=True)
    records = []
    received = time.monotonic()
    while not lines or (len(records) < int(lines[0]) and time.monotonic() - received < DRAIN_SECONDS_MAX):
        record = consumer.poll(0.1)
        if record is None:
            continue
        if record.error() or record.value()[HEADER.size :] != PADDING:
            errors.append(str(record.error() or "a corrupt value"))
            continue
        received = time.monotonic()
        number, due_ms = HEADER.unpack_from(record.value())
        latency_ms = received * 1000 - due_ms
        records.append((number, record.partition(), record.offset(), due_ms, latency_ms, record.leader_epoch()))
    return {"records": records}


print(json.dumps({**(produce() if role == "produce" else consume()), "errors": errors}), flush=True)
