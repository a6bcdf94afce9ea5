// What the metrics, health checks and logs of surviving brokers report during failures.
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const OPTIONS = { settings: { 'metrics.enabled': 'true' }, linesMax: 5_000 }
const ONE = [[1], [2], [3]]
const THREE = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2]
]

/** For each running broker, the sum of the series that start with `streambus_${series}`. */
async function scrape(cluster: SimCluster, series: string): Promise<number[]> {
  const pattern = new RegExp(`^streambus_${series}(?:[{,][^ ]*)? (\\S+)$`, 'gm')
  const sums: number[] = []
  for (const { broker } of cluster.machines.values()) {
    if (broker === null) continue
    const values = [...(await broker.metrics.render()).matchAll(pattern)].map(([, value]) => Number(value))
    sums.push(sum(values))
  }
  return sums
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

function controllerOf(cluster: SimCluster): number {
  return cluster.ids.find(id => cluster.machine(id).running?.quorum.status.role === 'leader') ?? -1
}

/** Returns a function that lists what a broker has logged since this call. */
function logsFromNow(cluster: SimCluster): (id: number) => string {
  const start = cluster.trace.lines().length
  return id =>
    cluster.trace
      .lines()
      .slice(start)
      .filter(line => line.includes(`  n${id} `))
      .join('\n')
}

test('survivors log the failure of the controller and its return', () =>
  withSimCluster({ brokers: 3, ...OPTIONS }, async cluster => {
    await cluster.admin.createTopic({ name: 'orders', assignment: THREE })
    await cluster.admin.createTopic({ name: 'single', assignment: ONE })
    await cluster.healed()
    const failed = controllerOf(cluster)
    const survivors = cluster.ids.filter(id => id !== failed)
    const logOf = logsFromNow(cluster)
    await cluster.stop('kill', failed)
    await cluster.sleep(5_000)
    for (const log of survivors.map(logOf)) {
      expect(log).toContain(`broker ${controllerOf(cluster)} was elected as the active controller`)
      expect(log).toContain(`warn: broker ${failed} has exited or is unreachable`)
      expect(log).toMatch(new RegExp(`n\\d broker ${failed} left the ISR of [34] partitions`))
      expect(log).toContain('error: 1 partition went offline')
      expect(log).not.toContain('no active controller')
    }
    expect(sum(await scrape(cluster, 'partition_under_replicated\\{topic="orders"'))).toBe(3)
    expect(sum(await scrape(cluster, 'offline_partitions'))).toBe(1)
    cluster.start(failed)
    await cluster.healed()
    await cluster.sleep(3_000)
    for (const log of survivors.map(logOf)) {
      expect(log).toContain(`broker ${failed} is live`)
      expect(log).toContain('1 partition came back online')
      expect(log).toContain(`broker ${failed} joined the ISR`)
    }
  }))

test('a controlled shutdown with replicated topics logs no warning', () =>
  withSimCluster({ brokers: 3, ...OPTIONS }, async cluster => {
    await cluster.admin.createTopic({ name: 'orders', assignment: THREE })
    await cluster.healed()
    const stopped = controllerOf(cluster)
    const logOf = logsFromNow(cluster)
    await cluster.stop('graceful', stopped)
    await cluster.sleep(5_000)
    const log = logOf((stopped % 3) + 1)
    expect(log).toContain(`broker ${stopped} began a controlled shutdown`)
    expect(log).not.toMatch(/warn:|error:/)
  }))

test('an election leaves no metadata lag', () =>
  withSimCluster({ brokers: 3, ...OPTIONS }, async cluster => {
    const [term = 0] = await scrape(cluster, 'raft_term')
    await cluster.machine(controllerOf(cluster)).running?.quorum.transferLeadership()
    await cluster.sleep(2_000)
    expect(Math.min(...(await scrape(cluster, 'raft_term')))).toBeGreaterThan(term)
    expect(await scrape(cluster, 'metadata_lag_records')).toEqual([0, 0, 0])
    expect(await scrape(cluster, 'raft_unapplied_entries')).toEqual([0, 0, 0])
  }))

test('without a quorum, voters and observers are degraded and keep counting offline partitions', () =>
  withSimCluster({ brokers: 4, ...OPTIONS }, async cluster => {
    const voters = cluster.machine(1).running?.quorum.status.voters.map(({ nodeId }) => nodeId) ?? []
    const [first = 0, second = 0, survivor = 0] = voters
    await cluster.admin.createTopic({ name: 'single', assignment: [...ONE, [4]] })
    await cluster.stop('kill', first)
    await cluster.sleep(5_000)
    expect(sum(await scrape(cluster, 'offline_partitions'))).toBe(1)
    const logOf = logsFromNow(cluster)
    await cluster.stop('kill', second)
    await cluster.sleep(10_000)
    expect(await scrape(cluster, 'active_controller')).toEqual([0, 0])
    expect(await scrape(cluster, 'offline_partitions')).toEqual([2, 2])
    expect(await scrape(cluster, 'health_check_status\\{check="cluster"\\}')).toEqual([0.5, 0.5])
    expect(logOf(survivor).match(/error: no active controller/g)).toHaveLength(1)
    cluster.start(first, second)
    await cluster.healed()
    expect(await scrape(cluster, 'offline_partitions')).toEqual([0, 0, 0, 0])
    expect(logOf(survivor)).toContain('has an active controller again')
  }))

test('an isolated broker is degraded, and does not report the partitions of the others as offline', () =>
  withSimCluster({ brokers: 3, ...OPTIONS }, async cluster => {
    await cluster.admin.createTopic({ name: 'orders', assignment: THREE })
    const isolated = controllerOf(cluster)
    cluster.isolate(isolated)
    await cluster.sleep(10_000)
    const expected = cluster.ids.map(id => (id === isolated ? 0.5 : 1))
    expect(await scrape(cluster, 'health_check_status\\{check="cluster"\\}')).toEqual(expected)
    expect(await scrape(cluster, 'offline_partitions')).toEqual([0, 0, 0])
  }))

test('replication is not counted as client traffic, and a broker without a replica has no size series', () =>
  withSimCluster({ brokers: 3, ...OPTIONS }, async cluster => {
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2]] }), index: 0 }
    await cluster.produce(orders, ['a', 'b'])
    await cluster.sleep(2_000)
    const total = async (series: string): Promise<number> => sum(await scrape(cluster, series))
    expect(await total('request_duration_seconds_count\\{api="FetchFollower"\\}')).toBeGreaterThan(0)
    for (const series of [
      'request_duration_seconds_count\\{api="FetchConsumer"\\}',
      'sli_events_total\\{sli="fetch_availability"',
      'purgatory_size\\{operation="fetch"\\}',
      'purgatory_completed_total\\{operation="fetch"',
      'consume_latency_seconds_count',
      'messages_consumed_total',
      'bytes_consumed_total',
      'broker_connections',
      'broker_active_requests',
      'client_software_connections'
    ]) {
      expect(await total(series), series).toBe(0)
    }
    const [size = 0, ...others] = await scrape(cluster, 'partition_size_bytes\\{topic="orders"')
    expect(size).toBeGreaterThan(0)
    expect(others).toEqual([size, 0])
  }))

test('tombstones are held for a broker that is down until the limit, and it resyncs afterwards', () => {
  const limits = { 'log.cleaner.replica.wait.max.ms': '20000', 'log.cleaner.backoff.ms': '500' }
  return withSimCluster({ ...OPTIONS, brokers: 3, settings: { ...OPTIONS.settings, ...limits } }, async cluster => {
    const eager = { 'segment.bytes': '1024', 'delete.retention.ms': '0', 'min.cleanable.dirty.ratio': '0' }
    const configs = { 'cleanup.policy': 'compact', ...eager }
    const to = { topic: await cluster.admin.createTopic({ name: 't', assignment: [[1, 2, 3]], configs }), index: 0 }
    const compact = async (): Promise<void> => {
      for (let count = 0; count < 8; count++) {
        await cluster.produce(to, [{ key: 'padding', value: 'x'.repeat(600) }])
        await cluster.sleep(1_000)
      }
    }
    const hasKey = async (id: number): Promise<boolean> =>
      (await cluster.read(to, id)).records.some(({ key }) => String(key) === 'deleted')
    await cluster.produce(to, [{ key: 'deleted', value: 'old' }])
    await cluster.stop('kill', 3)
    await cluster.produce(to, [{ key: 'deleted', value: null }])
    await compact()
    expect(await hasKey(1)).toBe(true)
    expect(sum(await scrape(cluster, 'compaction_purge_held_seconds'))).toBeGreaterThan(5)
    await cluster.sleep(20_000)
    await compact()
    expect([await hasKey(1), sum(await scrape(cluster, 'compaction_purge_held_seconds'))]).toEqual([false, 0])
    cluster.start(3)
    await cluster.healed()
    expect(await hasKey(3)).toBe(false)
    expect(sum(await scrape(cluster, 'scrub_bytes_total'))).toBeGreaterThan(0)
  })
})
