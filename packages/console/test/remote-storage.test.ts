// The admin API, the CLI and the console report tiered storage through a broker that has none of the data.
import { pathToFileURL } from 'node:url'
import { startBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../../../tools/wait.ts'
import { AUTHORIZER, cli } from './changes/admin-client.ts'
import { type ConsoleCluster, HAS_CHROMIUM, startConsoleCluster } from './cluster-fixture.ts'

const POLL = { timeout: 30_000, interval: 200 }

const directory = tempDir('remote-status')
const url = `${pathToFileURL(directory.path).href}/cluster`
let fixture: ConsoleCluster

const json = async (path: string) => JSON.parse(await (await fetch(fixture.emptyBroker.adminUrl + path)).text())
const streambus = (line: string, stdin?: string): Promise<string> => cli(fixture.emptyBroker, line.split(' '), stdin)

beforeAll(async () => {
  fixture = await startConsoleCluster({
    'remote.storage.url': url,
    'remote.backup.interval.ms': 1_000,
    'log.retention.check.interval.ms': 200
  })
  await streambus('config set topic double remote.storage.enable=true local.retention.ms=1 segment.ms=100')
  await eventually(
    async () => {
      await streambus('produce double --partition 1', 'a record\n')
      const { partitions } = await json('/api/v1/topics/double')
      const { remote_storage: status } = await json('/api/v1/remote-storage')
      const isUsable = status.brokers.every(({ state }: { state: string }) => state === 'usable')
      expect(isUsable && status.backup.last_cut_at !== null && partitions[1].log?.remote?.local_start_offset > 0).toBe(
        true
      )
    },
    POLL.timeout,
    POLL.interval
  )
}, 60_000)

afterAll(async () => {
  await fixture.stop()
  directory.remove()
})

test('the admin API has the last cut, the remote size and the requests of every broker', async () => {
  const { remote_storage: status, missing_brokers: missing } = await json('/api/v1/remote-storage')
  expect(missing).toEqual([])
  expect(status).toMatchObject({ url, origin_segments: 0, backup: { interval_ms: 1_000, overdue: false } })
  expect(status.size_bytes).toBeGreaterThan(0)
  expect(status.brokers[2].requests.put.count).toBeGreaterThan(0)
  const { partitions } = await json('/api/v1/topics/double')
  expect(partitions[0].log.remote).toMatchObject({ size_bytes: 0, local_start_offset: 0, upload_lag_bytes: 0 })
  expect(partitions[1].log.start_offset).toBe(0)
  expect((await json('/api/v1/topics/single')).partitions[0].log.remote).toBeNull()
})

test('only the leader has the detailed metrics of a tiered topic', async () => {
  const seriesOf = async (id: number): Promise<string[]> => {
    const { adminUrl } = fixture.cluster.brokers.find(({ nodeId }) => nodeId === id) ?? fixture.emptyBroker
    const response = await fetch(`${adminUrl}/metrics/detailed?family=streambus_remote_size_bytes`)
    return (await response.text()).match(/^streambus_.*/gm) ?? []
  }
  expect(await seriesOf(3)).toEqual([expect.stringMatching(/\{topic="double"\} [1-9]/)])
  expect(await seriesOf(4)).toEqual([])
})

test('cluster status and topic describe show the store, and say when the admin port is needed', async () => {
  const status = await streambus('cluster status')
  for (const fact of [url, /last cut: +\S+ m?s ago/, /upload lag: +[\dn]/, /store requests: +\d+ PUT/])
    expect(status).toMatch(fact)
  expect(await streambus('cluster status --admin none')).toMatch(/store state: +unknown: the admin port is skipped/)
  expect(await streambus('topic describe double')).toMatch(
    /LOCAL FIRST +REMOTE SIZE +UPLOAD LAG\n +0 +0 +0 B +none\n +1 +[1-9]/
  )
  expect(await streambus('topic describe double --admin none')).toMatch(/1 +\? +\? +\?/)
  expect(await streambus('topic describe single --json')).not.toContain('"remote"')
})

test.skipIf(!HAS_CHROMIUM)('the console shows the store and a tiered topic (needs Chromium)', async () => {
  const tab = await fixture.newTab()
  await tab.open('#/cluster')
  await tab.sees(url)
  await tab.sees(/ ago$/)
  expect(await tab.page.getByText('usable', { exact: true }).count()).toBe(5)
  await tab.open('#/topics/double/partitions')
  await tab.sees('Local start offset')
  await tab.sees(/ local, .* remote, /)
  expect(tab.complaints).toEqual([])
})

test('the status requires Describe on the cluster, and the URL DescribeConfigs', async () => {
  const config = {
    ...AUTHORIZER,
    'super.users': 'User:ANONYMOUS;User:root',
    'admin.users': 'root:read,viewer:read,stranger:read',
    'admin.acl.required': true,
    'remote.storage.url': `${url}-secret-prefix`
  }
  const broker = await startBroker({ memory: true, config })
  onTestFinished(() => broker.stop())
  for (const user of ['root', 'viewer', 'stranger']) await cli(broker, ['user', 'add', user], `secret of ${user}\n`)
  await cli(broker, ['acl', 'add', 'viewer', 'describe', '--cluster'])
  for (const path of ['/api/v1/remote-storage', '/console/api/cluster']) {
    const seenBy = async (user: string) => {
      const headers = { authorization: `Basic ${btoa(`${user}:secret of ${user}`)}` }
      const response = await fetch(broker.adminUrl + path, { headers })
      return [response.status, (await response.text()).includes('secret-prefix')]
    }
    expect(await seenBy('root')).toEqual([200, true])
    expect(await seenBy('viewer')).toEqual([200, false])
    expect(await seenBy('stranger')).toEqual([403, false])
  }
})
