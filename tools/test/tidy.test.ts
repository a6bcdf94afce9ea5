import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { FOLDERS } from '../folders.ts'
import { parseSource, readSources, type SourceFile } from '../source.ts'
import { paraphrasesInCode, paraphrasesInMarkdown, paraphrasesInStrings } from '../terminology.ts'
import {
  committedFiles,
  contextSpreads,
  deadFiles,
  handWrittenTasks,
  lengthViolations,
  lineViolations,
  machinePaths,
  mapViolations,
  nameViolations,
  readTexts,
  sizeViolations,
  staleNames,
  strayFiles,
  syntaxViolations,
  unwantedText
} from '../tidy.ts'

const TOP_LEVEL_FOLDERS = [
  '.ci',
  '.github',
  'alerts',
  'bench',
  'bin',
  'dashboards',
  'deploy',
  'docker',
  'docs',
  'examples',
  'packages',
  'tests',
  'tools'
]
const root = fileURLToPath(new URL('../..', import.meta.url))
const sources = readSources(root)
const texts = readTexts(root)
const scripts = [...texts].filter(([file]) => /\.[cm]?js$/.test(file)).map(([file, text]) => parseSource(file, text))

function source(code: string, file = 'packages/base/src/a.ts'): SourceFile {
  return parseSource(file, code)
}

describe('the repository', () => {
  test.each([
    ['line length', (): string[] => sources.flatMap(lineViolations)],
    ['file and function length', (): string[] => sources.flatMap(file => lengthViolations(file))],
    ['syntax', (): string[] => sources.flatMap(syntaxViolations)],
    ['unwanted text', (): string[] => sources.flatMap(unwantedText)],
    ['explicit wiring', (): string[] => sources.flatMap(contextSpreads)],
    ['periodic tasks', (): string[] => sources.flatMap(handWrittenTasks)],
    ['machine paths', (): string[] => [...texts].flatMap(([file, text]) => machinePaths(file, text))],
    ['terms in messages', (): string[] => sources.flatMap(paraphrasesInStrings)],
    ['terms in comments and test titles', (): string[] => [...sources, ...scripts].flatMap(paraphrasesInCode)],
    ['terms in Markdown', (): string[] => [...texts].flatMap(([file, text]) => paraphrasesInMarkdown(file, text))],
    ['names', (): string[] => nameViolations(sources.map(({ path: file }) => file))],
    [
      'dead files',
      (): string[] => deadFiles(sources, `${texts.get('package.json')} ${texts.get('tools/script-catalog.ts')}`)
    ],
    ['files and folders that say what they are for', (): string[] => mapViolations(sources, FOLDERS)],
    ['size', (): string[] => sizeViolations(texts)]
  ])('%s', (_rule, run) => {
    expect(run()).toEqual([])
  })

  test('stray files', ({ skip }) => {
    const files = committedFiles(root)
    skip(files.length === 0, 'needs git and a clone')
    expect(strayFiles(files, TOP_LEVEL_FOLDERS)).toEqual([])
  })

  const readmes = [...texts.keys()].filter(file => /^packages\/.*README\.md$/.test(file))
  test.each(['ARCHITECTURE.md', ...readmes])('the files that %s names exist', page => {
    expect(staleNames(texts.get(page) ?? '', sources)).toEqual([])
  })
})

describe('each rule can fail', () => {
  test('line length counts characters, not UTF-16 units', () => {
    expect(lineViolations(source(`// ${'x'.repeat(117)}`))).toEqual([])
    expect(lineViolations(source(`// ${'😀'.repeat(117)}`))).toEqual([])
    expect(lineViolations(source(`\n// ${'x'.repeat(118)}`))).toEqual([
      'packages/base/src/a.ts:2 has 121 columns; at most 120'
    ])
    expect(lineViolations(source(`    throw new Error('${'x'.repeat(140)}')`))).toEqual([])
    expect(lineViolations(source(`  call(${'argument, '.repeat(12)}'x')`))).toHaveLength(1)
  })

  test('files of a trial, at the top or in a folder of their own', () => {
    const files = ['README.md', 'packages/a.ts', 'out/ca.key', '.try.sh', 'tmp.ts']
    expect(strayFiles(files, ['packages'])).toEqual(
      ['out/ca.key', '.try.sh', 'tmp.ts'].map(file => `${file} is a stray file: delete it or move it`)
    )
  })

  test('file length, with an amnesty that only shrinks', () => {
    const long = source('//\n'.repeat(601))
    expect(lengthViolations(long)).toHaveLength(1)
    expect(lengthViolations(long, new Map([[long.path, 601]]))).toEqual([])
    expect(lengthViolations(long, new Map([[long.path, 600]]))).toHaveLength(1)
    expect(lengthViolations(source('//\n'.repeat(601), 'packages/base/test/a.test.ts'))).toEqual([])
  })

  test('function length: declarations, methods, arrows; named', () => {
    const body = '  call()\n'.repeat(70)
    const kinds = {
      f: `function f() {\n${body}}`,
      m: `class A {\nm() {\n${body}}\n}`,
      g: `const g = () => {\n${body}}`,
      '#p': `class A {\n#p() {\n${body}}\n}`
    }
    for (const [name, code] of Object.entries(kinds)) {
      const [found] = lengthViolations(source(code))
      expect(found).toContain(`${name.replace('#', '')} has 72 lines`)
    }
    expect(lengthViolations(source(kinds.f), undefined, new Map([['packages/base/src/a.ts#f', 72]]))).toEqual([])
  })

  test('syntax', () => {
    expect(syntaxViolations(source('export default 1'))).toEqual(['packages/base/src/a.ts:1 uses default export'])
    expect(syntaxViolations(source('export default 1', 'vitest.config.ts'))).toEqual([])
    expect(syntaxViolations(source("declare module 'vitest' { interface B {} }"))).toEqual([])
    expect(syntaxViolations(source('enum A { B }\nnamespace C { export const d = 1 }'))).toHaveLength(2)
    expect(syntaxViolations(source('let x: any; // any'))).toHaveLength(1)
  })

  test('unwanted text', () => {
    for (const line of [
      "test.only('x', () => {})",
      '// @ts-ignore',
      '// oxlint-disable-next-line no-console',
      '// biome-ignore format: mine',
      'expect(performance.now() - startMs).toBeLessThan(50)',
      '/** TODO */'
    ]) {
      expect(unwantedText(source(line)), line).toHaveLength(1)
    }
    expect(unwantedText(source('// oxlint-disable-next-line no-console -- the reason'))).toEqual([])
  })

  test('a context that the wiring spreads', () => {
    const spreadsIn = (text: string, file = 'server/wiring/a.ts') =>
      contextSpreads({ path: `packages/broker/src/${file}`, text })
    for (const name of ['context', 'this.#context', 'storageContext', 'options', 'subsystems'])
      expect(spreadsIn(`new Part({ ...${name}, log })`), name).toHaveLength(1)
    for (const file of ['broker.ts', 'cluster/a.ts', 'mirror/link/a.ts'])
      expect(spreadsIn('new Part({ ...context })', file), file).toHaveLength(1)
    expect(spreadsIn('new Part({ ids: [...context.ids], ...linesOf(log), ...fields })')).toEqual([])
    expect(spreadsIn('open({ ...options, path })', 'replica/a.ts')).toEqual([])
  })

  test('a periodic task that is written by hand', () => {
    const tasksIn = (text: string, file = 'broker/src/a.ts') => handWrittenTasks(parseSource(`packages/${file}`, text))
    const method = 'class A { #tick() { this.clock.after(5, () => {\nthis.#tick()\n}) } }'
    expect(tasksIn(method)).toHaveLength(1)
    expect(tasksIn('const tick = () => { clock.after(5, tick) }')).toHaveLength(1)
    expect(tasksIn('function stop() { clock.after(5, () => socket.stop()) }')).toEqual([])
    expect(tasksIn(method, 'client/src/a.ts')).toEqual([])
  })

  test('paths of one machine', () => {
    for (const place of ['work', 'root', 'home/anna'])
      expect(machinePaths('a.md', `see /${place}/x`), place).toHaveLength(1)
    expect(machinePaths('a.md', 'packages/work/x, ./root/y, https://example.org/home/anna/')).toEqual([])
  })

  test('names', () => {
    expect(nameViolations(['packages/base/src/aB.ts', 'a/a_b.ts', 'a/a-b.test.ts', 'a/00-x.ts'])).toHaveLength(2)
  })

  test('dead files; what is started by URL is alive', () => {
    const used = source("import './b.ts'\nnew URL('./c.ts', import.meta.url)", 'packages/base/src/index.ts')
    const files = ['b', 'c', 'd'].map(name => source('', `packages/base/src/${name}.ts`))
    expect(deadFiles([used, ...files], '')).toEqual(['packages/base/src/d.ts is never imported or run: delete it'])
  })

  test('files and folders that do not say what they are for; folders that are gone', () => {
    const files = [
      { path: 'a/headed.ts', text: '#!/usr/bin/env node\n// What it does.\nexport {}' },
      { path: 'a/index.ts', text: "export * from './headed.ts'" },
      { path: 'a/b.test.ts', text: 'export {}' }
    ]
    expect(mapViolations(files, { a: 'Things.' })).toEqual([])
    expect(mapViolations(files, { a: 'Things.', b: 'Others.' })).toHaveLength(1)
    expect(mapViolations([...files, { path: 'b/c.ts', text: 'export {}' }], { a: 'Things.' })).toHaveLength(2)
  })

  test('a page that names files which are not there', () => {
    const files = ['packages/a/src/net/b.ts', 'packages/a/src/net/c.ts'].map(file => ({ path: file, text: '' }))
    expect(staleNames('`net/{b,c}.ts` and `net/*.ts`', files)).toEqual([])
    expect(staleNames('`net/{b,d}.ts`', files)).toEqual(['net/d.ts does not exist'])
  })

  test('size', () => {
    expect(sizeViolations(new Map([['a.txt', 'x'.repeat((1 << 20) + 1)]]))).toHaveLength(1)
  })
})

describe('terminology', () => {
  test('finds a paraphrase in a message, but not in a value, a name or a test', () => {
    const code = "const nobody = 'nobody'\nfail('it left the in-sync set')\nfail(`clients go on`)"
    expect(paraphrasesInStrings(source(code))).toEqual([
      'packages/base/src/a.ts:2 has "in-sync set": write ISR',
      'packages/base/src/a.ts:3 has "go on": write continue or resume'
    ])
    expect(paraphrasesInStrings(source(code, 'packages/base/test/a.test.ts'))).toEqual([])
  })

  test.each([
    "test('begins anew', run)",
    'it(`in round ${round}, begins anew`, run)',
    "describe.each(rows)('%s begins anew', run)",
    "test.skipIf(isWindows).for(rows)('%s begins anew', run)",
    "get('é😀 http://host/*') // It begins anew.",
    '/** It begins anew. */'
  ])('finds the paraphrase in %s', code => {
    expect(paraphrasesInCode(source(`\n${code}`, 'tests/a.ts'))).toEqual([
      'tests/a.ts:2 has "anew": write reset, rebuild, resync or reconnect'
    ])
  })

  test('reports the line within a block comment', () => {
    expect(paraphrasesInCode(source('/**\n * It left the in-sync set.\n */', 'a.ts'))).toEqual([
      'a.ts:2 has "in-sync set": write ISR'
    ])
  })

  test.each([
    '// Runs as `nobody`.',
    "get('http://nobody', `${host}//nobody`, /[//]nobody/)",
    "pattern.test('nobody is here')",
    "test.each(['nobody is here'])('%s', () => login('nobody is here'))"
  ])('finds no paraphrase in %s', code => {
    expect(paraphrasesInCode(source(code))).toEqual([])
  })

  test('finds a paraphrase in Markdown prose, but not in code or in ordinary English', () => {
    const text = 'Run as `nobody`.\n```\nchown nobody data\n```\nLogs go on the SSD.\nThe log begins anew.'
    expect(paraphrasesInMarkdown('a.md', text)).toEqual([
      'a.md:6 has "anew": write reset, rebuild, resync or reconnect'
    ])
  })
})
