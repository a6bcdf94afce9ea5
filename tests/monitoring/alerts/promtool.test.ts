import fs from 'node:fs'
import path from 'node:path'
import { startBroker, tempDir } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { hasPromtool, run } from './debian-tools.ts'
import { healthyBrokerTest } from './healthy-broker.ts'
import { root, ruleFilesOf, rules, starterRules } from './shipped.ts'
import { unitTestFiles } from './unit-tests.ts'

const SETS = [
  { set: 'starter', ...starterRules },
  { set: 'full', ...rules }
] as const
const SLOW_MS = 180_000

describe.skipIf(!hasPromtool)('promtool (skipped without it)', () => {
  test.each(SETS)('check rules: $set', ({ set, alerts, records }) => {
    const { output, status } = run('promtool', ['check', 'rules', ...ruleFilesOf(set)])
    const found = [...output.matchAll(/SUCCESS: (\d+) rules found/g)].reduce((sum, [, count]) => sum + Number(count), 0)
    expect(found).toBe(alerts.length + records.length)
    expect(status).toBe(0)
  })

  test.each(unitTestFiles(root))('test rules: %s', { timeout: SLOW_MS }, file => {
    const { output, status } = run('promtool', ['test', 'rules', file])
    expect(output).not.toContain('FAILED')
    expect(output).toContain('SUCCESS')
    expect(status).toBe(0)
  })

  test('a renamed metric makes the unit tests fail', { timeout: SLOW_MS }, () => {
    const directory = tempDir('alerts')
    try {
      const alerts = path.join(root, 'alerts/streambus-alerts.yml')
      const renamed = fs.readFileSync(alerts, 'utf8').replaceAll('streambus_ready', 'streambus_is_ready')
      fs.writeFileSync(path.join(directory.path, 'streambus-alerts.yml'), renamed)
      fs.mkdirSync(path.join(directory.path, 'tests'))
      const file = path.join(directory.path, 'tests/broker.yml')
      fs.copyFileSync(path.join(root, 'alerts/tests/broker.yml'), file)
      const { output, status } = run('promtool', ['test', 'rules', file])
      expect(output).toContain('alertname: BrokerNotReady')
      expect(status).toBe(1)
    } finally {
      directory.remove()
    }
  })

  test.each(SETS)('a new broker raises no alert: $set', { timeout: SLOW_MS }, async ({ set, alerts }) => {
    const directory = tempDir('alerts')
    const broker = await startBroker({ memory: true })
    try {
      const text = await (await fetch(`${broker.adminUrl}/metrics`)).text()
      const file = path.join(directory.path, 'healthy.yml')
      fs.writeFileSync(file, JSON.stringify(healthyBrokerTest({ text, ruleFiles: ruleFilesOf(set), alerts })))
      const { output, status } = run('promtool', ['test', 'rules', file])
      expect(output).toContain('SUCCESS')
      expect(status).toBe(0)
    } finally {
      await broker.stop()
      directory.remove()
    }
  })
})
