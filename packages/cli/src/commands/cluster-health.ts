// `streambus cluster health`: checks partitions in the metadata, and the broker's health on its admin port.
import { quorumError, readActiveController, readFencedBrokers, viaAnyBroker } from '@streambus/admin'
import { checkBrokers, checkMetadata, type HealthCheck, readHealthChecks } from '@streambus/admin/monitoring'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'
import { checkTieredRecords } from '../remote-storage.ts'

export async function clusterHealth(call: Call<AdminOption>): Promise<number> {
  const { io, options } = call
  const clusterChecks = await withCluster(call, async cluster => {
    const metadata = await cluster.retry(() => cluster.metadata(null))
    const fenced = await readFencedBrokers(viaAnyBroker(cluster))
    const noQuorum = await quorumError(cluster).catch(() => null)
    const activeId = await readActiveController(cluster, metadata.controllerId).catch(() => null)
    const tieredChecks = await checkTieredRecords(call, cluster)
    return [checkBrokers(metadata, fenced), ...checkMetadata(metadata, noQuorum, activeId), ...tieredChecks]
  })
  const checks = [...clusterChecks, ...(await checkAdmin(call))]
  const isHealthy = checks.every(check => check.isHealthy)
  if (options.json) printJson(io.stdout, { status: isHealthy ? 'healthy' : 'unhealthy', checks })
  else {
    printTable(io.stdout, checks, [
      { title: 'CHECK', value: row => row.check },
      { title: 'STATUS', value: row => (row.isHealthy ? 'ok' : 'FAILED') },
      { title: 'DETAIL', value: row => row.detail, wraps: true }
    ])
  }
  return isHealthy ? ExitCode.ok : ExitCode.failure
}

async function checkAdmin(call: Call<AdminOption>): Promise<HealthCheck[]> {
  const port = await findAdminPort(call)
  if (port.address !== null) return readHealthChecks(port.address, call.options.timeout)
  // --admin none omits the row.
  return port.isOnPurpose ? [] : [{ check: 'admin port', isHealthy: true, detail: `not checked: it ${port.missing}` }]
}
