// How the values that users write are interpreted, in each configuration source.
import { describe, expect, test } from 'vitest'
import { ConfigErrors } from '../../src/config/errors.ts'
import { type Config, type ConfigInput, expandPath, loadConfig } from '../../src/config/load.ts'
import { storedText } from '../../src/handlers/config-changes.ts'

async function problemOf(input: ConfigInput): Promise<string> {
  const error = await loadConfig(input).then(
    () => null,
    (reason: unknown) => reason
  )
  return error instanceof ConfigErrors ? error.problems.join('\n') : String(error)
}

describe('strings are kept as written', () => {
  test.each([
    '01',
    '1.10',
    '00123',
    '0x10',
    '1e3',
    '1_000',
    '2026-01-02',
    'yes',
    'True',
    '.inf',
    '12345678901234567890123',
    '+1',
    '-0'
  ])('%s', async text => {
    const { values } = await loadConfig({ fileText: `broker.rack: ${text}\nlog.dirs: [${text}, /b]` })
    expect(values['broker.rack']).toBe(text)
    expect(values['log.dirs']).toEqual([text, '/b'])
  })

  test.each(['', '~', 'null'])('%j is a value only when it is quoted', async text => {
    expect(await problemOf({ fileText: `environment: ${text}` })).toContain('environment has no value')
    expect((await loadConfig({ fileText: `environment: "${text}"` })).values.environment).toBe(text)
  })
})

describe('the letter case of enum values', () => {
  const wanted = { 'log.level': 'info', 'log.cleanup.policy': ['compact'], 'compression.type': 'gzip' }

  test.each<[string, ConfigInput]>([
    ['file', { fileText: 'log.level: INFO\nlog.cleanup.policy: Compact\ncompression.type: GZIP' }],
    [
      'environment',
      {
        environment: {
          STREAMBUS_LOG_LEVEL: 'INFO',
          STREAMBUS_LOG_CLEANUP_POLICY: 'Compact',
          STREAMBUS_COMPRESSION_TYPE: 'GZIP'
        }
      }
    ],
    ['flags', { flags: { 'log.level': 'INFO', 'log.cleanup.policy': 'Compact', 'compression.type': 'GZIP' } }]
  ])('%s', async (_, input) => {
    expect((await loadConfig(input)).values).toMatchObject(wanted)
  })

  test('the metadata keeps the spelling that every version reads', () => {
    expect(storedText('topic', 'cleanup.policy', 'Compact, DELETE')).toBe('compact,delete')
    expect(storedText('topic', 'message.timestamp.type', 'logappendtime')).toBe('LogAppendTime')
    expect(storedText('broker', 'compression.type', 'GZIP')).toBe('gzip')
    expect(storedText('topic', 'retention.ms', ' 5')).toBe(' 5')
    expect(storedText('topic', 'what.is.this', 'Text')).toBe('Text')
    expect(storedText('topic', 'cleanup.policy', 'Compost')).toBe('Compost')
  })
})

describe('quotes around a value', () => {
  const directories = async (text: string): Promise<Config['values']['log.dirs']> =>
    (await loadConfig({ environment: { STREAMBUS_LOG_DIRS: text } })).values['log.dirs']

  test.each(['"/a,/b"', "'/a,/b'", '"/a", "/b"', '“/a,/b”', '/a,/b'])('%s', async text => {
    expect(await directories(text)).toEqual(['/a', '/b'])
  })

  test('quotes inside a value are kept', async () => {
    expect(await directories('/it"s')).toEqual(['/it"s'])
    const { values } = await loadConfig({ fileText: `environment: '"x"'`, flags: { 'broker.rack': 'a "b" c' } })
    expect(values).toMatchObject({ environment: '"x"', 'broker.rack': 'a "b" c' })
  })
})

describe('paths', () => {
  test('the home directory and file URLs are expanded', async () => {
    const flags = { 'log.dirs': '~/data,file:///srv/data', 'admin.tokens.file': '~/tokens' }
    const { values } = await loadConfig({ flags, environment: { HOME: '/srv/ann/' } })
    expect(values).toMatchObject({
      'log.dirs': ['/srv/ann/data', '/srv/data'],
      'admin.tokens.file': '/srv/ann/tokens'
    })
    expect(await problemOf({ flags })).toContain('log.dirs has "~/data": the home directory is unknown')
  })

  test.skipIf(process.platform === 'win32').each([
    ['"/data', 'it begins or ends with a quote'],
    ['$HOME/data', 'variables are not expanded'],
    ['/srv/${NAME}', 'variables are not expanded'],
    ['C:\\kafka', 'it is a Windows path'],
    ['/a;/b', 'it looks like several paths'],
    ['/a:/b', 'it looks like several paths'],
    ['s3://bucket/data', 'it is a URL'],
    ['[/a]', 'it begins or ends with a bracket'],
    ['/a\nb', 'it has a line break']
  ])('%j is rejected by name', async (text, problem) => {
    expect(await problemOf({ flags: { 'log.dirs': text } })).toContain(
      `log.dirs has ${JSON.stringify(text)}: ${problem}`
    )
  })
})

test.each([
  ['C:\\kafka', 'C:\\kafka'],
  ['\\\\host\\share\\kafka', '\\\\host\\share\\kafka'],
  ['file:///C:/kafka', 'C:/kafka'],
  ['~\\kafka', 'D:\\ann/kafka']
])('on Windows, the path %s means %s', (text, path) => {
  expect(expandPath(text, { home: 'D:\\ann', isWindows: true })).toEqual({ path })
})

test.each([
  ['log.retention.ms: 600.000', '600 or 600000'],
  ['broker.rack: !env RACK', 'tags are not supported'],
  ['listener.name.plaintext.ssl.client.auth: required\nlistener.name.plaintext.ssl.client.auth: none', 'is set twice']
])('%j is rejected as ambiguous', async (fileText, message) => {
  expect(await problemOf({ fileText })).toContain(message)
})

test('a listener setting may be repeated with the same value', async () => {
  const fileText = 'listener.name.plaintext.ssl.client.auth: none\n'.repeat(2)
  expect((await loadConfig({ fileText })).ofListeners.size).toBe(1)
})
