"""The applications of ../clients.ts with confluent_kafka. python3 confluent.py <bootstrap> <classic|consumer>"""
import os
import sys

from confluent_kafka import Consumer, Producer, TopicPartition, libversion

sys.path.append(os.path.join(os.path.dirname(__file__), "..", "..", "groups", "workers"))
import members

BOOTSTRAP, PROTOCOL = sys.argv[1:3]


class Application(members.Member):
    def connect(self):
        options = self.request
        self.topic = options["topic"]
        # With the default strategy, the consumer can hang when the test restarts each broker within seconds.
        config = {"bootstrap.servers": BOOTSTRAP, "metadata.recovery.strategy": "none", **options["config"]}
        config["topic.metadata.refresh.interval.ms"] = config.pop("metadata.max.age.ms")
        config.update({"group.protocol": PROTOCOL} if PROTOCOL == "consumer" else {"heartbeat.interval.ms": 500})
        self.consumer = Consumer(config)
        self.producer = None
        self.transaction_count = 0
        if "output" in options:
            self.producer = Producer({"bootstrap.servers": BOOTSTRAP, "transactional.id": self.topic})
            self.producer.init_transactions()
        if "isManual" in options:
            self.consumer.assign([TopicPartition(self.topic, *each) for each in enumerate(options["offsets"])])
        elif "offsets" in options:
            self.consumer.subscribe([self.topic], on_assign=self.assigned)
        else:
            self.consumer.subscribe(["^%s.*" % self.topic if "isRegex" in options else self.topic])

    def assigned(self, consumer, partitions):
        for each in partitions:
            each.offset = self.request["offsets"][each.partition]
        (consumer.incremental_assign if PROTOCOL == "consumer" else consumer.assign)(partitions)

    def poll(self):
        messages = []
        while (message := self.consumer.poll(0 if messages else 0.1)) is not None:
            if message.error() is None:
                messages.append(message)
        if messages and (self.producer is None or self.copy(messages)):
            self.event("records", values=[each.value().decode() for each in messages])

    def copy(self, messages):
        """Aborts every third transaction, and then reads its records again."""
        producer, consumer = self.producer, self.consumer
        producer.begin_transaction()
        for each in messages:
            producer.produce(self.request["output"], each.value())
        ends = {each.partition(): each.offset() + 1 for each in messages}
        offsets = [TopicPartition(self.topic, *each) for each in ends.items()]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        self.transaction_count += 1
        if self.transaction_count % 3 != 0:
            producer.commit_transaction()
            return True
        producer.abort_transaction()
        for start in {each.partition(): each.offset() for each in reversed(messages)}.items():
            consumer.seek(TopicPartition(self.topic, *start))
        return False

    def commit(self, _):
        self.consumer.commit(asynchronous=False)

    def pause(self, _):
        self.consumer.pause(self.consumer.assignment())

    def skip(self, request):
        ends = [TopicPartition(self.topic, *each) for each in enumerate(request["ends"])]
        for each in ends:
            self.consumer.seek(each)
        self.consumer.resume(ends)

    def leave(self, _):
        self.consumer.close()


members.serve("librdkafka %s" % libversion()[0], Application)
