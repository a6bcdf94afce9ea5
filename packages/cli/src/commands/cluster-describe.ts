// `streambus cluster describe`: prints the cluster id, the controller and the brokers.

import { describeCluster } from '@streambus/admin'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printFacts, printJson, printTable } from '../output/table.ts'

/** Cluster id, controller and brokers, as reported by the first broker that responds. */
export async function clusterDescribe(call: Call): Promise<number> {
  const { io, options } = call
  const answer = await withCluster(call, describeCluster)
  const brokers = answer.brokers
    .map(({ isThere, ...broker }) => ({ ...broker, isController: broker.id === answer.controllerId, isThere }))
    .sort((a, b) => a.id - b.id)
  if (options.json) {
    printJson(io.stdout, { clusterId: answer.clusterId, controllerId: answer.controllerId, brokers })
    return ExitCode.ok
  }
  printFacts(io.stdout, [
    ['cluster', answer.clusterId],
    ['controller', answer.controllerId < 0 ? 'none' : `broker ${answer.controllerId}`]
  ])
  printTable(
    io.stdout,
    [
      { title: 'BROKER', value: row => row.id, align: 'right' },
      { title: 'HOST', value: row => row.host, cuts: true },
      { title: 'PORT', value: row => row.port, align: 'right' },
      { title: 'RACK', value: row => row.rack ?? '-', cuts: true },
      { title: '', value: row => (row.isController ? 'controller' : row.isThere ? '' : 'DOWN') }
    ],
    brokers
  )
  return ExitCode.ok
}
