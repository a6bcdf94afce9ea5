import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { startBroker, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../fake-io.ts'

test('the audit log records changes and denials, and reveals tampering', async () => {
  const directory = tempDir('audit')
  onTestFinished(() => directory.remove())
  const file = path.join(directory.path, 'audit.log')
  const broker = await startBroker({
    config: {
      'audit.log.path': file,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': true
    }
  })
  const cli = (...args: string[]) => run(['-b', broker.bootstrap, ...args])
  await cli('topic', 'create', 'orders"\n{}')
  await cli('topic', 'create', 'orders')
  await cli('acl', 'add', '*', 'alter', '--topic', 'orders', '--deny')
  await cli('topic', 'alter', 'orders', '--partitions', '2')
  await broker.stop()
  const text = readFileSync(file, 'utf8')
  const events = text
    .trimEnd()
    .split('\n')
    .map(line => JSON.parse(line) as Record<string, unknown>)
  const who = { principal: 'User:ANONYMOUS', host: '127.0.0.1' }
  expect(events.filter(({ event }) => event !== 'log_opened')).toMatchObject([
    { event: 'change', outcome: 'refused', api: 'CreateTopics', errors: ['INVALID_TOPIC_EXCEPTION'], ...who },
    { event: 'change', outcome: 'done', api: 'CreateTopics', what: ['orders'], ...who },
    { event: 'change', outcome: 'done', api: 'CreateAcls', what: ['orders', 'User:*'] },
    { event: 'access', outcome: 'denied', operation: 'ALTER', resource_type: 'TOPIC', resource: 'orders', ...who },
    { event: 'change', outcome: 'refused', api: 'CreatePartitions', errors: ['TOPIC_AUTHORIZATION_FAILED'] }
  ])
  const verify = () => run(['verify-audit', file])
  expect(await verify()).toMatchObject({ exitCode: 0 })
  expect((await verify()).stdout.toString()).toMatch(/^6 events verified; the last is 6, [0-9a-f]{64}\n$/)
  writeFileSync(file, text.replace('"outcome":"denied"', '"outcome":"allowed"'))
  expect(await verify()).toMatchObject({ exitCode: 4 })
  expect((await verify()).stdout.toString()).toMatch(/audit.log:5 was changed.*; the 4 events before it are verified/)
})

test('a deleted rotated file breaks the hash chain', async () => {
  const directory = tempDir('audit')
  onTestFinished(() => directory.remove())
  const file = path.join(directory.path, 'audit.log')
  const broker = await startBroker({ config: { 'audit.log.path': file, 'audit.log.max.bytes': 1_024 } })
  for (let i = 0; i < 12; i++) await run(['-b', broker.bootstrap, 'topic', 'create', `t${i}`])
  await broker.stop()
  expect(existsSync(`${file}.3`)).toBe(true)
  expect(await run(['verify-audit', file])).toMatchObject({ exitCode: 0 })
  rmSync(`${file}.2`)
  expect(await run(['verify-audit', file])).toMatchObject({ exitCode: 4 })
})
