"""Google's protobuf as the peer of main.ts; needs grpcio-tools.

`generate N` prints N random files with random values, `files ROOT FILE...` prints the files with their imports, and
`verify` reads our descriptors, bytes and JSON and compares them with the originals. All lines are JSON.
"""
import base64, json, os, random, struct, sys, tempfile
import grpc_tools
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc

KEYS = 'int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string'.split()
SCALARS = KEYS + ['float', 'double', 'bytes']
pick = random.choice

def compiled(root, names):
    with tempfile.NamedTemporaryFile() as out:
        include = os.path.join(os.path.dirname(grpc_tools.__file__), '_proto')
        assert protoc.main(['protoc', f'-I{root}', f'-I{include}', '--include_imports', f'-o{out.name}', *names]) == 0
        return {file.name: file for file in descriptor_pb2.FileDescriptorSet.FromString(out.read()).file}

def encoded(file): return base64.b64encode(file.SerializeToString()).decode()

def message_text(name, syntax, depth):
    inner = [f'{name}x{n}' for n in range(random.randrange(3) if depth < 2 else 0)]
    parts = [message_text(each, syntax, depth + 1) for each in inner]
    labels = {'proto2': ['optional', 'required'], 'proto3': ['', 'optional'], '2023': ['']}[syntax] + ['repeated']
    for number in range(1, random.randrange(2, 7)):
        kind, form = pick(SCALARS + ['E'] + inner * 3), random.randrange(6)
        if form == 0: parts.append(f'map<{pick(KEYS)}, {kind}> a_map{number} = {number};')
        elif form == 1: parts.append(f'oneof o{number} {{ {kind} left{number} = {number}; bool right{number} = {number + 900}; }}')
        else: parts.append(f'{pick(labels)} {kind} a_field{number} = {number};')
    random.shuffle(parts)
    return f"message {name} {{ {' '.join(parts)} }}"

def scalar(field):
    if field.enum_type: return pick(field.enum_type.values).number
    if field.type == field.TYPE_STRING: return pick(['', 'a', '__proto__', '\ufeffä😀"\n'])
    if field.type == field.TYPE_BYTES: return random.randbytes(random.randrange(5))
    if field.type == field.TYPE_BOOL: return pick([True, False])
    if field.type in (field.TYPE_FLOAT, field.TYPE_DOUBLE):
        return pick([0.0, -0.0, float('inf'), float('nan'), struct.unpack('f', struct.pack('f', random.uniform(-1e9, 1e9)))[0]])
    bits = 64 if field.cpp_type in (field.CPPTYPE_INT64, field.CPPTYPE_UINT64) else 32
    low = 0 if field.cpp_type in (field.CPPTYPE_UINT32, field.CPPTYPE_UINT64) else -2 ** (bits - 1)
    return pick([0, low, low + 2 ** bits - 1, low + random.getrandbits(bits)])

def fill(message):
    message.SetInParent()
    for field in message.DESCRIPTOR.fields:
        if not field.is_required and random.random() < 0.2: continue
        held = getattr(message, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            if value.message_type: fill(held[scalar(key)])
            else: held[scalar(key)] = scalar(value)
        elif field.is_repeated:
            for _ in range(2): fill(held.add()) if field.message_type else held.append(scalar(field))
        elif field.message_type: fill(held)
        else: setattr(message, field.name, scalar(field))

def class_of(descriptor, name):
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(base64.b64decode(descriptor))
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(name))

def generate(count):
    random.seed(1)
    with tempfile.TemporaryDirectory() as root:
        for _ in range(count):
            syntax = pick(['proto2', 'proto3', '2023'])
            head = f'{"edition" if syntax == "2023" else "syntax"} = "{syntax}"; package p; enum E {{ A = 0; B = -1; }}'
            text = f"{head} {message_text('M', syntax, 0)}"
            with open(f'{root}/a.proto', 'w') as out: out.write(text)
            file = compiled(root, ['a.proto'])['a.proto']
            for _ in range(5):
                # The index of a nested message, as Python's serializer computes it.
                found, name, indexes = file.message_type[0], 'p.M', [0]
                while random.random() < 0.5 and (inner := [n for n in found.nested_type if not n.options.map_entry]):
                    chosen = pick(inner)
                    indexes.append(list(found.nested_type).index(chosen))
                    found, name = chosen, f'{name}.{chosen.name}'
                message = class_of(encoded(file), name)()
                fill(message)
                prefix = bytes([0] if indexes == [0] else [2 * n for n in [len(indexes), *indexes]])
                record = {'prefix': prefix.hex(), 'hex': message.SerializeToString().hex(), 'json': json_format.MessageToJson(message)}
                print(json.dumps({'name': name, 'text': text, 'descriptor': encoded(file), 'imports': [], 'record': record}))

def files(root, names):
    for name in names:
        found = compiled(root, [name])
        own = found.pop(name)
        imports = [[path, encoded(file)] for path, file in found.items() if not path.startswith(('google/protobuf/', 'google/type/'))]
        print(json.dumps({'name': name, 'text': open(f'{root}/{name}').read(), 'descriptor': encoded(own), 'imports': imports}))

def verify():
    for line in sys.stdin:
        case = json.loads(line)
        theirs, ours = (class_of(case[key], case['name']) for key in ('descriptor', 'ourDescriptor'))
        original = bytes.fromhex(case['hex'])
        values = [theirs.FromString(original), ours.FromString(original), theirs.FromString(bytes.fromhex(case['ourHex'])),
                  json_format.Parse(case['ourJson'], theirs())]
        print('same' if len({value.SerializeToString(deterministic=True) for value in values}) == 1 else line.strip())

mode, *rest = sys.argv[1:]
if mode == 'generate': generate(int(rest[0]))
elif mode == 'files': files(rest[0], rest[1:])
else: verify()
