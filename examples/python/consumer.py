"""Prints greetings as a member of a consumer group, until Ctrl-C or SIGTERM."""

import os
import sys

from confluent_kafka import Consumer, KafkaException

from settings import TOPIC, check_connection, connection, stop_on_signal

GROUP_ID = os.environ.get("GROUP_ID", "greetings-python")


def handle(message):
    """Your work goes here. After a crash it may get a record again, so make it safe to repeat."""
    key = (message.key() or b"").decode(errors="replace")
    value = (message.value() or b"").decode(errors="replace")
    print(f"received partition={message.partition()} offset={message.offset()} key={key} value={value}", flush=True)


consumer = Consumer(
    {
        **connection(),
        "client.id": "python-consumer",
        "group.id": GROUP_ID,
        # A new group starts at the oldest record.
        "auto.offset.reset": "earliest",
        # The client commits the stored offsets every five seconds. By default it stores an offset
        # before the record is processed, so a crash would lose that record.
        "enable.auto.offset.store": False,
        # Skips the records of aborted transactions.
        "isolation.level": "read_committed",
        # The members of a group need a common assignor, and this is the Node client's default.
        "partition.assignment.strategy": "roundrobin",
    }
)
check_connection(consumer)
stopping = stop_on_signal()
print(f"reading {TOPIC} in group {GROUP_ID}; press Ctrl-C to stop", file=sys.stderr)

try:
    consumer.subscribe([TOPIC])
    while not stopping.is_set():
        message = consumer.poll(0.5)
        if message is None:
            continue
        if error := message.error():
            if error.fatal():
                raise KafkaException(error)
            print(f"retrying after an error: {error.str()}", file=sys.stderr)
            continue
        handle(message)
        consumer.store_offsets(message)
finally:
    # Commits the stored offsets and leaves the group, so that other members take over the
    # partitions without waiting for a timeout.
    consumer.close()
