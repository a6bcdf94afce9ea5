import fs from 'node:fs'
import { expect, test } from 'vitest'
import { TRACING_PACKAGES, tracingFailure } from '../../../src/observability/traces/tracing.ts'

test('without OpenTelemetry, the error lists the packages to install, in the tested versions', () => {
  const manifest = fs.readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')
  const { dependencies } = JSON.parse(manifest) as { readonly dependencies: Readonly<Record<string, string>> }
  const needed = Object.entries(dependencies).filter(([name]) => name.startsWith('@opentelemetry/'))
  expect(Object.entries(TRACING_PACKAGES)).toEqual(needed)
  const missing = Object.assign(new Error("Cannot find package '@opentelemetry/sdk-trace' imported from …"), {
    code: 'ERR_MODULE_NOT_FOUND'
  })
  const install = needed.map(([name, version]) => `${name}@${version}`).join(' ')
  expect((tracingFailure(missing) as Error).message).toContain(`npm install ${install}`)
})

test('any other error is returned unchanged', () => {
  const other = new Error('no')
  expect(tracingFailure(other)).toBe(other)
})
