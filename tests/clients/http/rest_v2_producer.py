# Sends the JSON list of messages on standard input with kafka-bridge-client. The arguments are the URL and the topic.
import json
import sys

from kafka_bridge_client import KafkaBridgeProducer, Message

url, topic = sys.argv[1:]
messages = [Message(**message) for message in json.load(sys.stdin)]
half = len(messages) // 2
producer = KafkaBridgeProducer(url, timeout=30)
producer.send(topic, messages[0])
producer.sends(topic, messages[1:half])
# The binary format stores bytes unchanged, so these are the bytes that the JSON format would store.
encoded = [Message(key=json.dumps(each["key"]), value=json.dumps(each["value"]).encode()) for each in messages[half:]]
producer.sends(topic, encoded, binary=True)
