import fs from 'node:fs'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { RecordBatchBuilder, summaryOfBuilt } from '@streambus/protocol/records'
import { LOG_CONFIG_DEFAULTS, Log, LogCorrupt, LogDirectory, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { tempDir } from '@streambus/testkit'
import { afterEach, expect, test } from 'vitest'
import type { MetadataImage } from '../../../../src/metadata/image.ts'
import { type CheckProgress, LogChecks } from '../../../../src/replica/log-dirs/recovery/log-checks.ts'
import {
  type CheckHost,
  CheckThreads,
  type LogChecker
} from '../../../../src/replica/log-dirs/recovery/worker-threads.ts'
import { openFiles } from '../../../open-files.ts'

const LIMIT_MS = 60_000
const BATCHES = 180
const BATCH_BYTES = 100_000

const cleanups: (() => void)[] = []
afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup()
})

const common = {
  disk: nodeDisk,
  config: LOG_CONFIG_DEFAULTS,
  clock: nodeClock,
  reporter: SILENT_LOG_REPORTER,
  onFatal() {}
}

/** Two logs that were not fsynced before a crash. The next start opens `home`. `before` runs before the crash. */
function crashed(before: (log: Log) => void = () => {}): {
  readonly path: string
  readonly home: LogDirectory
  readonly logs: readonly string[]
} {
  const directory = tempDir('log-checks')
  cleanups.push(() => directory.remove())
  const { path } = directory
  const logs = ['t-0', 't-1'].map(name => `${path}/${name}`)
  for (const log of logs) write(log, before)
  const home = LogDirectory.open(nodeDisk, path)
  cleanups.push(() => home.release())
  return { path, home, logs }
}

function write(directory: string, before: (log: Log) => void): void {
  const log = Log.open({ ...common, directory, cleanStart: false })
  for (let index = 0; index < BATCHES; index++) {
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.alloc(BATCH_BYTES, index), headers: [], timestamp: 1_000 + index })
    const batch = builder.build()
    log.append(batch, 0, batch.length, summaryOfBuilt(batch), { leaderEpoch: 0, origin: 'raft' })
  }
  before(log)
  log.closeUnclean()
}

/** A topic `t` with two partitions, and nothing else. */
const image = {
  retained: { version: 0 },
  topicByName: (name: string) => (name === 't' ? { name, partitions: [{ index: 0 }, { index: 1 }] } : undefined)
} as unknown as MetadataImage

function checksOf(home: LogDirectory, checker: LogChecker = new CheckThreads(), lowered: number[] = []): LogChecks {
  const directories = [Object.assign(home, { lowerCheckpoints: (_: string, index: number) => lowered.push(index) })]
  const configOf = () => LOG_CONFIG_DEFAULTS
  return new LogChecks({ ...common, directories, checker, configOf })
}

test('logs are checked by threads, and open as after a clean shutdown', { timeout: LIMIT_MS }, async () => {
  const { path, home, logs } = crashed()
  fs.appendFileSync(`${logs[1]}/00000000000000000000.log`, 'a batch that was not finished')
  const checks = checksOf(home)
  await checks.run(image, null)
  expect(checks.progress()).toMatchObject([{ path, segments: 2, checkedSegments: 2 }])
  for (const directory of logs) {
    const checked = checks.take(directory)
    expect(checked).toMatchObject({ recoveryPoint: BATCHES })
    const scans: number[] = []
    const reporter = { ...SILENT_LOG_REPORTER, recovered: (bytes: number) => void scans.push(bytes) }
    const log = Log.open({ ...common, reporter, directory, cleanStart: true, ...checked })
    expect([log.logEndOffset, scans]).toEqual([BATCHES, []])
    log.closeUnclean()
    // A second open has to check the log again.
    expect(checks.take(directory)).toBeNull()
  }
})

test('large logs need no threads when a checkpoint came after most of it', async () => {
  const { home } = crashed(log => {
    log.saveCaches()
    log.snapshotProducers()
  })
  const checks = checksOf(Object.assign(home, { checkpointOf: () => ({ recoveryPoint: BATCHES - 1 }) }))
  await checks.run(image, null)
  expect(checks.progress()).toEqual([])
})

test('the progress grows while a log is checked, not only when it is done', { timeout: LIMIT_MS }, async () => {
  const { home } = crashed()
  const threads = new CheckThreads()
  const seen: CheckProgress[] = []
  const checks = checksOf(home, {
    check: (logs, host) => {
      const onChecked: CheckHost['onChecked'] = (log, bytes) => {
        host.onChecked(log, bytes)
        seen.push({ ...(checks.progress()[0] as CheckProgress) })
      }
      return threads.check(logs, { ...host, onChecked })
    },
    stop() {}
  })
  await checks.run(image, null)
  const bytes = checks.progress()[0]?.bytes as number
  expect(seen[0]).toMatchObject({ checkedSegments: 0, bytes })
  expect(seen[0]?.checkedBytes).toSatisfy((checked: number) => checked > 0 && checked < bytes)
  expect(checks.progress()).toMatchObject([{ checkedSegments: 2, checkedBytes: bytes }])
})

test('a worker detects corruption, and the checkpoint is lowered before the file is moved', {
  timeout: LIMIT_MS
}, async () => {
  const { home, logs } = crashed()
  const file = fs.openSync(`${logs[0]}/00000000000000000000.log`, 'r+')
  fs.writeSync(file, Buffer.from('rot'), 0, 3, 5 * BATCH_BYTES)
  fs.closeSync(file)
  const lowered: number[] = []
  const checks = checksOf(home, undefined, lowered)
  await checks.run(image, null)
  expect(() => checks.take(logs[0] as string)).toThrow(LogCorrupt)
  expect(lowered).toEqual([0])
  expect(fs.readdirSync(logs[0] as string)).toContain('00000000000000000000.log.corrupt')
  expect(checks.take(logs[1] as string)).toMatchObject({ recoveryPoint: BATCHES })
})

test('an abort signal ends the check, and no worker uses the logs after it resolves', {
  timeout: LIMIT_MS
}, async () => {
  const { home, logs } = crashed()
  const cancelled = new AbortController()
  const checks = checksOf(home)
  const run = checks.run(image, cancelled.signal)
  cancelled.abort()
  await run
  expect(openFiles().filter(path => path.startsWith(`${logs[0]}/`))).toEqual([])
  await checks.run(image, cancelled.signal)
  expect(logs.map(log => checks.take(log))).toEqual([null, null])
})
