import fs from 'node:fs'
import path from 'node:path'
import { beginTransaction, startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runCommand } from '../../../tools/drill/run-cli.ts'
import { scenarios } from '../../../tools/drill/scenarios.ts'
import {
  drillProblems,
  fences,
  loggedEvents,
  type Runbook,
  type RunbookContext,
  runbookProblems
} from './runbook-problems.ts'
import { context, root, rules, runbookFolder } from './shipped.ts'

const files = fs.readdirSync(runbookFolder)
const index = fs.readFileSync(path.join(runbookFolder, 'README.md'), 'utf8')
const runbooks: readonly Runbook[] = files
  .filter(file => file !== 'README.md')
  .map(file => ({
    name: path.parse(file).name,
    text: fs.readFileSync(path.join(runbookFolder, file), 'utf8'),
    rules: rules.alerts.filter(({ alert }) => alert === path.parse(file).name)
  }))
const surroundings: RunbookContext = {
  known: context.known,
  events: loggedEvents(root),
  drills: scenarios,
  files: new Set(files)
}
/** Settings of clients and other programs that runbooks name. */
const FOREIGN_SETTINGS: ReadonlySet<string> = new Set([
  'linger.ms',
  'batch.size',
  'delivery.timeout.ms',
  'request.timeout.ms',
  'session.timeout.ms',
  'max.poll.interval.ms',
  'group.instance.id',
  'group.protocol',
  'auto.offset.reset',
  'isolation.level',
  'fetch.min.bytes',
  'fetch.max.wait.ms',
  'transaction.timeout.ms'
])
const NOT_SETTINGS = /^(jq|meta)\.|\.(ts|yml|properties)$|^resources\.limits/

test('everything that a runbook names exists', () => {
  expect(runbooks.flatMap(runbook => runbookProblems(runbook, surroundings))).toEqual([])
})

test('a drill is named with what it needs', () => {
  const drills = [
    { name: 'lag', needs: [] },
    { name: 'stop', needs: ['pid'] }
  ] as const
  expect(drillProblems('`npm run drill -- lag`, `npm run drill -- stop --pid PID`', drills)).toEqual([])
  expect(drillProblems('`npm run drill -- stop` (`npm run drill -- go`)', drills)).toEqual([
    'npm run drill -- stop lacks --pid',
    'there is no drill go'
  ])
})

test('the index has every alert and every drill', () => {
  expect(runbooks.filter(({ name }) => !index.includes(`[${name}](${name}.md)`)).map(({ name }) => name)).toEqual([])
  expect(scenarios.filter(({ name }) => !index.includes(`| \`${name}`)).map(({ name }) => name)).toEqual([])
  expect(drillProblems(index, scenarios)).toEqual([])
  for (const { alerts } of scenarios)
    expect(rules.alerts.map(({ alert }) => alert)).toEqual(expect.arrayContaining([...alerts]))
})

describe('on a running broker', () => {
  let broker: TestBroker
  let source: TestBroker
  const streambus = (line: string, stdin: readonly string[] = []) => {
    const args = line
      .replaceAll(/\/data|DIRECTORY/g, broker.dataDir)
      .split(' ')
      .slice(1)
    const env = { STREAMBUS_BOOTSTRAP: broker.bootstrap, STREAMBUS_ADMIN: new URL(broker.adminUrl).host }
    return runCommand(args, { env, stdin })
  }

  beforeAll(async () => {
    broker = await startBroker()
    await streambus('streambus topic create orders old-topic')
    await streambus(
      'streambus produce orders',
      Array.from({ length: 1_300 }, (_, record) => `${record}\n`)
    )
    await streambus('streambus group reset-offsets billing --topic orders --to-earliest --execute')
    await streambus('streambus queues reset-offsets mailers --topic orders --to-earliest --execute')
    await beginTransaction(broker.bootstrap, { transactionalId: 'billing-1', topic: 'orders', partitions: [0] })
    source = await startBroker({ memory: true })
    await streambus(`streambus topic create payments --bootstrap ${source.bootstrap}`)
    await streambus(`streambus mirror create old --from ${source.bootstrap} --topics payments`)
  })
  afterAll(() => Promise.all([broker.stop(), source.stop()]))

  test('every command of the runbooks does what it is for', async () => {
    const failed: string[] = []
    for (const line of commandsOf(runbooks)) {
      const needsYes = /^streambus (group delete|queues delete|txn abort|mirror (recopy|promote|delete))/.test(line)
      const { exitCode, output } = await streambus(needsYes ? `${line} --yes` : line)
      if (exitCode !== 0) failed.push(`${line}: ${output}`)
    }
    expect(failed).toEqual([])
  })

  test('every URL on the admin port responds with 200', async () => {
    const addresses = runbooks.flatMap(({ text }) =>
      [...text.matchAll(/localhost:8080(\/[^\s"'`]*)/g)].map(([, at]) => at)
    )
    const responses = await Promise.all(
      [...new Set(addresses)].map(async at => [at, await statusOf(at ?? '')] as const)
    )
    expect(responses.filter(response => response[1] !== 200)).toEqual([])

    async function statusOf(at: string): Promise<number> {
      // Recreate the group, which earlier commands may have deleted.
      await streambus('streambus group reset-offsets billing --topic orders --to-earliest --execute')
      const body = JSON.stringify({ logger: 'net', level: 'fatal' })
      const put = { method: 'PUT', headers: { 'content-type': 'application/json' }, body }
      return (await fetch(broker.adminUrl + at, at.endsWith('/log-level') ? put : {})).status
    }
  })

  test('every setting exists', async () => {
    const known = new Set(FOREIGN_SETTINGS)
    for (const resource of ['broker 0', 'topic orders', 'group mailers']) {
      const { output } = await streambus(`streambus config describe ${resource} --all --json`)
      for (const { name } of JSON.parse(output) as { name: string }[]) known.add(name)
    }
    const named = runbooks.flatMap(({ text }) =>
      [...text.matchAll(/`([a-z]+(?:\.[a-z]+)+)(?:=[^`]*)?`/g)].map(([, setting]) => setting ?? '')
    )
    expect([...new Set(named)].filter(name => !known.has(name) && !NOT_SETTINGS.test(name))).toEqual([])
  })
})

/** Promotions of a whole mirror and deletions come last, so that the other commands still find their resources. */
function commandsOf(books: readonly Runbook[]): string[] {
  const lines = books.flatMap(({ text }) => [
    ...fences(text, 'bash').filter(line => line.startsWith('streambus ')),
    ...[...text.matchAll(/`(streambus [^`\n]*)`/g)].map(([, line = '']) => line)
  ])
  const rank = (line: string): number => [/ promote \S+ --force/, / delete /].findIndex(pattern => pattern.test(line))
  return [...new Set(lines)].toSorted((a, b) => rank(a) - rank(b))
}
