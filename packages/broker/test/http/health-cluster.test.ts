import { afterEach, beforeEach, expect, test } from 'vitest'
import { type RunningServer, startServer } from './running-server.ts'

let admin: RunningServer

beforeEach(async () => {
  admin = await startServer()
})

afterEach(() => admin.server.stop(0))

async function get(path: string): Promise<object> {
  const response = await fetch(`${admin.url}${path}`)
  return { code: response.status, ...((await response.json()) as object) }
}

test('a healthy cluster', async () => {
  expect(await get('/health/cluster')).toEqual({
    code: 200,
    status: 'healthy',
    timestamp: '2024-11-10T10:00:00Z',
    controller_id: 1,
    brokers: { registered: 1, fenced: [] },
    partitions: { total: 0, offline: 0, under_min_isr: 0, under_replicated: 0 },
    problems: []
  })
})

test('without a quorum /health is degraded with 200, and /health/cluster fails', async () => {
  const { view } = admin
  view.currentCluster = { ...view.currentCluster, controllerId: -1 }
  view.currentQuorum = { ...view.currentQuorum, voters: 3, votersReachable: 1 }
  const problem = 'no metadata quorum: 1 of 3 voters reachable, 2 required'
  expect(await get('/health')).toMatchObject({
    code: 200,
    status: 'degraded',
    checks: { cluster: `degraded: ${problem}` }
  })
  expect(await get('/health/cluster')).toMatchObject({ code: 503, controller_id: null, problems: [problem] })
})

test.each([
  [{ underReplicated: 2 }, 200, 'degraded', '2 partitions are under-replicated'],
  [{ underMinIsr: 1 }, 503, 'unhealthy', '1 partition is below min.insync.replicas'],
  [{ offline: 3 }, 503, 'unhealthy', '3 partitions are offline']
])('partitions %o give %i', async (counts, code, status, problem) => {
  admin.view.currentPartitionHealth = { ...admin.view.currentPartitionHealth, ...counts }
  expect(await get('/health/cluster')).toMatchObject({ code, status, problems: [problem] })
  expect(await get('/health')).toMatchObject({ code: 200, status: 'healthy' })
})

test('a starting broker does not know the state of the cluster', async () => {
  admin.view.currentStatus = 'starting'
  expect(await get('/health/cluster')).toMatchObject({ code: 503, status: 'unknown' })
})
