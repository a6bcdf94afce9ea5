import { describe, expect, test } from 'vitest'
import { ConfigErrors } from '../../src/config/errors.ts'
import type { Config } from '../../src/config/load.ts'
import { startConfig } from '../../src/config/start-config.ts'

type Files = Readonly<Record<string, string | Uint8Array>>

async function start(files: Files, environment: Record<string, string> = {}, configFile?: string): Promise<Config> {
  const readFile = (path: string): Uint8Array => {
    const content = files[path]
    if (content === undefined)
      throw Object.assign(new Error('no file'), { code: path === '/dir' ? 'EISDIR' : 'ENOENT' })
    return typeof content === 'string' ? Buffer.from(content) : content
  }
  return startConfig({ ...(configFile === undefined ? {} : { configFile }), environment, readFile })
}

async function problemsOf(...args: Parameters<typeof start>): Promise<readonly string[]> {
  try {
    await start(...args)
    return []
  } catch (error) {
    expect(error).toBeInstanceOf(ConfigErrors)
    return (error as ConfigErrors).problems
  }
}

describe('the choice of file', () => {
  const files = { '/a.yaml': 'num.partitions: 2', '/b.yaml': 'num.partitions: 3', '/image.yaml': 'num.partitions: 9' }

  test('the precedence is --config, STREAMBUS_CONFIG, the defaults of the image', async () => {
    const environment = { STREAMBUS_DEFAULTS: '/image.yaml' }
    const partitions = async (more: Record<string, string>, configFile?: string): Promise<number> =>
      (await start(files, { ...environment, ...more }, configFile)).values['num.partitions']
    expect(await partitions({})).toBe(9)
    expect(await partitions({ STREAMBUS_CONFIG: '"/a.yaml"' })).toBe(2)
    expect(await partitions({ STREAMBUS_CONFIG: '/a.yaml' }, '/b.yaml')).toBe(3)
    expect(await partitions({ STREAMBUS_CONFIG: '/a.yaml', STREAMBUS_NUM_PARTITIONS: '4' })).toBe(4)
    expect(await partitions({ STREAMBUS_CONFIG: '' })).toBe(9)
  })

  test('the error for an unreadable file names the option or variable', async () => {
    expect(await problemsOf({}, { STREAMBUS_CONFIG: '/no.yaml' })).toEqual([
      'STREAMBUS_CONFIG /no.yaml: cannot be read (ENOENT); check the path and its permissions'
    ])
    expect((await problemsOf({}, {}, '/dir'))[0]).toContain('--config /dir: cannot be read (EISDIR); it is a directory')
    expect(await problemsOf({}, {}, ' ')).toEqual(['--config is empty: specify the path of a file'])
  })

  test("the image's advertised addresses do not apply to the user's listeners", async () => {
    const image = 'listeners: PLAINTEXT://:9092\nadvertised.listeners: PLAINTEXT://localhost:9092'
    const environment = { STREAMBUS_DEFAULTS: '/image.yaml' }
    const reported = async (text: string): Promise<unknown> =>
      (await start({ '/image.yaml': image, '/a.yaml': text }, environment, '/a.yaml')).advertised
    expect(await reported('')).toEqual([{ host: 'localhost', port: 9092 }])
    expect(await reported('advertised.listeners: PLAINTEXT://kafka.example.com:9092')).toEqual([
      { host: 'kafka.example.com', port: 9092 }
    ])
    expect(await reported('listeners: PLAINTEXT://broker:19092')).toEqual([{ host: 'broker', port: 19_092 }])
  })
})

describe('a file as editors and Windows save it', () => {
  const text = 'broker.rack: zürich\nnum.partitions: 3\nlog:\n  dirs: [/a, /b]\n'
  const variants: Record<string, string | Uint8Array> = {
    'a byte-order mark': `\uFEFF${text}`,
    'UTF-16': Buffer.from(`\uFEFF${text}`, 'utf16le'),
    'UTF-16 without a mark, big end first': Buffer.from(text, 'utf16le').swap16(),
    CRLF: text.replaceAll('\n', '\r\n'),
    'CR alone': text.replaceAll('\n', '\r'),
    'non-breaking spaces': text.replaceAll(': ', ':\u00a0').replace('  dirs', '\u00a0\u00a0dirs'),
    'round quotes': text.replace('zürich', '“zürich”'),
    'document markers': `---\n${text}...\n`,
    'an empty document behind it': `${text}---\n`,
    'a comment in Latin-1': Buffer.concat([Buffer.from('# Größe\n', 'latin1'), Buffer.from(text.replace('ü', '\\xfc'))])
  }

  test.each(Object.keys(variants))('%s', async name => {
    const { values } = await start({ '/a.yaml': variants[name] as string }, {}, '/a.yaml')
    expect(values).toMatchObject({ 'num.partitions': 3, 'log.dirs': ['/a', '/b'] })
    if (!name.includes('Latin-1')) expect(values['broker.rack']).toBe('zürich')
  })

  test.each([
    ['a code page', Buffer.from(text, 'latin1'), /^\/a\.yaml: not UTF-8 text: byte 0xfc in line 1 .*"zürich"/],
    ['a tab', 'log:\n\tdirs: /a', /^\/a\.yaml line 2 begins with a tab: use spaces$/],
    ['two documents', `${text}---\nnode.id: 1`, /^\/a\.yaml contains two YAML documents, the second from line 6/],
    ['one key twice', 'log.dirs: /a\nlog: {dirs: /b}', /^log\.dirs is set twice \(\/a\.yaml line 1, \/a\.yaml line 2\)/]
  ])('%s is rejected by name and line', async (_, content, problem) => {
    const problems = await problemsOf({ '/a.yaml': content }, {}, '/a.yaml')
    expect(problems).toHaveLength(1)
    expect(problems[0]).toMatch(problem)
  })
})
