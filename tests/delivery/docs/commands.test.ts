import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { npmCommand } from '../../../tools/npm-run.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
/** Pages for developers, who have the clone's Node first on their PATH. */
const FOR_DEVELOPERS: ReadonlySet<string> = new Set(['ARCHITECTURE.md', 'bench/RESULTS.md'])
const pages = [
  'README.md',
  'CONTRIBUTING.md',
  'KNOWN-GAPS.md',
  'ARCHITECTURE.md',
  'bench/RESULTS.md',
  ...pagesIn('docs')
]
const { scripts } = JSON.parse(read('package.json')) as { scripts: Readonly<Record<string, string>> }

function read(page: string): string {
  return fs.readFileSync(path.join(root, page), 'utf8')
}

function pagesIn(folder: string): string[] {
  const entries = fs.readdirSync(path.join(root, folder), { recursive: true, encoding: 'utf8' })
  return entries.filter(entry => entry.endsWith('.md')).map(entry => path.join(folder, entry))
}

/** The matches of a pattern in all pages, as `page: match`. */
function matches(pattern: RegExp, isWanted: (match: RegExpMatchArray) => boolean = () => true): string[] {
  return pages.flatMap(page => [...read(page).matchAll(pattern)].filter(isWanted).map(([text]) => `${page}: ${text}`))
}

test('user pages run TypeScript through npm scripts, which select a supported Node', () => {
  const found = matches(/\bnode (?:\S+\/)+\S+\.ts/g)
  expect(found.filter(each => !FOR_DEVELOPERS.has(each.split(':')[0] ?? ''))).toEqual([])
})

test('every npm script that a page names exists', () => {
  expect(matches(/\bnpm run (?:--silent )?([a-z][\w:-]*)/g, ([, name = '']) => !(name in scripts))).toEqual([])
})

test('no page states the number of commands, which would become stale', () => {
  const number = '(?:\\d+|[a-z]*teen|twelve|eleven|ten|twenty)'
  expect(matches(new RegExp(`\\b${number} commands\\b`, 'gi'))).toEqual([])
})

test('drills run in a fresh clone, with its own Node', () => {
  expect(scripts['predrill']).toBe(scripts['prestart'])
  const options = { cwd: root, encoding: 'utf8' } as const
  const listed = execFileSync(...npmCommand(['run', '--silent', '--ignore-scripts', 'drill', '--', 'list']), options)
  expect(listed).toContain('npm run drill -- [list | <drill>]')
  expect(listed).toContain('paused-broker --pid …')
})
