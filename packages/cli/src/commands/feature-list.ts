// `streambus feature list`: lists the protocol features of the cluster with their levels.
import { describeFeatures } from '@streambus/admin'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'
import { clientSoftware } from '../version.ts'

export async function featureList(call: Call): Promise<number> {
  const { io, options } = call
  const features = await withCluster(call, cluster => describeFeatures(cluster, clientSoftware()))
  if (options.json) printJson(io.stdout, features)
  else {
    printTable(
      io.stdout,
      [
        { title: 'FEATURE', value: row => row.name, canTruncate: true },
        { title: 'LEVEL', value: row => (row.level === 0 ? 'off' : row.level), align: 'right' },
        { title: 'SUPPORTED', value: row => `${row.minLevel} to ${row.maxLevel}`, align: 'right' }
      ],
      features
    )
  }
  return ExitCode.ok
}
