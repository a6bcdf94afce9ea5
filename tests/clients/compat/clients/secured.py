"""Over TLS and SASL, with confluent_kafka or kafka-python: library, bootstrap, CA, mechanism, user, password or token, topic, value."""
import sys

library, bootstrap, ca, mechanism, user, secret, topic, value = sys.argv[1:]
is_token = mechanism == "OAUTHBEARER"

if library == "confluent_kafka":
    from confluent_kafka import Consumer, Producer

    settings = {"bootstrap.servers": bootstrap, "security.protocol": "SASL_SSL", "ssl.ca.location": ca, "sasl.mechanism": mechanism}
    if is_token:
        settings["oauth_cb"] = lambda _: (secret, 4e9)
    else:
        settings |= {"sasl.username": user, "sasl.password": secret}
    producer = Producer(settings)
    producer.produce(topic, value)
    assert producer.flush(60) == 0, "not delivered"
    consumer = Consumer(settings | {"group.id": topic + library, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    message = None
    while message is None or message.error():
        message = consumer.poll(1)
    print(message.value().decode())
    consumer.close()
else:
    from kafka import KafkaConsumer, KafkaProducer
    try:
        from kafka.net.sasl.oauth import AbstractTokenProvider
    except ImportError:  # before version 3
        from kafka.sasl.oauth import AbstractTokenProvider

    class Token(AbstractTokenProvider):
        def __init__(self, **_):
            pass

        def token(self):
            return secret

    settings = {"bootstrap_servers": bootstrap, "security_protocol": "SASL_SSL", "ssl_cafile": ca, "sasl_mechanism": mechanism}
    settings |= {"sasl_oauth_token_provider": Token()} if is_token else {"sasl_plain_username": user, "sasl_plain_password": secret}
    producer = KafkaProducer(**settings)
    producer.send(topic, value.encode()).get(60)
    producer.close()
    consumer = KafkaConsumer(topic, auto_offset_reset="earliest", group_id=None, consumer_timeout_ms=60000, **settings)
    print(next(consumer).value.decode())
    consumer.close()
