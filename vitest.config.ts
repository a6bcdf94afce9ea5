// Configures vitest for `npm run test:unit`, which runs all tests except those in tests/compat.
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: [
      'packages/*/test/**/*.test.ts',
      'tools/test/**/*.test.ts',
      'dashboards/test/**/*.test.ts',
      'tests/**/*.test.ts',
      'bench/test/**/*.test.ts'
    ],
    exclude: ['**/node_modules/**', 'tests/compat/**'],
    setupFiles: ['./tests/vitest-setup.ts'],
    pool: 'threads',
    maxWorkers: 2,
    // Loading the broker's modules takes longer than most test files, so each worker loads them once.
    isolate: false,
    unstubEnvs: true,
    // Node runs the sources itself, as in production. The price is that vi.mock is unavailable.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // These only catch hangs: no test comes near them, even on a heavily loaded machine.
    testTimeout: 300_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 120_000 } }
  }
})
