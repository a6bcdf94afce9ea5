import fs from 'node:fs'
import { tempDir } from '@streambus/testkit'
import { describe, expect, onTestFinished, test } from 'vitest'
import { commandLines } from './command-line.ts'
import { brokenPromises, explain } from './compare.ts'
import { exportLines } from './entry-points.ts'
import { readPromises } from './promises.ts'
import { surface } from './surface.ts'

test('everything that was released still exists', async () => {
  expect(brokenPromises(readPromises(), await surface()).map(explain)).toEqual([])
})

test('members of classes are listed through re-exports and base classes, without private ones', () => {
  const { path: root, remove } = tempDir('released')
  onTestFinished(remove)
  const files = {
    'package.json': '{"name": "p", "exports": {".": "./index.ts"}}',
    'index.ts': "export { Inner as Outer } from './inner.ts'",
    'base.ts': 'export class Base { inherited(): void {} }',
    'inner.ts': `import { Base } from './base.ts'
      export class Inner extends Base { field = 1; #own = 2; get size() { return 3 } static open(): void {} }`
  }
  fs.mkdirSync(`${root}/packages/p`, { recursive: true })
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(`${root}/packages/p/${name}`, text)
  expect(exportLines(root)).toEqual([
    'export p Outer',
    ...['inherited()', 'field', 'size', 'open() static'].map(member => `member p Outer.${member}`)
  ])
})

describe('the comparison', () => {
  const released = [
    'exit code 2 usage',
    'json GET /x .a number',
    'json GET /x .b null',
    'metric a_total counter {topic}'
  ]

  test('names what is gone, and what has another type or other labels', () => {
    expect(brokenPromises(released, released)).toEqual([])
    const offered = ['json GET /x .a string', 'json GET /x .b null', 'metric a_total counter {topic,partition}']
    expect(brokenPromises(released, offered)).toEqual([released[0], released[1], released[3]])
    expect(explain('exit code 2 usage')).toMatch(/^'exit code 2 usage' was released/)
  })

  test('the last argument of a command may become a list, but may not disappear', () => {
    expect(brokenPromises(['command retry <group> <job>'], ['command retry <group> [job...]'])).toEqual([])
    expect(brokenPromises(['command retry <group> <job>'], ['command retry <group>'])).toHaveLength(1)
  })

  test('an option may become one of all commands', () => {
    expect(brokenPromises(['option top --admin VALUE'], ['option --admin VALUE'])).toEqual([])
    expect(brokenPromises(['option top --admin VALUE'], ['option doctor --admin VALUE'])).toHaveLength(1)
  })

  test('a field that was null may be an object or a list', () => {
    const others = released.filter(line => !line.endsWith(' null'))
    expect(brokenPromises(released, [...others, 'json GET /x .b.c string'])).toEqual([])
    expect(brokenPromises(released, [...others, 'json GET /x .b[].c string'])).toEqual([])
    expect(brokenPromises(released, [...others, 'json GET /x .bc string'])).toEqual(['json GET /x .b null'])
  })

  test('a field may be null now and then', () => {
    expect(
      brokenPromises(released, [
        ...released.slice(0, 1),
        'json GET /x .a null',
        'json GET /x .b string',
        ...released.slice(3)
      ])
    ).toEqual([])
  })
})

test('commands and options are parsed from their help, with all their attributes', () => {
  const page = `## streambus topic create

\`\`\`text
Usage: streambus topic create [options] <name...>

Options:
  -p, --partitions <n>   number of partitions; else what
                         the broker has set
  --codec <name>         one of them (choices: "gzip",
                         "none", default: "none")
  -h, --help             print help
\`\`\`
`
  expect(commandLines(page)).toEqual([
    'command topic create <name...>',
    ...['-p VALUE', '--partitions VALUE', '--codec VALUE', '--codec gzip', '--codec none', '-h', '--help'].map(
      option => `option topic create ${option}`
    )
  ])
})
