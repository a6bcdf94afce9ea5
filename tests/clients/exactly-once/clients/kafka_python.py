# Copies a topic in transactions, with the offsets and each number doubled: bootstrap, from, to, id. Never ends.
import contextlib
import signal
import sys

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata
from kafka.errors import KafkaError, KafkaTimeoutError

BOOTSTRAP, FROM, TO, ID = sys.argv[1:5]
ABORT_EACH = 7
STALL_SECONDS = 20


def time_out(*_):
    """3.0.12 drops a transactional request if the connection to the coordinator fails, and waits for it forever."""
    raise KafkaTimeoutError('the transaction has stalled')


def seek_back(consumer, records):
    for partition, some in records.items():
        consumer.seek(partition, some[0].offset)


def copy(consumer, producer):
    signal.alarm(STALL_SECONDS)
    producer.init_transactions()
    consumer.subscribe([FROM])
    transactions = 0
    while True:
        signal.alarm(STALL_SECONDS)
        records = consumer.poll(timeout_ms=200, max_records=500)
        if not records:
            continue
        transactions += 1
        producer.begin_transaction()
        offsets = {}
        for partition, some in records.items():
            for record in some:
                doubled = str(2 * int(record.value)).encode()
                producer.send(TO, doubled, record.key, partition=record.partition)
            offsets[partition] = OffsetAndMetadata(some[-1].offset + 1, '', -1)
        producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
        if transactions % ABORT_EACH == 0:
            producer.abort_transaction()
            seek_back(consumer, records)
        else:
            producer.commit_transaction()


signal.signal(signal.SIGALRM, time_out)
while True:
    consumer = KafkaConsumer(
        bootstrap_servers=BOOTSTRAP,
        group_id=TO,
        session_timeout_ms=10000,
        auto_offset_reset='earliest',
        enable_auto_commit=False,
        isolation_level='read_committed',
    )
    producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, transactional_id=ID, transaction_timeout_ms=60000)
    try:
        copy(consumer, producer)
    # Restart instead of aborting: after an error, 3.0.12 commits the offsets of that transaction with the next one.
    except KafkaError as error:
        print('starts anew after', repr(error), file=sys.stderr, flush=True)
    finally:
        signal.alarm(0)
        # Discard the records that the producer has not sent.
        with contextlib.suppress(KafkaError):
            producer.close(timeout=0)
        consumer.close()
