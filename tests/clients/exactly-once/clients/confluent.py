# Copies a topic in transactions, with the offsets and each number doubled: bootstrap, from, to, id. Never ends.
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

BOOTSTRAP, FROM, TO, ID = sys.argv[1:5]
ABORT_EACH = 7


def until_done(step, *arguments):
    """As the documentation says: what is retriable is tried again; the rest is for the caller."""
    while True:
        try:
            return step(*arguments)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            print('tries again after', error, file=sys.stderr)


def seek_back(consumer, records):
    first = {}
    for record in records:
        first.setdefault(record.partition(), record.offset())
    for partition, offset in first.items():
        consumer.seek(TopicPartition(FROM, partition, offset))


def copy(consumer, producer):
    until_done(producer.init_transactions, 30)
    consumer.subscribe([FROM])
    transactions = 0
    while True:
        records = [record for record in consumer.consume(500, 0.2) if not record.error()]
        if not records:
            continue
        transactions += 1
        try:
            producer.begin_transaction()
            offsets = {}
            for record in records:
                doubled = str(2 * int(record.value()))
                producer.produce(TO, doubled, record.key(), partition=record.partition())
                offsets[record.partition()] = TopicPartition(FROM, record.partition(), record.offset() + 1)
            group = consumer.consumer_group_metadata()
            until_done(producer.send_offsets_to_transaction, list(offsets.values()), group, 20)
            if transactions % ABORT_EACH == 0:
                until_done(producer.abort_transaction, 20)
                seek_back(consumer, records)
            else:
                until_done(producer.commit_transaction, 20)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            print('aborts after', error, file=sys.stderr)
            until_done(producer.abort_transaction, 20)
            seek_back(consumer, records)


while True:
    consumer = Consumer({
        'bootstrap.servers': BOOTSTRAP,
        'group.id': TO,
        'session.timeout.ms': 10000,
        'auto.offset.reset': 'earliest',
        'enable.auto.commit': False,
        'isolation.level': 'read_committed',
    })
    producer = Producer({
        'bootstrap.servers': BOOTSTRAP,
        'transactional.id': ID,
        'transaction.timeout.ms': 60000,
        # Or send_offsets_to_transaction may hang after a restart of the broker: librdkafka's issue 5456.
        'topic.metadata.refresh.interval.ms': 1000,
    })
    try:
        copy(consumer, producer)
    except KafkaException as error:
        print('starts anew after', error, file=sys.stderr)
    finally:
        consumer.close()
