# Writes numbers at a rate with default settings, and notes which were acknowledged: bootstrap, topic, partitions, rate,
# file. Prints gaps between the acknowledgements of a partition, and now and then that there are some. Ends with its standard input.
import sys
import threading
import time

from confluent_kafka import KafkaException, Producer

GAP_MS_MIN = 50
SIGN_MS = 100

bootstrap, topic, partitions, rate, path = sys.argv[1:6]
partitions, pause = int(partitions), 1 / int(rate)
is_over = threading.Event()
last_ms = [0] * partitions
signed_ms = [0] * partitions
acknowledged = open(path, "w")


def watch():
    while sys.stdin.buffer.read(1):
        pass
    is_over.set()


def noted(number, partition):
    def on_delivery(error, _message):
        if error is not None:
            print("failed", number, error, flush=True)
            return
        acknowledged.write(f"{number}\n")
        now = int(time.time() * 1000)
        gap = now - last_ms[partition]
        if last_ms[partition] == 0:
            print("begun", partition, flush=True)
        elif gap >= GAP_MS_MIN:
            print("gap", now, gap, partition, flush=True)
        last_ms[partition] = now
        if now - signed_ms[partition] >= SIGN_MS:
            signed_ms[partition] = now
            print("acknowledged", now, partition, flush=True)

    return on_delivery


threading.Thread(target=watch, daemon=True).start()
# Messages of the library about broken connections are what is being tested, and no news.
producer = Producer({"bootstrap.servers": bootstrap, "log_level": 0})
due = time.monotonic()
number = 0
while not is_over.is_set():
    partition = number % partitions
    try:
        producer.produce(topic, str(number), partition=partition, on_delivery=noted(number, partition))
    except (BufferError, KafkaException) as error:
        print("failed", number, error, flush=True)
    number += 1
    due += pause
    producer.poll(max(0, due - time.monotonic()))
    while (left := due - time.monotonic()) > 0:
        producer.poll(left)
producer.flush()
acknowledged.close()
print("done", flush=True)
