// What real brokers and `doctor` report about the store's URL, its owner and its reachability.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { startBroker, tempDir } from '@streambus/testkit'
import { readOwner } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MOCK_KEYS, MockS3, s3Error } from '../../sim/kit/mock-s3.ts'
import { testStore } from './test-store.ts'

const CLI = path.join(import.meta.dirname, '../../../packages/cli/bin/streambus.js')

function streambus(...args: string[]): Promise<{ code: unknown; output: string }> {
  return new Promise(resolve => {
    execFile(process.execPath, [CLI, ...args], { timeout: 25_000 }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: `${stdout}${stderr}`.replace(/\s+/g, ' ') })
    )
  })
}

function start(url: string): ReturnType<typeof streambus> {
  const directory = tempDir('remote-startup')
  onTestFinished(() => directory.remove())
  const settings = [`remote.storage.url=${url}`, `log.dirs=${directory.path}`, 'schema.registry.listener=127.0.0.1:0']
  const ports = ['--listeners', 'PLAINTEXT://127.0.0.1:0', '--admin-listener', '127.0.0.1:0']
  return streambus('start', ...ports, ...settings.flatMap(setting => ['--set', setting]))
}

async function started(url: string) {
  const broker = await startBroker({ config: { 'remote.storage.url': url } })
  onTestFinished(() => broker.stop())
  const admin = new URL(broker.adminUrl ?? '').host
  return { doctor: async () => (await streambus('doctor', '--bootstrap', broker.bootstrap, '--admin', admin)).output }
}

test.each(['s3://key:SECRET@bucket/a', 's3://bucket/a?token=SECRET', 's3://bucket/a?endpoint=SECRET:9000'])(
  '%s is a configuration error that shows no secret',
  async url => {
    const { code, output } = await start(url)
    expect([code, output]).toEqual([2, expect.stringContaining('remote.storage.url')])
    expect(output).not.toContain('SECRET@')
    expect(output).not.toContain('=SECRET')
  }
)

test('a second cluster on a prefix does not start, and the first passes doctor', async () => {
  const { url } = await testStore()
  const { doctor } = await started(url)
  const store = await openStore(url)
  onTestFinished(() => store.close())
  await expect.poll(() => readOwner(store)).not.toBeNull()
  expect(await start(url)).toEqual({ code: 2, output: expect.stringContaining('belongs to another cluster') })
  await expect.poll(doctor).toContain('passed the probe of broker')
})

test('a broker starts without a usable store, and doctor names the cause', async () => {
  const mock = await new MockS3().start()
  onTestFinished(() => mock.stop())
  mock.intercept = ({ operation }) => (operation === 'put' ? s3Error(403, 'AccessDenied') : undefined)
  for (const [name, value] of Object.entries(MOCK_KEYS)) vi.stubEnv(name, value)
  const { doctor } = await started(mock.url('a'))
  await expect.poll(doctor).toContain('Grant s3:PutObject')
})

test('a broker accepts the options in its URL, and doctor reports a versioned bucket', async () => {
  const mock = await new MockS3().start()
  onTestFinished(() => mock.stop())
  mock.intercept = request => {
    if (request.query.has('lifecycle')) return s3Error(404, 'NoSuchLifecycleConfiguration')
    if (request.operation !== 'delete') return undefined
    return { ...mock.respond(request), headers: { 'x-amz-delete-marker': 'true' } }
  }
  for (const [name, value] of Object.entries(MOCK_KEYS)) vi.stubEnv(name, value)
  const { doctor } = await started(`${mock.url('a')}&addressing=path&sse=aws:kms&sse-kms-key-id=k&sse-bucket-key=true`)
  await expect.poll(doctor).toContain('stay as noncurrent versions forever')
})
