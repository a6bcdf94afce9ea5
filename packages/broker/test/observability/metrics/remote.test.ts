import { catalogue, createBrokerMetrics } from '@streambus/metrics'
import { StoreError } from '@streambus/tiered-storage'
import { describe, expect, test } from 'vitest'
import { type RemoteSource, remoteViewOf, type UploadLag } from '../../../src/cluster-view/remote-view.ts'
import { remoteProblems } from '../../../src/http/health-checks.ts'
import { RemoteTable } from '../../../src/metadata/remote-table.ts'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { RemoteMonitor } from '../../../src/observability/metrics/remote.ts'
import { bindRemoteState } from '../../../src/observability/metrics/remote-gauges.ts'
import type { Replica } from '../../../src/replica/replica.ts'
import { capturedLog } from '../captured-log.ts'
import { FakeBrokerView } from '../fake-broker-view.ts'
import { ManualClock } from '../manual-clock.ts'

const ORDERS = { topic: 'orders', index: 0 }
const OUTAGE = new StoreError('unavailable', 's3://bucket/a: timeout')
const SEGMENT = { sequence: 0, nonce: 1, sizeBytes: 100, indexBytes: 9, maxTimestampMs: 0, lastEpoch: 0 }

function fixture({ hasUrl = true, hasMetrics = true, backupIntervalMs = 20_000 } = {}) {
  const [clock, view, image] = [new ManualClock(), new FakeBrokerView(), { remote: new RemoteTable() }]
  const metrics = createBrokerMetrics(null, hasMetrics)
  const { log, lines } = capturedLog()
  const create = () => new RemoteMonitor({ url: 's3://bucket/a', metrics, log, repeated: new RepeatedLines(clock) })
  const monitor = hasUrl ? create() : null
  const lags = new Map<Replica, UploadLag>()
  const source: RemoteSource | null = monitor && {
    store: () => ({ ...monitor.view, backupIntervalMs, cacheBytes: 64 }),
    uploadLagOf: replica => lags.get(replica) ?? null
  }
  view.remote = () => remoteViewOf({ image, source, ledReplicas: () => [...lags.keys()], wallMs: () => clock.wallMs() })
  bindRemoteState(metrics, view, { has: topic => topic === 'orders' })
  return {
    clock,
    lags,
    monitor: monitor as RemoteMonitor,
    events: () => lines.splice(0).map(({ level, fields }) => `${level} ${String(fields['event'])}`),
    series: async () => (await metrics.render()).match(/^streambus_(remote|backup)_(?!.*_(bucket|sum)\{).*/gm) ?? [],
    health: () => remoteProblems(view),
    cut: () => void (image.remote.store = { storeId: 'a', lastCutMs: clock.wallMs() }),
    /** Leads a partition with two segments, of which the second is still in the prefix of a restore. */
    lead(topic: string, lag: UploadLag): void {
      const added = [
        { ...SEGMENT, baseOffset: 0, endOffset: 5 },
        { ...SEGMENT, baseOffset: 5, endOffset: 9, origin: 's3://bucket/old' }
      ]
      const [topicId, index] = [topic, lags.size]
      const bounds = { startOffset: 0, endOffset: 9, sequence: 2, leaderEpoch: 0 }
      image.remote.apply({ type: 'remote-log', topicId, index, ...bounds, added })
      lags.set({ topic, remote: image.remote.logOf(topicId, index), log: { logStartOffset: 5 } } as Replica, lag)
    }
  }
}

describe('metrics', () => {
  test('a cluster without a store has no series and no health problem', async () => {
    const { series, health } = fixture({ hasUrl: false })
    expect([await series(), health()]).toEqual([[], []])
  })

  test('requests, cache lookups, cuts and collections are counted', async () => {
    const { monitor, series } = fixture()
    monitor.storeChecked(null)
    monitor.requested({ operation: 'put', outcome: 'throttled', bytes: 0, durationMs: 5 })
    monitor.requested({ operation: 'put', outcome: 'ok', bytes: 70, durationMs: 5 })
    monitor.uploaded(ORDERS, 60)
    monitor.cacheRead(true)
    monitor.cutTaken(300, 10)
    monitor.cutFailed(OUTAGE)
    monitor.collected(3, 900)
    monitor.downloadFailed(ORDERS, 'a', OUTAGE)
    monitor.downloadFailed(ORDERS, 'b', new StoreError('not-found', 'missing'))
    monitor.collectFailed(new StoreError('corrupt', 'a cut is corrupt'))
    expect(await series()).toEqual(
      expect.arrayContaining([
        'streambus_remote_store_usable{backend="s3"} 1',
        'streambus_remote_requests_total{operation="put",outcome="throttled"} 1',
        `${catalogue.remoteRequestDuration.name}_count{operation="put"} 2`,
        'streambus_remote_request_bytes_total{operation="put"} 70',
        'streambus_remote_uploaded_bytes_total{kind="segment"} 60',
        'streambus_remote_cache_reads_total{result="hit"} 1',
        'streambus_remote_cache_size_bytes{backend="s3"} 64',
        `${catalogue.backupCutDuration.name}_count{backend="s3"} 1`,
        'streambus_remote_failures_total{task="cut"} 1',
        'streambus_remote_failures_total{task="download"} 2',
        'streambus_remote_corruptions_total{reason="not-found"} 1',
        'streambus_remote_corruptions_total{reason="corrupt"} 1',
        'streambus_remote_collected_objects_total{backend="s3"} 3',
        'streambus_remote_collected_bytes_total{backend="s3"} 900'
      ])
    )
  })

  test('the view counts requests while metrics are disabled, and a missing owner file is no failure', () => {
    const { monitor } = fixture({ hasMetrics: false })
    for (const outcome of ['ok', 'not-found', 'denied'] as const)
      monitor.requested({ operation: 'get', outcome, bytes: 2, durationMs: 1 })
    expect(monitor.view.requests).toContainEqual({ operation: 'get', count: 3, failed: 1, bytes: 6 })
  })

  test('topics beyond the limit are combined, and the series end with the leadership', async () => {
    const { lead, lags, series } = fixture()
    lead('orders', { bytes: 0, ms: 0 })
    lead('a', { bytes: 10, ms: 4_000 })
    lead('b', { bytes: 5, ms: 9_000 })
    expect(await series()).toEqual(
      expect.arrayContaining([
        'streambus_remote_upload_lag_bytes{topic="orders"} 0',
        'streambus_remote_upload_lag_bytes{topic="__other__"} 15',
        'streambus_remote_upload_lag_seconds{topic="__other__"} 9',
        'streambus_remote_size_bytes{topic="__other__"} 400',
        'streambus_remote_segments{topic="orders"} 2',
        'streambus_remote_origin_segments{topic="orders"} 1'
      ])
    )
    lags.clear()
    expect((await series()).filter(line => line.includes('topic='))).toEqual([])
  })

  test('a backup without a cut is 0, and one that is off is absent', async () => {
    const { series, cut, clock } = fixture()
    expect(await series()).toContain('streambus_backup_last_cut_timestamp_seconds{backend="s3"} 0')
    expect(await series()).toContain('streambus_backup_interval_seconds{backend="s3"} 20')
    cut()
    expect(await series()).toContain(
      `streambus_backup_last_cut_timestamp_seconds{backend="s3"} ${clock.wallMs() / 1000}`
    )
    expect((await fixture({ backupIntervalMs: 0 }).series()).join()).not.toContain('streambus_backup_')
  })
})

describe('log lines', () => {
  test('a flapping store writes one failure and one recovery a minute', () => {
    const { monitor, events, clock } = fixture()
    for (const problem of [null, OUTAGE, OUTAGE, null, OUTAGE, null]) monitor.storeChecked(problem)
    expect(events()).toEqual(['warn remote_store_unusable', 'info remote_store_usable'])
    clock.advance(60_000)
    monitor.storeChecked(OUTAGE)
    expect(events()).toEqual(['warn remote_store_unusable'])
  })

  test("another partition's upload is not logged as a recovery", () => {
    const { monitor, events } = fixture()
    monitor.uploadFailed(ORDERS, OUTAGE)
    monitor.uploaded({ ...ORDERS, index: 1 }, 1)
    expect(events()).toEqual(['warn remote_upload_failed'])
    monitor.uploaded(ORDERS, 1)
    expect(events()).toEqual(['info remote_upload_resumed'])
  })

  test('each corrupt object is logged once, however often consumers retry', () => {
    const { monitor, events } = fixture()
    for (const key of ['a', 'a', 'b', 'a']) monitor.downloadFailed(ORDERS, key, new StoreError('corrupt', 'checksum'))
    expect(events()).toEqual(['error remote_object_corrupt', 'error remote_object_corrupt'])
  })
})

describe('health', () => {
  test("an unusable store is degraded, and the public message omits the store's URL", () => {
    const { monitor, health } = fixture()
    monitor.storeChecked(OUTAGE)
    expect(health()).toEqual([{ state: 'degraded', message: expect.not.stringContaining('bucket') }])
  })

  test('a missing or overdue cut is a warning', () => {
    const { health, clock, cut } = fixture()
    expect(health()).toEqual([])
    clock.advance(60_000)
    expect(health()).toEqual([{ state: 'warning', message: expect.stringContaining('no restorable cut') }])
    cut()
    clock.advance(100_000)
    expect(health()).toEqual([])
    clock.advance(1_000)
    expect(health()).toEqual([{ state: 'warning', message: expect.stringContaining('no cut for 101 s') }])
  })

  test('a broker without the URL is reported while the cluster uses its store', async () => {
    const { health, cut, clock, lead, series } = fixture({ hasUrl: false })
    cut()
    expect(health()).toEqual([{ state: 'warning', message: expect.stringContaining('remote.storage.url') }])
    expect(await series()).toEqual(['streambus_remote_store_usable{backend="none"} 0'])
    clock.advance(24 * 3_600_000)
    expect(health()).toEqual([])
    lead('orders', { bytes: 0, ms: 0 })
    expect(health()).toMatchObject([{ state: 'degraded' }])
    expect((await series()).join()).not.toContain('upload_lag')
  })
})
