// `streambus cluster health`: checks partitions in the metadata, and the broker's health on its admin port.

import { quorumError, readAway, viaAnyBroker } from '@streambus/admin'
import { type Check, checkBrokers, checkMetadata, checksOf } from '@streambus/admin/monitoring'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'

/** Checks partitions through Metadata, and the broker through its admin port. */
export async function clusterHealth(call: Call<AdminOption>): Promise<number> {
  const { io, options } = call
  const { metadata, away, noQuorum } = await withCluster(call, async cluster => ({
    metadata: await cluster.retry(() => cluster.metadata(null)),
    away: await readAway(viaAnyBroker(cluster)),
    noQuorum: await quorumError(cluster).catch(() => null)
  }))
  const checks = [checkBrokers(metadata, away), ...checkMetadata(metadata, noQuorum), ...(await checkAdmin(call))]
  const isHealthy = checks.every(check => check.isHealthy)
  if (options.json) printJson(io.stdout, { status: isHealthy ? 'healthy' : 'unhealthy', checks })
  else {
    printTable(
      io.stdout,
      [
        { title: 'CHECK', value: row => row.check },
        { title: 'STATUS', value: row => (row.isHealthy ? 'ok' : 'FAILED') },
        { title: 'DETAIL', value: row => row.detail, wraps: true }
      ],
      checks
    )
  }
  return isHealthy ? ExitCode.ok : ExitCode.failure
}

async function checkAdmin(call: Call<AdminOption>): Promise<Check[]> {
  const port = await findAdminPort(call)
  if (port.address !== null) return checksOf(port.address, call.options.timeout)
  // --admin none omits the row.
  return port.isOnPurpose ? [] : [{ check: 'admin port', isHealthy: true, detail: `not checked: it ${port.missing}` }]
}
