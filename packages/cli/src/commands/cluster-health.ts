// `streambus cluster health`: checks partitions in the metadata, and the broker's health on its admin port.

import type { MetadataResponse } from '@streambus/protocol'
import { type AdminAddress, adminUrl } from '../admin-address.ts'
import { getJson } from '../admin-http.ts'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { readAway } from '../brokers/cluster-state.ts'
import { quorumError } from '../brokers/missing-quorum.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'

interface Check {
  readonly check: string
  readonly isHealthy: boolean
  readonly detail: string
}

const NAMES_MAX = 5

/** Checks partitions through Metadata, and the broker through its admin port. */
export async function clusterHealth(call: Call<AdminOption>): Promise<number> {
  const { io, options } = call
  const { metadata, away, noQuorum } = await withCluster(call, async cluster => ({
    metadata: await cluster.retry(() => cluster.metadata(null)),
    away: await readAway(cluster),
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

function checkBrokers({ brokers }: MetadataResponse, away: readonly number[]): Check {
  const there = brokers.filter(({ nodeId }) => !away.includes(nodeId)).length
  if (away.length === 0) return { check: 'brokers', isHealthy: there > 0, detail: `${there} live` }
  const detail = `${there} of ${there + away.length} live, down: ${away.join(', ')}`
  return { check: 'brokers', isHealthy: false, detail }
}

function checkMetadata({ brokers, controllerId, topics }: MetadataResponse, noQuorum: Error | null): Check[] {
  const partitions = topics.flatMap(topic =>
    topic.partitions.map(partition => ({ ...partition, name: `${topic.name}-${partition.partitionIndex}` }))
  )
  const leaderless = partitions.filter(({ leaderId }) => leaderId < 0).map(({ name }) => name)
  const lagging = partitions
    .filter(({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length)
    .map(({ name }) => name)
  const controller = noQuorum === null && brokers.some(({ nodeId }) => nodeId === controllerId)
  return [
    {
      check: 'controller',
      isHealthy: controller,
      detail: controller ? `broker ${controllerId}` : (noQuorum?.message ?? 'none')
    },
    {
      check: 'leaders',
      isHealthy: leaderless.length === 0,
      detail: listed(leaderless, partitions.length, 'are offline')
    },
    {
      check: 'replicas',
      isHealthy: lagging.length === 0,
      detail: listed(lagging, partitions.length, 'are under-replicated')
    }
  ]
}

function listed(names: readonly string[], total: number, what: string): string {
  if (names.length === 0) return `all ${total} partitions`
  const more = names.length > NAMES_MAX ? ', …' : ''
  return `${names.length} of ${total} partitions ${what}: ${names.slice(0, NAMES_MAX).join(', ')}${more}`
}

async function checkAdmin(call: Call<AdminOption>): Promise<Check[]> {
  const port = await findAdminPort(call)
  if (port.address !== null) return checksOf(port.address, call.options.timeout)
  // --admin none omits the row.
  return port.isOnPurpose ? [] : [{ check: 'admin port', isHealthy: true, detail: `not checked: it ${port.missing}` }]
}

async function checksOf(address: AdminAddress, timeoutMs: number): Promise<Check[]> {
  const body = await getJson(address, '/health', timeoutMs)
  const { checks } = body as { checks?: Record<string, unknown> }
  if (typeof checks !== 'object' || checks === null) {
    throw new Error(`${adminUrl(address)}/health is not a StreamBus admin port: the response has no checks`)
  }
  return Object.entries(checks).map(([check, value]) => {
    const detail = String(value)
    // A warning is informational: the broker still serves requests.
    return { check, isHealthy: detail === 'ok' || detail.startsWith('warning:'), detail }
  })
}
