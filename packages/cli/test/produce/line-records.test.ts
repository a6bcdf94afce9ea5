import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { parseJsonRecord } from '../../src/produce/json-record.ts'
import { type InputFormat, lineRecords } from '../../src/produce/line-records.ts'
import { TextLines } from '../../src/produce/text-lines.ts'
import { unescape } from '../../src/usage-error.ts'

interface Read {
  readonly records: (string | null)[][]
  readonly notices: string[]
}

interface Rules {
  readonly separator?: string
  readonly nullText?: string
  readonly format?: InputFormat
  readonly isBinary?: boolean
}

function readAll(input: string | Buffer, { separator, nullText, format = 'raw', isBinary = false }: Rules = {}): Read {
  const records: (string | null)[][] = []
  const notices: string[] = []
  const rules = {
    format,
    key: Buffer.from('k'),
    separator: separator === undefined ? null : unescape(separator),
    nullText: nullText === undefined ? null : Buffer.from(nullText),
    notice: (text: string) => notices.push(text)
  }
  const reader = lineRecords(rules, (key, value) => {
    records.push([key?.toString() ?? null, value?.toString() ?? null])
  })
  const take = (bytes: Buffer, start: number, end: number): void => reader.take(bytes, start, end)
  const lines = new TextLines({ take, notice: rules.notice, isBinary })
  lines.push(Buffer.from(input as string))
  lines.end()
  reader.end()
  return { records, notices }
}

describe('a line', () => {
  it('is split at the first separator only', () => {
    expect(readAll('a\tb\tc\n\tx\ny\t\n', { separator: '\\t' }).records).toEqual([
      ['a', 'b\tc'],
      ['', 'x'],
      ['y', '']
    ])
    expect(readAll('a::b\n', { separator: '::' }).records).toEqual([['a', 'b']])
  })

  it('gets the fixed key when there is no separator', () => {
    expect(readAll('a\tb\n').records).toEqual([['k', 'a\tb']])
  })

  it('without a key is an error, unless it is empty', () => {
    expect(() => readAll('a:b\nc\n', { separator: ':' })).toThrow('line 2 has no key')
    expect(() => readAll('a\tb\n', { separator: 't' })).toThrow("backslash: -K '\\t'")
    expect(readAll('a:b\n\n \t\n', { separator: ':' })).toEqual({ records: [['a', 'b']], notices: [] })
  })

  it('that is empty becomes an empty value, with a warning if it is the last', () => {
    expect(readAll('a\n\nb\n')).toEqual({ records: ['a', '', 'b'].map(value => ['k', value]), notices: [] })
    expect(readAll('a\n\n').notices).toEqual([expect.stringContaining('the last line is empty')])
  })

  it('has a null key or value where it equals the --null text', () => {
    const separator = ':'
    expect(readAll('a:NULL\nNULL:b\n', { separator, nullText: 'NULL' }).records).toEqual([
      ['a', null],
      [null, 'b']
    ])
    expect(readAll('a:\n', { separator, nullText: '' }).records).toEqual([['a', null]])
  })

  it('with quoted columns gets a hint to use --format csv', () => {
    expect(() => readAll('a,b\n"Smith, John",c\n', { separator: ',' })).toThrow(/^line 2 .* --format csv/)
    expect(readAll('a,"b, c"\n', { separator: ',' }).notices).toEqual([expect.stringContaining('--format csv')])
    expect(readAll('"a"\t"b"\n', { separator: '\\t' }).notices).toEqual([expect.stringContaining('--format csv')])
    expect(readAll('"GET / HTTP/1.1" 200\n', { separator: ' ' }).records).toEqual([['"GET', '/ HTTP/1.1" 200']])
    expect(readAll('a\t"json"\n', { separator: '\\t' })).toEqual({ records: [['a', '"json"']], notices: [] })
  })
})

describe('text', () => {
  const CLEAN = [
    ['älice', '1'],
    ['bob', '2']
  ]
  const TEXT = 'älice;1\r\nbob;2\r\n'
  it.each([
    ['with a byte-order mark', Buffer.from(`\uFEFF${TEXT}`)],
    ['in UTF-16', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
    ['in UTF-16, big-endian', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
    ['without an end of the last line', Buffer.from(TEXT.slice(0, -2))]
  ])('from Windows %s yields the same records as plain text', (_, input) => {
    const { records, notices } = readAll(input, { separator: ';' })
    expect(records).toEqual(CLEAN)
    expect(notices).toEqual([expect.stringContaining('CRLF')])
  })

  it('in a Windows code page loses its CRs and keeps its other bytes', () => {
    const { records, notices } = readAll(Buffer.from('m\xfcller;1\r\nbob;2\r\n', 'latin1'), { format: 'csv' })
    expect(records.map(([, value]) => value)).toEqual(['1', '2'])
    expect(notices).toEqual([expect.stringContaining('CRLF'), expect.stringContaining('line 1 is not UTF-8')])
  })

  it('stays as it is with --binary', () => {
    const { records, notices } = readAll('\uFEFFa\r\nb\r\n', { isBinary: true })
    expect(records.map(([, value]) => value)).toEqual(['\uFEFFa\r', 'b\r'])
    expect(notices).toEqual([])
  })

  it.each([
    ['a\nb\r\n', 'line 2 ends in CRLF, unlike the first'],
    [Buffer.from('a\nm\xfcller\n', 'latin1'), 'line 2 is not UTF-8'],
    ['a\rb\r', 'line 1 contains carriage returns'],
    [Buffer.from('hello\n', 'utf16le'), 'line 1 looks like UTF-16 without a byte-order mark']
  ])('%j is sent unchanged, with a warning', (input, notice) => {
    expect(readAll(input).notices).toEqual([expect.stringContaining(notice)])
  })

  it('with control characters is treated as binary', () => {
    const input = Buffer.from([0xff, 0x01, 0x0d, 0x0a, 0x02, 0x0d, 0x0a])
    expect(readAll(input).notices).toEqual([])
    expect(readAll(input).records[1]).toEqual(['k', '\x02\r'])
  })
})

describe('CSV', () => {
  const read = (text: string, separator?: string): (string | null)[][] =>
    readAll(text, separator === undefined ? { format: 'csv' } : { format: 'csv', separator }).records

  it.each([
    [',', 'Smith'],
    [';', 'Smith'],
    ['\t', 'Smith']
  ])('is split at %j, as detected from its first row', separator => {
    expect(read(`a${separator}b\n"Smith${separator} John"${separator}"say ""hi"""\n`)).toEqual([
      ['a', 'b'],
      [`Smith${separator} John`, 'say "hi"']
    ])
  })

  it('may have multi-line columns, a header, empty rows and a sep= line', () => {
    expect(read('sep=;\r\nKey;Value\r\na;"1\r\n2"\r\n\r\n')).toEqual([['a', '1\n2']])
  })

  it('has its columns in the order of the header', () => {
    expect(read('value, key \nb,a\n')).toEqual([['a', 'b']])
  })

  it.each([
    [
      'alice,\nbob,',
      [
        ['alice', ''],
        ['bob', '']
      ]
    ],
    [
      'alice;;\n,;,',
      [
        ['alice', ''],
        [',', ',']
      ]
    ],
    ['value,\na,', [['k', 'a']]],
    ['a,"1\n2"', [['a', '1\n2']]],
    ['a,"Hi" she said', [['a', '"Hi" she said']]]
  ])('%j is %j', (text, records) => {
    expect(read(text)).toEqual(records)
  })

  it('is read as it was written, unless its separator is reported as ambiguous', async () => {
    const column = fc.string({ unit: fc.constantFrom(...'ab ,;\t"\n'.split('')), maxLength: 4 })
    const rows = fc.array(
      fc.tuple(
        column.map(key => `k${key}`),
        column
      ),
      { minLength: 1, maxLength: 3 }
    )
    const property = fc.property(rows, fc.constantFrom(',', ';', '\t'), (records, separator) => {
      const quote = (text: string): string =>
        text.includes(separator) || /["\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
      const text = records.map(row => row.map(quote).join(separator)).join('\n')
      expect(read(text, separator)).toEqual(records)
      try {
        expect(read(text)).toEqual(records)
      } catch (error) {
        expect((error as Error).message).toContain('choose one with -K')
      }
    })
    await fc.assert(property, { numRuns: 1000 })
  })

  it.each([
    ['Report,\nkey,value\na,b', 'line 2 looks like a header'],
    ['SELECT 1;\nSELECT 2;', 'line 1 ends with ";", so it is read as a key'],
    ['a, b\nc, d', 'line 1 has a column that begins with a space']
  ])('%j gets one warning', (text, warning) => {
    expect(readAll(text, { format: 'csv' }).notices).toEqual([expect.stringContaining(warning)])
  })

  it('of one column has values', () => {
    expect(read('a\n"b, c"\n')).toEqual([
      ['k', 'a'],
      ['k', 'b, c']
    ])
  })

  it.each([
    ['a,b\nc,d,e\n', 'line 2 has 3 column(s)'],
    ['a,b\nc\n', 'line 2 has 1 column(s), the first row has 2'],
    ['a,b,c\n', 'line 1 has 3 column(s); expected a value, or a key and a value'],
    ['a\nb,\n', 'line 2 has 2 column(s)'],
    ['a,b;c\n', 'choose one with -K'],
    ['a,b\nc,"d\ne\n', 'line 2: unterminated quote']
  ])('%j is rejected', (text, reason) => {
    expect(() => read(text)).toThrow(reason)
  })
})

describe('JSON', () => {
  it.each([
    ['{"key":"a"}', 'line 1: has neither "value" nor'],
    ['{"value":"a","vaule":"b"}', 'unknown field "vaule"'],
    ['{"value":"\\ud800"}', '"value" contains an unpaired surrogate'],
    ['{"value":{"a":1}}', '"value" is not a string; convert it'],
    ['{"valueBase64":"*"}', 'is not Base64'],
    ['{"value":"a","timestamp":"now"}', '"timestamp" is "now"'],
    ['{"value":"a","headers":[{"name":"n"}],"v\\u0061lue":"b"}', 'has the field "value" twice'],
    ['{"value":"a","timestamp":20261101120000}', 'a date or a Unix time'],
    ['[1]', 'is not an object'],
    ['{"value":"a"', 'line 1: is not JSON']
  ])('%s is rejected', (line, reason) => {
    expect(() => readAll(line, { format: 'json' })).toThrow(reason)
  })

  it.each([
    ['"timestamp":1767225600000', 1_767_225_600_000],
    ['"timestamp":1767225600', 1_767_225_600_000],
    ['"timestamp":"2026-01-01T00:00:00Z"', 1_767_225_600_000],
    ['"time":"2026-01-01T00:00:00.000Z"', 1_767_225_600_000],
    ['"timestamp":1767225600,"time":"1970-01-21T10:53:45.600Z"', 1_767_225_600],
    ['"timestamp":-1,"time":null', -1],
    ['"timestamp":null', null]
  ])('the timestamp %s is parsed', (time, timestamp) => {
    expect(parseJsonRecord(`{"value":"a",${time}}`).timestamp).toBe(timestamp)
  })

  it('finds a repeated field whatever the strings contain', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', ':', '"value":') }), value => {
        const line = JSON.stringify({ key: value, headers: [{ name: value, value }], value })
        expect(parseJsonRecord(line).value?.toString()).toBe(value)
        expect(() => parseJsonRecord(`${line.slice(0, -1)},"key":null}`)).toThrow('"key" twice')
      })
    )
  })

  it('takes a value alone, and the fixed key', () => {
    expect(readAll('{"value":"a"}\r\n\n', { format: 'json' }).records).toEqual([['k', 'a']])
  })

  it('that is sent as plain text gets a warning', () => {
    const line = '{"topic":"t","partition":0,"offset":0,"timestamp":1,"value":"v"}'
    expect(readAll(line).notices).toEqual([expect.stringContaining('--format json')])
  })
})
