// Decides which periodic campaigns are due, from the hash of the inputs with which each last passed.
import { spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import type { Campaign } from './campaigns.ts'

export const PASSED_FILE = 'tests/campaigns/passed.json'

/** A hash of the files that Git's `pathspecs` select, committed or not. Null outside a Git checkout. */
export function hashOf(root: string, pathspecs: readonly string[]): string | null {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...pathspecs]
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30 })
  if (status !== 0) return null
  const isFile = (file: string) => fs.statSync(path.join(root, file), { throwIfNoEntry: false })?.isFile() === true
  const files = stdout.split('\0').filter(isFile).sort()
  return hash('sha256', files.map(file => file + hash('sha256', fs.readFileSync(path.join(root, file)))).join())
}

export function isDue(root: string, { name, inputs }: Campaign): boolean {
  return inputs !== undefined && readPassed(root)[name] !== hashOf(root, inputs)
}

/** A failure makes the campaign due, even if it has passed with the same inputs. */
export function recordRun(root: string, { name, inputs }: Campaign, hasPassed: boolean): void {
  if (inputs === undefined) return
  const passed = { ...readPassed(root), [name]: (hasPassed && hashOf(root, inputs)) || undefined }
  fs.writeFileSync(path.join(root, PASSED_FILE), `${JSON.stringify(passed, Object.keys(passed).sort(), 2)}\n`)
}

function readPassed(root: string): Record<string, string> {
  return JSON.parse(fs.readFileSync(path.join(root, PASSED_FILE), 'utf8'))
}
