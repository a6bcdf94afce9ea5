// Checks docs/MONITORING.md and the Prometheus examples of other pages against a broker, promtool and amtool.

import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { catalogue, type Definition } from '@streambus/metrics'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { runCommand } from '../../../tools/drill/run-cli.ts'
import { eventually } from '../../../tools/wait.ts'
import { hasAmtool, hasPromtool, run } from '../../monitoring/alerts/debian-tools.ts'
import { starterRules } from '../../monitoring/alerts/shipped.ts'
import { blocksOf, rowsBelow } from './markdown.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const [guide = '', deploy = '', metrics = '', api = ''] = ['MONITORING', 'DEPLOY', 'METRICS', 'API'].map(name =>
  fs.readFileSync(path.join(root, `docs/${name}.md`), 'utf8')
)
const blocks = [guide, deploy, metrics, api].flatMap(blocksOf)

test('names only metrics that exist', () => {
  const definitions: readonly Definition[] = Object.values(catalogue)
  const known = new Set(definitions.map(({ name }) => name))
  const named = [...guide.matchAll(/\b(?:streambus|nodejs|process|go_gc)_[a-z_]+\b/g)].map(([name]) => name)
  expect(named.length).toBeGreaterThan(20)
  const plain = (name: string): string => name.replace(/_(bucket|count|sum)$/, '')
  const recorded = /^(streambus_(messages_produced|request_errors_per_requests)|nodejs_eventloop_utilization)$/
  const unknown = named.filter(name => !known.has(name) && !known.has(plain(name)))
  expect(unknown.filter(name => !recorded.test(name))).toEqual([])
})

test('lists the starter alerts with their severities', () => {
  const shipped = [...Map.groupBy(starterRules.alerts, ({ alert }) => alert)].map(([name, levels]) => [
    `[${name}](runbooks/${name}.md)`,
    levels.map(({ labels }) => labels['severity']).join(' or ')
  ])
  expect(new Set(rowsBelow(guide, 'Alert').map(cells => cells.slice(0, 2)))).toEqual(new Set(shipped))
})

describe('code blocks', () => {
  test('of JSON and YAML parse', () => {
    for (const { language, text } of blocks) {
      if (language === 'json') JSON.parse(text)
      if (language === 'yaml') expect(parseAllDocuments(text).flatMap(({ errors }) => errors)).toEqual([])
    }
  })

  const scrapes = blocks.filter(({ text }) => text.startsWith('scrape_configs:'))
  test.skipIf(!hasPromtool).each(scrapes)('%# of scrape configurations are valid (skipped without promtool)', block => {
    const directory = tempDir('guide')
    try {
      const config = path.join(directory.path, 'prometheus.yml')
      fs.writeFileSync(config, block.text)
      expect(run('promtool', ['check', 'config', '--syntax-only', config]).output).toContain('SUCCESS')
    } finally {
      directory.remove()
    }
  })

  test('of scrape configurations have the job streambus', () => {
    const jobs = scrapes.flatMap(({ text }) => {
      const { scrape_configs: configs } = parse(text) as { scrape_configs: { job_name: string }[] }
      return configs.map(({ job_name: name }) => name)
    })
    expect(jobs).toEqual(['streambus'])
  })

  const routes = blocks.filter(({ text }) => /^cat > .*alertmanager\.yml/.test(text))
  test.skipIf(!hasAmtool).each(routes)('%# of Alertmanager are valid (skipped without amtool)', block => {
    const directory = tempDir('guide')
    try {
      const config = path.join(directory.path, 'alertmanager.yml')
      fs.writeFileSync(config, /<<'EOF'\n(.*?)\nEOF/s.exec(block.text)?.[1] ?? '')
      expect(run('amtool', ['check-config', config]).output).toContain('SUCCESS')
    } finally {
      directory.remove()
    }
  })
})

describe('the admin port responds as documented', () => {
  let broker: TestBroker
  const get = async (route: string): Promise<unknown> => (await fetch(`${broker.adminUrl}${route}`)).json()
  const text = async (route: string): Promise<string> => (await fetch(`${broker.adminUrl}${route}`)).text()
  /** The field names, including those of nested objects. */
  const shape = (value: unknown): unknown =>
    typeof value === 'object' && value !== null
      ? Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, shape(inner)]))
      : typeof value
  const documented = (start: string): unknown => {
    const block = blocks.find(({ language, text: content }) => language === 'json' && content.includes(start))
    return block === undefined ? null : JSON.parse(block.text)
  }
  /** The message of a health check is optional. */
  const withoutMessages = (json: unknown): unknown =>
    JSON.parse(JSON.stringify(json, (key, value: unknown) => (key === 'message' ? undefined : value)))

  beforeAll(async () => {
    broker = await startBroker({ memory: true })
  })
  afterAll(() => broker.stop())

  test('the brief and verbose health responses, and the list of checks', async () => {
    expect(shape(documented('"cluster": "ok"'))).toEqual(shape(await get('/health')))
    const verbose = await get('/health?verbose=1')
    expect(shape(withoutMessages(documented('"responseTime"')))).toEqual(shape(withoutMessages(verbose)))
    const names = Object.keys((verbose as { checks: object }).checks)
    expect(rowsBelow(guide, 'Check').map(([name]) => name?.replaceAll('`', ''))).toEqual(names)
  })

  test('/metrics/detailed has the same values as /metrics', async () => {
    const env = { STREAMBUS_BOOTSTRAP: broker.bootstrap }
    await runCommand(['topic', 'create', 'orders', '--partitions', '2'], { env, stdin: [] })
    await runCommand(['produce', 'orders'], { env, stdin: ['1\n', '2\n'] })
    const reset = ['group', 'reset-offsets', 'billing', '--topic', 'orders', '--to-earliest', '--execute']
    await runCommand(reset, { env, stdin: [] })
    const commands = [...metrics.matchAll(/^curl 'http:\/\/localhost:8080(\/metrics\/detailed\?.*)'$/gm)]
    expect(commands).toHaveLength(2)
    // A scrape that has no time for lag leaves it to the next one, and ages grow between the two responses.
    const linesOf = async (route: string): Promise<string[]> =>
      (await text(route)).split('\n').map(line => line.replace(/(?<=_seconds\{.*\}) .*/, ''))
    const compare = async (route: string): Promise<void> => {
      const series = (await linesOf(route)).filter(line => /^streambus.*(orders|billing)/.test(line))
      expect(series.length).toBeGreaterThan(1)
      expect(await linesOf('/metrics')).toEqual(expect.arrayContaining(series))
    }
    for (const [, route = ''] of commands) await eventually(() => compare(route), 60_000, 500)
  })
})
