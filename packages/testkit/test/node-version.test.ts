import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { requireSupportedNode } from '../src/node-version.ts'

test.each(['20.20.2', '25.9.0'])('Node %s is rejected by name', version => {
  expect(() => requireSupportedNode(version)).toThrow(`Node ${version} is too old for StreamBus: use 26 or newer`)
})

test.each(['26.0.0', '27.0.0', process.versions.node])('Node %s is accepted', version => {
  expect(() => requireSupportedNode(version)).not.toThrow()
})

test.each(['Bun', 'Deno'])('the testkit and the CLI reject %s by name', name => {
  const imitate = `process.versions.${name.toLowerCase()} = '2.0.0'`
  const run = (file: string, then = ''): string => {
    const script = `${imitate}; import(${JSON.stringify(new URL(file, import.meta.url).href)})${then}`
    const { status, stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' })
    expect(status).toBe(1)
    return stderr
  }
  expect(run('../../cli/bin/streambus.js')).toContain(`${name} is not supported`)
  expect(run('../src/node-version.ts', '.then(each => each.requireSupportedNode())')).toContain(
    `${name} is not supported`
  )
})
