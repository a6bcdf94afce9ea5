// `streambus cluster describe`: prints the cluster id, the controller and the brokers.
import { describeCluster } from '@streambus/admin'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printFields, printJson, printTable } from '../output/table.ts'

export async function clusterDescribe(call: Call): Promise<number> {
  const { io, options } = call
  const response = await withCluster(call, describeCluster)
  const brokers = response.brokers
    .map(({ isThere, ...broker }) => ({ ...broker, isController: broker.id === response.controllerId, isThere }))
    .sort((a, b) => a.id - b.id)
  if (options.json) {
    printJson(io.stdout, { clusterId: response.clusterId, controllerId: response.controllerId, brokers })
    return ExitCode.ok
  }
  printFields(io.stdout, [
    ['cluster', response.clusterId],
    ['controller', response.controllerId < 0 ? 'none' : `broker ${response.controllerId}`]
  ])
  printTable(io.stdout, brokers, [
    { title: 'BROKER', value: row => row.id, align: 'right' },
    { title: 'HOST', value: row => row.host, canTruncate: true },
    { title: 'PORT', value: row => row.port, align: 'right' },
    { title: 'RACK', value: row => row.rack ?? '-', canTruncate: true },
    { title: '', value: row => (row.isController ? 'controller' : row.isThere ? '' : 'DOWN') }
  ])
  return ExitCode.ok
}
