import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { loadConfig, settingsReference } from '@streambus/broker/config'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runCommand } from '../../../tools/drill/run-cli.ts'
import { checkPromql } from '../../../tools/promql/index.ts'
import { loggedEvents } from '../../monitoring/alerts/runbook-problems.ts'
import { context, rules } from '../../monitoring/alerts/shipped.ts'
import { blocksOf, rowsBelow } from './markdown.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))

const CLIENT_SETTINGS: ReadonlySet<string> = new Set([
  'max.poll.interval.ms',
  'auto.offset.reset',
  'request.timeout.ms',
  'socket.timeout.ms'
])

describe.each([
  'OPERATIONS.md',
  'CLUSTER.md',
  'UPGRADING.md',
  'DEPLOY.md',
  'MONITORING.md',
  'LOGS.md',
  'SECURITY.md',
  'SCHEMAS.md',
  'API.md',
  'CLI.md'
])('docs/%s', name => {
  const file = path.join(root, 'docs', name)
  const guide = fs.readFileSync(file, 'utf8')
  const prose = guide.replaceAll(/^```\w*\n.*?\n```$/gms, '')

  test('names only settings that exist, with their defaults', async () => {
    const { values } = await loadConfig({})
    const topicSettings = Object.fromEntries(settingsReference().topic.map(({ name: setting }) => [setting, null]))
    const all: Readonly<Record<string, unknown>> = { ...topicSettings, ...values }
    const prefixes = 'admin|log|max|metrics|queued|output|socket|request|tracing|shutdown|auto\\.create|delete\\.topic'
    const named = [...prose.matchAll(new RegExp(`\`((?:${prefixes})(?:\\.[a-z]+)+)(?:=\\w+)?\``, 'g'))]
    const unknown = named.map(([, setting = '']) => setting).filter(setting => !(setting in all))
    expect(unknown.filter(setting => !CLIENT_SETTINGS.has(setting))).toEqual([])
    for (const [setting = '', shown] of rowsBelow(guide, 'Setting')) {
      expect(shown, setting).toBe(String(all[setting.replaceAll('`', '')]))
    }
  })

  test('names only events, alerts and metrics that exist', () => {
    const events = loggedEvents(root)
    const named = [...guide.matchAll(/event="(\w+)"/g)].map(([, event = '']) => event)
    expect(named.filter(event => !events.has(event))).toEqual([])
    const alerts = new Set(rules.alerts.map(({ alert }) => alert))
    const runbooks = [...guide.matchAll(/runbooks\/(\w+)\.md/g)].map(([, alert = '']) => alert)
    expect(runbooks.filter(alert => alert !== 'README' && !alerts.has(alert))).toEqual([])
    const inBlocks = blocksOf(guide).filter(({ language }) => language === 'promql')
    const lines = inBlocks.flatMap(({ text }) => text.split('\n')).filter(line => !/^(#|$)/.test(line))
    const inTables = rowsBelow(guide, 'Number').map(cells => cells.at(-1)?.replaceAll('`', '') ?? '')
    const queries = [...lines, ...inTables]
    expect(queries.flatMap(query => checkPromql(query, context).map(problem => `${query}: ${problem}`))).toEqual([])
  })
})

describe('commands of docs/OPERATIONS.md and docs/BACKUP.md', () => {
  let broker: TestBroker
  const guide = ['OPERATIONS', 'BACKUP']
    .map(name => fs.readFileSync(path.join(root, `docs/${name}.md`), 'utf8'))
    .join('')
  const elsewhere = tempDir('guide')
  let restoreCount = 0
  const streambus = (line: string) => {
    const logDirs = line.startsWith('streambus restore') ? `${elsewhere.path}/new-${restoreCount++}` : broker.dataDir
    const args = line
      .replaceAll('/var/backups', elsewhere.path)
      .replaceAll('/var/lib/streambus', logDirs)
      .split(' ')
      .slice(1)
    const env = { STREAMBUS_BOOTSTRAP: broker.bootstrap, STREAMBUS_ADMIN: new URL(broker.adminUrl).host }
    return runCommand(args, { env })
  }

  beforeAll(async () => {
    broker = await startBroker()
    await streambus('streambus topic create orders old-topic')
  })
  afterAll(async () => {
    await broker.stop()
    elsewhere.remove()
  })

  test('succeed', async () => {
    const lines = blocksOf(guide)
      .filter(({ language }) => language === 'bash')
      .flatMap(({ text }) => text.split('\n'))
      .filter(line => line.startsWith('streambus ') && !/^streambus (start|doctor)/.test(line))
    expect(lines.length).toBeGreaterThan(10)
    const failed: string[] = []
    for (const line of lines) {
      const { exitCode, output } = await streambus(line)
      if (exitCode !== 0) failed.push(`${line}: ${output}`)
    }
    expect(failed).toEqual([])
  })
})
