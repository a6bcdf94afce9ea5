// Reads and writes the released features and type declarations, which may only grow.
import fs from 'node:fs'
import path from 'node:path'
import { Document, isScalar, parse, visit } from 'yaml'
import type { Declarations } from './declarations.ts'

const FILE = path.join(import.meta.dirname, 'promises.txt')
const DECLARATIONS_FILE = path.join(import.meta.dirname, 'declarations.yaml')

export function readPromises(): readonly string[] {
  return fs.readFileSync(FILE, 'utf8').trim().split('\n')
}

export function writePromises(lines: readonly string[]): void {
  fs.writeFileSync(FILE, `${lines.join('\n')}\n`)
}

/** The lines that are not released yet. */
export function unlisted(lines: readonly string[]): readonly string[] {
  const listed = new Set(readPromises())
  return lines.filter(line => !listed.has(line))
}

export function readDeclarations(): Declarations {
  return parse(fs.readFileSync(DECLARATIONS_FILE, 'utf8')) as Declarations
}

export function writeDeclarations(declarations: Declarations): void {
  const document = new Document(declarations, { sortMapEntries: true })
  document.commentBefore = ' Written by `npm run released`. declarations.ts explains the keys.'
  visit(document, {
    Seq(_key, union): void {
      union.flow = union.items.every(isScalar)
    }
  })
  fs.writeFileSync(DECLARATIONS_FILE, document.toString({ lineWidth: 0 }))
}
