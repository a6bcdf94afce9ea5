"""What the producer and the consumer share: the topic, the connection settings and the shutdown signal."""

import os
import signal
import sys
import threading

from confluent_kafka import KafkaException

BOOTSTRAP = os.environ.get("BOOTSTRAP", "127.0.0.1:9092")
TOPIC = os.environ.get("TOPIC", "greetings")


def connection():
    settings = {
        "bootstrap.servers": BOOTSTRAP,
        # The broker creates the topic on first use. In production, create topics yourself.
        "allow.auto.create.topics": True,
    }
    ca_file, username = os.environ.get("TLS_CA_FILE"), os.environ.get("SASL_USERNAME")
    if ca_file:
        settings["security.protocol"] = "SSL"
        settings["ssl.ca.location"] = ca_file
    if username:
        settings["security.protocol"] = "SASL_SSL" if ca_file else "SASL_PLAINTEXT"
        settings["sasl.mechanism"] = "SCRAM-SHA-512"
        settings["sasl.username"] = username
        settings["sasl.password"] = os.environ.get("SASL_PASSWORD", "")
    return settings


def check_connection(client):
    """Exits if the address or the credentials are wrong, instead of retrying for a long time."""
    try:
        client.list_topics(TOPIC, timeout=10)
    except KafkaException as error:
        sys.exit(f"cannot connect to {BOOTSTRAP}: {error.args[0].str()}")


def stop_on_signal():
    """Returns an event that Ctrl-C or SIGTERM sets."""
    stopping = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stopping.set())
    return stopping
