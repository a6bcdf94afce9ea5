// Checks that every file and heading that a Markdown page links to exists.
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { brokenLinks } from './markdown.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const patterns = [
  '*.md',
  '{bench,dashboards,docs,docs/runbooks,examples,packages,tests}/*.md',
  '{examples,tests}/*/*.md',
  'packages/*/README.md',
  'packages/*/src/**/README.md'
]
const pages = fs.globSync(patterns, { cwd: root })

test.each(pages)('%s has no broken link', page => {
  expect(brokenLinks(path.join(root, page))).toEqual([])
})
