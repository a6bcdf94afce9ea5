import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { expect, expectTypeOf, onTestFinished, test } from 'vitest'
import { dashboardFiles } from '../src/index.ts'
import type { SdkDashboard } from './sdk-types.ts'

const TYPES = path.join(import.meta.dirname, 'sdk-types.ts')
const COMPILER = path.join(import.meta.dirname, '../../node_modules/typescript/bin/tsc')

/** Compiles each JSON text as an object literal, so that unknown fields are errors too. Returns the errors. */
function typeErrors(files: ReadonlyMap<string, string>): string[] {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'dashboard-types-'))
  onTestFinished(() => fs.rmSync(folder, { recursive: true }))
  const head = `import type { SdkDashboard } from ${JSON.stringify(TYPES)}; export const dashboard: SdkDashboard =`
  for (const [name, json] of files) fs.writeFileSync(path.join(folder, `${name}.mts`), `${head} ${json}`)
  const compilerOptions = {
    module: 'nodenext',
    lib: ['es2025'],
    types: [],
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    allowImportingTsExtensions: true
  }
  fs.writeFileSync(path.join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  const { stdout } = spawnSync(process.execPath, [COMPILER, '-p', '.'], { cwd: folder, encoding: 'utf8' })
  return stdout.split('\n').filter(line => line.includes('error TS'))
}

test("dashboards match the types of Grafana's foundation SDK", { timeout: 60_000 }, () => {
  // Unresolved SDK types would be `any` and accept everything.
  expectTypeOf<SdkDashboard['schemaVersion']>().toEqualTypeOf<number | undefined>()
  const files = dashboardFiles()
  const overview = files.get('streambus-overview.json') ?? ''
  const controls = new Map([
    ['control-field', overview.replace('"graphMode"', '"graphModus"')],
    ['control-value', overview.replace('"showPoints": "never"', '"showPoints": "seldom"')]
  ])
  const errors = typeErrors(new Map([...files, ...controls]))
  expect(errors.filter(line => !line.startsWith('control-'))).toEqual([])
  for (const name of controls.keys()) expect(errors.join('\n')).toContain(name)
})
