"""Hosts librdkafka producers, and runs the operations of ../producer.ts on them."""
import json
import os
import queue
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition, libversion

TIMEOUT_S = 20
output = threading.Lock()


def write(message):
    with output:
        print(json.dumps(message), flush=True)


def respond(request, error):
    write({'id': request['id'], 'answer': None if error is None else str(error)})


def group_metadata(group):
    consumer = Consumer({'group.id': group, 'log_level': 0})
    metadata = consumer.consumer_group_metadata()
    consumer.close()
    return metadata


def open_producer(request):
    config = {'bootstrap.servers': request['bootstrap'], 'enable.idempotence': True, 'linger.ms': 2,
              'retry.backoff.ms': 250, 'message.timeout.ms': 3000, 'log_level': 0,
              # Without these, send_offsets_to_transaction can hang after a lost connection (docs/OPERATIONS.md).
              'topic.metadata.refresh.interval.ms': 1000, 'metadata.recovery.strategy': 'none'}
    if request['transactionalId']:
        config |= {'transactional.id': request['transactionalId'], 'transaction.timeout.ms': 30000}
    return Producer(config)


def run(producer, request):
    operation = request['operation']
    if operation == 'send':
        return producer.produce(request['topic'], request['value'], request['key'], request['partition'],
                                on_delivery=lambda error, _: respond(request, error))
    if operation == 'open' and request['transactionalId']:
        producer.init_transactions(TIMEOUT_S)
    elif operation == 'begin':
        producer.begin_transaction()
    elif operation == 'offset':
        offsets = [TopicPartition(request['topic'], 0, request['offset'])]
        producer.send_offsets_to_transaction(offsets, group_metadata(request['group']), TIMEOUT_S)
    elif operation == 'commit':
        producer.commit_transaction(TIMEOUT_S)
    elif operation == 'abort':
        producer.abort_transaction(TIMEOUT_S)
    respond(request, None)


def serve(requests, producer):
    while True:
        request = None
        try:
            request = requests.get(timeout=0.02)
            run(producer, request)
        except queue.Empty:
            pass
        except (KafkaException, SystemError) as error:
            respond(request, error)
        if request is not None and request['operation'] == 'close':
            return
        try:
            producer.poll(0)
        except (KafkaException, SystemError):
            pass  # The next operation reports a fatal error too.


write({'version': f'librdkafka {libversion()[0]}'})
queues = {}
for line in sys.stdin:
    message = json.loads(line)
    if message['operation'] == 'open':
        queues[message['producer']] = queue.Queue()
        threading.Thread(target=serve, args=(queues[message['producer']], open_producer(message))).start()
    queues[message['producer']].put(message)
os._exit(0)
