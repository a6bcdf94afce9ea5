// Acts that make alerts on a cluster of three brokers fire: one or two of them are gone.

import { setTimeout as sleep } from 'node:timers/promises'
import { freePort, type SpawnedBroker } from '@streambus/testkit'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { untilAborted } from '../../../../../tools/drill/scenario.ts'
import type { Act, Stage } from '../act.ts'

const TOGETHER_MS_MAX = 60_000
const ALL_VOTE = 'streambus_raft_voters{group="metadata"} 3'

/** Starts three brokers that are all voters, so that any one of them may fail. */
async function threeBrokers(stage: Stage): Promise<readonly [SpawnedBroker, SpawnedBroker, SpawnedBroker]> {
  const first = `127.0.0.1:${await freePort()}`
  const open = (nodeId: number, listener: string, join = {}): Promise<SpawnedBroker> =>
    stage.startBroker({ config: { 'node.id': String(nodeId), 'cluster.listener': listener, ...join } })
  const brokers = [
    await open(1, first),
    await open(2, `127.0.0.1:${await freePort()}`, { 'cluster.join': first }),
    await open(3, `127.0.0.1:${await freePort()}`, { 'cluster.join': first })
  ] as const
  const untilMs = performance.now() + TOGETHER_MS_MAX
  for (const { adminUrl } of brokers) {
    while (!(await (await fetch(`${adminUrl}/metrics`)).text()).includes(ALL_VOTE)) {
      if (performance.now() > untilMs) throw new Error('the three brokers have not found together')
      await sleep(100)
    }
  }
  return brokers
}

export const clusterActs: readonly Act[] = [
  {
    name: 'one of three brokers that is gone',
    alerts: [
      'Incident/critical',
      'BrokerDown',
      'BrokersMissing',
      'BrokerFenced',
      'RaftQuorumAtRisk',
      'OfflinePartitions',
      'PartitionsUnderMinIsr',
      'UnderReplicatedPartitions/warning',
      'UnderReplicatedPartitions/critical'
    ],
    async perform(stage) {
      const [{ bootstrap }, , last] = await threeBrokers(stage)
      const create = (name: string, ...more: readonly string[]): Promise<unknown> =>
        mustRun(bootstrap, ['topic', 'create', name, '--partitions', '3', ...more])
      await create('copied')
      await create('strict', '--config', 'min.insync.replicas=3')
      await create('single', '--replication-factor', '1')
      await last.kill()
      await untilAborted(stage.signal)
      await last.start()
    }
  },
  {
    name: 'two of three brokers that are gone',
    alerts: ['NoActiveController'],
    async perform(stage) {
      const [, ...others] = await threeBrokers(stage)
      for (const broker of others) await broker.kill()
      await untilAborted(stage.signal)
      await Promise.all(others.map(broker => broker.start()))
    }
  },
  {
    name: 'a broker that starts without a quorum',
    alerts: ['BrokerNotReady'],
    async perform(stage) {
      const [first, ...others] = await threeBrokers(stage)
      for (const broker of [first, ...others]) await broker.kill()
      const later = others.map(broker => untilAborted(stage.signal).then(() => broker.start()))
      await Promise.all([first.start(), ...later])
    }
  }
]
