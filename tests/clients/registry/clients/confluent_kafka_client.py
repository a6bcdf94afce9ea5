"""What a user of confluent-kafka does with the schema registry: serializers, evolution, refusals, deletion.

Called with the broker's address and the registry's. Prints one line for each thing that works.
"""
import sys
from collections.abc import Callable

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

BOOTSTRAP, REGISTRY = sys.argv[1:]
AVRO = '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"int"},{"name":"item","type":"string"}]}'
AVRO_WITH_DEFAULT = AVRO.replace(']}', ',{"name":"note","type":"string","default":"none"}]}')
AVRO_WITHOUT_DEFAULT = AVRO.replace(']}', ',{"name":"price","type":"int"}]}')
JSON = """{"$schema":"http://json-schema.org/draft-07/schema#","title":"Order","type":"object",
"properties":{"id":{"type":"integer"},"item":{"type":"string"}},"required":["id"],"additionalProperties":false}"""

client = SchemaRegistryClient({'url': REGISTRY})
producer = Producer({'bootstrap.servers': BOOTSTRAP})


def order_message():
    """The class that protoc would generate for message Order { int32 id = 1; string item = 2; }."""
    file = descriptor_pb2.FileDescriptorProto(name='order.proto', package='shop', syntax='proto3')
    message = file.message_type.add(name='Order')
    message.field.add(name='id', number=1, type=5, label=1)
    message.field.add(name='item', number=2, type=9, label=1)
    pool = descriptor_pool.Default()
    pool.Add(file) if hasattr(pool, 'Add') else pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName('shop.Order'))


def write(topic: str, serializer, value) -> None:
    context = SerializationContext(topic, MessageField.VALUE)
    producer.produce(topic, serializer(value, context))
    assert producer.flush(30) == 0


def read(topic: str, deserializer, count: int) -> list:
    consumer = Consumer({'bootstrap.servers': BOOTSTRAP, 'group.id': f'{topic}-python', 'auto.offset.reset': 'earliest'})
    consumer.subscribe([topic])
    values = []
    while len(values) < count:
        record = consumer.poll(30)
        assert record is not None and record.error() is None, record and record.error()
        values.append(deserializer(record.value(), SerializationContext(topic, MessageField.VALUE)))
    consumer.close()
    return values


def refused(code: int, request: Callable[[], object]) -> str:
    try:
        request()
    except SchemaRegistryError as error:
        assert error.error_code == code, error
        return str(error)
    raise AssertionError(f'nothing was refused; {code} was expected')


def works(what: str) -> None:
    print(what, flush=True)


order = {'id': 1, 'item': 'tea'}
write('py-avro', AvroSerializer(client, AVRO), order)
write('py-avro', AvroSerializer(client, AVRO_WITH_DEFAULT), {**order, 'note': 'hot'})
assert read('py-avro', AvroDeserializer(client, AVRO_WITH_DEFAULT), 2) == [{**order, 'note': 'none'}, {**order, 'note': 'hot'}]
works('Avro: records of two versions are read with the newer one')

write('py-json', JSONSerializer(JSON, client), order)
assert read('py-json', JSONDeserializer(JSON, schema_registry_client=client), 1) == [order]
works('JSON Schema: a record is written and read')

Order = order_message()
write('py-protobuf', ProtobufSerializer(Order, client, {'use.deprecated.format': False}), Order(id=1, item='tea'))
protobuf = ProtobufDeserializer(Order, {'use.deprecated.format': False}, client)
assert read('py-protobuf', protobuf, 1) == [Order(id=1, item='tea')]
assert client.get_latest_version('py-protobuf-value').schema.schema_type == 'PROTOBUF'
works('Protobuf: a record is written and read')

message = refused(409, lambda: client.register_schema('py-avro-value', Schema(AVRO_WITHOUT_DEFAULT, 'AVRO')))
assert 'price' in message, message
assert not client.test_compatibility('py-avro-value', Schema(AVRO_WITHOUT_DEFAULT, 'AVRO'))
refused(42201, lambda: client.register_schema('py-avro-value', Schema('{"type":"nothing"}', 'AVRO')))
works('what is not compatible is refused, with the name of the field')

assert client.set_compatibility('py-avro-value', 'NONE') == {'compatibility': 'NONE'}
assert client.get_compatibility('py-avro-value') == 'NONE'
assert client.get_versions('py-avro-value') == [1, 2]
registered = client.lookup_schema('py-avro-value', Schema(AVRO, 'AVRO'))
assert client.get_schema(registered.schema_id).schema_str == client.get_version('py-avro-value', 1).schema.schema_str
works('levels, versions and look-ups')

assert client.delete_subject('py-json-value') == [1]
refused(40401, lambda: client.get_versions('py-json-value'))
assert client.delete_subject('py-json-value', permanent=True) == [1]
works('subjects are deleted')

write('shared', AvroSerializer(client, AVRO), {'id': 1, 'item': 'from Python'})
assert {'id': 1, 'item': 'from Python'} in read('shared', AvroDeserializer(client), 1)
works('a record for the other clients')
