# librdkafka as share group members, a thread each. `python share_members.py BOOTSTRAP`; see ../member.ts.
import json
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import AcknowledgeType, ShareConsumer, libversion

OUTPUT = threading.Lock()


def write(value):
    with OUTPUT:
        print(json.dumps(value), flush=True)


class Member:
    def __init__(self):
        self.thread = ThreadPoolExecutor(1)
        self.consumer = None
        self.polled = []

    def run(self, request):
        try:
            write({'id': request['id'], 'answer': getattr(self, request['operation'])(request)})
        except Exception as error:
            write({'id': request['id'], 'error': repr(error)})

    def join(self, request):
        config = {'bootstrap.servers': sys.argv[1], 'group.id': request['name']}
        if not request.get('isImplicit'):
            config['share.acknowledgement.mode'] = 'explicit'
        if 'maxRecords' in request:
            config['max.poll.records'] = request['maxRecords']
        if 'maxBytes' in request:
            config['fetch.max.bytes'] = config['message.max.bytes'] = request['maxBytes']
        self.consumer = ShareConsumer(config)
        self.consumer.subscribe([request['name']])

    def poll(self, request):
        self.polled = list(self.consumer.poll(request['waitMs'] / 1000))
        for message in self.polled:
            if message.error():
                raise RuntimeError(message.error())
        return [
            {'partition': m.partition(), 'offset': m.offset(), 'deliveryCount': m.delivery_count(),
             'value': m.value().decode()}
            for m in self.polled
        ]

    def acknowledge(self, request):
        for message, kind in zip(self.polled, request['types']):
            self.consumer.acknowledge(message, AcknowledgeType(kind))
        return [error.args[0].name() for error in self.consumer.commit_sync().values() if error is not None]

    def close(self, request):
        self.consumer.close()


write({'version': f'librdkafka {libversion()[0]}'})
members = {}
for line in sys.stdin:
    request = json.loads(line)
    member = members.setdefault(request['member'], Member())
    member.thread.submit(member.run, request)
os._exit(0)
