// Checks that every file and heading that a Markdown page links to exists.
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { brokenLinks } from './markdown.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const patterns = [
  '*.md',
  '{alerts,bench,dashboards,deploy,docker,docs,docs/runbooks,examples,packages,tests}/*.md',
  '{examples,tests}/*/*.md',
  'packages/*/README.md',
  'packages/*/src/**/README.md'
]
const pages = fs.globSync(patterns, { cwd: root })

test('the index of the manual lists every page', () => {
  const index = fs.readFileSync(path.join(root, 'docs/README.md'), 'utf8')
  const names = fs.globSync('*.md', { cwd: path.join(root, 'docs') }).filter(name => name !== 'README.md')
  expect(names.filter(name => !index.includes(`](${name})`))).toEqual([])
})

test.each(pages)('%s has no broken link', page => {
  expect(brokenLinks(path.join(root, page))).toEqual([])
})
