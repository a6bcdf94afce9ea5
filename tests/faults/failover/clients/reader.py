# Reads numbers in a group with default settings: bootstrap, topic, partitions, protocol of the group. Prints gaps
# between the records of a partition, each number, and missing and repeated ones. Ends with its standard input.
import os
import sys
import threading
import time

from confluent_kafka import Consumer

GAP_MS_MIN = 50

bootstrap, topic, partitions, protocol = sys.argv[1:5]
partitions = int(partitions)
is_over = threading.Event()
last_ms = [0] * partitions
last = [-1] * partitions


def watch():
    while sys.stdin.buffer.read(1):
        pass
    is_over.set()


threading.Thread(target=watch, daemon=True).start()
consumer = Consumer({
    "bootstrap.servers": bootstrap,
    "group.id": f"{protocol}-{os.getpid()}",
    "group.protocol": protocol,
    "auto.offset.reset": "earliest",
    # Messages of the library about broken connections are what is being tested, and no news.
    "log_level": 0,
})
consumer.subscribe([topic], on_revoke=lambda _, gone: print("revoked", len(gone), flush=True))
while not is_over.is_set():
    record = consumer.poll(0.1)
    if record is None or record.error():
        continue
    partition, number, now = record.partition(), int(record.value()), int(time.time() * 1000)
    gap = now - last_ms[partition]
    if last_ms[partition] == 0:
        print("begun", partition, flush=True)
    elif gap >= GAP_MS_MIN:
        print("gap", now, gap, partition, flush=True)
    if number <= last[partition]:
        print("again", number, flush=True)
    elif last[partition] >= 0 and number > last[partition] + partitions:
        print("missing", number, flush=True)
    last_ms[partition] = now
    last[partition] = max(last[partition], number)
    print("read", number, partition, flush=True)
consumer.close()
