// Configures vitest for `npm run test:unit`, which runs all tests except those in tests/clients/compat.
// `npm test` runs the projects named quick…, and `npm run test:full` all others.
import { availableParallelism } from 'node:os'
import { matchesGlob } from 'node:path'
import { defineConfig } from 'vitest/config'
import { SLOW_TESTS } from './tools/slow-tests.ts'
import { SlowFilesFirst } from './tools/test-order.ts'

const TESTS = [
  'packages/*/test/**/*.test.ts',
  'tools/test/**/*.test.ts',
  'dashboards/test/**/*.test.ts',
  'tests/**/*.test.ts',
  'bench/test/**/*.test.ts'
]

/** These inspect the whole worker (heap, handles, modules, timers) or leave timers in it, so each gets a new one. */
const ISOLATED = [
  'packages/testkit/test/setup/fake-timers.test.ts',
  'packages/base/test/node/line-output.test.ts',
  'packages/broker/test/http/diagnostics.test.ts',
  'packages/broker/test/http/server.test.ts',
  'packages/broker/test/config/without-file.test.ts',
  'packages/protocol/test/compression/codec.test.ts',
  'packages/testkit/test/open-handles.test.ts'
]

/** These run again on a MemoryDisk with the rules of Windows and of macOS. */
const STORAGE = ['packages/storage-log/test/**/*.test.ts', 'packages/raft/test/storage/disk-storage.test.ts']
/** The exhaustive ones take a minute per platform; `DISK_PLATFORM=win32 npx vitest run <files>` runs any test so. */
const SLOW_STORAGE = [
  '**/storage-log/test/{crash,lookup,verify}/**',
  '**/{any-log,swap,lost-ranges,small-files,damaged-files}.test.ts'
]

/** A worker keeps every file that it has run in memory. Each project gets new workers, so these have their own. */
const QUICK_GROUPS = {
  'quick-broker': 'packages/broker/test/**/*.test.ts',
  'quick-clients': 'packages/{admin,apply,backup,cli,client,console,testkit}/test/**/*.test.ts'
}

/** Unlike a thread, a process returns its memory on exit. V8 would let a heap grow to four times its live data. */
const SMALL_WORKERS = { pool: 'forks', execArgv: ['--max-semi-space-size=16', '--heap-growing-percent=50'] }

const quick = (name: string, include: string[], others: string[] = []) => ({
  extends: true as const,
  test: { name, include, exclude: [...ISOLATED, ...SLOW_TESTS, ...others], isolate: false, ...SMALL_WORKERS }
})
const isSlow = (file: string): boolean => SLOW_TESTS.some(glob => matchesGlob(file, glob))

export default defineConfig({
  test: {
    projects: [
      {
        extends: true,
        test: { name: 'quick-isolated', include: ISOLATED.filter(file => !isSlow(file)), pool: 'forks' }
      },
      { extends: true, test: { name: 'slow-isolated', include: ISOLATED.filter(isSlow) } },
      // Loading the broker's modules takes longer than most test files, so each worker loads them once.
      ...Object.entries(QUICK_GROUPS).map(([name, glob]) => quick(name, [glob])),
      quick('quick', TESTS, Object.values(QUICK_GROUPS)),
      { extends: true, test: { name: 'slow', include: [...SLOW_TESTS], exclude: ISOLATED, isolate: false } },
      ...['win32', 'darwin'].map(name => ({
        extends: true as const,
        test: { name, include: STORAGE, exclude: SLOW_STORAGE, isolate: false, env: { DISK_PLATFORM: name } }
      }))
    ],
    exclude: ['**/node_modules/**', 'tests/clients/compat/**'],
    setupFiles: ['./tests/vitest-setup.ts'],
    pool: 'threads',
    // One more than there are cores, because many tests wait for timers and child processes.
    maxWorkers: Math.min(availableParallelism() + 1, 8),
    sequence: { sequencer: SlowFilesFirst },
    unstubEnvs: true,
    // Node runs the sources itself, as in production. The price is that vi.mock is unavailable.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // These only catch hangs: no test comes near them, even on a heavily loaded machine.
    testTimeout: 300_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 120_000 } }
  }
})
