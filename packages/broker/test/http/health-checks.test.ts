import { DiskError } from '@streambus/base'
import { describe, expect, it } from 'vitest'
import type { CheckResult } from '../../src/http/health.ts'
import { brokerChecks, type HealthSources } from '../../src/http/health-checks.ts'
import { directory, FakeBrokerView } from '../observability/fake-broker-view.ts'
import { ManualClock } from '../observability/manual-clock.ts'

class Fixture {
  readonly view = new FakeBrokerView()
  readonly clock = new ManualClock()
  probed: string[] = []
  resultOf: (path: string) => Promise<DiskError | null> = () => Promise.resolve(null)
  heapUsed = 50
  uncleanable = 0
  versionWarning: string | null = null
  gaps: readonly string[] = []

  readonly sources: HealthSources = {
    view: this.view,
    clock: this.clock,
    disk: {
      probe: path => {
        this.probed.push(path)
        return this.resultOf(path)
      },
      lastError: () => null,
      runningMs: () => 3_400
    },
    heap: () => ({ usedBytes: this.heapUsed * 2 ** 20, limitBytes: 100 * 2 ** 20 }),
    uncleanablePartitions: () => this.uncleanable,
    accessGaps: () => this.gaps,
    versionWarning: () => this.versionWarning
  }

  async run(name: string): Promise<CheckResult | undefined> {
    return brokerChecks(this.sources)
      .find(check => check.name === name)
      ?.run()
  }

  async states(): Promise<Record<string, string>> {
    const checks = brokerChecks(this.sources)
    const results = await Promise.all(checks.map(async check => check.run()))
    return Object.fromEntries(checks.map(({ name }, index) => [name, results[index]?.state ?? '']))
  }
}

const ALL_OK = {
  broker: 'ok',
  storage: 'ok',
  cluster: 'ok',
  network: 'ok',
  coordinator: 'ok',
  compaction: 'ok',
  memory: 'ok',
  access: 'ok'
}

async function states(change: (fixture: Fixture) => void): Promise<Record<string, string>> {
  const fixture = new Fixture()
  change(fixture)
  return fixture.states()
}

describe('brokerChecks', () => {
  it('are all ok on a healthy broker, and each is part of a check of /health', async () => {
    expect(await states(() => {})).toEqual(ALL_OK)
    const parts = brokerChecks(new Fixture().sources).map(({ partOf }) => partOf)
    expect(new Set(parts)).toEqual(new Set(['broker', 'storage', 'cluster']))
  })

  it('are in error while the broker starts, stops or is stopped', async () => {
    for (const status of ['starting', 'stopping', 'stopped'] as const) {
      expect(await states(({ view }) => (view.currentStatus = status))).toEqual({ ...ALL_OK, broker: 'error' })
    }
  })

  it('do not report a lost quorum as an error, because a restart cannot fix it', async () => {
    const change = ({ view }: Fixture): void =>
      void (view.currentCluster = { ...view.currentCluster, controllerId: -1 })
    expect(await states(change)).toEqual({ ...ALL_OK, cluster: 'degraded' })
  })

  it('warn of ACLs and users that are not enforced', async () => {
    expect(await states(fixture => (fixture.gaps = ['there are rules']))).toEqual({ ...ALL_OK, access: 'warning' })
  })

  it('require every listener to be open, and report connections near and at the limit', async () => {
    const fixture = new Fixture()
    const [listener] = fixture.view.currentListeners
    const network = (changes: object) => {
      if (listener !== undefined) fixture.view.currentListeners = [{ ...listener, ...changes }]
      return fixture.run('network')
    }
    const closed = { state: 'error', message: 'listener PLAINTEXT is closed' }
    expect(await network({ isListening: false })).toEqual({ ...closed, isOutage: true })
    if (listener !== undefined) fixture.view.currentListeners = [{ ...listener, isListening: false }, listener]
    expect(await fixture.run('network')).toEqual(closed)
    const message = 'listener PLAINTEXT has 90 of at most 100 connections'
    expect(await network({ connections: 90 })).toEqual({ state: 'warning', message })
    expect(await network({ connections: 100 })).toMatchObject({
      state: 'degraded',
      message: expect.stringMatching(/rejected/)
    })
    fixture.view.currentListeners = []
    expect(await fixture.run('network')).toMatchObject({ state: 'error', message: 'no listener is open' })
  })

  it('report group state that is loading or unreadable', async () => {
    const fixture = new Fixture()
    fixture.view.currentCoordinator = { shards: 50, loading: 2, failed: 1 }
    expect(await fixture.run('coordinator')).toEqual({
      state: 'degraded',
      message:
        '1 of 50 __consumer_offsets partitions cannot be read (see the broker log); 2 of 50 __consumer_offsets partitions are loading'
    })
  })

  it('warn of a heap near its limit and of logs that are not compacted', async () => {
    expect(await states(fixture => (fixture.heapUsed = 89))).toEqual(ALL_OK)
    expect(await states(fixture => (fixture.heapUsed = 90))).toEqual({ ...ALL_OK, memory: 'warning' })
    expect(await states(fixture => (fixture.uncleanable = 1))).toEqual({ ...ALL_OK, compaction: 'warning' })
    expect(await states(fixture => (fixture.versionWarning = 'raise it'))).toEqual({ ...ALL_OK, cluster: 'warning' })
  })
})

describe('the storage check', () => {
  const gone = directory({ error: 'EIO' })
  const storage = async (directories: FakeBrokerView['currentDirectories'], fixture = new Fixture()) => {
    fixture.view.currentDirectories = directories
    return fixture.run('storage')
  }

  it('is in error when no directory is in service, and degraded for one among others', async () => {
    expect(await storage([gone, gone])).toEqual({ state: 'error', message: '/data: EIO', isOutage: true })
    expect(await storage([directory({}), gone])).toEqual({ state: 'degraded', message: '/data: EIO' })
  })

  it('warns when space runs low', async () => {
    expect(await storage([directory({ warning: 'low' })])).toEqual({ state: 'warning', message: 'low' })
    expect(await storage([directory({ space: null })])).toMatchObject({ state: 'warning' })
  })

  it('is in error, with the reason, while writes are rejected or the disk is full', async () => {
    const refusal = '/data: an fsync has been pending for 31 s'
    expect(await storage([directory({ warning: 'slow', refusal })])).toEqual({ state: 'error', message: refusal })
    const space = { device: 'disk-1', totalBytes: 1_000, availableBytes: 9, inodes: null }
    expect(await storage([directory({ space })])).toMatchObject({
      state: 'error',
      message: expect.stringMatching(/full/)
    })
  })

  it('warns of partitions that are offline and names them, the first few of many', async () => {
    const fixture = new Fixture()
    const offline = (count: number) => Array.from({ length: count }, (_, index) => ({ topic: 't', index }))
    fixture.view.currentOffline = offline(1)
    const message = '1 partition is offline: t-0. See the broker log for the cause'
    expect(await storage([directory({})], fixture)).toEqual({ state: 'degraded', message })
    fixture.view.currentOffline = offline(7)
    expect(await storage([directory({ warning: 'low' })], fixture)).toEqual({
      state: 'degraded',
      message: '7 partitions are offline: t-0, t-1, t-2, t-3, t-4, …. See the broker log for the cause; low'
    })
  })

  it('tries a write in every directory at once, and is in error when none of them works', async () => {
    const fixture = new Fixture()
    const failure = new DiskError({ code: 'EROFS', operation: 'write', path: '/b/.health' })
    fixture.resultOf = path => Promise.resolve(path === '/b' ? failure : null)
    const [a, b] = [directory({ path: '/a' }), directory({ path: '/b' })]
    const message = '/b: a test write failed: write /b/.health: EROFS; check its disk (dmesg)'
    expect(await storage([a, b], fixture)).toEqual({ state: 'degraded', message })
    expect(fixture.probed).toEqual(['/a', '/b'])
    expect(await storage([b], fixture)).toEqual({ state: 'error', message })
  })

  it('does not wait for a write that takes long, and leaves no timer', async () => {
    const fixture = new Fixture()
    fixture.resultOf = () => new Promise(() => {})
    const result = storage([directory({})], fixture)
    fixture.clock.advance(1_000)
    expect(await result).toEqual({ state: 'warning', message: '/data: a test write has been running for 3.4 s' })
    expect(fixture.clock.timerCount).toBe(0)
  })

  it('skips the test write in a directory with a stalled fsync', async () => {
    const fixture = new Fixture()
    const warning = '/data: an fsync has been pending for 6 s'
    expect(await storage([directory({ warning, isStalled: true }), gone], fixture)).toEqual({
      state: 'degraded',
      message: `${warning}; /data: EIO`
    })
    expect(fixture.probed).toEqual([])
  })
})
