// Tests the resource file format: errors, spellings, and the round trip of user text.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { parse as parseAs } from 'yaml'
import { parseSpec } from '../src/file/parse.ts'
import { toYaml } from '../src/file/write.ts'
import { SpecError } from '../src/spec.ts'

const SAMPLE = `topicDefaults: { retention.ms: 7d }
topics:
  orders: &orders
    partitions: 3
    config: { cleanup.policy: [compact, delete], segment.ms: 6.048e+08 }
  007: { <<: *orders, partitions: 1 }
users:
  alice: { password: { env: PASSWORD } }
  bob: { password: { file: bob.txt }, mechanisms: scram-sha-512 }
acls:
  - { principal: alice, topic: [a, b], prefix: true, allow: [read, DescribeConfigs] }
quotas:
  - { eachUser: true, clientId: no, limits: { producer_byte_rate: 1MiB } }
schemas:
  subjects:
    orders-value:
      versions:
        - schema: |
            "int"
`

function parse(text: string | Buffer) {
  const readFile = (path: string): Buffer => {
    if (path !== 'bob.txt') throw new Error('no such file')
    return Buffer.from('\ufeffbob secret\r\n')
  }
  return parseSpec(Buffer.from(text), 'f.yaml', { env: { PASSWORD: 'alice secret' }, readFile })
}

function errorOf(text: string): string {
  try {
    parse(text)
  } catch (error) {
    if (error instanceof SpecError) return error.message
    throw error
  }
  return ''
}

it('reads units, lists, merge keys and passwords', () => {
  const { topics = [], users, acls, quotas = [], groups } = parse(SAMPLE)
  expect(topics.map(({ name, partitions }) => [name, partitions])).toEqual([
    ['orders', 3],
    ['007', 1]
  ])
  const { config = [], defaults = [] } = topics[1] ?? {}
  expect([...config, ...defaults].map(([, { value }]) => value)).toEqual(['compact,delete', '604800000', '604800000'])
  expect(users?.map(({ password }) => password)).toEqual(['alice secret', 'bob secret'])
  expect(acls).toHaveLength(4)
  expect(quotas[0]?.entity.map(({ entityName }) => entityName)).toEqual([null, 'no'])
  expect(quotas[0]?.limits.get('producer_byte_rate')).toBe(1024 * 1024)
  expect(groups).toBeUndefined()
})

it('gives the same result for other encodings and line endings', () => {
  const variants = [
    SAMPLE.replaceAll('\n', '\r\n'),
    SAMPLE.replaceAll('\n', '\r'),
    Buffer.from(`\ufeff${SAMPLE}`, 'utf16le')
  ]
  for (const variant of variants) expect(parse(variant)).toEqual(parse(SAMPLE))
})

it('treats a section without a value as absent, so that it is not pruned', () => {
  expect(parse('topics:\nacls: []\n')).toMatchObject({ topics: undefined, acls: [] })
})

it('keeps a no-break space or a code fence inside a value', () => {
  const { groups = [] } = parse('groups:\n  g:\n    config:\n      key: |\n        \u00a0a\n        ```\n')
  expect(groups[0]?.config.get('key')?.value).toBe('\u00a0a\n```\n')
})

describe('errors', () => {
  it.each([
    ['', /^f.yaml:1:1: the file is empty/],
    ['topics:\n  a:\n    partitons: 3', /^f.yaml:3:5: unknown key partitons \(did you mean partitions\?\)$/],
    ['topics:\n  a: { partitions: 0 }\n  b/c:', /^f.yaml:2:8: partitions is '0'.*\nf.yaml:3:3: 'b\/c' is not a valid/],
    ['topics:\n  a:\n  a:', /^f.yaml:3:3: a appears twice; it is also at f.yaml:2:3$/],
    ['topics:\n  _schemas:', /^f.yaml:2:3: _schemas is an internal topic/],
    ['topics:\n\ta:', /^f.yaml:2:1: Tabs/],
    ['topics:\n\u00a0\u00a0a: {}', /^f.yaml:2:1: U\+00A0 is not a space in YAML/],
    ['topics:\n  a:\u00a0{}', /^f.yaml:2:5: U\+00A0 is not a space in YAML/],
    ['```yaml\ntopics: {}\n```', /^f.yaml:1:1: remove the Markdown code fence$/],
    ['topicDefaults: { retention.ms: 1d }', /^f.yaml:1:1: topicDefaults applies only to the topics of this file/],
    ['topics: {}\n---\nacls: []', /^f.yaml:2:1: the file must contain one YAML document$/],
    ['topics:\n  a: *b', /^f.yaml:2:3: this alias has no anchor/],
    ['topics: &t { <<: *t }', /merge keys nest too deeply$/],
    ['topicDefaults: { retention.ms: soon }', /^f.yaml:1:18: retention.ms is 'soon'/],
    ['users:\n  a: { password: { env: UNSET } }', /^f.yaml:2:20: the environment variable UNSET is not set$/],
    ['acls:\n  - { principal: a, topic: t, allow: wrote }', /^f.yaml:2:31: allow is 'wrote'/],
    ['quotas:\n  - { limits: {} }', /^f.yaml:2:5: a quota needs an entity/],
    ['schemas: { subjects: { s: { versions: [{ id: 1, schema: x }] } } }', /give both id and version, or neither$/]
  ])('%j', (text, message) => expect(errorOf(text)).toMatch(message))

  it.each([
    'hunter2',
    '{ hunter2 }',
    '[hunter2]',
    '"hunter2',
    '*hunter2',
    '!hunter2',
    '|hunter2',
    '>hunter2',
    '@hunter2',
    '!hunter2!x',
    '"a" hunter2'
  ])('never repeat the inline password %s', password => {
    const message = errorOf(`users:\n  a:\n    password: ${password}\n`)
    expect(message).toMatch(/^f.yaml:\d+:\d+: /)
    expect(message).not.toContain('hunter2')
  })

  it('are the only outcome of a mutated file', async () => {
    const token = fc.constantFrom(
      ...'{}[]:,-&*!|>"\'#?%\n\t \0'.split(''),
      '<<: ',
      '*orders',
      '__proto__',
      '!!binary ',
      '---\n'
    )
    const edit = fc.tuple(fc.nat(SAMPLE.length), fc.nat(12), token)
    await fc.assert(
      fc.property(fc.array(edit, { minLength: 1, maxLength: 4 }), edits => {
        const text = edits.reduce((so, [at, cut, added]) => so.slice(0, at) + added + so.slice(at + cut), SAMPLE)
        expect(errorOf(text)).toMatch(/^$|^f.yaml/)
      }),
      { numRuns: 500 }
    )
    expect(errorOf(`topics: ${'['.repeat(20_000)}`)).toMatch(/^f.yaml/)
  })
})

it('writes user text so that it is read back unchanged, also by a YAML 1.1 parser', async () => {
  const special = ['no', '1e3', '007', '~', 'null', '<<', '=', '0x1f', '1:30', '2026-01-01', '__proto__', '*', '']
  const unit = fc.constantFrom(...special, ...' \n\r\t#:-"\'\\a\u0085\u2028\ufeff\0'.split(''), '😀')
  const text = fc.oneof(fc.constantFrom(...special), fc.string({ unit, maxLength: 6 }), fc.string({ unit: 'grapheme' }))
  await fc.assert(
    fc.property(text, text, (name, value) => {
      const yaml = toYaml({ groups: new Map([[name, { config: { key: value } }]]) }, [name])
      const [group] = parse(yaml).groups ?? []
      expect([group?.name, group?.config.get('key')?.value]).toEqual([name, value])
      const groups = parseAs(yaml, { version: '1.1', mapAsMap: true }).get('groups')
      expect(groups.get(name).get('config').get('key')).toBe(value)
    }),
    { numRuns: 500 }
  )
})

it.each([
  ['topics: { a: { config: { retention.ms: 6M } } }', 'minutes or months'],
  ['quotas: [{ user: null, limits: {} }]', "no value or the text 'null'"],
  ['quotas: [{ user: !env NAME, limits: {} }]', 'tags are not supported'],
  ['quotas: [{ user: a, limits: { producer_byte_rate: 500.000 } }]', '500 or 500000']
])('%s is rejected as ambiguous', (text, message) => {
  expect(() => parse(text)).toThrow(message)
})
