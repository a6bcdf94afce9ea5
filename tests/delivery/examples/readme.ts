// Reads the commands of examples/README.md, so that the tests run exactly what a reader types.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { blocksOf } from '../docs/markdown.ts'

export const ROOT = path.join(import.meta.dirname, '../../..')

/** The programs that each language's commands need. */
export const TOOLCHAINS = { node: ['npm'], python: ['python3'], java: ['java', 'mvn'], go: ['go'] } as const

export type Language = keyof typeof TOOLCHAINS

export interface Example {
  readonly language: Language
  /** The `cd` command, which starts from the root of a clone. */
  readonly enter: string
  readonly install: string
  readonly producer: string
  readonly consumer: string
}

function blockStartingWith(start: string): string {
  const blocks = blocksOf(fs.readFileSync(path.join(ROOT, 'examples/README.md'), 'utf8'))
  return blocks.find(({ text }) => text.startsWith(start))?.text ?? assert.fail(`no code block starts with ${start}`)
}

export function exampleOf(language: Language): Example {
  const lines = blockStartingWith(`cd examples/${language}\n`).split('\n')
  assert.equal(lines.length, 4, `the README's commands for ${language}`)
  const [enter = '', install = '', producer = '', consumer = ''] = lines
  return { language, enter, install, producer, consumer }
}

/** The commands that set the variables for a broker with `--secure`. */
export function secureExports(): string {
  return blockStartingWith('export TLS_CA_FILE')
}

/** The output that the README shows for the Node consumer. */
export function sampleOutput(): string {
  return blockStartingWith('received ')
}
