# Sends and reads events with the CloudEvents SDK for Python. ../cloud-events.ts describes the arguments.
import base64
import http.client
import json
import sys
from urllib.parse import urlsplit

from cloudevents.core.bindings import http as http_binding
from cloudevents.core.bindings import kafka
from cloudevents.core.formats.json import JSONFormat


def send(item, url, mode):
    event = JSONFormat().read(None, json.dumps(item))
    message = (http_binding.to_binary_event if mode == "binary" else http_binding.to_structured_event)(event)
    connection = http.client.HTTPConnection(url.netloc)
    connection.request("POST", url.path, message.body, message.headers)
    response = connection.getresponse()
    assert response.status == 200, response.read()


def read(record):
    headers = {name: value.encode() for name, value in record["headers"].items()}
    value = record["value"] and base64.b64decode(record["value"])
    event = kafka.from_kafka_event(kafka.KafkaMessage(headers, record["key"], value))
    print(JSONFormat().write(event).decode())


for item in json.load(sys.stdin.buffer):
    if sys.argv[1] == "send":
        send(item, urlsplit(sys.argv[2]), sys.argv[3])
    else:
        read(item)
