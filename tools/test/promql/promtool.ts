// Asks `promtool` whether Prometheus accepts an expression, to compare it with our own parser.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'

export const hasPromtool = spawnSync('promtool', ['--version']).status === 0

/** Whether Prometheus's own parser accepts each expression. */
export function promtoolAccepts(expressions: readonly string[]): boolean[] {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'promql-'))
  try {
    const file = path.join(directory, 'rules.yml')
    const rules = expressions.map((expr, index) => ({ record: `r${index}`, expr }))
    // JSON is valid YAML.
    fs.writeFileSync(file, JSON.stringify({ groups: [{ name: 'g', rules }] }))
    const { stdout, stderr } = spawnSync('promtool', ['check', 'rules', file], { encoding: 'utf8' })
    const rejected = new Set(
      [...`${stdout}${stderr}`.matchAll(/"r(\d+)": could not parse/g)].map(([, index]) => Number(index))
    )
    return expressions.map((_, index) => !rejected.has(index))
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}
