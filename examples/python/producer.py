"""Sends COUNT greetings, ten per second, and prints where the broker has stored each one."""

import os
import sys
import time

from confluent_kafka import Producer

from settings import TOPIC, check_connection, connection, stop_on_signal

KEYS = ["ada", "alan", "barbara", "edsger", "grace"]
COUNT = int(os.environ.get("COUNT", "10"))

failures = []


def on_delivery(error, message):
    """produce() only queues a record. Its result arrives here, during poll() or flush()."""
    if error:
        print(f"delivery failed: {error.str()}", file=sys.stderr)
        failures.append(error)
        return
    key, value = message.key().decode(), message.value().decode()
    print(f"sent partition={message.partition()} offset={message.offset()} key={key} value={value}", flush=True)


producer = Producer(
    {
        **connection(),
        "client.id": "python-producer",
        # A record counts as sent only when every in-sync replica has it.
        "acks": "all",
        # The broker recognizes a retry, and does not store the record twice.
        "enable.idempotence": True,
        # Retries for long enough to outlast a failover, and then reports an error.
        "delivery.timeout.ms": 30_000,
        # Hashes keys as the Java client does, so that a key has the same partition in every language.
        "partitioner": "murmur2_random",
    }
)
check_connection(producer)
stopping = stop_on_signal()

try:
    for number in range(1, COUNT + 1):
        if stopping.is_set() or failures:
            break
        key = KEYS[number % len(KEYS)]
        producer.produce(TOPIC, key=key, value=f"hello {number} from python", on_delivery=on_delivery)
        time.sleep(0.1)
        producer.poll(0)
finally:
    # Waits for the result of every queued record. Without it, the last records are lost at exit.
    producer.flush()

sys.exit(1 if failures else 0)
