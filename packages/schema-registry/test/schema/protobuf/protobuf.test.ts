import { describe, expect, test } from 'vitest'
import { protobufFormat } from '../../../src/schema/protobuf/format.ts'
import { checkProtoPairs } from './reads.ts'

function parse(text: string, references: Record<string, string> = {}): ReturnType<typeof protobufFormat.parse> {
  return protobufFormat.parse(text, new Map(Object.entries(references)), true)
}

function rules(old: string, fresh: string): string[] {
  return parse(fresh)
    .incompatibilities(parse(old), 'STRICT')
    .map(({ rule, path }) => `${rule} ${path}`)
}

describe('compatibility', () => {
  test('a compatible schema decodes old messages to the same values', async () => {
    expect(await checkProtoPairs(1000)).toBeGreaterThan(100)
  })

  const start = 'syntax = "proto3"; package n;'

  test.each([
    ['a field may go and come', 'message M { int32 a = 1; }', 'message M { string b = 2; }', []],
    [
      'a field keeps its kind',
      'message M { int32 a = 1; }',
      'message M { string a = 1; }',
      ['FIELD_SCALAR_KIND_CHANGED #/M/1']
    ],
    ['a message stays', 'message M { } message N { }', 'message M { }', ['MESSAGE_REMOVED #/N']],
    [
      'a map is no message',
      'message M { map<string, int32> a = 1; }',
      'message M { M a = 1; }',
      ['FIELD_KIND_CHANGED #/M/1']
    ],
    [
      'fields that could be set together',
      'message M { int32 a = 1; int32 b = 2; }',
      'message M { oneof o { int32 a = 1; int32 b = 2; } }',
      ['MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o']
    ],
    [
      'a member of a oneof',
      'message M { oneof o { int32 a = 1; int32 b = 2; } }',
      'message M { oneof o { int32 a = 1; } }',
      ['ONEOF_FIELD_REMOVED #/M/o/2']
    ]
  ])('%s', (_name, old, fresh, expected) => {
    expect(rules(`${start} ${old}`, `${start} ${fresh}`)).toEqual(expected)
  })

  test('an imported message is compared if its file has changed, also a recursive one', () => {
    const using = (type: string): ReturnType<typeof parse> =>
      parse(`${start} import "a.proto"; message M { map<string, A> a = 1; }`, {
        'a.proto': `${start} message A { ${type} v = 1; A next = 2; }`
      })
    const found = (type: string): string[] =>
      using(type)
        .incompatibilities(using('int32'), 'STRICT')
        .map(({ rule, path }) => `${rule} ${path}`)
    expect(found('int64')).toEqual([])
    expect(found('string')).toEqual(['FIELD_SCALAR_KIND_CHANGED #/A/1', 'FIELD_NAMED_TYPE_CHANGED #/M/1'])
  })
})

const FILE = `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import "common.proto";

option java_package = "com.shop";
option optimize_for = SPEED;

message Order {
  reserved 8 to 9, 100 to max;

  int64 id = 1 [json_name = "ID"];
  optional string note = 2 [deprecated = true];
  repeated Line lines = 3;
  map<string, Money> totals = 4;
  google.protobuf.Timestamp at = 5;

  oneof paid {
    string card = 6;
    bool cash = 7;
  }

  message Line {
    string sku = 1;
  }
}
enum State {
  NEW = 0;
  DONE = 1;
}
`
const COMMON = { 'common.proto': 'syntax = "proto3"; package shop; message Money { int64 cents = 1; }' }

describe('the text that is stored', () => {
  test('has one layout, whatever the file looked like', () => {
    expect(parse(FILE, COMMON).canonical).toBe(FILE)
    const crowded = FILE.replaceAll(/\s+/g, ' ').replace('message Order', '/* an order */ message Order')
    expect(parse(crowded, COMMON).canonical).toBe(FILE)
  })

  test('a serialized descriptor is the same file', () => {
    const serialized = parse(FILE, COMMON).formatted('serialized')
    const again = parse(serialized, COMMON)
    expect(again.normalized()).toBe(parse(FILE, COMMON).normalized())
    expect(again.formatted('serialized')).toBe(serialized)
  })

  test('proto2 with groups, defaults and extensions; editions', () => {
    const proto2 = `syntax = "proto2";

message A {
  required int32 a = 1 [default = 5];

  repeated group G = 2 {
    optional string s = 1;
  }

  extensions 100 to 199;
}

extend A {
  optional string b = 100;
}
`
    expect(parse(proto2).canonical).toBe(proto2)
    const edition =
      'edition = "2023";\n\noption features.field_presence = IMPLICIT;\n\nmessage A {\n  int32 a = 1;\n}\n'
    expect(parse(edition).canonical).toBe(edition)
  })
})

test.each([
  ['message A { int32 a = 1; int32 b = 1; }', "fields 'a' and 'b' of A have the same number, 1"],
  ['message A { Nope a = 1; }', "field 'a' of A has the type 'Nope'"],
  ['message A { int32 a = 0; }', 'a field number must be from 1'],
  ['message A { reserved 1; int32 a = 1; }', 'uses a reserved name or number'],
  ['import "x.proto"; message A { }', 'import "x.proto": register that file'],
  ['enum E { A = 1; }', 'must be 0 in proto3'],
  ['message A {\n int32 a = ; }', "line 2: expected a field number, found ';'"],
  [`message A { ${'message A { '.repeat(100)}`, 'levels deep']
])('%s is rejected: %s', (text, problem) => {
  expect(() => parse(`syntax = "proto3"; ${text}`)).toThrow(problem)
})
