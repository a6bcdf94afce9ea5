import path from 'node:path'
import { freePort } from '@streambus/testkit'
import { expect, inject, onTestFinished, test } from 'vitest'
import { javaCommand, KAFKA, SLF4J } from '../../support/client-commands.ts'
import { startBroker } from './groups/broker.ts'
import { runOk } from './run.ts'

const source = path.join(import.meta.dirname, 'clients', 'Kafka44.java')
const command = await javaCommand(source, [`${KAFKA}:kafka-clients:4.4.0`, SLF4J])
const isMissing = typeof command === 'string'
if (isMissing) console.log(`SKIPPED Java 4.4: ${command}`)

async function runScenario(scenario: string, bootstrap: string): Promise<string[]> {
  const [java = '', ...args] = command
  const printed = await runOk(java, [...args, scenario, bootstrap, `compat-${scenario}-44-${inject('run')}`])
  return printed.toString().trim().split('\n')
}

test.skipIf(isMissing)('share.version 2, TxnOffsetCommit v6 and DeleteGroups v3', async () => {
  expect(await runScenario('groups', inject('bootstrap'))).toEqual([
    'share.version: 2',
    'stale epoch: STALE_MEMBER_EPOCH',
    'missing group: GROUP_ID_NOT_FOUND',
    'current epoch: NONE',
    'offset: 7',
    'delete with a member: GroupNotEmptyException',
    'delete: ok',
    'delete again: GroupIdNotFoundException'
  ])
})

test.skipIf(isMissing)('ApiVersions v5 keeps a producer from writing to another cluster', async () => {
  const address = `127.0.0.1:${await freePort()}`
  const config = { listeners: `PLAINTEXT://${address}`, 'advertised.listeners': `PLAINTEXT://${inject('bootstrap')}` }
  const other = await startBroker({ config })
  onTestFinished(() => other.stop())
  expect(await runScenario('misrouted', address)).toEqual(['check=false: ok', 'check=true: TimeoutException'])
})
