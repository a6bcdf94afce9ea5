// Acts that make alerts on a cluster of three brokers fire: one or two of them are gone.

import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { untilAborted } from '../../../../../tools/drill/scenario.ts'
import type { Act } from '../act.ts'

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
      const [{ bootstrap }, , last] = await stage.startThreeBrokers()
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
      const [, ...others] = await stage.startThreeBrokers()
      for (const broker of others) await broker.kill()
      await untilAborted(stage.signal)
      await Promise.all(others.map(broker => broker.start()))
    }
  },
  {
    name: 'a broker that starts without a quorum',
    alerts: ['BrokerNotReady'],
    async perform(stage) {
      const [first, ...others] = await stage.startThreeBrokers()
      for (const broker of [first, ...others]) await broker.kill()
      const later = others.map(broker => untilAborted(stage.signal).then(() => broker.start()))
      await Promise.all([first.start(), ...later])
    }
  }
]
